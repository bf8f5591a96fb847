#include "replica/internal_log.h"

#include <errno.h>

#include "base/clock.h"
#include "log/decompress.h"
#include "log/log_damage.h"
#include "replica/partition_internal.h"
#include "replica/replica_internal.h"

#define REPLAY_BYTES       (256 << 10)
#define UNPACKED_MAX_BYTES (128 << 20)
#define BATCH_BYTES        (8 << 20)

struct internal_log {
        struct replica_manager *manager;
        struct partition *partition;
        uint32_t term;
};

int internal_log_open(struct replica_manager *m, const char *topic, int32_t partition,
                      struct internal_log **ret)
{
        cleanup_with(partition_unrefp) struct partition *p = replica_find(m, wire_str(topic), partition);
        struct internal_log *l;
        uint32_t term;

        if (!p)
                return -ENOENT;
        pthread_mutex_lock(&p->lock);
        term = p->role == REPLICA_LEADER ? p->term : 0;
        pthread_mutex_unlock(&p->lock);
        if (term == 0)
                return -ENOENT;
        l = malloc(sizeof(*l));
        if (!l)
                return -ENOMEM;
        *l = (struct internal_log){m, TAKE_PTR(p), term};
        *ret = l;
        return 0;
}

struct internal_log *internal_log_free(struct internal_log *l)
{
        if (l)
                partition_unref(l->partition);
        free(l);
        return NULL;
}

static bool leads(const struct internal_log *l)
{
        return l->partition->role == REPLICA_LEADER && l->partition->term == l->term;
}

struct internal_log_status internal_log_status(struct internal_log *l)
{
        struct partition *p = l->partition;
        struct internal_log_status status = {0};
        bool lease = partition_lease_valid(p);

        pthread_mutex_lock(&p->lock);
        if (leads(l))
                status = (struct internal_log_status){
                        .leads = true,
                        .serves = partition_leader_error(p, lease) == KAFKA_NONE &&
                                  !atomic_load(&p->env->out_of_service),
                        .has_min_isr = leader_isr_size(&p->leader) >= leader_effective_min_isr(&p->leader),
                        .high_watermark = p->hw,
                        .end_offset = partition_log_end_offset(p->log),
                        .leader_epoch = p->leader_epoch,
                };
        pthread_mutex_unlock(&p->lock);
        return status;
}

static int read_batches(struct internal_log *l, int64_t offset, struct buf *out)
{
        struct partition *p = l->partition;
        int64_t end_offset;
        size_t n;
        int r;

        pthread_mutex_lock(&p->lock);
        if (!leads(l)) {
                pthread_mutex_unlock(&p->lock);
                return -ESTALE;
        }
        offset = MAX(offset, partition_log_start_offset(p->log));
        end_offset = partition_log_end_offset(p->log);
        pthread_rwlock_rdlock(&p->reading);
        pthread_mutex_unlock(&p->lock);
        r = offset < end_offset ? partition_log_read(p->log, offset, end_offset, REPLAY_BYTES, true, out, &n)
                                : 0;
        pthread_rwlock_unlock(&p->reading);
        return r;
}

static int replay_batch(const struct record_batch *b, internal_replay_fn fn, void *userdata)
{
        cleanup_with(buf_donep) struct buf unpacked = {0};
        struct record_iter records;
        struct record record;
        int r = record_batch_check(b);

        if (r < 0 || b->n_records == 0)
                return r;
        r = unpack_records(b, UNPACKED_MAX_BYTES, &unpacked, &records);
        while (r >= 0 && (r = record_iter_next(&records, &record)) > 0)
                fn(b, &record, userdata);
        return r;
}

int internal_log_replay(struct internal_log *l, int64_t *offset, internal_replay_fn fn, void *userdata)
{
        cleanup_with(buf_donep) struct buf data = {0};
        struct partition *p = l->partition;
        int64_t first_offset = *offset;
        int r = read_batches(l, *offset, &data);
        struct record_batch_iter batches = record_batch_iter(data.data, data.len);
        struct record_batch b;

        while (r >= 0 && (r = record_batch_iter_next(&batches, &b)) > 0) {
                r = replay_batch(&b, fn, userdata);
                *offset = record_batch_last_offset(&b) + 1;
        }
        /* Another in-sync replica may have an intact copy. */
        pthread_mutex_lock(&p->lock);
        if (r == -EBADMSG && p->log && data.len > 0)
                (void)partition_log_check_batches(p->log, first_offset, data.data, data.len);
        if (r == -EBADMSG)
                partition_update_damage(p);
        /* The repair does not help with records that pass their CRC and still cannot be decoded. */
        if ((r == -EIO || (r == -EBADMSG && !atomic_load(&p->damaged))) && leads(l) &&
            leader_isr_size(&p->leader) > 1)
                partition_go_offline(p, r);
        pthread_mutex_unlock(&p->lock);
        return r < 0 ? r : data.len > 0;
}

