/* Produce: append here; with acks=all wait in the purgatory until the ISR has it (R64-R69, §4.4). */
#include "replica/replica_internal.h"

#include <errno.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/slog.h"
#include "base/zalloc.h"
#include "log/newest_batch.h"
#include "log/segment.h"
#include "wire/internal_topics.h"
#include "log/produced_core.h"
#include "replica/write_window.h"
#include "wire/produce.h"
#include "wire/record_batch.h"

#define MAX_WAITS    (1024 * 1024) /* partitions of all requests that wait, about 300 bytes each */
#define ZSTD_VERSION 7             /* the first version of Produce whose clients know zstd (KIP-110) */

struct produce_status {      /* R65: one partition of the request */
        struct partition *p; /* a reference; NULL: not here */
        struct produce_response_partition *out;
        struct wire_str topic;
        uint32_t term;
        int64_t required_offset;
        const struct produce_request_partition *deferred; /* it found no room in the partition's window */
        bool has_waited;                                  /* for room, which is then reserved for it */
        bool pending;
        bool replicates;                  /* waits for the ISR, not only for the local disk */
        bool sealed;                      /* rejected; waits until the response can name the next leader */
        struct partition_effects effects; /* of the append, until all are done */
};

struct produce_op {
        struct delayed_op base;
        struct replica_manager *m;
        struct replica_call call;
        struct replica_response *response; /* handed over when it completes */
        struct produce_response *body;
        struct produce_status *statuses;
        struct delayed_wait *waits;
        size_t n, n_waits;
        const struct produce_request *request; /* until all is appended */
        size_t n_appended;
        int32_t topic, partition;          /* of the next append, in the request */
        size_t n_deferred, first_deferred; /* those still to be appended, and where to look for them */
        int64_t waiting_since_ms;          /* for room in a window; 0: it has not had to wait */
        int16_t acks;
        bool replicates;  /* some partition does */
        bool misdirected; /* some partition was rejected because this broker does not lead it */
};

/* --- responses --- */

struct replica_response *replica_response_new(size_t records_ceiling)
{
        struct replica_response *r = zalloc(sizeof(*r));

        if (!r)
                return NULL;
        arena_init(&r->arena, 0);
        buf_init(&r->records, records_ceiling);
        return r;
}

void replica_response_return_loans(struct replica_response *r)
{
        for (size_t i = 0; i < r->n_loans; i++)
                segment_loan_done(&r->loans[i]);
        r->n_loans = 0;
}

struct replica_response *replica_response_free(struct replica_response *r)
{
        if (!r)
                return NULL;
        replica_response_return_loans(r);
        buf_done(&r->records);
        arena_done(&r->arena);
        free(r);
        return NULL;
}

int replica_copy_str(struct arena *a, struct wire_str s, struct wire_str *ret)
{
        char *copy;

        *ret = WIRE_NULL_STR;
        if (s.len < 0)
                return 0;
        copy = arena_strndup(a, s.data, (size_t)s.len);
        if (!copy)
                return -ENOMEM;
        *ret = (struct wire_str){.data = copy, .len = s.len};
        return 0;
}

/* --- the operation --- */

static void op_free(struct delayed_op *base)
{
        struct produce_op *op = container_of(base, struct produce_op, base);

        for (size_t i = 0; i < op->n; i++)
                (void)partition_unref(op->statuses[i].p);
        (void)replica_response_free(op->response);
        free(op->statuses);
        free(op->waits);
        free(op);
}

static bool is_acknowledged(const struct produce_op *op, struct produce_status *s)
{
        int16_t error;
        bool decided = s->replicates ? partition_ack_state(s->p, s->term, s->required_offset, &error)
                                     : partition_leader_ack_state(s->p, s->term, s->required_offset, &error);

        /* With acks=0 the wait only slows the producer down. Its batch is appended and must not be resent. */
        if (op->acks != 0)
                s->out->error_code = error;
        return decided;
}

