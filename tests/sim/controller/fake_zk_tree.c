#include "fake_zk_tree.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "events.h"

#define ZNODES_MAX 512

/* What undoes one operation. */
struct step {
        enum tree_change what;
        struct fake_znode *node; /* NULL: a check */
        struct fake_znode before;
        struct zk_stat parent_before;
};

static struct fake_znode *nodes[ZNODES_MAX];
static size_t n_nodes;
static int64_t zxid;
static tree_change_fn notify;

char *scratch_text(const char *text)
{
        return text ? memcpy(scratch(strlen(text) + 1), text, strlen(text)) : NULL;
}

static struct fake_znode *find(const char *path)
{
        for (size_t i = 0; i < n_nodes; i++)
                if (strcmp(nodes[i]->path, path) == 0)
                        return nodes[i];
        return NULL;
}

const struct fake_znode *tree_find(const char *path)
{
        return find(path);
}

void tree_reset(tree_change_fn on_change)
{
        nodes[0] = scratch(sizeof(*nodes[0]));
        nodes[0]->path = scratch_text("/");
        n_nodes = 1;
        zxid = 0;
        notify = on_change;
}

const char **tree_children(const struct fake_znode *n)
{
        const char **names = scratch(((size_t)n->stat.num_children + 1) * sizeof(*names));
        size_t found = 0;

        for (size_t i = 0; i < n_nodes; i++)
                if (nodes[i]->parent == n)
                        names[found++] = strrchr(nodes[i]->path, '/') + 1;
        return names;
}

static void link_node(struct fake_znode *n)
{
        assert(n_nodes < ZNODES_MAX);
        nodes[n_nodes++] = n;
}

static void unlink_node(const struct fake_znode *n)
{
        size_t at = 0;

        while (nodes[at] != n)
                at++;
        nodes[at] = nodes[--n_nodes];
}

static struct fake_znode *parent_of(const char *path)
{
        char name[1024];

        (void)snprintf(name, sizeof(name), "%.*s", (int)MAX(strrchr(path, '/') - path, 1), path);
        return find(name);
}

static int create(const struct zk_op *op, int64_t session, struct step *ret)
{
        struct fake_znode *parent = parent_of(op->path), *n;
        char path[1024];

        if (!parent)
                return -ENOENT;
        if (op->type == ZK_OP_CREATE_SEQUENTIAL)
                (void)snprintf(path, sizeof(path), "%s%010d", op->path,
                               (int)(parent->stat.cversion + parent->stat.num_children) / 2);
        else
                (void)snprintf(path, sizeof(path), "%s", op->path);
        if (find(path))
                return -EEXIST;
        if (parent->stat.ephemeral_owner != 0)
                return -EIO;
        n = scratch(sizeof(*n));
        *n = (struct fake_znode){.path = scratch_text(path),
                                 .data = scratch_text(op->data),
                                 .parent = parent,
                                 .stat = {.czxid = zxid,
                                          .mzxid = zxid,
                                          .pzxid = zxid,
                                          .ephemeral_owner = op->type == ZK_OP_CREATE_EPHEMERAL ? session : 0,
                                          .ctime_ms = clock_real_ms(),
                                          .mtime_ms = clock_real_ms()}};
        *ret = (struct step){.what = TREE_CREATED, .node = n, .before = *n, .parent_before = parent->stat};
        link_node(n);
        parent->stat.cversion++;
        parent->stat.num_children++;
        parent->stat.pzxid = zxid;
        return 0;
}

static int apply(const struct zk_op *op, int64_t session, struct step *ret, struct zk_stat *ret_stat)
{
        struct fake_znode *n;

        if (op->type <= ZK_OP_CREATE_SEQUENTIAL)
                return create(op, session, ret);
        n = find(op->path);
        if (!n)
                return -ENOENT;
        if (op->version != -1 && op->version != n->stat.version)
                return -ESTALE;
        if (op->type == ZK_OP_CHECK)
                return 0;
        if (op->type == ZK_OP_DELETE && n->stat.num_children > 0)
                return -ENOTEMPTY;
        *ret = (struct step){.what = op->type == ZK_OP_SET ? TREE_SET : TREE_DELETED,
                             .node = n,
                             .before = *n,
                             .parent_before = n->parent->stat};
        if (op->type == ZK_OP_SET) {
                n->data = scratch_text(op->data);
                n->stat.version++;
                n->stat.mzxid = zxid;
                n->stat.mtime_ms = clock_real_ms();
                *ret_stat = n->stat;
                return 0;
        }
        unlink_node(n);
        n->parent->stat.cversion++;
        n->parent->stat.num_children--;
        n->parent->stat.pzxid = zxid;
        return 0;
}

static void undo(const struct step *s)
{
        if (!s->node)
                return;
        *s->node = s->before;
        s->node->parent->stat = s->parent_before;
        if (s->what == TREE_CREATED)
                unlink_node(s->node);
        else if (s->what == TREE_DELETED)
                link_node(s->node);
}

int tree_commit(const struct zk_op *ops, size_t n, int64_t session, int *results, struct zk_stat *stats,
                const char **ret_created)
{
        struct step *steps = scratch(n * sizeof(*steps));
        size_t done = 0;
        int r = 0;

        zxid++;
        for (; done < n && r == 0; done++)
                r = results[done] = apply(&ops[done], session, &steps[done], &stats[done]);
        if (r < 0) {
                for (size_t i = done; i < n; i++)
                        results[i] = -ECANCELED;
                while (done > 0)
                        undo(&steps[--done]);
                memset(stats, 0, n * sizeof(*stats));
                return r;
        }
        for (size_t i = 0; i < n; i++) {
                if (steps[i].node && steps[i].what == TREE_CREATED)
                        *ret_created = steps[i].node->path;
                if (steps[i].node)
                        notify(steps[i].what, steps[i].node);
        }
        return 0;
}

void tree_delete_ephemerals(int64_t session)
{
        struct zk_op ops[16];
        struct zk_stat stats[ARRAY_SIZE(ops)];
        int results[ARRAY_SIZE(ops)];
        const char *created;
        size_t n = 0;

        for (size_t i = 0; i < n_nodes; i++) {
                if (nodes[i]->stat.ephemeral_owner != session)
                        continue;
                assert(n < ARRAY_SIZE(ops));
                ops[n++] = (struct zk_op){.type = ZK_OP_DELETE, .path = nodes[i]->path, .version = -1};
        }
        (void)tree_commit(ops, n, session, results, stats, &created);
}
