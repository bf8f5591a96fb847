/* A producer's requests to its transaction coordinator: InitProducerId (22), AddPartitionsToTxn (24),
 * AddOffsetsToTxn (25) and EndTxn (26). */
#include "api/transactions.h"

#include "api/guards.h"
#include "replica/internal_host.h"
#include "wire/add_offsets_to_txn.h"
#include "wire/add_partitions_to_txn.h"
#include "wire/end_txn.h"
#include "wire/init_producer_id.h"

struct txn_request *api_txn_request_new(struct api_request *r, enum txn_op_kind kind, int32_t n_ops,
                                        void (*done)(struct txn_request *q))
{
        struct txn_request *q = arena_alloc(&r->arena, 1, sizeof(*q));
        struct txn_op *ops = arena_alloc(&r->arena, (size_t)n_ops + 1, sizeof(*ops));

        if (!q || !ops) {
                api_abort(r);
                return NULL;
        }
        for (int32_t i = 0; i < n_ops; i++)
                ops[i] = (struct txn_op){.kind = kind, .fresh_producer_id = -1, .arena = &r->arena};
        *q = (struct txn_request){.ops = ops, .n_ops = n_ops, .done = done, .userdata = r};
        return q;
}

static void authorize(struct api_request *r, struct txn_op *op)
{
        if (!api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, op->id))
                op->error = KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
}

/* The nearest error that the request's version defines. */
static int16_t client_error(const struct api_request *r, int16_t error)
{
        int16_t version = r->header.api_version;

        if (error == KAFKA_PRODUCER_FENCED && version < (r->header.api_key == KEY_INIT_PRODUCER_ID ? 4 : 2))
                return KAFKA_INVALID_PRODUCER_EPOCH;
        return error == KAFKA_TRANSACTION_ABORTABLE && version < 5 ? KAFKA_INVALID_TXN_STATE : error;
}

/* --- InitProducerId --- */

static void reply_producer(struct api_request *r, int16_t error, struct txn_producer producer)
{
        if (error != KAFKA_NONE)
                producer = (struct txn_producer){-1, -1};
        api_reply(r, &(struct init_producer_id_response){.error_code = client_error(r, error),
                                                         .producer_id = producer.id,
                                                         .producer_epoch = producer.epoch});
}

static void on_idempotent_id(int e, int64_t id, void *r)
{
        reply_producer(r, e < 0 ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE,
                       (struct txn_producer){id, 0});
}

static void on_fresh_id(int e, int64_t id, void *userdata)
{
        struct txn_request *q = userdata;
        struct api_request *r = q->userdata;

        if (e < 0) {
                on_idempotent_id(e, id, r);
                return;
        }
        q->ops->fresh_producer_id = id;
        q->ops->error = KAFKA_NONE;
        txn_coordinator_submit(r->api->env.transactions, q);
}

static void on_initialized(struct txn_request *q)
{
        struct api_request *r = q->userdata;

        if (q->ops->error == TXN_NEEDS_PRODUCER_ID)
                r->api->env.new_producer_id(on_fresh_id, q, r->api->env.userdata);
        else
                reply_producer(r, q->ops->error, q->ops->producer);
}

void api_handle_init_producer_id(struct api_request *r)
{
        const struct init_producer_id_request *req = r->body;
        struct txn_request *q;

        /* KIP-360: an idempotent producer that lost its state gets a fresh ID, which needs no fencing. */
        if (req->transactional_id.len < 0) {
                r->api->env.new_producer_id(on_idempotent_id, r, r->api->env.userdata);
                return;
        }
        q = api_txn_request_new(r, TXN_INIT, 1, on_initialized);
        if (!q)
                return;
        q->ops->id = req->transactional_id;
        q->ops->producer = (struct txn_producer){req->producer_id, req->producer_epoch};
        q->ops->timeout_ms = req->transaction_timeout_ms;
        if ((req->producer_id == -1) != (req->producer_epoch == -1))
                q->ops->error = KAFKA_INVALID_REQUEST;
        txn_coordinator_submit(r->api->env.transactions, q);
}

/* --- AddPartitionsToTxn --- */

static int fill_results(struct api_request *r, const struct txn_op *op, struct txn_topic_result **ret,
                        int32_t *ret_n)
{
        for (int32_t i = 0; i < op->partitions.n; i++) {
                int16_t *error = &op->partitions.items[i].error;

                if (op->error != KAFKA_NONE && (*error == KAFKA_NONE || op->kind == TXN_VERIFY))
                        *error = op->error;
                *error = client_error(r, *error);
        }
        return txn_list_to_results(op->partitions, &r->arena, ret, ret_n);
}

static void on_partitions_added(struct txn_request *q)
{
        struct api_request *r = q->userdata;
        struct add_partitions_to_txn_response res = {0};
        bool ok = true;

        if (r->header.api_version < 4) {
                ok = fill_results(r, q->ops, &res.topics.items, &res.topics.n) == 0;
        } else {
                res.transactions.items =
                        WIRE_NEW(&r->arena, add_partitions_to_txn_response_transaction, (size_t)q->n_ops);
                ok = res.transactions.items;
                for (int32_t i = 0; ok && i < q->n_ops; i++) {
                        struct add_partitions_to_txn_response_transaction *t =
                                &res.transactions.items[res.transactions.n++];

                        t->transactional_id = q->ops[i].id;
                        ok = fill_results(r, &q->ops[i], &t->topics.items, &t->topics.n) == 0;
                }
        }
        api_reply(r, ok ? &res : NULL);
}

