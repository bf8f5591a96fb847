/* What the mirror writes: it marks missing settings, and deletes expired notifications. */
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "mirror/mirror_internal.h"

#define NOTIFICATION_LIFETIME_MS 900000 /* Kafka brokers must have read them by then */
#define PURGE_BATCH              16     /* at most ZK_ADMIN_MULTI_MAX */

/* The owner is missing if the topic was deleted after the listing, or if everything is being erased. */
static int create_if_owned(struct mirror *m, const char *owner, const char *path, const char *text)
{
        cleanup_with(arena_donep) struct arena a = {0};
        const struct zk_op ops[] = {{ZK_OP_CHECK, owner, NULL, -1}, {ZK_OP_CREATE, path, text, -1}};
        struct zk_value value;
        int r = zk_admin_multi(m->admin, ops, ARRAY_SIZE(ops));

        if (r != -ENOENT)
                return r;
        r = zk_admin_get(m->admin, owner, &a, &value);
        r = r ?: zk_admin_create_parents(m->admin, ZNODE_CONFIG_CHANGE_PREFIX);
        r = r ?: zk_admin_create_parents(m->admin, m->core.defaults[0]->path);
        r = r ?: zk_admin_create_parents(m->admin, path);
        return r ?: zk_admin_multi(m->admin, ops, ARRAY_SIZE(ops));
}

/* Without a notification: Apache Kafka's brokers would read the text, and take it for no settings. */
static int mark(struct mirror *m, struct mirror_node *n)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char owner[ZNODE_PATH_SIZE] = ZNODE_TOPICS;
        bool is_of_topic = n->parent == m->core.settings;
        /* Only brokers write the remembered settings, so no operator could know a better value. */
        bool restores = n == m->core.defaults[2];
        int r;

        if (!mirror_node_is_missing(n))
                return 0;
        if (is_of_topic)
                znode_path_topic(mirror_node_name(n), owner);
        if (buf_printf(&text, "%s%s", restores ? "" : MIRROR_MISSING_PREFIX, n->last_valid) < 0 ||
            !buf_cstr(&text))
                return -ENOMEM;
        r = create_if_owned(m, owner, n->path, buf_cstr(&text));
        if (r == 0 && !restores)
                slog_error("settings-znode-missing",
                           "a znode with settings was deleted, so no records expire and stops wait wherever "
                           "they apply; it now shows its last known value, which you can set again with "
                           "zkCli.sh",
                           SL_STR("path", n->path));
        if (r == -ENOENT && is_of_topic)
                return 0;
        n->is_stale = r == 0 || r == -EEXIST;
        return n->is_stale ? reader_serve_fetches(m) : r;
}

int upkeep_mark_missing(struct mirror *m)
{
        int r = 0;

        mirror_for_each_unsettled (n, &m->core.brokers->unsettled)
                r = r ?: mark(m, n);
        mirror_for_each_unsettled (n, &m->core.settings->unsettled)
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
