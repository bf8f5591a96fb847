#include "fake_zookeeper.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "zk/znode.h"

#define PATH_SIZE 64

struct fake_zookeeper fake;

static struct znode {
        char path[PATH_SIZE], data[160];
        struct zk_value value;
        struct znode *parent;
        bool denied;
        zk_watch_fn watch;
        void *userdata;
} znodes[2000];
static size_t n_znodes;
static int64_t zxid;

void fake_reset(void)
{
        fake = (struct fake_zookeeper){0};
        n_znodes = 0;
}

static struct znode *at(const char *path)
{
        char parent[PATH_SIZE];
        struct znode *n;

        for (n = znodes; n < znodes + n_znodes; n++)
                if (strcmp(n->path, path) == 0)
                        return n;
        assert(n_znodes < ARRAY_SIZE(znodes));
        n_znodes++;
        *n = (struct znode){.value.r = -ENOENT};
        (void)snprintf(n->path, sizeof(n->path), "%s", path);
        (void)snprintf(parent, sizeof(parent), "%.*s", (int)(strrchr(path, '/') - path), path);
        n->parent = parent[0] ? at(parent) : NULL;
        return n;
}

static void fire(struct znode *n)
{
        zk_watch_fn watch = TAKE_PTR(n->watch);

        if (watch)
                watch(n->path, n->userdata);
}

static void count_in_parent(struct znode *n, int change)
{
        fire(n);
        if (!n->parent)
                return;
        n->parent->value.cversion++;
        n->parent->value.n_children += change;
        fire(n->parent);
}

void fake_put(const char *path, const char *data)
{
        struct znode *n = at(path);

        if (n->parent && n->parent->value.r < 0)
                fake_put(n->parent->path, "");
        if (n->value.r < 0) {
                n->value = (struct zk_value){.czxid = ++zxid, .has_data = true};
                count_in_parent(n, 1);
        }
        n->value.mzxid = ++zxid;
        n->value.len = (size_t)snprintf(n->data, sizeof(n->data), "%s", data);
}

void fake_erase(const char *path)
{
        struct znode *n = at(path);

        if (n->value.r < 0)
                return;
        for (size_t i = 0; i < n_znodes; i++)
                if (znodes[i].parent == n)
                        fake_erase(znodes[i].path);
        n->value = (struct zk_value){.r = -ENOENT};
        count_in_parent(n, -1);
}

void fake_deny(const char *path, bool denied)
{
        at(path)->denied = denied;
}

const char *fake_data(const char *path)
{
        return at(path)->value.r == 0 ? at(path)->data : NULL;
}

static void append_notification(const char *text, bool lost)
{
        const struct zk_value *folder = &at(ZNODE_CONFIG_CHANGES)->value;
        char path[PATH_SIZE];

        (void)snprintf(path, sizeof(path), ZNODE_CONFIG_CHANGE_PREFIX "%010d",
                       (folder->cversion + folder->n_children) / 2);
        fake_put(path, text);
        if (lost)
                fake_erase(path);
}

void fake_notify(const char *path, bool lost)
{
        char text[100];

        (void)snprintf(text, sizeof(text), "{\"version\":2,\"entity_path\":\"%s\"}",
                       path + strlen("/config/"));
        append_notification(text, lost);
}

void fake_expire_session(void)
{
        for (size_t i = 0; i < n_znodes; i++)
                fire(&znodes[i]);
}

static void stop(void *loop)
{
        loop_stop(loop);
}

void fake_run(struct loop *l)
{
        struct loop_task last = {.fn = stop, .userdata = l};

        loop_post_task(l, &last);
        (void)loop_run(l);
}

__typeof__(zk_admin_get_all) __wrap_zk_admin_get_all;
__typeof__(zk_admin_get) __wrap_zk_admin_get;
__typeof__(zk_admin_create_parents) __wrap_zk_admin_create_parents;
__typeof__(zk_admin_children) __wrap_zk_admin_children;
__typeof__(zk_admin_multi) __wrap_zk_admin_multi;
__typeof__(zk_admin_sync) __wrap_zk_admin_sync;
__typeof__(zk_children) __wrap_zk_children;
__typeof__(loop_thread_start) __wrap_loop_thread_start;
__typeof__(loop_call) __wrap_loop_call;
__typeof__(zk_exists) __wrap_zk_exists;
__typeof__(zk_is_connected) __wrap_zk_is_connected;
__typeof__(loop_thread_join) __wrap_loop_thread_join;

