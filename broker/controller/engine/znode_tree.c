/* Removes a znode with all that is below it, whoever made that: one after another, children first. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "controller/engine/controller_internal.h"

struct tree {
        char **paths; /* the last one goes next */
        size_t n, capacity;
        znode_tree_fn fn;
        ctl_drop_fn drop;
        void *arg;
};

static void step(struct controller *c, struct tree *t);

static void tree_free(struct tree *t)
{
        for (size_t i = 0; i < t->n; i++)
                free(t->paths[i]);
        free(t->paths);
        free(t);
}

static void tree_drop(void *arg)
{
        struct tree *t = arg;

        t->drop(t->arg);
        tree_free(t);
}

static void end(struct controller *c, struct tree *t, int r)
{
        t->fn(c, t->arg, r);
        tree_free(t);
}

/* "@parent/@name", or @name alone. */
static int push(struct tree *t, const char *parent, const char *name)
{
        char *path;

        if (t->n == t->capacity) {
                size_t capacity = MAX(2 * t->capacity, (size_t)16);
                char **grown = reallocarray(t->paths, capacity, sizeof(char *));

                if (!grown)
                        return -ENOMEM;
                t->paths = grown;
                t->capacity = capacity;
        }
        if (asprintf(&path, "%s%s%s", parent ? parent : "", parent ? "/" : "", name) < 0)
                return -ENOMEM;
        t->paths[t->n++] = path;
        return 0;
}

static void on_children(struct controller *c, const struct zk_result *res, void *arg)
{
        struct tree *t = arg;
        const char *parent = t->paths[t->n - 1];
        int r = res->r == -ENOENT ? 0 : res->r;

        for (size_t i = 0; r == 0 && i < res->n_children; i++)
                r = push(t, parent, res->children[i]);
        if (r < 0)
                end(c, t, r);
        else
                step(c, t);
}

static void on_deleted(struct controller *c, const struct zk_result *res, void *arg)
{
        struct tree *t = arg;

        if (res->r != 0 && ctl_multi_failed_at(res) == 0) {
                tree_drop(t);
                ctl_resign_soon(c, "the removal of znodes was fenced: another controller was elected");
        } else if (res->r == -ENOTEMPTY) {
                if (ctl_zk_children_arg(c, t->paths[t->n - 1], on_children, t, tree_drop) < 0)
                        end(c, t, -ENOMEM);
        } else if (res->r == 0 || res->r == -ENOENT) {
                free(t->paths[--t->n]);
                step(c, t);
        } else {
                end(c, t, res->r);
        }
}

static void step(struct controller *c, struct tree *t)
{
        struct zk_op ops[] = {ctl_epoch_check(c), {.type = ZK_OP_DELETE, .version = -1}};

        if (t->n == 0) {
                end(c, t, 0);
                return;
        }
        ops[1].path = t->paths[t->n - 1];
        if (ctl_zk_multi(c, ops, ARRAY_SIZE(ops), on_deleted, t, tree_drop) < 0)
                end(c, t, -ENOMEM);
}

void znode_tree_remove(struct controller *c, const char *path, znode_tree_fn fn, void *arg, ctl_drop_fn drop)
{
        struct tree *t = calloc(1, sizeof(*t));

        if (!t) {
                fn(c, arg, -ENOMEM);
                return;
        }
        *t = (struct tree){.fn = fn, .drop = drop, .arg = arg};
        if (push(t, NULL, path) < 0)
                end(c, t, -ENOMEM);
        else
                step(c, t);
}
