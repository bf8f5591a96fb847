#include "security/record_cache.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "zk/znode.h"

void record_cache_clear(struct record_cache *c)
{
        json_decref(TAKE_PTR(c->folders));
        c->n_values = 0;
}

/* There can be as many of these folders as users, so their lists of children are cached too. */
static bool is_of_one_user(const char *folder)
{
        return strncmp(folder, ZNODE_USERS "/", strlen(ZNODE_USERS "/")) == 0;
}

static void forget_folders_of_user(struct record_cache *c, const char *path)
{
        size_t len = strlen(ZNODE_USERS "/") + strcspn(path + strlen(ZNODE_USERS "/"), "/");
        const char *folder;
        json_t *values;
        void *next;

        json_object_foreach_safe(c->folders, next, folder, values)
        {
                if (strncmp(folder, path, len) != 0 || (folder[len] != '/' && folder[len] != '\0'))
                        continue;
                c->n_values -= json_object_size(values);
                (void)json_object_del(c->folders, folder);
        }
}

void record_cache_forget(struct record_cache *c, const char *path)
{
        if (is_of_one_user(path))
                forget_folders_of_user(c, path);
        for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
                json_t *values = json_object_getn(c->folders, path, (size_t)(slash - path));

                c->n_values -= json_object_deln(values, slash + 1, strcspn(slash + 1, "/")) == 0;
        }
}

/* --- notifications --- */

/* Returns 1 if it has read them all, and 0 if one is deleted, unreadable or malformed. */
static int forget_notified(struct record_cache *c, struct zk_admin *z, enum feed_kind kind, size_t n)
{
        cleanup_with(arena_donep) struct arena a = {0};
        const char **paths = arena_alloc(&a, n, sizeof(*paths));
        struct zk_value *values = arena_alloc(&a, n, sizeof(*values));
        int r = paths && values ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < n; i++) {
                char path[ZNODE_PATH_SIZE];

                (void)snprintf(path, sizeof(path), "%s%010" PRId64, notification_feeds[kind].prefix,
                               c->feeds[kind].next + (int64_t)i);
                paths[i] = arena_strndup(&a, path, strlen(path));
                r = paths[i] ? 0 : -ENOMEM;
        }
        r = r ?: zk_admin_get_all(z, paths, n, &a, values);
        if (r < 0)
                return r == -EPERM ? 0 : r;
        for (size_t i = 0; i < n; i++) {
                cleanup_with(freep) char *changed = NULL;

                if (values[i].r < 0 || notification_decode(kind, values[i].data, values[i].len, &changed) < 0)
                        return 0;
                record_cache_forget(c, changed);
        }
        return 1;
}

static int follow_feed(struct record_cache *c, struct zk_admin *z, enum feed_kind kind,
                       const struct zk_value *folder)
{
        const struct feed_position now =
                feed_position_of(folder->czxid, folder->cversion, folder->n_children);
        int64_t n = folder->r == -EPERM ? -1 : feed_count_between(c->feeds[kind], now);
        bool is_worth_reading = n > 0 && (size_t)n < c->n_values;
        int r = is_worth_reading ? forget_notified(c, z, kind, (size_t)n) : n == 0;

        if (r < 0)
                return r;
        /* A notification that was not read may have named any znode, such as a revoked ACL. */
        if (r == 0)
                record_cache_clear(c);
        c->feeds[kind] = now;
        return 0;
}

int record_cache_follow(struct record_cache *c, struct zk_admin *z)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct zk_value folders[N_FEEDS];
        const char *paths[N_FEEDS];
        int r;

        for (int i = 0; i < N_FEEDS; i++)
                paths[i] = notification_feeds[i].folder;
        r = zk_admin_get_all(z, paths, N_FEEDS, &a, folders);
        r = r == -EPERM ? 0 : r;
        for (enum feed_kind kind = 0; r == 0 && kind < N_FEEDS; kind++)
                r = follow_feed(c, z, kind, &folders[kind]);
        return r;
}

/* --- values --- */

int record_cache_list(struct record_cache *c, struct zk_admin *z, const char *folder, struct arena *a,
                      char ***ret, size_t *ret_n)
{
        json_t *known = c && is_of_one_user(folder) ? json_object_get(c->folders, folder) : NULL;
        char **names = arena_alloc(a, json_object_size(known) + 1, sizeof(*names));
        const char *name;
        size_t n = 0;
        json_t *value;

        if (!known)
                return zk_admin_children(z, folder, a, ret, ret_n);
        json_object_foreach(known, name, value)
        {
                if (!names || !(names[n++] = arena_strndup(a, name, strlen(name))))
                        return -ENOMEM;
        }
        *ret = names;
        *ret_n = n;
        return 0;
}

static int recall(const json_t *known, struct arena *a, struct zk_value *ret)
{
        const json_t *data = json_array_get(known, 0);

        *ret = (struct zk_value){.data = arena_strndup(a, json_string_value(data), json_string_length(data)),
                                 .len = json_string_length(data),
                                 .n_children = (int32_t)json_integer_value(json_array_get(known, 1))};
        return ret->data ? 0 : -ENOMEM;
}

/* Replaces the folder, which drops the values of deleted znodes. */
static int remember(struct record_cache *c, const char *folder, char *const *names, size_t n,
                    const struct zk_value *values)
{
        const json_t *old = json_object_get(c->folders, folder);
        size_t n_others = c->n_values - json_object_size(old);
        json_auto_t *fresh = json_object();

        for (size_t i = 0; fresh && i < n; i++) {
                const struct zk_value *v = &values[i];
                json_t *known = json_incref(json_object_get(old, names[i]));

                if (v->r < 0)
                        continue;
                known = known ?: json_pack("[o,i]", json_stringn_nocheck(v->data, v->len), v->n_children);
                if (json_object_set_new_nocheck(fresh, names[i], known) < 0)
                        return -ENOMEM;
        }
        c->folders = c->folders ?: json_object();
        if (json_object_set_nocheck(c->folders, folder, fresh) < 0)
                return -ENOMEM;
        c->n_values = n_others + json_object_size(fresh);
        return 0;
}

int record_cache_read(struct record_cache *c, struct zk_admin *z, const char *folder, char *const *names,
                      size_t n, struct arena *a, struct zk_value *ret)
{
        const json_t *known = c ? json_object_get(c->folders, folder) : NULL;
        const char **paths = arena_alloc(a, n + 1, sizeof(*paths));
        struct zk_value *read = arena_alloc(a, n + 1, sizeof(*read));
        size_t n_missing = 0;
        int r;

        if (!paths || !read)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                if (json_object_get(known, names[i]))
                        continue;
                paths[n_missing] = arena_join_path(a, folder, names[i]);
                if (!paths[n_missing++])
                        return -ENOMEM;
        }
        r = zk_admin_get_all(z, paths, n_missing, a, read);
        if (r < 0 && r != -EPERM)
                return r;
        for (size_t i = 0; i < n; i++) {
                const json_t *value = json_object_get(known, names[i]);

                if (!value)
                        ret[i] = *read++;
                else if (recall(value, a, &ret[i]) < 0)
                        return -ENOMEM;
        }
        /* The list of such a folder would lack the child that could not be read. */
        if (!c || (r < 0 && is_of_one_user(folder)))
                return r;
        return remember(c, folder, names, n, ret) ?: r;
}
