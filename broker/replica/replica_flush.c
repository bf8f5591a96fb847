/* Syncs that topics ask for (flush.messages, flush.ms), and those of a lone leader, on a thread of their own.
 * What is appended while one is going on waits for the next, which is then one for all of it. */
#include "replica/replica_internal.h"

#include <errno.h>

#include "base/clock.h"
#include "base/slog.h"
#include "base/thread.h"
#include "replica/partition_internal.h"

#define TICK_MS 1000
/* A file system commits its journal once for concurrent syncs, and once for each of consecutive ones. */
#define BATCH 16

/* @p: to be synced, or NULL. */
static void wake_flusher(struct replica_manager *m, struct partition *p, bool is_awaited)
{
        bool post = false;

        pthread_mutex_lock(&m->flush_lock);
        if (p && (!list_linked(&p->flush_node) || (is_awaited && !p->flush_is_awaited))) {
                if (list_linked(&p->flush_node))
                        list_remove(&p->flush_node);
                else
                        (void)partition_ref(p);
                p->flush_is_awaited = is_awaited;
                list_push_back(is_awaited ? &m->flush_ready : &m->flush_later, &p->flush_node);
        }
        if (!m->flush_task_posted)
                post = m->flush_task_posted = true;
        pthread_mutex_unlock(&m->flush_lock);
        if (post)
                loop_post_task(m->flusher, &m->flush_task);
}

void replica_flush_queue(struct replica_manager *m, struct partition *p, bool is_awaited)
{
        wake_flusher(m, p, is_awaited);
}

void replica_flush_expect(struct replica_manager *m)
{
        if (!atomic_exchange(&m->any_flushes, true))
                wake_flusher(m, NULL, false);
}

static void sync_log(struct partition *p, struct partition_effects *ret)
{
        int r = partition_flush(p, ret);

        if (r < 0)
                slog_warning("log-flush-failed", "cannot sync records to disk; retrying",
                             SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_ERR(r));
}

void replica_flush_now(struct replica_manager *m, struct partition *p)
{
        struct partition_effects e;

        sync_log(p, &e);
        replica_perform(m, p, &e);
}

struct flush_job {
        struct replica_manager *m;
        struct partition *p;
        struct partition_effects effects;
        pthread_t thread;
        bool has_thread;
};

/* A steady stream of writes must not postpone the other syncs for ever, so they get the last place. */
static size_t take_batch(struct replica_manager *m, struct flush_job jobs[BATCH])
{
        struct list *const queues[] = {&m->flush_ready, &m->flush_later};
        size_t n = 0;

        pthread_mutex_lock(&m->flush_lock);
        for (size_t i = 0; i < ARRAY_SIZE(queues); i++)
                while (n < BATCH - 1 + i && !list_empty(queues[i])) {
                        struct partition *p = container_of(queues[i]->next, struct partition, flush_node);

                        list_remove(&p->flush_node);
                        jobs[n++] = (struct flush_job){.m = m, .p = p};
                }
        m->flush_task_posted = n > 0;
        pthread_mutex_unlock(&m->flush_lock);
        return n;
}

static void *run_job(void *arg)
{
        struct flush_job *job = arg;

        if (!atomic_load(&job->m->closed))
                sync_log(job->p, &job->effects);
        return NULL;
}

/* False: nothing was queued. */
static bool flush_batch(struct replica_manager *m)
{
        struct flush_job jobs[BATCH];
        size_t n = take_batch(m, jobs);

        for (size_t i = 1; i < n; i++)
                jobs[i].has_thread = thread_start(NULL, run_job, &jobs[i], &jobs[i].thread) == 0;
        for (size_t i = 0; i < n; i++) {
                if (jobs[i].has_thread)
                        (void)pthread_join(jobs[i].thread, NULL);
                else
                        (void)run_job(&jobs[i]);
                replica_perform(m, jobs[i].p, &jobs[i].effects);
                (void)partition_unref(jobs[i].p);
        }
        return n > 0;
}

void replica_flush_on_task(void *userdata)
{
        struct replica_manager *m = userdata;

        while (flush_batch(m))
                continue;
        if (atomic_load(&m->any_flushes) && m->flush_timer && !loop_timer_armed(m->flush_timer))
                loop_timer_arm(m->flush_timer, TICK_MS, TICK_MS);
}

int replica_flush_on_timer(struct loop *l, void *userdata)
{
        struct replica_manager *m = userdata;
        struct replica_snapshot s;

        (void)l;
        if (replica_snapshot(m, &s) < 0)
                return 0;
        for (size_t i = 0; i < s.n; i++)
                if (partition_flush_due(s.items[i], clock_real_ms()))
                        replica_flush_now(m, s.items[i]);
        replica_snapshot_free(&s);
        return 0;
}