void internal_log_mark_loaded(struct internal_log *l)
{
        pthread_mutex_lock(&l->partition->lock);
        if (leads(l))
                partition_set_loading(l->partition, false);
        pthread_mutex_unlock(&l->partition->lock);
}

static int16_t append_batch(struct internal_log *l, struct buf *batch)
{
        struct partition_append result = {.error = KAFKA_NOT_LEADER_OR_FOLLOWER};
        struct partition_effects effects = {0};
        struct partition *p = l->partition;
        bool lease = partition_lease_valid(p);

        pthread_mutex_lock(&p->lock);
        if (leads(l) && partition_leader_error(p, lease) == KAFKA_NONE) {
                p->leader.may_commit = partition_acts_alone(p, lease);
                partition_append_locked(p, partition_log_append_coordinator, batch->data, batch->len, &result,
                                        &effects);
        }
        pthread_mutex_unlock(&p->lock);
        replica_perform(l->manager, p, &effects);
        return result.error;
}

int16_t internal_log_append(struct internal_log *l, const struct txn_producer *transaction,
                            const struct record_spec *records, size_t n)
{
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        int16_t error = KAFKA_NONE;

        if (transaction)
                spec = (struct record_batch_spec){.producer_id = transaction->id,
                                                  .producer_epoch = transaction->epoch,
                                                  .attributes = RECORD_ATTR_TRANSACTIONAL};
        for (size_t first = 0, end = 0; error == KAFKA_NONE && first < n; first = end) {
                cleanup_with(buf_donep) struct buf batch = {0};

                for (int64_t bytes = 0; end < n && bytes < BATCH_BYTES; end++)
                        bytes += records[end].key.len + records[end].value.len;
                if (record_batch_build(&spec, records + first, end - first, &batch) < 0)
                        return KAFKA_UNKNOWN_SERVER_ERROR;
                error = append_batch(l, &batch);
        }
        return error;
}

int16_t internal_log_append_atomic(struct internal_log *l, const struct record_spec *records, size_t n)
{
        const struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        cleanup_with(buf_donep) struct buf batch = {0};

        return record_batch_build(&spec, records, n, &batch) < 0 ? KAFKA_UNKNOWN_SERVER_ERROR
                                                                 : append_batch(l, &batch);
}

int16_t internal_log_append_marker(struct internal_log *l, const struct marker_write *w)
{
        cleanup_with(buf_donep) struct buf batch = {0};
        int16_t error = KAFKA_NOT_LEADER_OR_FOLLOWER;

        /* The caller is the only writer, so the result still holds at the append. */
        pthread_mutex_lock(&l->partition->lock);
        if (leads(l))
                error = partition_marker_error(l->partition, w);
        pthread_mutex_unlock(&l->partition->lock);
        if (error != KAFKA_NONE)
                return error;
        if (txn_marker_build(&w->marker, clock_real_ms(), &batch) < 0)
                return KAFKA_UNKNOWN_SERVER_ERROR;
        return append_batch(l, &batch);
}

int16_t internal_log_guard_error(struct internal_log *l, const struct txn_producer *p,
                                 const struct txn_guard *g)
{
        const struct record_batch b = {.producer_id = p->id, .producer_epoch = p->epoch};
        int16_t error = KAFKA_NOT_LEADER_OR_FOLLOWER;

        pthread_mutex_lock(&l->partition->lock);
        if (leads(l))
                error = partition_guard_error(l->partition, &b, g);
        pthread_mutex_unlock(&l->partition->lock);
        if (error == KAFKA_NOT_ENOUGH_REPLICAS)
                return KAFKA_COORDINATOR_LOAD_IN_PROGRESS; /* what clients retry at a coordinator */
        return error == KAFKA_NOT_LEADER_OR_FOLLOWER ? KAFKA_NOT_COORDINATOR : error;
}
