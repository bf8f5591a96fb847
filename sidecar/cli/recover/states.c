#include "cli/recover/states.h"

#include <errno.h>
#include <string.h>
#include <inttypes.h>

#include "backup/backup_store.h"
#include "base/parse.h"

struct topic {
        const char *name;
        struct znode_topic planned, lost, present; /* the last two only if there is a branch */
};

typedef int (*topic_fn)(const struct states *s, const struct topic *t, void *userdata);

static void topic_done(struct topic *t)
{
        znode_topic_done(&t->planned);
        znode_topic_done(&t->lost);
        znode_topic_done(&t->present);
}

/* A missing or malformed topic has no partitions. The controller ignores such a topic too. */
static int decode_topic(const json_t *znodes, const char *path, struct znode_topic *ret)
{
        const json_t *data = json_object_get(znodes, path);
        int r = json_is_string(data)
                        ? znode_topic_decode(json_string_value(data), json_string_length(data), ret)
                        : 0;

        return r == -EBADMSG ? 0 : r;
}

static int for_each_topic(const struct states *s, topic_fn fn, void *userdata)
{
        const char *path;
        json_t *unused;

        json_object_foreach(s->znodes, path, unused)
        {
                cleanup_with(topic_done) struct topic t = {0};
                int r;

                if (backup_kind_of(path) != BACKUP_TOPIC)
                        continue;
                t.name = strrchr(path, '/') + 1;
                r = decode_topic(s->znodes, path, &t.planned);
                if (r == 0 && s->source->has_branch)
                        r = decode_topic(s->source->lost->backup.znodes, path, &t.lost)
                                    ?: decode_topic(s->source->in->present->znodes, path, &t.present);
                if (r == 0 && t.planned.n_partitions > 0)
                        r = fn(s, &t, userdata);
                if (r < 0)
                        return r;
        }
        return 0;
}

static const struct znode_assignment *find_partition(const struct znode_topic *t, int64_t partition)
{
        if ((uint64_t)partition < t->n_partitions && t->partitions[partition].partition == partition)
                return &t->partitions[partition];
        for (size_t i = 0; i < t->n_partitions; i++)
                if (t->partitions[i].partition == partition)
                        return &t->partitions[i];
        return NULL;
}

/* 1 if the partition is contested. */
static int plan_state(const struct states *s, const struct topic *t, const char *path,
                      const struct znode_assignment *a, struct znode_state *ret)
{
        cleanup_with(arena_donep) struct arena arena = {0};
        struct znode_state old;
        struct zk_value v;
        int r = zk_admin_get(s->zk, path, &arena, &v);
        bool has_old = r == 0 && znode_state_decode(v.data, v.len, &old) == 0;
        const struct source_partition p = {a, find_partition(&t->lost, a->partition),
                                           find_partition(&t->present, a->partition), has_old ? &old : NULL,
                                           json_object_get(s->apart, path)};

        if (r < 0 && r != -ENOENT)
                return r;
        *ret = (struct znode_state){.controller_epoch = s->controller_epoch,
                                    .leader = -1,
                                    .leader_epoch = MAX(s->leader_epoch, has_old ? old.leader_epoch : 0) +
                                                    BACKUP_EPOCH_MARGIN};
        return !source_select_replicas(s->source, &p, ret);
}

static int find_contested(const struct states *s, const struct topic *t, void *names)
{
        for (size_t i = 0; i < t->planned.n_partitions; i++) {
                const struct znode_assignment *a = &t->planned.partitions[i];
                char path[ZNODE_PATH_SIZE];
                struct znode_state state;
                int r;

                znode_path_state(t->name, a->partition, path);
                r = plan_state(s, t, path, a, &state);
                if (r < 0)
                        return r;
                if (r > 0 &&
                    json_array_append_new(names, json_sprintf("%s-%" PRId32, t->name, a->partition)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int states_find_contested(const struct states *s, json_t *names)
{
        return s->source->has_branch ? for_each_topic(s, find_contested, names) : 0;
}

static int remove_znode(struct zk_admin *z, const char *path)
{
        int r = zk_admin_multi(z, &(struct zk_op){.type = ZK_OP_DELETE, .path = path, .version = -1}, 1);

        return r == -ENOENT ? 0 : r;
}

/* They are from an earlier topic of this name, and the controller would adopt them when the topic grows. */
static int remove_surplus(const struct states *s, const char *topic, const struct znode_topic *t)
{
        cleanup_with(arena_donep) struct arena arena = {0};
        char path[ZNODE_PATH_SIZE], **names = NULL;
        size_t n = 0;
        int r;

        znode_path_partitions(topic, path);
        r = zk_admin_children(s->zk, path, &arena, &names, &n);
        for (size_t i = 0; r == 0 && i < n; i++) {
                int64_t partition;

                if (parse_int64(names[i], 0, INT32_MAX, &partition) < 0 || find_partition(t, partition))
                        continue;
                znode_path_state(topic, (int32_t)partition, path);
                r = remove_znode(s->zk, path);
        }
        return r == -ENOENT ? 0 : r;
}

static int write_topic(const struct states *s, const struct topic *t, void *userdata)
{
        (void)userdata;
        for (size_t i = 0; i < t->planned.n_partitions; i++) {
                const struct znode_assignment *a = &t->planned.partitions[i];
                char path[ZNODE_PATH_SIZE], text[ZNODE_STATE_SIZE];
                struct znode_state state;
                int r;

                znode_path_state(t->name, a->partition, path);
                r = plan_state(s, t, path, a, &state);
                if (r != 0)
                        return r < 0 ? r : -EBUSY;
                (void)znode_state_encode(&state, text);
                r = backup_put(s->zk, path, text);
                if (r < 0)
                        return r;
        }
        return remove_surplus(s, t->name, &t->planned);
}

int states_write(const struct states *s)
{
        return for_each_topic(s, write_topic, NULL);
}
