#include "replica/backlog.h"

#include "base/clock.h"
#include "replica/replica_internal.h"

/* The backlog does not show progress while the high watermark stands still, so @sums has the log ends: of the
 * other replicas, and of those that are being added. */
static void add_partition(struct partition *p, struct backlog *b, uint64_t sums[2])
{
        pthread_mutex_lock(&p->lock);
        if (p->role == REPLICA_FOLLOWER && p->leader_id >= 0 && !p->in_isr)
                sums[p->adding] += (uint64_t)partition_log_end_offset(p->log) + (uint64_t)p->leader_epoch + 1;
        if (p->role == REPLICA_FOLLOWER && p->leader_id >= 0 && !p->adding && !p->in_isr) {
                int64_t end = partition_log_end_offset(p->log),
                        held = end - partition_log_start_offset(p->log);

                backlog_add(b, p->leader_hw < 0 ? CATCH_UP_UNKNOWN : MAX(p->leader_hw - end, INT64_C(0)),
                            held > 0 ? (double)partition_log_size_bytes(p->log) / (double)held : 0);
        }
        pthread_mutex_unlock(&p->lock);
}

int64_t replica_backlog_bytes(struct replica_manager *m)
{
        struct backlog b = {0};
        uint64_t sums[2] = {0}, position;

        pthread_rwlock_rdlock(&m->map_lock);
        map_for_each (struct partition, p, m->partitions)
                add_partition(p, &b, sums);
        pthread_rwlock_unlock(&m->map_lock);
        /* A reassignment can copy for hours, and must not hide that the other replicas are stuck. */
        position = sums[0] ?: sums[1];
        if (atomic_load(&m->backlog_position) != position)
                atomic_store(&m->backlog_moved_ms, clock_mono_ms());
        atomic_store(&m->backlog_position, position);
        return backlog_bytes(&b);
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
                (void)replica_backlog_bytes(m);
        return stands_still(m);
}
