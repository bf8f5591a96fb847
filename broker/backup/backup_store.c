#include "backup/backup_store.h"

#include <inttypes.h>
#include <limits.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/json_get.h"
#include "base/parse.h"
#include "zk/znode.h"

#define ZNODE_SERIAL       "/stepdown/backups/%" PRId32
#define ZNODE_RECOVERY     "/stepdown/recovery"
#define PRODUCER_ID_MARGIN 1000000 /* for the blocks that were claimed after the backup */
#define READ_BATCH         100     /* the controller's writes share the session, and wait behind one batch */

int backup_load(const char *dir, struct backup *ret)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s/" BACKUP_FILE, dir);
        return fs_read_file(path, BACKUP_MAX_BYTES, &text)
                       ?: backup_parse((const char *)text.data, text.len, ret);
}

/* --- reading ZooKeeper --- */

static int note_znode(json_t *znodes, const char *path, const struct zk_value *v)
{
        bool is_text = v->r == 0 && znode_text_valid(v->data, v->len);

        if (v->r == -ENOENT || (v->r == 0 && v->len == 0))
                return 0;
        if (v->r < 0 && v->r != -EPERM)
                return v->r;
        return json_object_set_new(znodes, path, is_text ? json_stringn(v->data, v->len) : json_null()) < 0
                       ? -ENOMEM
                       : 0;
}

static int read_tree(struct zk_admin *z, const char *parent, int depth, json_t *znodes);

static int read_batch(struct zk_admin *z, const char *parent, char **names, size_t n, int depth,
                      json_t *znodes)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct zk_value values[READ_BATCH];
        const char *paths[READ_BATCH] = {0};
        int r;

        for (size_t i = 0; i < n; i++) {
                paths[i] = arena_join_path(&a, parent, names[i]);
                if (!paths[i])
                        return -ENOMEM;
        }
        r = zk_admin_get_all(z, paths, n, &a, values);
        r = r == -EPERM ? 0 : r;
        for (size_t i = 0; r == 0 && i < n; i++) {
                r = note_znode(znodes, paths[i], &values[i]);
                if (r == 0 && depth > 1 && values[i].n_children > 0)
                        r = read_tree(z, paths[i], depth - 1, znodes);
        }
        return r;
}

static int read_tree(struct zk_admin *z, const char *parent, int depth, json_t *znodes)
{
        cleanup_with(arena_donep) struct arena a = {0};
        char **names = NULL;
        size_t n = 0;
        int r = zk_admin_children(z, parent, &a, &names, &n);

        if (r < 0)
                return note_znode(znodes, parent, &(struct zk_value){.r = r});
        for (size_t at = 0; r == 0 && at < n; at += READ_BATCH)
                r = read_batch(z, parent, names + at, MIN(n - at, (size_t)READ_BATCH), depth, znodes);
        return r;
}

int backup_read_znodes(struct zk_admin *z, json_t **ret)
{
        json_auto_t *znodes = json_object();
        int r = znodes ? 0 : -ENOMEM;

        for (const struct backup_root *root = backup_roots; r == 0 && root->path; root++)
                r = read_tree(z, root->path, root->depth, znodes);
        if (r == 0)
                *ret = TAKE_PTR(znodes);
        return r;
}

int backup_read_counters(struct zk_admin *z, struct backup *b)
{
        static const char *const paths[] = {ZNODE_CONTROLLER_EPOCH, ZNODE_PRODUCER_IDS};
        cleanup_with(arena_donep) struct arena a = {0};
        struct znode_producer_ids block;
        struct zk_value v[2];
        int32_t epoch;
        int r = zk_admin_get_all(z, paths, 2, &a, v);

        if (r < 0)
                return r;
        if (v[0].r == 0 && znode_epoch_decode(v[0].data, v[0].len, &epoch) == 0)
                b->controller_epoch = MAX(b->controller_epoch, MIN(epoch, ZNODE_MAX_EPOCH));
        if (v[1].r == 0 && znode_producer_ids_decode(v[1].data, v[1].len, &block) == 0)
                b->producer_id = MAX(b->producer_id, MIN(block.last, INT64_MAX / 2));
        return 0;
}

int backup_read_marks(struct zk_admin *z, int32_t broker, struct backup_marks *ret)
{
        cleanup_with(arena_donep) struct arena a = {0};
        json_auto_t *recovery = NULL;
        char path[ZNODE_PATH_SIZE];
        struct zk_value v[2] = {0};
        int r;

        (void)snprintf(path, sizeof(path), ZNODE_SERIAL, broker);
        r = zk_admin_sync(z) ?: zk_admin_get_all(z, (const char *[]){path, ZNODE_RECOVERY}, 2, &a, v);
        if (r < 0)
                return r;
        recovery = v[1].r == 0 ? json_loadb(v[1].data, v[1].len, 0, NULL) : NULL;
        *ret = (struct backup_marks){.recovering = json_is_false(json_object_get(recovery, "complete")),
                                     .recovery_id = json_get_int(recovery, "id", 0),
                                     .recovered_ms = json_get_int(recovery, "read_ms", 0),
                                     .recovered_digest = json_get_int(recovery, "digest", -1)};
        if (v[0].r < 0 || parse_int64(v[0].data, 0, INT64_MAX / 4, &ret->serial) < 0)
                ret->serial = 0;
        return 0;
}

