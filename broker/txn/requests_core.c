/* The events of a transactional ID: requests, timers and the end of its markers. */
#include "txn/shard.h"

#include <assert.h>
#include <errno.h>

#include "base/compare.h"
#include "base/slog.h"
#include "wire/error.h"

#define EPOCH_EXHAUSTED (INT16_MAX - 1) /* the last epoch is kept for fencing */
/* A request that meets a transaction's markers in flight waits for them, to spare the client its backoff. */
#define WAIT_MS 1000

/* The first are those of enum txn_state. Kafka never shows the others. */
static const char *const state_names[] = {"Empty",        "Ongoing",          "PrepareCommit",
                                          "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                          "Dead",         "PrepareEpochFence"};

bool txn_state_name_is_known(struct wire_str name)
{
        for (size_t i = 0; i < ARRAY_SIZE(state_names); i++)
                if (wire_str_equal(name, state_names[i]))
                        return true;
        return false;
}

static bool same_producer(struct txn_producer a, struct txn_producer b)
{
        return a.id == b.id && a.epoch == b.epoch;
}

/* The markers carry the new epoch, so that the partitions reject the old producer. */
static void fence_and_abort(struct txn *t, struct txn_producer requester)
{
        t->bumped_from = requester;
        if (t->producer.epoch < INT16_MAX)
                t->producer.epoch++;
        txn_set_state(t, TXN_PREPARE_ABORT);
}

static int16_t check_room(const struct txn_shard *s, struct wire_str id)
{
        static struct slog_gate gate;
        int64_t suppressed;

        if (id.len > TXN_ID_MAX_BYTES)
                return KAFKA_INVALID_REQUEST;
        if (s->env->n_ids < s->env->options.max_ids)
                return KAFKA_NONE;
        if (slog_gate_pass(&gate, s->env->now_ms, &suppressed))
                slog_warning("txn-coordinator-full",
                             "rejecting new transactional IDs: lower transactional.id.expiration.ms, or "
                             "raise transaction.coordinator.max.ids",
                             SL_INT("ids", s->env->n_ids), SL_INT("suppressed", suppressed));
        return KAFKA_POLICY_VIOLATION;
}

static int16_t bump_epoch(struct txn_shard *s, struct txn *t, struct txn_op *op)
{
        bool rotates = !t || t->producer.epoch >= EPOCH_EXHAUSTED;

        if (rotates && op->fresh_producer_id < 0)
                return TXN_NEEDS_PRODUCER_ID;
        t = t ? t : txn_new(s, op->id);
        if (!t)
                return KAFKA_COORDINATOR_NOT_AVAILABLE;
        t->bumped_from = op->producer;
        t->producer = rotates ? (struct txn_producer){op->fresh_producer_id, 0}
                              : (struct txn_producer){t->producer.id, (int16_t)(t->producer.epoch + 1)};
        t->timeout_ms = op->timeout_ms;
        txn_set_state(t, TXN_EMPTY);
        op->producer = t->producer;
        return KAFKA_NONE;
}

static int16_t handle_init(struct txn_shard *s, struct txn *t, struct txn_op *op)
{
        bool repeated;

        if (op->timeout_ms <= 0 || op->timeout_ms > s->env->options.max_timeout_ms)
                return KAFKA_INVALID_TRANSACTION_TIMEOUT;
        if (!t) {
                int16_t error = check_room(s, op->id);

                return error != KAFKA_NONE ? error : bump_epoch(s, NULL, op);
        }
        repeated = op->producer.id >= 0 && !same_producer(op->producer, t->producer);
        if (repeated && !same_producer(op->producer, t->bumped_from))
                return KAFKA_PRODUCER_FENCED;
        if (t->state == TXN_ONGOING && !repeated)
                fence_and_abort(t, op->producer);
        if (txn_is_preparing(t))
                return KAFKA_CONCURRENT_TRANSACTIONS;
        if (!repeated || (t->producer.epoch > EPOCH_EXHAUSTED && t->state != TXN_ONGOING))
                return bump_epoch(s, t, op);
        op->producer = t->producer;
        return KAFKA_NONE;
}

static int16_t check_producer(const struct txn *t, const struct txn_op *op)
{
        if (!t || t->producer.id != op->producer.id)
                return KAFKA_INVALID_PRODUCER_ID_MAPPING;
        return t->producer.epoch == op->producer.epoch ? KAFKA_NONE : KAFKA_PRODUCER_FENCED;
}

/* The next coordinator must be able to detect an adoption too. For other partitions that would only cost a
 * record per first write. */
static void mark_doubtful(struct txn *t)
{
        for (int32_t i = 0; t->is_inherited && i < t->partitions.list.n; i++) {
                struct txn_partition *p = &t->partitions.list.items[i];

                p->is_doubtful = p->is_unwritten && !txn_list_find(t->cleared.list, p->topic, p->index);
        }
}

static int16_t handle_add(struct txn *t, const struct txn_op *op)
{
        int added = txn_set_add(&t->partitions, op->partitions);

        t->shard->failed |= added < 0;
        if (added > 0)
                mark_doubtful(t);
        if (added > 0 || (added == 0 && t->state != TXN_ONGOING))
                txn_set_state(t, TXN_ONGOING);
        return KAFKA_NONE;
}

/* Every first write is verified. So what the leader has open belongs to an earlier transaction of this epoch,
 * whose marker it has lost, and a commit would publish those records. */
static bool adopts_orphan(const struct txn *t, const struct txn_op *op)
{
        for (int32_t i = 0; i < op->partitions.n; i++) {
                const struct txn_partition *p = &op->partitions.items[i];
                const struct txn_partition *member = txn_list_find(t->partitions.list, p->topic, p->index);

                if (p->is_suspect && member && member->is_unwritten)
                        return true;
        }
        return false;
}

static bool writes_to_doubtful(const struct txn *t, const struct txn_op *op)
{
        for (int32_t i = 0; !op->observes && i < op->partitions.n; i++) {
                const struct txn_partition *p = &op->partitions.items[i];
                const struct txn_partition *member = txn_list_find(t->partitions.list, p->topic, p->index);

                if (member && member->is_doubtful)
                        return true;
        }
        return false;
}

static void note_write(struct txn *t, struct txn_partition *member)
{
        if (member->is_doubtful)
                t->shard->failed |= txn_set_add(&t->cleared, (struct txn_partition_list){member, 1}) < 0;
        member->is_unwritten = member->is_doubtful = false;
}

static int16_t handle_verify(struct txn *t, struct txn_op *op)
{
        const bool changes_record = writes_to_doubtful(t, op);

        /* The partition cannot abort the orphan alone: an earlier write may have joined it already. */
        if (adopts_orphan(t, op)) {
                slog_warning("txn-orphan-adopted",
                             "aborting a transaction that continues an orphan, and fencing its producer",
                             SL_STR("transactional_id", t->id.data));
                fence_and_abort(t, t->producer);
                return KAFKA_PRODUCER_FENCED;
        }
        for (int32_t i = 0; i < op->partitions.n; i++) {
                struct txn_partition *p = &op->partitions.items[i];
                struct txn_partition *member = txn_list_find(t->partitions.list, p->topic, p->index);

                p->error = member ? KAFKA_NONE : KAFKA_TRANSACTION_ABORTABLE;
                if (member && !op->observes)
                        note_write(t, member);
        }
        /* The write waits for this record. The next coordinator would otherwise take it for an orphan. */
        if (changes_record)
                txn_confirm_state(t);
        return KAFKA_NONE;
}

static int16_t handle_end(struct txn *t, const struct txn_op *op)
{
        enum txn_state prepare = op->commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;

        if (t->state == prepare)
                return KAFKA_CONCURRENT_TRANSACTIONS;
        if (t->state == TXN_ONGOING)
                txn_set_state(t, prepare);
        else if (t->state != (op->commit ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT))
                return KAFKA_INVALID_TXN_STATE;
        return KAFKA_NONE;
}

static int copy_name(struct arena *a, struct wire_str *name)
{
        name->data = arena_strndup(a, name->data, (size_t)name->len);
        return name->data ? 0 : -ENOMEM;
}

static struct described_txn summary_of(const struct txn *t)
{
        return (struct described_txn){.transactional_id = t->id,
                                      .state = wire_str(state_names[t->state]),
                                      .timeout_ms = t->timeout_ms,
                                      .start_time_ms = t->started_real_ms,
                                      .producer_id = t->producer.id,
                                      .producer_epoch = t->producer.epoch};
}

static int16_t handle_describe(const struct txn *t, struct txn_op *op)
{
        struct described_txn *d = op->described;
        int r;

        if (!t)
                return KAFKA_TRANSACTIONAL_ID_NOT_FOUND;
        *d = summary_of(t);
        d->transactional_id = op->id;
        r = txn_list_to_topics(t->partitions.list, op->arena, &d->topics.items, &d->topics.n);
        for (int32_t i = 0; r == 0 && i < d->topics.n; i++)
                r = copy_name(op->arena, &d->topics.items[i].name);
        return r < 0 ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NONE;
}

void txn_shard_list(const struct txn_shard *s, struct txn_op *op)
{
        map_for_each (struct txn, t, s->by_id) {
                if (op->n_listed_ids > 0 &&
                    !bsearch(&t->producer.id, op->listed_ids, (size_t)op->n_listed_ids, sizeof(int64_t),
                             compare_int64))
                        continue;
                if (!op->described) {
                        op->n_described++;
                        continue;
                }
                op->described[op->n_described] = summary_of(t);
                if (copy_name(op->arena, &op->described[op->n_described++].transactional_id) < 0)
                        op->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
        }
}

static int16_t dispatch(struct txn_shard *s, struct txn *t, struct txn_op *op)
{
        int16_t error;

        if (op->kind == TXN_INIT)
                return handle_init(s, t, op);
        if (op->kind == TXN_DESCRIBE)
                return handle_describe(t, op);
        error = check_producer(t, op);
        if (error != KAFKA_NONE)
                return error;
        if (op->kind == TXN_END)
                return handle_end(t, op);
        if (txn_is_preparing(t))
                return KAFKA_CONCURRENT_TRANSACTIONS;
        return op->kind == TXN_ADD ? handle_add(t, op) : handle_verify(t, op);
}

bool txn_shard_appends(const struct txn_shard *s, const struct txn_op *op)
{
        const struct txn *t = op->kind == TXN_VERIFY ? txn_shard_find(s, op->id) : NULL;

        return t ? writes_to_doubtful(t, op) : txn_op_is_from_producer(op);
}

void txn_shard_handle(struct txn_shard *s, struct txn_op *op)
{
        struct txn *t = txn_shard_find(s, op->id);

        op->error = dispatch(s, t, op);
        /* A replaced coordinator serves until it learns of its successor. From its old state it would take a
         * commit for the retry of the previous one, or fence a valid producer. Only the real coordinator can
         * replicate a record, so every final response to a producer waits for one. */
        if (t && txn_op_is_from_producer(op) && op->error != KAFKA_CONCURRENT_TRANSACTIONS)
                txn_confirm_state(t);
        /* Verifications of many producers share a connection, so none may wait. */
        if (op->error != KAFKA_CONCURRENT_TRANSACTIONS || op->kind == TXN_VERIFY) {
                list_push_back(&s->replies, &op->wait.node);
                return;
        }
        assert(t);
        if (list_empty(&t->waiting))
                timer_wheel_arm(&s->env->timers, &t->timer, s->env->now_ms + WAIT_MS);
        list_push_back(&t->waiting, &op->wait.node);
}

void txn_complete(struct txn *t)
{
        bool commit = t->state == TXN_PREPARE_COMMIT;
        struct list waiting = LIST_INIT(waiting);

        t->shard->env->commits += commit;
        t->shard->env->aborts += !commit;
        txn_set_state(t, commit ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT);
        list_splice_back(&waiting, &t->waiting);
        list_for_each_safe (node, next, &waiting) {
                list_remove(node);
                txn_shard_handle(t->shard, list_entry(node, struct txn_op, wait.node));
        }
}

struct txn_shard *txn_run_timer(struct txn_env *env)
{
        struct wheel_timer *timer = timer_wheel_take_due(&env->timers, env->now_ms);
        struct txn_shard *s;
        struct txn *t;

        if (!timer)
                return NULL;
        t = container_of(timer, struct txn, timer);
        s = t->shard;
        if (txn_is_preparing(t)) {
                list_splice_back(&s->replies, &t->waiting);
        } else if (t->state == TXN_ONGOING) {
                env->timeouts++;
                slog_notice("txn-timed-out",
                            "aborting a transaction that exceeded its transaction.timeout.ms",
                            SL_STR("transactional_id", t->id.data), SL_INT("timeout_ms", t->timeout_ms));
                fence_and_abort(t, (struct txn_producer){-1, -1});
        } else {
                txn_write_tombstone(t);
                txn_free(t);
        }
        return s;
}
