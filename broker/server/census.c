#include "server/census.h"

#include <errno.h>
#include <pthread.h>
#include <time.h>

#include "base/clock.h"
#include "base/loop.h"
#include "replica/damage.h"

/* The wait is sliced, so that a pause of the whole process uses up only one slice. */
#define WAIT_SLICES 10
#define SLICE_NS    100000000L
#define SECOND_NS   1000000000L

struct census {
        int32_t broker_id;
        struct replica_manager *replicas;
        struct metadata_cache *metadata;
        struct loop *loop;
        bool running;
        struct loop_task task;
        pthread_mutex_t lock; /* guards the rest */
        pthread_cond_t counted;
        uint64_t begun, completed;
        bool posted, overdue;
        struct census_result last;
};

struct sync_check {
        const struct census *census;
        bool out_of_sync, catching_up;
};

static void check_partition(const struct metadata_partition *p, void *userdata)
{
        struct sync_check *check = userdata;
        const struct census *c = check->census;

        if (!ids_contain(p->replicas, p->n_replicas, c->broker_id) ||
            ids_contain(p->isr, p->n_isr, c->broker_id))
                return;
        check->out_of_sync = true;
        /* A copy or a repair can take hours, in which the broker serves its other partitions. */
        if (!replica_manager_is_adding(c->replicas, p->topic, p->partition) &&
            !replica_manager_is_damaged(c->replicas, p->topic, p->partition))
                check->catching_up = true;
}

static void count(const struct census *c, struct census_result *ret)
{
        struct sync_check sync = {.census = c};
        struct metadata_broker self;
        /* A partition that the controller has yet to send is unknown, and unknown is not in sync. */
        bool known = !metadata_cache_is_filling(c->metadata, clock_mono_ms()) &&
                     metadata_cache_broker(c->metadata, c->broker_id, &self);

        replica_manager_get_counts(c->replicas, &ret->counts);
        metadata_cache_each(c->metadata, check_partition, &sync);
        ret->in_sync = known && !sync.out_of_sync && ret->counts.lagging == 0;
        ret->caught_up = known && !sync.catching_up && ret->counts.lagging == ret->counts.lagging_added;
}

static void on_task(void *userdata)
{
        struct census *c = userdata;
        struct census_result result;

        pthread_mutex_lock(&c->lock);
        c->posted = false;
        c->begun++;
        pthread_mutex_unlock(&c->lock);
        count(c, &result);
        pthread_mutex_lock(&c->lock);
        c->last = result;
        c->completed++;
        c->overdue = false;
        pthread_cond_broadcast(&c->counted);
        pthread_mutex_unlock(&c->lock);
}

static void request_locked(struct census *c)
{
        if (!c->posted)
                loop_post_task(c->loop, &c->task);
        c->posted = true;
}

static void wait_slice_locked(struct census *c)
{
        struct timespec until;

        (void)clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_sec += (until.tv_nsec + SLICE_NS) / SECOND_NS;
        until.tv_nsec = (until.tv_nsec + SLICE_NS) % SECOND_NS;
        (void)pthread_cond_timedwait(&c->counted, &c->lock, &until); /* the caller checks the condition */
}

bool census_take(struct census *c, struct census_result *ret)
{
        uint64_t wanted;
        bool current;

        pthread_mutex_lock(&c->lock);
        wanted = c->begun + 1;
        request_locked(c);
        for (int i = 0; i < WAIT_SLICES && !c->overdue && c->completed < wanted; i++)
                wait_slice_locked(c);
        current = c->completed >= wanted;
        c->overdue = !current;
        *ret = c->last;
        pthread_mutex_unlock(&c->lock);
        return current;
}

struct census_result census_peek(struct census *c)
{
        struct census_result last;

        pthread_mutex_lock(&c->lock);
        request_locked(c);
        last = c->last;
        pthread_mutex_unlock(&c->lock);
        return last;
}

int census_new(int32_t broker_id, struct replica_manager *replicas, struct metadata_cache *metadata,
               struct census **ret)
{
        cleanup_with(census_freep) struct census *c = malloc(sizeof(*c));
        pthread_condattr_t monotonic;
        int r;

        if (!c)
                return -ENOMEM;
        *c = (struct census){.broker_id = broker_id,
                             .replicas = replicas,
                             .metadata = metadata,
                             .task = {.fn = on_task, .userdata = c},
                             .lock = PTHREAD_MUTEX_INITIALIZER};
        (void)pthread_condattr_init(&monotonic); /* none of these fails on Linux */
        (void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
        (void)pthread_cond_init(&c->counted, &monotonic);
        r = loop_new("census", &c->loop);
        if (r == 0)
                r = loop_thread_start(c->loop);
        if (r < 0)
                return r;
        c->running = true;
        *ret = TAKE_PTR(c);
        return 0;
}

struct census *census_free(struct census *c)
{
        if (!c)
                return NULL;
        if (c->running) {
                loop_stop(c->loop);
                loop_thread_join(c->loop);
        }
        loop_free(c->loop);
        (void)pthread_cond_destroy(&c->counted);
        free(c);
        return NULL;
}
