#include "replica/backlog.h"

#include "base/clock.h"
#include "replica/replica_internal.h"

/* The backlog does not show progress while the high watermark stands still, so @position has the log ends. */
struct lagging {
        struct backlog backlog;
        uint64_t position;
};

static void add_partition(struct partition *p, struct lagging *assigned, struct lagging *added)
{
        pthread_mutex_lock(&p->lock);
        if (p->role == REPLICA_FOLLOWER && p->leader_id >= 0 && !p->in_isr) {
                struct lagging *l = p->adding ? added : assigned;
                int64_t end = partition_log_end_offset(p->log),
                        held = end - partition_log_start_offset(p->log);

                l->position += (uint64_t)end + (uint64_t)p->leader_epoch + 1;
                backlog_add(&l->backlog,
                            p->leader_hw < 0 ? CATCH_UP_UNKNOWN : MAX(p->leader_hw - end, INT64_C(0)),
                            held > 0 ? (double)partition_log_size_bytes(p->log) / (double)held : 0);
        }
        pthread_mutex_unlock(&p->lock);
}

static int64_t sample(struct replica_manager *m, bool *ret_reassignment)
{
        struct lagging assigned = {0}, added = {0};
        const struct lagging *l;

        pthread_rwlock_rdlock(&m->map_lock);
        map_for_each (struct partition, p, m->partitions)
                add_partition(p, &assigned, &added);
        pthread_rwlock_unlock(&m->map_lock);
        /* A reassignment can copy for hours, and must not hide how the other replicas fare. */
        *ret_reassignment = assigned.backlog.replicas == 0 && added.backlog.replicas > 0;
        l = *ret_reassignment ? &added : &assigned;
        if (atomic_load(&m->backlog_position) != l->position)
                atomic_store(&m->backlog_moved_ms, clock_mono_ms());
        atomic_store(&m->backlog_position, l->position);
        return backlog_bytes(&l->backlog);
}

struct catch_up_forecast replica_backlog_note(struct replica_manager *m, struct catch_up *series)
{
        bool reassignment;
        int64_t bytes = sample(m, &reassignment);

        catch_up_select(series, reassignment);
        return catch_up_note(series, bytes, clock_mono_ms());
}

static bool stands_still(struct replica_manager *m)
{
        return atomic_load(&m->backlog_position) != 0 &&
               clock_mono_ms() - atomic_load(&m->backlog_moved_ms) >= CATCH_UP_STALL_MS;
}

bool replica_followers_are_stuck(struct replica_manager *m)
{
        /* This lets a stop go ahead, so it must not rest on an old sample. */
        if (stands_still(m))
                (void)sample(m, &(bool){false});
        return stands_still(m);
}
