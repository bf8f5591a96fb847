/* A leader's part in transactions: guards of first writes (replica/txn_guard.h), markers, and the time
 * for which consumers are held back. */
#include "replica/replica_internal.h"

#include "base/clock.h"
#include "log/producer_state_core.h"
#include "replica/partition_internal.h"
#include "wire/txn_marker.h"

#define MARKER_TIMEOUT_MS 8000
#define MAX_WAITS         (1024 * 1024) /* in the purgatory that markers share with Produce */

/* -1: the producer has no open transaction of this epoch. */
static int64_t open_since(const struct partition *p, const struct record_batch *b)
{
        struct producer_summary known;

        if (!producer_state_find(partition_log_producers(p->log), b->producer_id, &known))
                return -1;
        return known.epoch == b->producer_epoch ? known.txn_first_offset : -1;
}

/* The election may have cost the transaction records or its marker, which no coordinator can know. */
static bool spans_unclean_election(const struct partition *p, int64_t first_offset)
{
        int32_t epoch = p->unclean_epoch > 0 ? partition_log_epoch_for_offset(p->log, first_offset + 1) : -1;

        return epoch >= 0 && epoch < p->unclean_epoch;
}

/* Every transactional write takes a guard first, so no transaction has begun here since the change. */
static void note_coordinator_changes(struct partition *p, uint32_t changes)
{
        if (p->coordinator_changes != changes)
                p->suspect_end_offset = partition_log_end_offset(p->log);
        p->coordinator_changes = changes;
}

static struct txn_guard take_guard(struct partition *p, const struct record_batch *b)
{
        const int64_t first_offset = open_since(p, b);
        struct txn_guard g = {.term = p->term, .end_offset = partition_log_end_offset(p->log)};

        if (first_offset >= 0 && spans_unclean_election(p, first_offset)) {
                g.is_suspect = true;
                g.error = KAFKA_TRANSACTION_ABORTABLE;
        } else if (first_offset >= 0 && first_offset >= p->suspect_end_offset) {
                g.error = KAFKA_INVALID_TXN_STATE;
        } else {
                g.is_suspect = first_offset >= 0;
                g.error = partition_refused_before(p, b->data, b->size);
        }
        return g;
}

bool replica_manager_guard_txn(struct replica_manager *m, struct wire_str topic, int32_t partition,
                               const struct record_batch *b, struct txn_guard *ret)
{
        cleanup_with(partition_unrefp) struct partition *p = replica_find(m, topic, partition);

        *ret = (struct txn_guard){.error = KAFKA_NOT_LEADER_OR_FOLLOWER};
        if (!p)
                return false;
        pthread_mutex_lock(&p->lock);
        if (p->role == REPLICA_LEADER) {
                note_coordinator_changes(p, atomic_load(&m->coordinator_changes));
                *ret = take_guard(p, b);
        }
        pthread_mutex_unlock(&p->lock);
        return ret->error == KAFKA_NONE;
}

int16_t partition_guard_error(const struct partition *p, const struct record_batch *b,
                              const struct txn_guard *g)
{
        struct producer_summary known = {.txn_first_offset = -1, .marker_offset = -1, .epoch = -1};
        const int64_t first_offset = open_since(p, b);

        /* The guard is from before this leadership, so it has not judged the transaction. */
        if (first_offset >= 0 && first_offset < p->suspect_end_offset && g->term != p->term)
                return KAFKA_NOT_LEADER_OR_FOLLOWER;
        /* Without a verdict, the write of a suspect transaction waits: it may continue an orphan. */
        if (first_offset >= 0)
                return g->is_suspect ? g->error : KAFKA_NONE;
        (void)producer_state_find(partition_log_producers(p->log), b->producer_id, &known);
        if (b->producer_epoch < known.epoch)
                return KAFKA_INVALID_PRODUCER_EPOCH;
        if (g->error != KAFKA_NONE)
                return g->error;
        if (g->term != p->term)
                return KAFKA_NOT_LEADER_OR_FOLLOWER;
        /* The coordinator has lost a transaction of an earlier epoch, and this one's commit would publish its
         * records. The producer retries until it is aborted (txn/orphans.h). */
        if (known.txn_first_offset >= 0)
                return KAFKA_NOT_ENOUGH_REPLICAS;
        if (known.marker_offset < g->end_offset)
                return KAFKA_NONE;
        /* A marker voids the verification. If it was that abort, the producer's own transaction is still
         * open. */
        return known.epoch < b->producer_epoch ? KAFKA_NOT_ENOUGH_REPLICAS : KAFKA_INVALID_TXN_STATE;
}

