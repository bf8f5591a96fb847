/* Syncs that topics ask for (flush.messages, flush.ms), on a thread of their own. What is appended while one
 * is going on waits for the next, which is then one for all of it. */
#include "replica/replica_internal.h"

#include <errno.h>

#include "base/clock.h"
#include "base/slog.h"
#include "replica/partition_internal.h"

#define TICK_MS 1000

/* @p: to be synced, or NULL. */
static void wake_flusher(struct replica_manager *m, struct partition *p)
{
        bool post = false;

        pthread_mutex_lock(&m->flush_lock);
        if (p && !list_linked(&p->flush_node)) {
                (void)partition_ref(p);
                list_push_back(&m->flush_ready, &p->flush_node);
        }
        if (!m->flush_task_posted)
                post = m->flush_task_posted = true;
        pthread_mutex_unlock(&m->flush_lock);
        if (post)
                loop_post_task(m->flusher, &m->flush_task);
}

void replica_flush_queue(struct replica_manager *m, struct partition *p)
{
        wake_flusher(m, p);
}

void replica_flush_expect(struct replica_manager *m)
{
        if (!atomic_exchange(&m->any_flushes, true))
                wake_flusher(m, NULL);
}

void replica_flush_now(struct replica_manager *m, struct partition *p)
{
        struct partition_effects e;
        int r = partition_flush(p, &e);

        if (r < 0)
                slog_warning("log-flush-failed", "cannot sync records to disk; retrying",
                             SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_ERR(r));
        replica_perform(m, p, &e);
}

static struct partition *next_queued(struct replica_manager *m)
{
        struct partition *p = NULL;

        pthread_mutex_lock(&m->flush_lock);
        if (list_empty(&m->flush_ready)) {
                m->flush_task_posted = false;
        } else {
                p = container_of(m->flush_ready.next, struct partition, flush_node);
                list_remove(&p->flush_node);
        }
        pthread_mutex_unlock(&m->flush_lock);
        return p;
}

void replica_flush_on_task(void *userdata)
{
        struct replica_manager *m = userdata;

        for (struct partition *p; (p = next_queued(m)); (void)partition_unref(p))
                if (!atomic_load(&m->closed))
                        replica_flush_now(m, p);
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
