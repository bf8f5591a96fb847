#include "zk/zk_batcher.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

struct batched_read {
        struct list link;
        struct zk_batcher *batcher;
        zk_fn fn;
        void *userdata;
        char path[];
};

void zk_batcher_init(struct zk_batcher *b, struct zk *z, struct loop *loop)
{
        *b = (struct zk_batcher){.zk = z, .loop = loop};
        list_init(&b->queue);
}

static void on_read(const struct zk_result *res, void *userdata);

static int send_read(struct batched_read *read)
{
        struct zk_batcher *b = read->batcher;
        int r = zk_get_proven(b->zk, b->loop, read->path, on_read, read);

        b->n_sent += r == 0;
        b->n_open += r == 0;
        return r;
}

/* With an @error, all waiting reads fail instead. */
static void send_batch(struct zk_batcher *b, int error)
{
        b->n_sent = 0;
        while (!list_empty(&b->queue) && b->n_sent < ZK_READ_BATCH) {
                struct batched_read *read = list_entry(b->queue.next, struct batched_read, link);
                int r;

                list_remove(&read->link);
                r = error ?: send_read(read);
                if (r < 0) {
                        read->fn(&(struct zk_result){.r = r}, read->userdata);
                        free(read);
                }
        }
}

/* Replacing each completed read singly would cost a sync per read. */
static void on_read(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct batched_read *read = userdata;
        struct zk_batcher *b = read->batcher;
        bool ends_session = zk_session_has_ended(res->r);

        assert(b->n_open > 0);
        read->fn(res, read->userdata);
        if (--b->n_open == 0)
                send_batch(b, ends_session ? res->r : 0);
}

int zk_batcher_get_proven(struct zk_batcher *b, const char *path, zk_fn fn, void *userdata)
{
        size_t size = strlen(path) + 1;
        struct batched_read *read = malloc(sizeof(*read) + size);
        int r = 0;

        if (!read)
                return -ENOMEM;
        *read = (struct batched_read){.batcher = b, .fn = fn, .userdata = userdata};
        memcpy(read->path, path, size);
        if (b->n_sent < ZK_READ_BATCH && list_empty(&b->queue))
                r = send_read(read);
        else
                list_push_back(&b->queue, &read->link);
        if (r < 0)
                free(read);
        return r;
}
