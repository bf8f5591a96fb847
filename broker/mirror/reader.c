/* Reads ZooKeeper into the mirror, in batches between which fetches are served. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/replica_assignment.h"
#include "base/slog.h"
#include "mirror/mirror_internal.h"

#define BATCH_NODES (ZK_READ_BATCH - 3) /* leaves room for the defaults */
#define BATCH_ROOM  (2 * ZK_READ_BATCH) /* and for the assignments of topics without settings */

struct batch {
        struct mirror_node *nodes[BATCH_ROOM];
        size_t n;
        bool adds_defaults;
};

static int get_all(struct mirror *m, const char *const *paths, size_t n, struct arena *a,
                   struct zk_value *ret)
{
        int r = m->is_stopped ? -ECANCELED : zk_admin_get_all(m->admin, paths, n, a, ret);

        return r == -EPERM ? 0 : r;
}

static int get_batch(struct mirror *m, const struct batch *b, struct arena *a, struct zk_value *ret)
{
        const char *paths[BATCH_ROOM] = {0};

        for (size_t i = 0; i < b->n; i++)
                paths[i] = b->nodes[i]->path;
        return get_all(m, paths, b->n, a, ret);
}

static int add_child(struct mirror *m, struct batch *b, struct mirror_node *parent, const char *name)
{
        pthread_rwlock_wrlock(&m->core_lock);
        b->nodes[b->n] = mirror_core_child(&m->core, parent, name);
        pthread_rwlock_unlock(&m->core_lock);
        return b->nodes[b->n++] ? 0 : -ENOMEM;
}

/* Only a quorum commits a transaction, even a failed one, so the reads after it are current. */
static int prove_absences(struct mirror *m, struct batch *b, struct arena *a, struct zk_value *values)
{
        struct zk_op check = {.type = ZK_OP_CHECK, .version = -1};
        int r = 0;

        for (size_t i = 0, n = b->n; r == 0 && i < n; i++) {
                if (!mirror_core_needs_proof(&m->core, b->nodes[i], &values[i]))
                        continue;
                check.path = b->nodes[i]->path;
                if (b->nodes[i]->parent == m->core.settings)
                        r = add_child(m, b, m->core.assignments, mirror_node_name(b->nodes[i]));
        }
        if (r < 0 || !check.path)
                return r;
        r = zk_admin_multi(m->admin, &check, 1);
        return r < 0 && r != -ENOENT && r != -EPERM ? r : get_batch(m, b, a, values);
}

/* Empties @b. Defaults that are unchanged after a topic's read were in force together with it. */
static int read_batch(struct mirror *m, struct batch *b)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct zk_value values[BATCH_ROOM];
        int r;

        for (size_t i = 0; b->adds_defaults && i < ARRAY_SIZE(m->core.defaults); i++)
                b->nodes[b->n++] = m->core.defaults[i];
        r = get_batch(m, b, &a, values) ?: prove_absences(m, b, &a, values);
        pthread_rwlock_wrlock(&m->core_lock);
        for (size_t i = 0; r == 0 && i < b->n; i++)
                r = mirror_core_store(&m->core, b->nodes[i], &values[i]);
        pthread_rwlock_unlock(&m->core_lock);
        b->n = 0;
        return r;
}

/* --- fetches --- */

/* Adds as many topics as fit. Returns how many of them will then have been read, or -ENOMEM. */
static ssize_t add_topics(struct mirror *m, struct batch *b, const struct mirror_fetch *f)
{
        char error[ASSIGNMENT_TEXT_SIZE];
        size_t i;

        for (i = f->n_read; i < f->n_topics && b->n < BATCH_NODES; i++)
                if (topic_name_check(f->topics[i], strlen(f->topics[i]), error) == 0 &&
                    add_child(m, b, m->core.settings, f->topics[i]) < 0)
                        return -ENOMEM;
        return (ssize_t)i;
}

static struct mirror_fetch *take_fetch(struct mirror *m)
{
        struct mirror_fetch *f = NULL;