/* Returns whether the partition exists. */
static bool note_leader(struct api_request *r, struct txn_partition *p)
{
        struct metadata_leader leader;

        if (!metadata_cache_leader(r->api->env.metadata, p->topic, p->index, &leader))
                return false;
        /* The coordinator would mistake a later write for an adoption, and fence a sound producer. */
        p->skips_verification = leader.alive && !leader.broker.is_stepdown;
        return true;
}

/* All partitions are added or none. */
static void check_partitions(struct api_request *r, struct txn_op *op, bool of_client)
{
        for (int32_t i = 0; i < op->partitions.n; i++) {
                struct txn_partition *p = &op->partitions.items[i];

                if (of_client && (internal_topic_find(p->topic) < N_INTERNAL_TOPICS ||
                                  !api_authorize(r, ACL_WRITE, ACL_TOPIC, p->topic)))
                        p->error = KAFKA_TOPIC_AUTHORIZATION_FAILED;
                else if (!note_leader(r, p))
                        p->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
                if (p->error != KAFKA_NONE)
                        op->error = KAFKA_OPERATION_NOT_ATTEMPTED;
        }
}

void api_handle_add_partitions_to_txn(struct api_request *r)
{
        const struct add_partitions_to_txn_request *req = r->body;
        const struct add_partitions_to_txn_request_transaction only = {
                .transactional_id = req->transactional_id,
                .producer_id = req->producer_id,
                .producer_epoch = req->producer_epoch,
                .topics = {req->topics.items, req->topics.n}};
        bool of_client = r->header.api_version < 4;
        struct txn_request *q =
                api_txn_request_new(r, TXN_ADD, of_client ? 1 : req->transactions.n, on_partitions_added);

        if (!q)
                return;
        for (int32_t i = 0; i < q->n_ops; i++) {
                const struct add_partitions_to_txn_request_transaction *t =
                        of_client ? &only : &req->transactions.items[i];
                struct txn_op *op = &q->ops[i];

                op->kind = t->verify_only ? TXN_VERIFY : TXN_ADD;
                op->id = t->transactional_id;
                op->producer = (struct txn_producer){t->producer_id, t->producer_epoch};
                op->observes = t->observes;
                if (txn_list_from_topics(t->topics.items, t->topics.n, &r->arena, &op->partitions) < 0 ||
                    txn_list_mark_suspects(op->partitions, t->suspects.items, t->suspects.n, &r->arena) < 0) {
                        api_abort(r);
                        return;
                }
                if (of_client)
                        authorize(r, op);
                if (op->error == KAFKA_NONE && !t->verify_only)
                        check_partitions(r, op, of_client);
        }
        txn_coordinator_submit(r->api->env.transactions, q);
}

/* --- AddOffsetsToTxn and EndTxn --- */

static void on_done(struct txn_request *q)
{
        struct api_request *r = q->userdata;
        void *res = api_response_new(r);

        if (res)
                wire_set_error(r->desc->response, r->header.api_version, res, client_error(r, q->ops->error));
        api_reply(r, res);
}

void api_handle_add_offsets_to_txn(struct api_request *r)
{
        const struct add_offsets_to_txn_request *req = r->body;
        int32_t n = api_internal_partitions(r, INTERNAL_OFFSETS);
        struct txn_partition *p = arena_alloc(&r->arena, 1, sizeof(*p));
        struct txn_request *q = api_txn_request_new(r, TXN_ADD, 1, on_done);

        if (!q)
                return;
        q->ops->id = req->transactional_id;
        q->ops->producer = (struct txn_producer){req->producer_id, req->producer_epoch};
        authorize(r, q->ops);
        if (q->ops->error == KAFKA_NONE && !api_authorize(r, ACL_READ, ACL_GROUP, req->group_id))
                q->ops->error = KAFKA_GROUP_AUTHORIZATION_FAILED;
        if (q->ops->error == KAFKA_NONE && (!p || n <= 0))
                q->ops->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        if (q->ops->error == KAFKA_NONE) {
                *p = (struct txn_partition){.topic = wire_str(OFFSETS_TOPIC),
                                            .index = internal_topic_partition_for(req->group_id, n)};
                (void)note_leader(r, p); /* the markers wait for a partition that is not known yet */
                q->ops->partitions = (struct txn_partition_list){p, 1};
        }
        txn_coordinator_submit(r->api->env.transactions, q);
}

void api_handle_end_txn(struct api_request *r)
{
        const struct end_txn_request *req = r->body;
        struct txn_request *q = api_txn_request_new(r, TXN_END, 1, on_done);

        if (!q)
                return;
        q->ops->id = req->transactional_id;
        q->ops->producer = (struct txn_producer){req->producer_id, req->producer_epoch};
        q->ops->commit = req->committed;
        authorize(r, q->ops);
        txn_coordinator_submit(r->api->env.transactions, q);
}
