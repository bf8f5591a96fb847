/* Compaction, on a thread of its own: it reads and writes whole logs. */
#include "replica/replica_internal.h"

#include <errno.h>

#include "base/clock.h"
#include "base/slog.h"
#include "log/log_compaction.h"
#include "log/log_purge.h"
#include "replica/partition_internal.h"

/* What failed most likely fails again: a damaged batch costs all that is read before it, and a full disk the
 * room that was left for clients. */
#define FAILED_PAUSE_MS (10 * INT64_C(60000))

static bool has_unsynced_segment(struct partition *p)
{
        bool unsynced;

        pthread_mutex_lock(&p->lock);
        unsynced = p->log && (partition_log_cleanup(p->log) & CLEANUP_COMPACT) &&
                   partition_log_flush_wanted(p->log);
        pthread_mutex_unlock(&p->lock);
        return unsynced;
}

static int begin(struct partition *p, size_t map_bytes, struct log_compaction **ret)
{
        int64_t now_ms = clock_expiry_ms();
        int r = 0;

        if (now_ms == 0) /* the expiry of tombstones would be dated from 1970 */
                return 0;
        pthread_mutex_lock(&p->lock);
        if (p->log && (p->role == REPLICA_LEADER || p->role == REPLICA_FOLLOWER)) {
                partition_log_set_shared_offset(p->log, partition_shared_offset(p));
                r = log_compaction_begin(p->log, p->hw, now_ms, map_bytes, ret);
        }
        pthread_mutex_unlock(&p->lock);
        return r;
}

/* What was written takes its place, unless the replica has been deleted or has failed meanwhile. */
static int swap(struct partition *p, struct log_compaction *c)
{
        int r = -ESTALE;

        pthread_mutex_lock(&p->lock);
        if (p->log && (p->role == REPLICA_LEADER || p->role == REPLICA_FOLLOWER)) {
                r = log_compaction_swap(c);
                if (r == -EIO)
                        partition_go_offline(p, r);
        }
        pthread_mutex_unlock(&p->lock);
        return r;
}

/* The repair of a small segment can finish before the cleaner gets here. */
static bool has_had_damage(struct partition *p)
{
        bool had;

        pthread_mutex_lock(&p->lock);
        had = atomic_load(&p->damaged) || atomic_load(&p->repaired);
        pthread_mutex_unlock(&p->lock);
        return had;
}

static void report_failure(struct partition *p, int r)
{
        if (r == -ESTALE || r == -ECANCELED || r == -ENOENT) /* the log changed, or the broker stops */
                return;
        (void)partition_check_log(p);           /* notices the damage */
        if (r == -EBADMSG && has_had_damage(p)) /* compaction resumes after the repair */
                return;
        p->compact_at_ms = clock_mono_ms() + FAILED_PAUSE_MS;
        slog_warning("compaction-failed",
                     "compaction failed and left the log unchanged; retrying in ten minutes",
                     SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_ERR(r));
}

static void report(struct partition *p, const struct log_compaction *c, int r)
{
        struct log_compaction_result result = log_compaction_result(c);

        if (r < 0)
                report_failure(p, r);
        else
                slog_info("log-compacted", "compacted the log", SL_STR("topic", p->topic),
                          SL_INT("partition", p->index), SL_INT("records", result.records_dropped),
                          SL_INT("bytes_before", result.bytes_before),
                          SL_INT("bytes_after", result.bytes_after));
}

static void compact(struct replica_manager *m, struct partition *p)
{
        cleanup_with(log_compaction_freep) struct log_compaction *c = NULL;
        int r;

        partition_drop_set_aside(p);
        if (clock_mono_ms() < p->compact_at_ms)
                return;
        if (has_unsynced_segment(
                    p)) /* only synced ones are compacted, and the next checkpoint may be far off */
                replica_flush_now(m, p);
        atomic_store(&p->repaired, false);
        r = begin(p, (size_t)m->options.log_cleaner_dedupe_buffer_size, &c);
        if (r < 0)
                report_failure(p, r);
        if (r <= 0)
                return;
        log_compaction_stop_on(c, &m->closed);
        log_compaction_pace(c, &m->cleaner_pace);
        while ((r = log_compaction_step(c)) > 0) {
                r = swap(p, c);
                if (r < 0)
                        break;
        }
        report(p, c, r);
}

int replica_on_cleaner(struct loop *l, void *userdata)
{
        struct replica_manager *m = userdata;
        struct replica_snapshot s;

        (void)l;
        if (replica_snapshot(m, &s) < 0)
                return 0; /* next time */
        for (size_t i = 0; i < s.n && !atomic_load(&m->closed); i++)
                compact(m, s.items[i]);
        replica_snapshot_free(&s);
        return 0;
}