int16_t partition_marker_error(const struct partition *p, const struct marker_write *w)
{
        struct producer_summary known = {.txn_first_offset = -1};

        (void)producer_state_find(partition_log_producers(p->log), w->marker.producer_id, &known);
        /* That transaction has ended meanwhile, and the producer's next one may be open. */
        if (w->conditional && known.txn_first_offset != w->txn_first_offset)
                return KAFKA_INVALID_TXN_STATE;
        /* A commit has the epoch of its records, so these belong to a lost transaction. The coordinator
         * retries until that is aborted. */
        if (w->marker.commit && known.txn_first_offset >= 0 && known.epoch < w->marker.producer_epoch)
                return KAFKA_NOT_ENOUGH_REPLICAS;
        return KAFKA_NONE;
}

struct marker_op {
        struct delayed_op base;
        struct delayed_wait wait;
        struct partition *p;
        struct partition_append append;
        struct marker_write *write;
        bool pending;
};

/* The producer begins its next transaction when the abort is complete. If a power cut then took the marker,
 * that transaction would commit the aborted records. The leader's copy is enough, because the most complete
 * log leads after a power cut. */
static bool awaits_sync(const struct marker_op *op)
{
        struct partition *p = op->p;
        bool waits;

        if (op->write->marker.commit || op->append.error != KAFKA_NONE)
                return false;
        pthread_mutex_lock(&p->lock);
        waits = !p->log || partition_log_recovery_point(p->log) < op->append.required_offset;
        pthread_mutex_unlock(&p->lock);
        return waits;
}

static bool op_is_satisfied(struct delayed_op *base, const struct purgatory_key *hint)
{
        struct marker_op *op = container_of(base, struct marker_op, base);

        (void)hint;
        if (op->pending)
                op->pending = !partition_ack_state(op->p, op->append.term, op->append.required_offset,
                                                   &op->append.error) ||
                              awaits_sync(op);
        return !op->pending;
}

static void op_complete(struct delayed_op *base, bool expired)
{
        struct marker_op *op = container_of(base, struct marker_op, base);

        (void)expired;
        op->write->done(op->write, op->pending ? KAFKA_REQUEST_TIMED_OUT : op->append.error);
}

static void op_free(struct delayed_op *base)
{
        struct marker_op *op = container_of(base, struct marker_op, base);

        partition_unref(op->p);
        free(op);
}

static const struct delayed_op_ops marker_ops = {
        .is_satisfied = op_is_satisfied, .complete = op_complete, .free = op_free, .max_waits = MAX_WAITS};

/* @batch: NULL if the marker is in the log already. */
static void append_marker(struct replica_manager *m, struct marker_op *op, struct buf *batch)
{
        struct partition_effects effects = {0};
        struct partition *p = op->p;
        bool lease = partition_lease_valid(p);

        pthread_mutex_lock(&p->lock);
        op->append.term = p->term;
        op->append.error = partition_write_error(p, lease, -1);
        if (op->append.error == KAFKA_NONE && batch)
                op->append.error = partition_marker_error(p, op->write);
        if (op->append.error == KAFKA_NONE && batch) {
                p->leader.may_commit = partition_acts_alone(p, lease);
                partition_append_locked(p, partition_log_append_coordinator, batch->data, batch->len,
                                        &op->append, &effects);
        } else if (op->append.error == KAFKA_NONE) {
                op->append.required_offset = partition_log_end_offset(p->log);
        }
        pthread_mutex_unlock(&p->lock);
        op->pending = op->append.error == KAFKA_NONE;
        effects.flush |= op->pending && !op->write->marker.commit;
        replica_perform(m, p, &effects);
}

