/* When a leader may respond to a write, and how a leadership transfer affects that (transfer_core.h). */
#include "replica/partition_internal.h"

#include "base/clock.h"
#include "wire/error.h"

/* R76: what is acknowledged is what the high watermark has passed. */
static bool ack_locked(const struct partition *p, uint32_t term, int64_t required_offset, bool lease,
                       int16_t *ret_error)
{
        *ret_error = partition_leader_error(p, lease);
        if (!p->log)
                *ret_error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (*ret_error != KAFKA_NONE)
                return true;
        /* R73: lost and regained; what was appended may have been truncated in between. */
        if (p->term != term) {
                *ret_error = KAFKA_NOT_LEADER_OR_FOLLOWER;
                return true;
        }
        if (p->hw < required_offset)
                return false;
        if (leader_maximal_isr_size(&p->leader) < leader_effective_min_isr(&p->leader))
                *ret_error = KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
        return true;
}

/* A slow disk in ZooKeeper ends the lease, and a lone leader has no follower to confirm it. No successor can
 * exist, unless an operator elects one uncleanly because the leader is isolated. */
bool partition_acts_alone(const struct partition *p, bool lease)
{
        return lease || (leader_is_irreplaceable(&p->leader) && !p->unclean_enabled &&
                         p->env->zookeeper_responds && p->env->zookeeper_responds(p->env->userdata));
}

bool partition_ack_state(struct partition *p, uint32_t term, int64_t required_offset, int16_t *ret_error)
{
        bool lease = partition_lease_valid(p), decided;

        pthread_mutex_lock(&p->lock);
        decided = ack_locked(p, term, required_offset, lease, ret_error);
        pthread_mutex_unlock(&p->lock);
        return decided;
}

static bool leader_may_ack(const struct partition *p, int64_t required_offset, bool lease)
{
        /* Without the lease another broker may lead, and only the whole ISR can rule that out. */
        if (!lease)
                return p->hw >= required_offset;
        return (!p->leader.syncs || p->leader.synced >= required_offset) &&
               !leader_owes_uncopied(&p->leader) &&
               transfer_may_ack(&p->transfer, &p->leader, required_offset);
}

bool partition_leader_ack_state(struct partition *p, uint32_t term, int64_t required_offset,
                                int16_t *ret_error)
{
        bool lease = partition_lease_valid(p), decided = true;

        pthread_mutex_lock(&p->lock);
        *ret_error = partition_leader_error(p, lease);
        if (*ret_error == KAFKA_NONE && p->term != term)
                *ret_error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        if (*ret_error == KAFKA_NONE)
                decided = leader_may_ack(p, required_offset, lease);
        pthread_mutex_unlock(&p->lock);
        return decided;
}

int64_t partition_sealed_until_ms(struct partition *p)
{
        int64_t until_ms = 0;

        pthread_mutex_lock(&p->lock);
        if (transfer_state(&p->transfer, clock_mono_ms()) == TRANSFER_SEALED)
                until_ms = p->transfer.sealed_until_ms;
        pthread_mutex_unlock(&p->lock);
        return until_ms;
}

bool partition_poll_transfer(struct partition *p, int32_t leader_epoch, int32_t successor, int64_t now_ms,
                             struct transfer_progress *ret)
{
        bool leads;

        pthread_mutex_lock(&p->lock);
        leads = p->role == REPLICA_LEADER && p->leader_epoch == leader_epoch;
        if (leads) {
                atomic_store(p->env->transfer_ms, now_ms);
                *ret = transfer_poll(&p->transfer, &p->leader, successor, now_ms);
        }
        pthread_mutex_unlock(&p->lock);
        return leads;
}

bool partition_cancel_transfer(struct partition *p, int32_t leader_epoch)
{
        bool cancelled;

        pthread_mutex_lock(&p->lock);
        cancelled = p->transfer.active && p->leader_epoch == leader_epoch;
        if (cancelled)
                transfer_cancel(&p->transfer);
        pthread_mutex_unlock(&p->lock);
        return cancelled;
}

void partition_count_abandoned(const struct partition *p, int32_t successor)
{
        /* The only replica keeps its records, because no other can lead meanwhile. */
        if (p->role == REPLICA_LEADER && p->leader.n_replicas > 1 && p->env->abandoned)
                atomic_fetch_add(p->env->abandoned, transfer_abandoned(&p->transfer, &p->leader, successor));
}
