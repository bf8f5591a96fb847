#include "server/deposal.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "wire/internal_topics.h"
#include "zk/znode.h"

/*  IN_SERVICE --a disk hangs--> HUNG --it responds--> RESUMED --a pass starts--> CHECKING
 *      ^                                                                            |
 *      '----------------------------- a pass has read every state ------------------'
 * Another hang leads from any state to HUNG. */
enum service { IN_SERVICE, HUNG, RESUMED, CHECKING };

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
        bool incomplete; /* a read of this pass has failed */
        pthread_mutex_t lock;
        enum service service; /* under the lock, so that the replicas' flag follows it in order */
};

struct state_read {
        struct deposal *deposal;
        char topic[TOPIC_NAME_SIZE];
        int32_t partition;
};

static void advance(struct deposal *d, enum service from, enum service to)
{
        pthread_mutex_lock(&d->lock);
        if (d->service == from) {
                d->service = to;
                replica_manager_set_out_of_service(d->replicas, to != IN_SERVICE);
        }
        pthread_mutex_unlock(&d->lock);
}

static void end_pass(struct deposal *d)
{
        /* A partition whose state is unknown may have moved. */
        if (!d->closed && !d->incomplete)
                advance(d, CHECKING, IN_SERVICE);
        atomic_store(&d->busy, false);
}

static void on_state(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct state_read *q = userdata;
        struct deposal *d = q->deposal;
        struct znode_state state;

        if (!d->closed && res->r == 0 && res->data &&
            znode_state_decode(res->data, res->data_len, &state) == 0)
                replica_manager_depose(d->replicas, q->topic, q->partition, state.leader, state.leader_epoch);
        d->incomplete |= res->r < 0 && res->r != -ENOENT;
        if (--d->pending == 0)
                end_pass(d);
}

/* UpdateMetadata follows LeaderAndIsr, so the cache may not show yet that this broker is a coordinator. */
static bool may_lead(const struct deposal *d, const struct metadata_partition *p)
{
        return p->leader_id == d->broker_id || internal_topic_find(wire_str(p->topic)) < N_INTERNAL_TOPICS;
}

/* The next pass repeats a read that fails. */
static void read_if_led(const struct metadata_partition *p, void *userdata)
{
        struct deposal *d = userdata;
        char path[ZNODE_PATH_SIZE];
        struct state_read *q;

        if (p->n_replicas < 2 || !may_lead(d, p))
                return;
        q = malloc(sizeof(*q));
        if (!q) {
                d->incomplete = true;
                return;
        }
        *q = (struct state_read){.deposal = d, .partition = p->partition};
        (void)snprintf(q->topic, sizeof(q->topic), "%s", p->topic);
        znode_path_state(p->topic, p->partition, path);
        if (zk_get(d->zk, d->loop, path, NULL, on_state, q) < 0) {
                free(q);
                d->incomplete = true;
        } else {
                d->pending++;
        }
}

static void on_synced(const struct zk_result *res, void *userdata)
{
        struct deposal *d = userdata;

        d->incomplete = res->r < 0;
        if (!d->closed)
                metadata_cache_each(d->metadata, read_if_led, d);
        if (d->pending == 0)
                end_pass(d);
}

static void on_task(void *userdata)
{
        struct deposal *d = userdata;

        advance(d, RESUMED, CHECKING);
        /* This broker's ZooKeeper server could otherwise lag behind the election. */
        if (d->closed || zk_sync(d->zk, d->loop, on_synced, d) < 0)
                atomic_store(&d->busy, false);
}

void deposal_check(struct deposal *d)
{
        if (!atomic_exchange(&d->busy, true))
                loop_post_task(d->loop, &d->task);
}

void deposal_set_hung(struct deposal *d, bool is_hung)
{
        bool is_due;

        pthread_mutex_lock(&d->lock);
        if (is_hung) {
                d->service = HUNG;
                replica_manager_set_out_of_service(d->replicas, true);
        } else if (d->service == HUNG) {
                d->service = RESUMED;
        }
        is_due = !is_hung && d->service != IN_SERVICE;
        pthread_mutex_unlock(&d->lock);
        if (is_due)
                deposal_check(d);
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
                              .lock = PTHREAD_MUTEX_INITIALIZER,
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
        if (d)
                pthread_mutex_destroy(&d->lock);
        free(d);
        return NULL;
}
