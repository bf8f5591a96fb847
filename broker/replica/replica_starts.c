/* Stores log start offsets (log/log_start.h) on the housekeeping thread, which writes all checkpoints. A
 * leader responds to DeleteRecords, and a follower reports its new start offset, only afterwards. One pass
 * serves every partition whose start has moved since the previous one. */
#include "replica/replica_internal.h"

#include "base/slog.h"
#include "log/log_start.h"
#include "replica/partition_internal.h"

void replica_starts_request(struct replica_manager *m)
{
        /* After a failure the timer retries, or each fetch of a follower would cause an attempt. */
        if (!atomic_load(&m->starts_failed) && !atomic_exchange(&m->starts_posted, true))
                loop_post_task(m->housekeeping, &m->starts_task);
}

static int prepare(struct partition *p)
{
        int r = 0;

        pthread_mutex_lock(&p->lock);
        if (p->log && p->role != REPLICA_OFFLINE)
                r = partition_log_prepare_start(p->log);
        pthread_mutex_unlock(&p->lock);
        return r;
}

static int store(struct replica_manager *m)
{
        struct replica_snapshot s;
        bool any = false;
        int r = replica_snapshot(m, &s), failure = 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < s.n; i++) {
                r = prepare(s.items[i]);
                any |= r > 0;
                failure = MIN(failure, r);
        }
        r = any ? log_manager_store_starts(m->logs) : 0;
        for (size_t i = 0; any && i < s.n; i++)
                (void)purgatory_check(&s.items[i]->produce_key);
        replica_snapshot_free(&s);
        return MIN(failure, r);
}

void replica_starts_on_task(void *userdata)
{
        struct replica_manager *m = userdata;
        bool had_failed;
        int r;

        atomic_store(&m->starts_posted, false);
        if (atomic_load(&m->closed))
                return;
        r = store(m);
        /* Operators delete records to free a full disk, and this unlinks their files. */
        if (r < 0) {
                (void)!log_manager_write_recovery_points(m->logs); /* its own timer reports a failure */
                r = store(m);
        }
        had_failed = atomic_exchange(&m->starts_failed, r < 0);
        if (had_failed && r == 0)
                replica_starts_request(m); /* requests during this pass were dropped */
        if (!had_failed && r < 0)
                slog_warning("log-start-unstored",
                             "cannot store a log start offset; retrying, and DeleteRecords waits meanwhile",
                             SL_ERR(r));
}
