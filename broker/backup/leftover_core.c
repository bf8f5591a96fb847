#include "backup/leftover_core.h"

#include <errno.h>

#include "base/json_get.h"
#include "zk/znode.h"

#define ANY_PARTITION (-1)

/* A topic that is missing or invalid has no partitions. */
static int decode(const json_t *znodes, const char *path, struct znode_topic *ret)
{
        const char *text = json_get_text(znodes, path);

        return znode_topic_decode(text, strlen(text), ret) == -ENOMEM ? -ENOMEM : 0;
}

/* An unreadable znode proves nothing. */
static bool has_changed(const json_t *before, const json_t *later, const char *path)
{
        const json_t *now = json_object_get(later, path);

        return !json_is_null(now) && !json_object_get(later, ZNODE_TOPICS) &&
               !json_equal(json_object_get(before, path), now);
}

static bool assigns(const struct znode_topic *t, int32_t partition, int32_t broker)
{
        for (size_t i = 0; i < t->n_partitions; i++) {
                const struct znode_assignment *a = &t->partitions[i];

                if ((partition == ANY_PARTITION || a->partition == partition) &&
                    ids_contain(a->replicas, (int32_t)a->n_replicas, broker))
                        return true;
        }
        return false;
}

static int retire(struct backup *b, const char *topic, const struct uuid *id)
{
        char text[UUID_TEXT_SIZE];

        if (!b->retired)
                b->retired = json_object();
        uuid_format(id, text);
        if (json_object_set_new(b->retired, topic, json_string(text)) < 0)
                return -ENOMEM;
        if (json_object_size(b->retired) > RETIRED_MAX)
                (void)json_object_del(b->retired, json_object_iter_key(json_object_iter(b->retired)));
        return 0;
}

int leftover_note_retired(struct backup *b, int32_t broker, json_t *changes)
{
        const char *path;
        json_t *data;

        json_object_foreach(changes, path, data)
        {
                cleanup_with(znode_topic_done) struct znode_topic before = {0}, now = {0};
                const char *topic = strrchr(path, '/') + 1;
                int r;

                /* A deletion waits until the assigned brokers have removed their directories. */
                if (backup_kind_of(path) != BACKUP_TOPIC || !has_changed(b->znodes, changes, path) ||
                    json_object_get(b->deleting, topic))
                        continue;
                r = decode(b->znodes, path, &before) ?: decode(changes, path, &now);
                if (r == 0 && assigns(&before, ANY_PARTITION, broker) && !uuid_is_zero(&before.id) &&
                    !uuid_equal(&before.id, &now.id))
                        r = retire(b, topic, &before.id);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* A directory stores the ID only once it has records. */
static bool may_belong_to(const struct replica_directory *d, const struct uuid *id)
{
        return !uuid_is_zero(id) && (uuid_is_zero(&d->topic_id) || uuid_equal(&d->topic_id, id));
}

bool leftover_is_proven(const struct replica_directory *d, const struct backup *own, const json_t *later)
{
        cleanup_with(znode_topic_done) struct znode_topic before = {0}, now = {0};
        char path[ZNODE_PATH_SIZE];
        struct uuid retired;
        bool was_retired, was_assigned, is_assigned;

        znode_path_topic(d->topic, path);
        was_retired = uuid_parse(json_get_text(own->retired, d->topic), &retired) == 0 &&
                      may_belong_to(d, &retired);
        if (!was_retired && (!later || !has_changed(own->znodes, later, path)))
                return false;
        if (decode(own->znodes, path, &before) < 0 || decode(later ?: own->znodes, path, &now) < 0)
                return false;
        was_assigned = assigns(&before, d->partition, d->broker) && may_belong_to(d, &before.id);
        is_assigned = assigns(&now, d->partition, d->broker) && may_belong_to(d, &now.id);
        return (was_retired || was_assigned) && !is_assigned;
}