        pthread_mutex_lock(&m->lock);
        if (!list_empty(&m->fetches)) {
                f = list_entry(m->fetches.next, struct mirror_fetch, link);
                list_remove(&f->link);
        }
        pthread_mutex_unlock(&m->lock);
        return f;
}

/* Small fetches share a batch, and large ones take turns, so that a new topic does not wait behind the
 * settings of all others. Returns 1 if there was any. */
static int serve_batch(struct mirror *m)
{
        struct batch b = {.adds_defaults = true};
        struct mirror_fetch *served[BATCH_NODES];
        ssize_t ends[BATCH_NODES];
        size_t n = 0;
        int r = 0;

        for (; r == 0 && MAX(n, b.n) < BATCH_NODES && (served[n] = take_fetch(m)); n++) {
                ends[n] = add_topics(m, &b, served[n]);
                r = ends[n] < 0 ? -ENOMEM : 0;
        }
        if (n == 0)
                return 0;
        r = r ?: read_batch(m, &b);
        pthread_mutex_lock(&m->lock);
        for (size_t i = 0; i < n; i++) {
                if (r == 0)
                        served[i]->n_read = (size_t)ends[i];
                if (r == 0 && served[i]->n_read == served[i]->n_topics)
                        loop_post_task(served[i]->loop, &served[i]->done);
                else
                        list_push_back(&m->fetches, &served[i]->link);
        }
        pthread_mutex_unlock(&m->lock);
        return r ?: 1;
}

int reader_serve_fetches(struct mirror *m)
{
        int r = 1;

        while (r > 0)
                r = serve_batch(m);
        return r;
}

/* --- folders --- */

static int read_stale(struct mirror *m, struct list *siblings, unsigned scopes, bool adds_defaults)
{
        struct batch b = {.adds_defaults = adds_defaults};
        int r = 0;

        mirror_for_each_unsettled (n, siblings) {
                if (r == 0 && n->is_stale && (n->scope & scopes))
                        b.nodes[b.n++] = n;
                if (b.n == BATCH_NODES)
                        r = read_batch(m, &b) ?: reader_serve_fetches(m);
        }
        return b.n > 0 ? read_batch(m, &b) ?: reader_serve_fetches(m) : r;
}

int reader_read_settings(struct mirror *m)
{
        struct mirror_core *c = &m->core;
        int r = 0;

        if (c->defaults[0]->is_stale || c->defaults[1]->is_stale || c->defaults[2]->is_stale)
                r = read_batch(m, &(struct batch){.adds_defaults = true});
        return r ?: read_stale(m, &c->settings->unsettled, MIRROR_TOPICS, true);
}

static int list_folder(struct mirror *m, struct mirror_node *folder)
{
        cleanup_with(arena_donep) struct arena a = {0};
        char **names = NULL;
        size_t n = 0;
        int r = folder->value.n_children > 0 ? zk_admin_children(m->admin, folder->path, &a, &names, &n) : 0;

        if (r < 0 && r != -ENOENT)
                return r;
        /* Such a name is no topic's, and reading it would fail the batch that has the settings of others. */
        for (size_t i = n; folder->scope == MIRROR_TOPICS && i-- > 0;)
                if (strlen(names[i]) > ZNODE_PATH_SIZE)
                        names[i] = names[--n];
        pthread_rwlock_wrlock(&m->core_lock);
        r = mirror_core_store_listing(&m->core, folder, names, n);
        pthread_rwlock_unlock(&m->core_lock);
        return r;
}

static int sync_level(struct mirror *m, struct list *siblings, const struct mirror_sync *s)
{
        const unsigned scopes = s->scopes;
        int r;

        mirror_for_each_unsettled (n, siblings) {
                /* A folder's metadata shows new and deleted children. Those of single users are too many. */
                bool is_shared_folder = !n->parent || (n->scope == MIRROR_ACLS && n->depth > 0);
                /* A repaired ACL comes with no notification. */
                bool was_denied = n->value.r == -EPERM;

                n->is_stale |= (n->scope & scopes) &&
                               ((is_shared_folder && !s->is_reaction) || was_denied || n->needs_listing);
        }
        r = read_stale(m, siblings, scopes, false);
        mirror_for_each_unsettled (n, siblings) {
                if (r < 0 || n->depth == 0 || !(n->scope & scopes))
                        continue;
                if (n->needs_listing && n->value.r != -EPERM)
                        r = list_folder(m, n);
                r = r ?: sync_level(m, &n->unsettled, s);
        }
        return r;
}