static bool op_is_satisfied(struct delayed_op *base, const struct purgatory_key *hint)
{
        struct produce_op *op = container_of(base, struct produce_op, base);
        int64_t sealed_until_ms = 0;
        bool all = true;

        (void)hint;
        for (size_t i = 0; i < op->n; i++) {
                struct produce_status *s = &op->statuses[i];

                if (s->sealed)
                        sealed_until_ms = MAX(sealed_until_ms, partition_sealed_until_ms(s->p));
                s->pending = s->pending && !is_acknowledged(op, s);
                all &= !s->pending;
        }
        if (all && sealed_until_ms > 0)
                delayed_op_ripens(base, sealed_until_ms);
        return all && sealed_until_ms == 0;
}

static bool op_is_abandoned(struct delayed_op *base)
{
        const struct produce_op *op = container_of(base, struct produce_op, base);

        return op->call.is_abandoned && op->call.is_abandoned(op->call.userdata);
}

/* KIP-467: what a producer's log says where the name of the code alone leaves its reader to guess. */
static struct wire_str explanation(int16_t error)
{
        static const struct {
                int16_t error;
                const char *text;
        } known[] = {
                {KAFKA_INVALID_RECORD, "the request has no valid record batch for this partition"},
                {KAFKA_INVALID_TIMESTAMP,
                 "a record's timestamp is farther from now than the topic's "
                 "message.timestamp.before.max.ms or message.timestamp.after.max.ms"},
                {KAFKA_INVALID_TOPIC_EXCEPTION, "only a coordinator writes to this topic"},
                {KAFKA_INVALID_TXN_STATE, "the partition is not part of an open transaction of this "
                                          "producer, or the batch is not transactional although it is"},
                {KAFKA_TRANSACTION_ABORTABLE,
                 "the partition is not part of an open transaction of this producer"},
                {KAFKA_NOT_ENOUGH_REPLICAS,
                 "too few replicas are in sync, or the transaction coordinator is unavailable"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(known); i++)
                if (known[i].error == error)
                        return wire_str(known[i].text);
        return WIRE_NULL_STR;
}

static void finish_partition(struct produce_op *op, const struct produce_status *s,
                             struct replica_hints *hints)
{
        struct produce_response_partition *out = s->out;

