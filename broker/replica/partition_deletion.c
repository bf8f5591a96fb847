/* DeleteRecords on one partition: the leader's log begins later, and then its followers' do. */
#include "replica/partition_internal.h"

#include <errno.h>

#include "base/clock.h"
#include "log/log_start.h"
#include "wire/error.h"

static int16_t advance_start(struct partition *p, int64_t offset)
{
        int r;

        if (partition_log_cleanup(p->log) == CLEANUP_COMPACT)
                return KAFKA_POLICY_VIOLATION; /* the newest record of each key is to stay */
        r = partition_log_advance_start(p->log, offset, p->hw);
        if (r == 0) {
                partition_changed(p);
                return KAFKA_NONE;
        }
        if (r == -ERANGE)
                return KAFKA_OFFSET_OUT_OF_RANGE;
        if (r == -EIO)
                partition_go_offline(p, r);
        return r == -ENOMEM ? KAFKA_UNKNOWN_SERVER_ERROR : KAFKA_STORAGE_ERROR;
}

int16_t partition_delete_records(struct partition *p, int64_t offset, uint32_t *ret_term, int64_t *ret_offset)
{
        bool lease = partition_lease_valid(p);
        int16_t error;

        pthread_mutex_lock(&p->lock);
        error = partition_leader_error(p, lease);
        *ret_term = p->term;
        *ret_offset = offset == -1 ? p->hw : offset;
        if (error == KAFKA_NONE)
                error = *ret_offset < 0 ? KAFKA_OFFSET_OUT_OF_RANGE : advance_start(p, *ret_offset);
        pthread_mutex_unlock(&p->lock);
        return error;
}

bool partition_deleted_state(struct partition *p, uint32_t term, int64_t offset, int16_t *ret_error,
                             int64_t *ret_low_watermark)
{
        bool lease = partition_lease_valid(p), decided = true;
        int64_t low;

        pthread_mutex_lock(&p->lock);
        *ret_error = partition_leader_error(p, lease);
        if (*ret_error == KAFKA_NONE && p->term != term)
                *ret_error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        if (*ret_error == KAFKA_NONE) {
                low = leader_low_watermark(&p->leader, partition_log_stored_start(p->log));
                /* Below the minimum, a replica outside the ISR may be elected without knowing of this. */
                decided =
                        low >= offset && leader_isr_size(&p->leader) >= leader_effective_min_isr(&p->leader);
                *ret_low_watermark = decided ? low : -1;
        }
        pthread_mutex_unlock(&p->lock);
        return decided;
}
