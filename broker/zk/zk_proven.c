#include <errno.h>
#include <string.h>

#include "zk/zk.h"

struct proven_read {
        struct zk *zk;
        struct loop *loop;
        zk_fn fn;
        void *userdata;
        char path[];
};

static void deliver(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct proven_read *q = userdata;

        q->fn(res, q->userdata);
}

static void on_checked(const struct zk_result *res, void *userdata)
{
        struct proven_read *q = userdata;
        int r = res->r ?: zk_get(q->zk, q->loop, q->path, NULL, deliver, q);

        if (r < 0)
                deliver(&(struct zk_result){.r = r}, q);
}

static void on_read(const struct zk_result *res, void *userdata)
{
        struct proven_read *q = userdata;
        const struct zk_op check = {.type = ZK_OP_CHECK, .path = q->path, .version = -1};

        if (res->r != -ENOENT)
                deliver(res, q);
        else if (zk_multi(q->zk, q->loop, &check, 1, on_checked, q) < 0)
                deliver(&(struct zk_result){.r = -ENOMEM}, q);
}

int zk_get_proven(struct zk *z, struct loop *loop, const char *path, zk_fn fn, void *userdata)
{
        size_t size = strlen(path) + 1;
        struct proven_read *q = malloc(sizeof(*q) + size);
        int r;

        if (!q)
                return -ENOMEM;
        *q = (struct proven_read){.zk = z, .loop = loop, .fn = fn, .userdata = userdata};
        memcpy(q->path, path, size);
        r = zk_get(z, loop, path, NULL, on_read, q);
        if (r < 0)
                free(q);
        return r;
}
