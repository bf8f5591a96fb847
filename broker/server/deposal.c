#include "server/deposal.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>

#include "zk/znode.h"

struct deposal {
        struct zk *zk;
        struct loop *loop;
        int32_t broker_id;
        struct replica_manager *replicas;
        struct metadata_cache *metadata;
        struct loop_task task;
        atomic_bool busy;
        size_t pending;
        bool closed;
};

struct state_read {
        struct deposal *deposal;
        char topic[TOPIC_NAME_SIZE];
        int32_t partition;
};

static void on_state(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct state_read *q = userdata;
        struct deposal *d = q->deposal;
        struct znode_state state;

        if (!d->closed && res->r == 0 && res->data &&
            znode_state_decode(res->data, res->data_len, &state) == 0)
                replica_manager_depose(d->replicas, q->topic, q->partition, state.leader, state.leader_epoch);
        if (--d->pending == 0)
                atomic_store(&d->busy, false);
}

/* The next pass repeats a read that fails. */
static void read_if_led(const struct metadata_partition *p, void *userdata)
{
        struct deposal *d = userdata;
        struct state_read *q = p->leader_id == d->broker_id && p->n_replicas > 1 ? malloc(sizeof(*q)) : NULL;
        char path[ZNODE_PATH_SIZE];

        if (!q)
                return;
        *q = (struct state_read){.deposal = d, .partition = p->partition};
        (void)snprintf(q->topic, sizeof(q->topic), "%s", p->topic);
        znode_path_state(p->topic, p->partition, path);
        if (zk_get(d->zk, d->loop, path, NULL, on_state, q) < 0)
                free(q);
        else
                d->pending++;
}

static void on_task(void *userdata)
{
        struct deposal *d = userdata;

        if (!d->closed)
                metadata_cache_each(d->metadata, read_if_led, d);
        if (d->pending == 0)
                atomic_store(&d->busy, false);
}

void deposal_check(struct deposal *d)
{
        if (!atomic_exchange(&d->busy, true))
                loop_post_task(d->loop, &d->task);
}

int deposal_new(struct zk *zk, struct loop *loop, int32_t broker_id, struct replica_manager *replicas,
                struct metadata_cache *metadata, struct deposal **ret)
{
        struct deposal *d = malloc(sizeof(*d));

        if (!d)
                return -ENOMEM;
        *d = (struct deposal){.zk = zk,
                              .loop = loop,
                              .broker_id = broker_id,
                              .replicas = replicas,
                              .metadata = metadata,
                              .task = {.fn = on_task, .userdata = d}};
        *ret = d;
        return 0;
}

void deposal_close(struct deposal *d)
{
        if (d)
                d->closed = true;
}

struct deposal *deposal_free(struct deposal *d)
{
        free(d);
        return NULL;
}