/* --- writing ZooKeeper --- */

int backup_put(struct zk_admin *z, const char *path, const char *data)
{
        int r = zk_admin_set(z, path, data, -1);

        return r == -ENOENT ? zk_admin_create(z, path, data) : r;
}

int backup_write_serial(struct zk_admin *z, int32_t broker, int64_t serial, int64_t *ret_ms)
{
        cleanup_with(arena_donep) struct arena a = {0};
        char path[ZNODE_PATH_SIZE], text[24];
        struct zk_value v = {0};
        int r;

        (void)snprintf(path, sizeof(path), ZNODE_SERIAL, broker);
        (void)snprintf(text, sizeof(text), "%" PRId64, serial);
        r = backup_put(z, path, text) ?: zk_admin_get(z, path, &a, &v);
        if (r == 0)
                *ret_ms = v.changed_ms;
        return r;
}

int backup_write_recovery(struct zk_admin *z, const struct backup_marks *marks)
{
        json_auto_t *o =
                json_pack("{s:i, s:b, s:I, s:I, s:I}", "version", 1, "complete", !marks->recovering, "id",
                          (json_int_t)marks->recovery_id, "read_ms", (json_int_t)marks->recovered_ms,
                          "digest", (json_int_t)marks->recovered_digest);
        cleanup_with(freep) char *text = json_dumps(o, JSON_COMPACT);

        return text ? backup_put(z, ZNODE_RECOVERY, text) : -ENOMEM;
}

int backup_raise_producer_ids(struct zk_admin *z, const struct backup *b)
{
        int64_t id = MAX(b->producer_id + PRODUCER_ID_MARGIN, znode_producer_id_floor(clock_real_ms()));
        cleanup_with(arena_donep) struct arena a = {0};
        struct znode_producer_ids old;
        char text[ZNODE_STATE_SIZE];
        struct zk_value v;
        int r = zk_admin_get(z, ZNODE_PRODUCER_IDS, &a, &v);

        (void)znode_producer_ids_encode(&(struct znode_producer_ids){.first = id, .last = id + 999}, text);
        if (r < 0)
                return r == -ENOENT ? zk_admin_create(z, ZNODE_PRODUCER_IDS, text) : r;
        if (znode_producer_ids_decode(v.data, v.len, &old) == 0 && old.last >= id)
                return 0;
        return zk_admin_set(z, ZNODE_PRODUCER_IDS, text, v.version);
}

static int write_state(struct zk_admin *z, const struct backup *b, const char *topic,
                       const struct znode_assignment *p, bool replaces)
{
        struct znode_state old, state = {.controller_epoch = b->controller_epoch,
                                         .leader = -1,
                                         .leader_epoch = b->leader_epoch};
        cleanup_with(arena_donep) struct arena a = {0};
        char path[ZNODE_PATH_SIZE], text[ZNODE_STATE_SIZE];
        struct zk_value v;
        int r;

        znode_path_state(topic, p->partition, path);
        r = zk_admin_get(z, path, &a, &v);
        if (r != -ENOENT && (r < 0 || !replaces))
                return r;
        if (r == 0 && znode_state_decode(v.data, v.len, &old) == 0)
                state.leader_epoch = MAX(state.leader_epoch, old.leader_epoch);
        state.leader_epoch += BACKUP_EPOCH_MARGIN;
        while (state.n_isr < MIN(p->n_replicas, (size_t)ZNODE_MAX_REPLICAS)) {
                state.isr[state.n_isr] = p->replicas[state.n_isr];
                state.n_isr++;
        }
        (void)znode_state_encode(&state, text);
        r = r == 0 ? zk_admin_set(z, path, text, v.version) : zk_admin_create(z, path, text);
        return r == -EEXIST ? 0 : r; /* another broker that is starting was faster */
}

int backup_write_states(struct zk_admin *z, const struct backup *b, bool replaces)
{
        const char *path;
        json_t *data;

        json_object_foreach(b->znodes, path, data)
        {
                cleanup_with(znode_topic_done) struct znode_topic t = {0};
                int r;

                if (backup_kind_of(path) != BACKUP_TOPIC || !json_is_string(data))
                        continue;
                r = znode_topic_decode(json_string_value(data), json_string_length(data), &t);
                for (size_t i = 0; r == 0 && i < t.n_partitions; i++)
                        r = write_state(z, b, strrchr(path, '/') + 1, &t.partitions[i], replaces);
                if (r < 0 && r != -EBADMSG) /* the controller ignores such a topic too */
                        return r;
        }
        return 0;
}
