/* Verifies the partitions of a transactional Produce with the coordinator (replica/txn_guard.h). */
#include "api/transactions.h"

#include "replica/replica_manager.h"
#include "wire/cursor.h"
#include "wire/produce.h"

#define ABORTABLE_VERSION 11 /* the first version of Produce that defines TRANSACTION_ABORTABLE */

struct guarded_produce {
        struct txn_verification verification;
        struct api_request *request;
        void (*fn)(struct api_request *r, const struct txn_guard *guards);
        struct txn_guard *guards;
        struct txn_guard **verified; /* one for each partition of the verification */
};

bool api_produce_is_transactional(const struct wire_request_header *h, const uint8_t *body, size_t len)
{
        /* The ID comes first. A compact string's length is stored plus one. */
        if (wire_is_flexible(&produce_request_wire, h->api_version))
                return len > 0 && body[0] > 1;
        return len > 1 && (int16_t)load_be16(body) > 0;
}

/* Producers retry NOT_ENOUGH_REPLICAS without a change of leader. */
static int16_t produce_error(int16_t verdict, int16_t version)
{
        if (verdict == KAFKA_COORDINATOR_NOT_AVAILABLE)
                return KAFKA_NOT_ENOUGH_REPLICAS;
        if (verdict == KAFKA_PRODUCER_FENCED)
                return KAFKA_INVALID_PRODUCER_EPOCH;
        return verdict == KAFKA_TRANSACTION_ABORTABLE && version < ABORTABLE_VERSION ? KAFKA_INVALID_TXN_STATE
                                                                                     : verdict;
}

static void on_verified(struct txn_verification *v)
{
        struct guarded_produce *g = container_of(v, struct guarded_produce, verification);

        for (int32_t i = 0; i < v->partitions.n; i++)
                g->verified[i]->error =
                        produce_error(v->partitions.items[i].error, g->request->header.api_version);
        g->fn(g->request, g->guards);
}

static void take_guard(struct guarded_produce *g, struct wire_str topic,
                       const struct produce_request_partition *p, struct txn_guard *guard)
{
        struct txn_verification *v = &g->verification;
        struct record_batch b;

        guard->error = KAFKA_INVALID_TXN_STATE;
        if (p->records.len <= 0 || record_batch_parse(p->records.data, (size_t)p->records.len, &b) < 0 ||
            !(b.attributes & RECORD_ATTR_TRANSACTIONAL) || b.producer_id < 0)
                return;
        if (!replica_manager_guard_txn(g->request->api->env.replicas, topic, p->index, &b, guard)) {
                guard->error = produce_error(guard->error, g->request->header.api_version);
                return;
        }
        if (v->partitions.n > 0 &&
            (v->producer.id != b.producer_id || v->producer.epoch != b.producer_epoch)) {
                guard->error = KAFKA_INVALID_PRODUCER_ID_MAPPING;
                return;
        }
        v->producer = (struct txn_producer){b.producer_id, b.producer_epoch};
        g->verified[v->partitions.n] = guard;
        v->partitions.items[v->partitions.n++] =
                (struct txn_partition){.topic = topic, .index = p->index, .is_suspect = guard->is_suspect};
}

void api_guard_produce(struct api_request *r,
                       void (*fn)(struct api_request *r, const struct txn_guard *guards))
{
        const struct produce_request *req = r->body;
        struct guarded_produce *g = arena_alloc(&r->arena, 1, sizeof(*g));
        size_t n = 1;

        for (int32_t i = 0; i < req->topic_data.n; i++)
                n += (size_t)req->topic_data.items[i].partition_data.n;
        if (g)
                *g = (struct guarded_produce){
                        .verification = {.transactional_id = req->transactional_id,
                                         .partitions.items =
                                                 arena_alloc(&r->arena, n, sizeof(struct txn_partition)),
                                         .done = on_verified},
                        .request = r,
                        .fn = fn,
                        .guards = arena_alloc(&r->arena, n, sizeof(*g->guards)),
                        .verified = arena_alloc(&r->arena, n, sizeof(struct txn_guard *)),
                };
        if (!g || !g->verification.partitions.items || !g->guards || !g->verified) {
                api_abort(r);
                return;
        }
        n = 0;
        for (int32_t i = 0; i < req->topic_data.n; i++) {
                const struct produce_request_topic *t = &req->topic_data.items[i];

                for (int32_t k = 0; k < t->partition_data.n; k++)
                        take_guard(g, t->name, &t->partition_data.items[k], &g->guards[n++]);
        }
        if (g->verification.partitions.n == 0)
                fn(r, g->guards);
        else
                txn_verify(txn_coordinator_verifier(r->api->env.transactions), &g->verification);
}
