/* Sends asynchronous reads in batches of ZK_READ_BATCH, in the order of their submission. On one loop. */
#pragma once

#include "base/list.h"
#include "zk/zk.h"

struct zk_batcher {
        struct zk *zk;
        struct loop *loop;
        struct list queue;
        int n_sent, n_open; /* of the current batch */
};

/* It needs no cleanup, but must outlive @z, whose end completes every read. */
void zk_batcher_init(struct zk_batcher *b, struct zk *z, struct loop *loop);
/* As zk_get_proven(). If the session ends, the reads that were not sent fail like those that were. */
int zk_batcher_get_proven(struct zk_batcher *b, const char *path, zk_fn fn, void *userdata) must_check;