        if (out->error_code == KAFKA_NONE)
                return;
        /* Deleted while it waited: the topic, or only our replica of it (KAFKA-9198). */
        if (out->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
                out->error_code = replica_missing_error(op->m, s->topic, out->index);
        out->error_code =
                replica_client_error(s->p, out->error_code, &produce_response_wire, op->call.version);
        op->response->failed = true;
        if (out->error_message.len <= 0)
                out->error_message = explanation(out->error_code);
        if (out->error_code != KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND &&
            out->error_code != KAFKA_REQUEST_TIMED_OUT) {
                out->base_offset = -1;
                out->log_start_offset = -1;
        }
        if (replica_error_has_hint(out->error_code))
                replica_hint(op->m, s->topic, out->index, s->p, out->error_code, hints,
                             &out->current_leader.leader_id, &out->current_leader.leader_epoch);
        slog_debug("produce-failed", "a produce request failed for a partition",
                   SL_INT("request", op->call.trace_id), SL_STR("code", kafka_error_name(out->error_code)),
                   SL_STR("topic", s->topic.data ? s->topic.data : ""), SL_INT("partition", out->index));
}

/* R72: a producer's log says no more than that it timed out; this says whose fault it is. */
static void report_timeout(struct produce_op *op, const struct produce_status *s)
{
        struct partition_ack_wait w;
        int64_t suppressed;

        if (op_is_abandoned(&op->base) || atomic_load(&op->m->closed) ||
            !slog_gate_pass(&op->m->timeouts, clock_mono_ms(), &suppressed))
                return;
        partition_ack_wait(s->p, s->required_offset, &w);
        slog_warning("produce-timed-out",
                     "records were not acknowledged in time: in-sync replicas are lagging, or the ISR is too "
                     "small",
                     SL_INT("request", op->call.trace_id), SL_STR("topic", s->p->topic),
                     SL_INT("partition", s->p->index), SL_INT("offset", s->out->base_offset),
                     SL_INT("high_watermark", w.hw), SL_STR("behind", w.behind), SL_INT("isr", w.n_isr),
                     SL_INT("min_isr", w.min_isr), SL_INT("suppressed", suppressed));
}

/* R69: what is still pending when the time is over has timed out; the others keep their own outcome. */
static void op_complete(struct delayed_op *base, bool expired)
{
        struct produce_op *op = container_of(base, struct produce_op, base);
        bool carried = op->call.version >= 10;
        struct replica_hints hints = {.leaders = carried, .endpoints = carried};

        (void)expired;
        for (size_t i = 0; i < op->n; i++) {
                if (op->statuses[i].pending && op->acks != 0) {
                        op->statuses[i].out->error_code = KAFKA_REQUEST_TIMED_OUT;
                        report_timeout(op, &op->statuses[i]);
                }
                finish_partition(op, &op->statuses[i], &hints);
        }
        if (replica_hints_put(&hints, &op->response->arena, &op->body->node_endpoints.items,
                              &op->body->node_endpoints.n) < 0)
                op->response = replica_response_free(op->response);
        op->call.on_done(TAKE_PTR(op->response), op->call.userdata);
}

static const struct delayed_op_ops produce_ops = {
        .is_satisfied = op_is_satisfied,
        .complete = op_complete,
        .free = op_free,
        .is_abandoned = op_is_abandoned,
        .max_waits = MAX_WAITS,
};

/* --- building it --- */

static size_t count_partitions(const struct produce_request *req)
{
        size_t n = 0;

        for (int32_t i = 0; i < req->topic_data.n; i++)
                n += (size_t)MAX(req->topic_data.items[i].partition_data.n, 0);
        return n;
}

static int fill_topic(struct produce_op *op, const struct produce_request_topic *from,
                      struct produce_response_topic *to)
{
        size_t n = (size_t)MAX(from->partition_data.n, 0);
        int r;