static void start_marker(struct replica_manager *m, struct marker_write *w, bool appends)
{
        cleanup_with(partition_unrefp) struct partition *p = replica_find(m, w->topic, w->partition);
        cleanup_with(buf_donep) struct buf batch = {0};
        struct marker_op *op;

        if (!p || atomic_load(&m->closed)) {
                w->done(w,
                        p ? KAFKA_NOT_LEADER_OR_FOLLOWER : replica_missing_error(m, w->topic, w->partition));
                return;
        }
        op = calloc(1, sizeof(*op));
        if (!op || (appends && txn_marker_build(&w->marker, clock_real_ms(), &batch) < 0) ||
            delayed_op_init(&op->base, &marker_ops) < 0) {
                free(op);
                w->done(w, KAFKA_REQUEST_TIMED_OUT); /* coordinators retry that */
                return;
        }
        op->p = TAKE_PTR(p);
        op->write = w;
        op->wait.key = &op->p->produce_key;
        append_marker(m, op, appends ? &batch : NULL);
        purgatory_try_or_wait(m->produce, &op->base, &op->wait, 1, MARKER_TIMEOUT_MS);
}

void replica_manager_write_marker(struct replica_manager *m, struct marker_write *w)
{
        start_marker(m, w, true);
}

void replica_manager_sync_marker(struct replica_manager *m, struct marker_write *w)
{
        start_marker(m, w, false);
}

struct open_txn_walk {
        const struct partition *p;
        void (*fn)(const struct marker_write *abort_marker, void *userdata);
        void *userdata;
};

static void on_open_txn(const struct producer_summary *producer, void *userdata)
{
        const struct open_txn_walk *walk = userdata;
        const struct marker_write w = {
                .marker = {.producer_id = producer->id,
                           .producer_epoch = producer->epoch,
                           .coordinator_epoch = MAX(producer->coordinator_epoch, 0)},
                .topic = wire_str(walk->p->topic),
                .partition = walk->p->index,
                .conditional = true,
                .txn_first_offset = producer->txn_first_offset,
        };

        walk->fn(&w, walk->userdata);
}

void replica_manager_each_open_txn(struct replica_manager *m,
                                   void (*fn)(const struct marker_write *abort_marker, void *userdata),
                                   void *userdata)
{
        struct replica_snapshot s;

        if (replica_snapshot(m, &s) < 0)
                return;
        for (size_t i = 0; i < s.n; i++) {
                struct partition *p = s.items[i];

                pthread_mutex_lock(&p->lock);
                /* In a damaged log, the marker may be among the records that a repair brings back. */
                if (p->role == REPLICA_LEADER && !atomic_load(&p->damaged))
                        producer_state_each_open(partition_log_producers(p->log), on_open_txn,
                                                 &(struct open_txn_walk){p, fn, userdata});
                pthread_mutex_unlock(&p->lock);
        }
        replica_snapshot_free(&s);
}

static int64_t stalled_ms(struct partition *p, int64_t now_ms)
{
        int64_t offset = -1;

        pthread_mutex_lock(&p->lock);
        if (p->role == REPLICA_LEADER && partition_log_stable_offset(p->log, p->hw) < p->hw)
                offset = partition_log_stable_offset(p->log, p->hw);
        pthread_mutex_unlock(&p->lock);
        if (offset < 0 || offset != p->stalled_offset || p->stalled_since_ms == 0)
                p->stalled_since_ms = now_ms;
        p->stalled_offset = offset;
        return now_ms - p->stalled_since_ms;
}

int64_t replica_stalled_ms(struct replica_manager *m, int64_t now_ms)
{
        int64_t longest_ms = 0;

        pthread_rwlock_rdlock(&m->map_lock);
        map_for_each (struct partition, p, m->partitions)
                longest_ms = MAX(longest_ms, stalled_ms(p, now_ms));
        pthread_rwlock_unlock(&m->map_lock);
        return longest_ms;
}
