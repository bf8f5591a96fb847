/* What the mirror writes: it marks missing settings, and deletes expired notifications. */
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "mirror/mirror_internal.h"

#define NOTIFICATION_LIFETIME_MS 900000 /* Kafka brokers must have read them by then */
#define PURGE_BATCH              16     /* the most that zk_admin_multi() takes */

static int mark(struct mirror *m, struct mirror_node *n)
{
        cleanup_with(buf_donep) struct buf text = {0}, change = {0};
        cleanup_with(arena_donep) struct arena a = {0};
        char owner[ZNODE_PATH_SIZE] = ZNODE_CONFIG_BROKERS;
        struct zk_op ops[] = {{ZK_OP_CHECK, owner, NULL, -1},
                              {ZK_OP_CREATE_SEQUENTIAL, ZNODE_CONFIG_CHANGE_PREFIX, NULL, -1},
                              {ZK_OP_CREATE, n->path, NULL, -1}};
        bool is_of_topic = n->parent == m->core.settings;
        struct zk_value topic;
        int r;

        if (!mirror_node_is_missing(n))
                return 0;
        if (is_of_topic)
                znode_path_topic(mirror_node_name(n), owner);
        if (buf_printf(&text, MIRROR_MISSING_PREFIX "%s", n->last_valid) < 0 ||
            znode_config_change_encode(n->path + strlen("/config/"), &change) < 0)
                return -ENOMEM;
        ops[1].data = buf_cstr(&change);
        ops[2].data = buf_cstr(&text);
        r = ops[1].data && ops[2].data ? zk_admin_multi(m->admin, ops, ARRAY_SIZE(ops)) : -ENOMEM;
        if (r == 0)
                slog_error("settings-znode-missing",
                           "a znode with settings was deleted, so no records expire and stops wait; it now "
                           "shows its last known value, which you can set again with zkCli.sh",
                           SL_STR("path", n->path));
        /* The topic was deleted, with its settings, after the assignments had been listed. */
        if (r == -ENOENT && is_of_topic && zk_admin_get(m->admin, owner, &a, &topic) == -ENOENT)
                return 0;
        n->is_stale = r == 0 || r == -EEXIST;
        return n->is_stale ? reader_serve_fetches(m) : r;
}

int upkeep_mark_missing(struct mirror *m)
{
        int r = mark(m, m->core.defaults[0]) ?: mark(m, m->core.defaults[1]);

        mirror_for_each (n, &m->core.settings->children)
                r = r ?: mark(m, n);
        return r ?: reader_read_settings(m);
}

static int compare_names(const void *a, const void *b)
{
        return strcmp(*(char *const *)a, *(char *const *)b);
}

bool upkeep_purge(struct mirror *m, enum feed_kind kind)
{
        cleanup_with(arena_donep) struct arena a = {0};
        const char *folder = notification_feeds[kind].folder;
        struct zk_op ops[PURGE_BATCH];
        size_t n, n_ops = 0;
        char **names;

        if (zk_admin_children(m->admin, folder, &a, &names, &n) < 0)
                return false;
        qsort(names, n, sizeof(*names), compare_names); /* by sequence number, so the oldest is first */
        for (size_t i = 0; i < n && n_ops < PURGE_BATCH; i++) {
                const char *path = arena_join_path(&a, folder, names[i]);
                struct zk_value v;

                if (!path || zk_admin_get(m->admin, path, &a, &v) < 0 ||
                    v.created_ms >= clock_real_ms() - NOTIFICATION_LIFETIME_MS)
                        break;
                if (v.n_children == 0)
                        ops[n_ops++] = (struct zk_op){ZK_OP_DELETE, path, NULL, -1};
        }
        return n_ops > 0 && zk_admin_multi(m->admin, ops, n_ops) == 0;
}