        r = replica_copy_str(&op->response->arena, from->name, &to->name);
        if (r < 0)
                return r;
        to->topic_id = from->topic_id;
        to->partition_responses.items = WIRE_NEW(&op->response->arena, produce_response_partition, n);
        if (!to->partition_responses.items)
                return -ENOMEM;
        to->partition_responses.n = (int32_t)n;
        for (size_t i = 0; i < n; i++) {
                struct produce_response_partition *out = &to->partition_responses.items[i];

                out->index = from->partition_data.items[i].index;
                out->base_offset = -1;
                op->statuses[op->n++] = (struct produce_status){.out = out, .topic = to->name};
        }
        return 0;
}

static int fill_op(struct produce_op *op, const struct produce_request *req)
{
        size_t n = count_partitions(req), n_topics = (size_t)MAX(req->topic_data.n, 0);
        int r;

        op->response = replica_response_new(0);
        op->statuses = zalloc((n + 1) * sizeof(*op->statuses));
        op->waits = zalloc((n + 1) * sizeof(*op->waits));
        if (!op->response || !op->statuses || !op->waits)
                return -ENOMEM;
        op->body = arena_alloc(&op->response->arena, 1, sizeof(*op->body));
        if (!op->body)
                return -ENOMEM;
        wire_init(&produce_response_wire, op->body);
        op->response->body = op->body;
        op->body->responses.items = WIRE_NEW(&op->response->arena, produce_response_topic, n_topics);
        if (!op->body->responses.items)
                return -ENOMEM;
        op->body->responses.n = (int32_t)n_topics;
        for (size_t i = 0; i < n_topics; i++) {
                r = fill_topic(op, &req->topic_data.items[i], &op->body->responses.items[i]);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int op_new(struct replica_manager *m, const struct produce_request *req,
                  const struct replica_call *call, struct produce_op **ret)
{
        struct produce_op *op = zalloc(sizeof(*op));
        int r;

        if (!op)
                return -ENOMEM;
        r = delayed_op_init(&op->base, &produce_ops);
        if (r < 0) {
                free(op);
                return r;
        }
        op->m = m;
        op->call = *call;
        op->acks = req->acks;
        op->request = req;
        r = fill_op(op, req);
        if (r < 0) {
                delayed_op_unref(&op->base);
                return r;
        }
        *ret = op;
        return 0;
}

/* --- appending --- */

/* What the log cannot judge. */
static int16_t check_batch(struct wire_bytes records, int16_t version)
{
        struct record_batch b;

        if (records.len <= 0)
                return KAFKA_INVALID_RECORD;
        if (record_batch_parse(records.data, (size_t)records.len, &b) < 0)
                return KAFKA_NONE; /* the log says what is wrong with it */
        if (record_batch_codec(&b) == RECORD_ZSTD && version < ZSTD_VERSION)
                return KAFKA_UNSUPPORTED_COMPRESSION_TYPE;
        return KAFKA_NONE;
}

/* KIP-467: lets a producer fail only these records. */
static void name_invalid_records(struct produce_op *op, struct produce_status *s, struct wire_bytes records,
                                 const struct produced_rules *rules)
{
        struct produce_response_record_error *errors;
        struct produced_faults faults;

        produced_find_faults(records.data, (size_t)records.len, rules, &faults);
        errors = WIRE_NEW(&op->response->arena, produce_response_record_error, (size_t)faults.n);
        for (int32_t i = 0; errors && i < faults.n; i++) {
                errors[i].batch_index = faults.items[i].index;
                errors[i].batch_index_error_message =
                        wire_str(faults.items[i].timestamp ? "the timestamp is out of range"
                                                           : "a compacted topic needs a key");
                if (faults.items[i].timestamp) /* takes precedence in Kafka */
                        s->out->error_code = KAFKA_INVALID_TIMESTAMP;
        }
        s->out->record_errors.items = errors;
        s->out->record_errors.n = errors ? faults.n : 0;
        if (s->out->error_code != KAFKA_INVALID_RECORD)
                return;
        if (faults.reason)
                s->out->error_message = wire_str(faults.reason);
        else if (faults.n > 0)
                s->out->error_message =
                        wire_str("invalid record; with cleanup.policy compact, every record needs a key");
}

/* A second pass over the batch keeps this work out of valid appends. */
static void explain_rejection(struct produce_op *op, struct produce_status *s, struct wire_bytes records)
{
        struct produced_rules rules;
        bool known;

        pthread_mutex_lock(&s->p->lock);
        known = s->p->log != NULL;
        if (known)
                partition_log_rules(s->p->log, clock_real_ms(), &rules);
        pthread_mutex_unlock(&s->p->lock);
        if (!known)
                return;
        if (s->out->error_code == KAFKA_MESSAGE_TOO_LARGE)
                s->out->error_message =
                        wire_str(produced_size_fault(records.data, (size_t)records.len, &rules));
        else
                name_invalid_records(op, s, records, &rules);
}

/* By ID if the request has one: the name may already belong to a new topic. */
static int16_t find_partition(struct produce_op *op, struct produce_status *s, const struct uuid *topic_id)
{
        if (op->call.version < PRODUCE_TOPIC_ID_VERSION) {
                s->p = replica_find(op->m, s->topic, s->out->index);
        } else if (s->topic.len > 0) {
                pthread_rwlock_rdlock(&op->m->map_lock);
                s->p = replica_find_id_locked(op->m, topic_id, s->out->index);
                pthread_rwlock_unlock(&op->m->map_lock);
        } else {
                return KAFKA_UNKNOWN_TOPIC_ID;
        }
        return s->p ? KAFKA_NONE : replica_missing_error(op->m, s->topic, s->out->index);
}

static int16_t prepare_one(struct produce_op *op, struct produce_status *s, const struct uuid *topic_id,
                           const struct produce_request_partition *from)
{
        int16_t error = internal_topic_find(s->topic) < N_INTERNAL_TOPICS
                                ? KAFKA_INVALID_TOPIC_EXCEPTION
                                : check_batch(from->records, op->call.version);

        if (error != KAFKA_NONE)
                return error;
        return find_partition(op, s, topic_id);
}

static void append_one(struct produce_op *op, struct produce_status *s,
                       const struct produce_request_partition *from)
{
        struct partition_append a;

        /* The frame is ours until the request is answered; offsets are assigned in it. */
        partition_produce(s->p, (uint8_t *)(uintptr_t)from->records.data, (size_t)from->records.len, op->acks,
                          op->call.guards ? &op->call.guards[s - op->statuses] : NULL, &a, &s->effects);
        s->out->error_code = a.error;
        if (a.error == KAFKA_INVALID_RECORD || a.error == KAFKA_INVALID_TIMESTAMP ||
            a.error == KAFKA_MESSAGE_TOO_LARGE)
                explain_rejection(op, s, from->records);
        s->out->base_offset = a.base_offset; /* of the first record, whatever acks is (KAFKA-1255) */
        s->out->log_append_time_ms = a.append_time_ms;
        s->out->log_start_offset = a.log_start_offset;
        s->term = a.term;
        s->required_offset = a.required_offset;
        s->replicates = op->acks == -1 || (op->acks == 1 && a.replicates);
        op->replicates |= s->replicates;
        s->pending = a.error == KAFKA_NONE &&
                     (s->replicates || a.transfers || (op->acks == 1 && (a.syncs || a.awaits_controller)));
        s->sealed = a.sealed;
        if (s->pending || s->sealed)
                op->waits[op->n_waits++].key = &s->p->produce_key;
}

static bool lacks_room(const struct produce_op *op, const struct produce_status *s,
                       const struct produce_request_partition *from)
{
        return op->acks == -1 && op->call.suspend &&
               !partition_has_room(s->p, from->records.len, op->call.pressure);
}

static void append_next(struct produce_op *op)
{
        const struct produce_request_topic *topics = op->request->topic_data.items;
        struct produce_status *s = &op->statuses[op->n_appended++];
        const struct produce_request_partition *from;

        while (op->partition >= topics[op->topic].partition_data.n) {
                op->topic++;
                op->partition = 0;
        }
        from = &topics[op->topic].partition_data.items[op->partition++];
        s->out->error_code = prepare_one(op, s, &topics[op->topic].topic_id, from);
        if (s->out->error_code == KAFKA_NONE && lacks_room(op, s, from)) {
                s->deferred = from; /* the other partitions of the request must not wait for this one */
                op->n_deferred++;
        } else if (s->out->error_code == KAFKA_NONE) {
                append_one(op, s, from);
        }
        op->misdirected |= s->out->error_code == KAFKA_NOT_LEADER_OR_FOLLOWER;
}

static void refuse_rest(struct produce_op *op, int16_t error)
{
        for (size_t i = op->first_deferred; op->n_deferred > 0 && i < op->n_appended; i++)
                if (op->statuses[i].deferred)
                        op->statuses[i].out->error_code = error;
        while (op->n_appended < op->n)
                op->statuses[op->n_appended++].out->error_code = error;
}

/* What is left of the request's timeout. */
static int64_t time_left_ms(const struct produce_op *op)
{
        return op->request->timeout_ms - (op->waiting_since_ms ? clock_mono_ms() - op->waiting_since_ms : 0);
}

/* A request whose time is over is appended and then times out, as if it had waited inside the log. Rejecting
 * it instead would let the producer's next request overtake it. */
static bool begins_wait(struct produce_op *op, const struct produce_status *s)
{
        return s->out->error_code == KAFKA_NONE && !s->has_waited && lacks_room(op, s, s->deferred) &&
               time_left_ms(op) > 0 && op->call.suspend(op->call.userdata);
}

/* Appends the batches that have found no room, and returns the first that has to wait for it; or NULL. */
static struct produce_status *append_deferred(struct produce_op *op, struct purgatory_wakeups *later)
{
        for (; op->n_deferred > 0; op->first_deferred++) {
                struct produce_status *s = &op->statuses[op->first_deferred];

                if (!s->deferred)
                        continue;
                if (begins_wait(op, s))
                        return s;
                if (s->out->error_code == KAFKA_NONE)
                        append_one(op, s, s->deferred);
                if (s->has_waited)
                        partition_return_room(s->p, s->deferred->records.len, &s->effects);
                replica_perform_later(op->m, s->p, &s->effects, later);
                op->misdirected |= s->out->error_code == KAFKA_NOT_LEADER_OR_FOLLOWER;
                op->n_deferred--;
        }
        return NULL;
}

static void await_acks(struct produce_op *op)
{
        /* The request's time is for the other replicas to have it. Our own disk is waited for, as by Kafka.
         */
        int64_t timeout_ms = op->replicates ? time_left_ms(op) : INT32_MAX;

        op->request = NULL;
        if (op->call.on_appended && !op->misdirected)
                op->call.on_appended(op->call.userdata);
        if (op->n_waits == 0) { /* R64: acks 0 and 1, or nothing was appended */
                op_complete(&op->base, false);
                delayed_op_unref(&op->base);
                return;
        }
        purgatory_try_or_wait(op->m->produce, &op->base, op->waits, op->n_waits, timeout_ms);
}

static void resume_appending(void *userdata);

static void pause_appending(void *userdata)
{
        struct produce_op *op = userdata;

        op->call.pause(resume_appending, op, op->call.userdata);
}

static void await_room(struct produce_op *op, struct produce_status *s)
{
        if (!op->waiting_since_ms)
                op->waiting_since_ms = clock_mono_ms();
        s->has_waited = true;
        if (partition_await_room(op->m->produce, s->p, &op->call, s->deferred->records.len, time_left_ms(op),
                                 pause_appending, op) == 0)
                return;
        s->has_waited = false;
        op->call.suspend = NULL; /* out of memory: the rest is appended without a wait */
        pause_appending(op);
}

/* Appends at least one partition, and more until the caller's time is up or a partition has no room. */
static void append_some(struct produce_op *op, bool is_abandoned)
{
        struct purgatory_wakeups later = {0};
        size_t first = op->n_appended;
        struct produce_status *waiting = NULL;

        if (is_abandoned)
                refuse_rest(op, KAFKA_REQUEST_TIMED_OUT);
        else if (atomic_load(&op->m->closed))
                refuse_rest(op, KAFKA_NOT_LEADER_OR_FOLLOWER);
        else if (op->acks < -1 || op->acks > 1)
                refuse_rest(op, KAFKA_INVALID_REQUIRED_ACKS);
        log_begin_borrowing();
        while (op->n_appended < op->n && (op->n_appended == first || !op->call.should_pause ||
                                          !op->call.should_pause(op->call.userdata)))
                append_next(op);
        /* Now, so that a follower that waits is told of all in one answer. */
        for (size_t i = first; i < op->n_appended; i++)
                if (op->statuses[i].p)
                        replica_perform_later(op->m, op->statuses[i].p, &op->statuses[i].effects, &later);
        if (op->n_appended == op->n)
                waiting = append_deferred(op, &later);
        purgatory_wake(&later);
        log_end_borrowing();
        if (waiting)
                await_room(op, waiting);
        else if (op->n_appended < op->n)
                pause_appending(op);
        else
                await_acks(op);
}

static void resume_appending(void *userdata)
{
        struct produce_op *op = userdata;

        append_some(op, op_is_abandoned(&op->base));
}

void replica_manager_produce(struct replica_manager *m, const struct produce_request *req,
                             const struct replica_call *call)
{
        struct produce_op *op;

        if (op_new(m, req, call, &op) < 0)
                call->on_done(NULL, call->userdata);
        else
                append_some(op, false);
}