int __wrap_zk_admin_get_all(struct zk_admin *z, const char *const *paths, size_t n, struct arena *a,
                            struct zk_value *ret)
{
        (void)z;
        for (size_t i = 0; i < n; i++) {
                int r = fake.before_read ? fake.before_read(paths[i]) : 0;
                const struct znode *found = at(paths[i]);

                if (r < 0)
                        return r;
                fake.n_reads++;
                ret[i] = found->value;
                if (fake.unreplicated && strcmp(paths[i], fake.unreplicated) == 0)
                        ret[i] = (struct zk_value){.r = -ENOENT};
                else if (ret[i].r == 0 && found->denied)
                        ret[i] = (struct zk_value){.r = -EPERM};
                else if (ret[i].r == 0)
                        ret[i].data = arena_strndup(a, found->data, ret[i].len);
        }
        return 0;
}

int __wrap_zk_admin_get(struct zk_admin *z, const char *path, struct arena *a, struct zk_value *ret)
{
        return __wrap_zk_admin_get_all(z, &path, 1, a, ret) ?: ret->r;
}

int __wrap_zk_admin_children(struct zk_admin *z, const char *path, struct arena *a, char ***ret,
                             size_t *ret_n)
{
        const struct znode *folder = at(path);
        struct zk_value value = {0};
        int r = __wrap_zk_admin_get(z, path, a, &value);

        *ret = arena_alloc(a, n_znodes, sizeof(char *));
        *ret_n = 0;
        for (struct znode *n = znodes; r == 0 && n < znodes + n_znodes; n++)
                if (n->parent == folder && n->value.r == 0)
                        (*ret)[(*ret_n)++] = strrchr(n->path, '/') + 1;
        return r;
}

int __wrap_zk_admin_multi(struct zk_admin *z, const struct zk_op *ops, size_t n)
{
        (void)z;
        fake.n_transactions++;
        fake.unreplicated = NULL;
        for (size_t i = 0; i < n; i++) {
                const struct znode *target = at(ops[i].path);

                if ((ops[i].type == ZK_OP_CHECK ? target : target->parent)->value.r < 0)
                        return -ENOENT;
                if (ops[i].type == ZK_OP_CREATE && target->value.r == 0)
                        return -EEXIST;
        }
        for (size_t i = 0; i < n; i++)
                if (ops[i].type == ZK_OP_CREATE)
                        fake_put(ops[i].path, ops[i].data);
        return 0;
}

int __wrap_zk_admin_create_parents(struct zk_admin *z, const char *path)
{
        (void)z;
        if (at(path)->parent->value.r < 0)
                fake_put(at(path)->parent->path, "");
        return 0;
}

int __wrap_zk_admin_sync(struct zk_admin *)
{
        return 0;
}

int __wrap_zk_children(struct zk *z, struct loop *l, const char *path, zk_watch_fn watch, zk_fn fn,
                       void *userdata)
{
        (void)z;
        (void)l;
        at(path)->watch = watch;
        at(path)->userdata = userdata;
        fn(&(struct zk_result){.r = at(path)->value.r},
           userdata); /* without children, so that no watch rests */
        return 0;
}

int __wrap_zk_exists(struct zk *z, struct loop *l, const char *path, zk_watch_fn watch, zk_fn fn,
                     void *userdata)
{
        return __wrap_zk_children(z, l, path, watch, fn, userdata);
}

bool __wrap_zk_is_connected(const struct zk *z)
{
        (void)z;
        return true;
}

int __wrap_loop_thread_start(struct loop *l)
{
        fake.thread_loop = l;
        return 0;
}

void __wrap_loop_thread_join(struct loop *l)
{
        (void)l;
}

int __wrap_loop_call(struct loop *l, loop_task_fn fn, void *userdata)
{
        (void)l;
        fn(userdata);
        return 0;
}
