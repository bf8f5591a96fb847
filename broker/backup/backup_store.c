#include "backup/backup_store.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/parse.h"
#include "security/records.h"
#include "zk/znode.h"

#define ZNODE_SERIAL       "/stepdown/backups/%" PRId32
#define ZNODE_LINEAGE      "/stepdown/lineage"
#define PRODUCER_ID_MARGIN 1000000 /* for the blocks that were claimed after the backup */

int backup_load(const char *dir, struct backup *ret)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s/" BACKUP_FILE, dir);
        return fs_read_file(path, BACKUP_MAX_BYTES, &text)
                       ?: backup_parse((const char *)text.data, text.len, ret);
}

int backup_set_aside(const char *dir)
{
        char from[PATH_MAX], to[PATH_MAX];

        (void)snprintf(from, sizeof(from), "%s/" BACKUP_FILE, dir);
        (void)snprintf(to, sizeof(to), "%s/" BACKUP_FOREIGN_FILE, dir);
        return rename(from, to) < 0 ? -errno : 0;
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

static int read_tree(struct records_source from, const char *parent, int depth, json_t *znodes)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct records all;
        int r = records_read(from, parent, &a, &all);

        if (r < 0 && all.n == 0)
                return note_znode(znodes, parent, &(struct zk_value){.r = r});
        r = r == -EPERM ? 0 : r;
        for (size_t i = 0; r == 0 && i < all.n; i++) {
                const char *path = arena_join_path(&a, parent, all.names[i]);

                r = path ? note_znode(znodes, path, &all.values[i]) : -ENOMEM;
                if (r == 0 && depth > 1 && all.values[i].n_children > 0)
                        r = read_tree(from, path, depth - 1, znodes);
        }
        return r;
}

static int read_roots(struct records_source from, json_t *znodes)
{
        int r = znodes ? 0 : -ENOMEM;

        for (const struct backup_root *root = backup_roots; r == 0 && root->path; root++)
                r = read_tree(from, root->path, root->depth, znodes);
        return r;
}

int backup_read_znodes(struct zk_admin *z, struct backup *b)
{
        json_decref(b->znodes);
        b->znodes = json_object();
        return read_roots((struct records_source){.z = z}, b->znodes);
}

static int note_change(const struct mirror_core *cache, const char *path, json_t *znodes, json_t *changes)
{
        const struct mirror_node *n = map_get_str(cache->nodes, path);
        json_auto_t *now = json_object();
        int r = now ? 0 : -ENOMEM;

        /* A root's own data is not part of a backup. */
        if (r == 0 && n && n->parent && n->value.r != -EAGAIN)
                r = note_znode(now, path, &n->value);
        return r ?: content_note(changes, znodes, path, json_object_get(now, path));
}

int backup_read_changes(const struct mirror_core *cache, uint64_t since, json_t *znodes,
                        const struct content_index *ix, json_t *changes)
{
        json_auto_t *all = NULL;
        const char *path;
        int r = 0;

        /* A denied folder replaces everything below it. */
        if (mirror_core_recalls(cache, since) && cache->denial_changed <= since && ix->n_unreadable == 0) {
                for (size_t i = 0; r == 0 && (path = mirror_core_change(cache, since, i)); i++)
                        r = note_change(cache, path, znodes, changes);
                return r;
        }
        all = json_object();
        return read_roots((struct records_source){.cache = cache}, all)
                       ?: content_compare(changes, znodes, all);
}

int backup_read_deleting(struct zk_admin *z, struct backup *b)
{
        cleanup_with(arena_donep) struct arena a = {0};
        char **topics = NULL;
        size_t n = 0;
        int r = zk_admin_children(z, ZNODE_DELETE_TOPICS, &a, &topics, &n);

        json_decref(b->deleting);
        b->deleting = json_object();
        for (size_t i = 0; r == 0 && i < n; i++)
                if (znode_text_valid(topics[i], strlen(topics[i])) &&
                    json_object_set_new(b->deleting, topics[i], json_string("")) < 0)
                        r = -ENOMEM;
        return r == -ENOENT || r == -EPERM ? 0 : r;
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

int backup_read_marks(struct zk_admin *z, struct backup_marks *m)
{
        static const char *const paths[] = {ZNODE_RECOVERY, ZNODE_LINEAGE};
        cleanup_with(arena_donep) struct arena a = {0};
        json_auto_t *lineage = NULL;
        json_t *recent;
        struct zk_value v[2] = {0};
        int r = zk_admin_get_all(z, paths, 2, &a, v);

        if (r < 0)
                return r;
        backup_marks_done(m);
        if (v[0].r == 0)
                backup_marks_parse(v[0].data, v[0].len, m);
        lineage = v[1].r == 0 ? json_loadb(v[1].data, v[1].len, 0, NULL) : NULL;
        m->lineage = lineage_from_json(lineage);
        recent = json_object_get(lineage, "recent");
        m->recent = json_is_object(recent) ? json_incref(recent) : NULL;
        m->lineage_version = v[1].r == 0 ? v[1].version : -1;
        return 0;
}

static int read_serial(struct zk_admin *z, int32_t broker, int64_t *ret, int32_t *ret_version)
{
        cleanup_with(arena_donep) struct arena a = {0};
        char path[ZNODE_PATH_SIZE];
        struct zk_value v = {0};
        int r;

        (void)snprintf(path, sizeof(path), ZNODE_SERIAL, broker);
        r = zk_admin_get(z, path, &a, &v);
        if (r < 0 && r != -ENOENT)
                return r;
        if (r < 0 || parse_int64(v.data, 0, INT64_MAX / 4, ret) < 0)
                *ret = 0;
        *ret_version = r < 0 ? -1 : v.version;
        return 0;
}

int backup_read_serial(struct zk_admin *z, int32_t broker, int64_t *ret)
{
        int32_t version;

        return read_serial(z, broker, ret, &version);
}

/* --- writing ZooKeeper --- */

int backup_put(struct zk_admin *z, const char *path, const char *data)
{
        int r = zk_admin_set(z, path, data, -1);

        return r == -ENOENT ? zk_admin_create(z, path, data) : r;
}

/* @version -1: the znode did not exist. */
static int put_if_unchanged(struct zk_admin *z, const char *path, const char *data, int32_t version)
{
        int r = version < 0 ? zk_admin_create(z, path, data) : zk_admin_set(z, path, data, version);

        return r == -EEXIST ? -ESTALE : r;
}

int backup_write_serial(struct zk_admin *z, int32_t broker, int64_t judged, int64_t serial)
{
        char path[ZNODE_PATH_SIZE], text[24];
        int32_t version = -1;
        int64_t present = 0;
        int r = read_serial(z, broker, &present, &version);

        if (r < 0)
                return r;
        /* A session can outlive a restore, and this write would then erase the proof of it. */
        if (present != judged)
                return -ESTALE;
        (void)snprintf(path, sizeof(path), ZNODE_SERIAL, broker);
        (void)snprintf(text, sizeof(text), "%" PRId64, serial);
        return put_if_unchanged(z, path, text, version);
}

int backup_write_lineage(struct zk_admin *z, const struct backup_marks *m)
{
        json_auto_t *o = lineage_to_json(&m->lineage);
        cleanup_with(freep) char *text = NULL;

        if (m->recent && json_object_set(o, "recent", m->recent) < 0)
                return -ENOMEM;
        text = json_dumps(o, JSON_COMPACT);
        return text ? put_if_unchanged(z, ZNODE_LINEAGE, text, m->lineage_version) : -ENOMEM;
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