int reader_sync(struct mirror *m, const struct mirror_sync *s)
{
        int r = sync_level(m, &m->core.roots, s);

        if (r < 0)
                return r;
        pthread_rwlock_wrlock(&m->core_lock);
        mirror_core_sweep(&m->core, s->scopes);
        pthread_rwlock_unlock(&m->core_lock);
        return 0;
}

/* --- notifications --- */

/* Returns 1 if it has read them all, and 0 if one is deleted, denied or malformed. */
static int forget_notified(struct mirror *m, enum feed_kind kind, size_t n)
{
        cleanup_with(arena_donep) struct arena a = {0};
        char (*texts)[64] = arena_alloc(&a, n, sizeof(*texts));
        const char **paths = arena_alloc(&a, n, sizeof(*paths));
        struct zk_value *values = arena_alloc(&a, n, sizeof(*values));
        int r = texts && paths && values ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < n; i++) {
                (void)snprintf(texts[i], sizeof(*texts), "%s%010" PRId64, notification_feeds[kind].prefix,
                               m->feeds[kind].position.next + (int64_t)i);
                paths[i] = texts[i];
        }
        r = r ?: get_all(m, paths, n, &a, values);
        for (size_t i = 0; r == 0 && i < n; i++) {
                cleanup_with(freep) char *path = NULL;

                if (values[i].r < 0)
                        return 0;
                if (notification_decode(kind, values[i].data, values[i].len, &path) < 0) {
                        slog_warning("config-change-ignored",
                                     "malformed change notification; reading all settings again",
                                     SL_STR("path", paths[i]));
                        return 0;
                }
                m->core.changed |= mirror_core_forget(&m->core, path);
        }
        return r ?: 1;
}

static int follow_feed(struct mirror *m, enum feed_kind kind, const struct zk_value *folder)
{
        const unsigned scopes =
                kind == FEED_CONFIGS ? MIRROR_TOPICS | MIRROR_BROKERS | MIRROR_CLIENTS : MIRROR_ACLS;
        const struct feed_position now =
                feed_position_of(folder->czxid, folder->cversion, folder->n_children);
        const int64_t n = m->has_positions ? feed_count_between(m->feeds[kind].position, now) : 0;
        bool is_worth_reading = n > 0 && (size_t)n < map_count(m->core.nodes);
        int r = is_worth_reading ? forget_notified(m, kind, (size_t)n) : n == 0;

        if (r < 0)
                return r;
        if (folder->r == -EPERM && !(m->polled & scopes)) {
                slog_warning("topic-config-unwatched",
                             "cannot read the change notifications; polling the settings until their ACL is "
                             "repaired",
                             SL_STR("path", notification_feeds[kind].folder), SL_ERR(folder->r));
                m->polled |= scopes;
        }
        /* A notification that was not read may have named any znode, such as a revoked ACL. */
        if (r == 0 || folder->r == -EPERM)
                mirror_core_forget_all(&m->core, scopes);
        if (r == 0)
                m->core.changed |= scopes;
        m->feeds[kind].position = now;
        return 0;
}

int reader_follow(struct mirror *m)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct zk_value folders[N_FEEDS];
        const char *paths[N_FEEDS];
        int r;

        for (int i = 0; i < N_FEEDS; i++)
                paths[i] = notification_feeds[i].folder;
        r = get_all(m, paths, N_FEEDS, &a, folders);
        for (enum feed_kind kind = 0; r == 0 && kind < N_FEEDS; kind++)
                r = follow_feed(m, kind, &folders[kind]);
        m->has_positions |= r == 0;
        m->must_follow = r < 0;
        return r;
}
