/* DeleteRecords: the leader's log begins later at once; answered when the ISR has stored
 * that. */
#include "replica/replica_internal.h"

#include <errno.h>

#include "wire/delete_records.h"

struct deletion { /* one partition of the request */
        struct partition *p;
        struct delete_records_response_partition *out;
        uint32_t term;
        int64_t offset; /* to be reached by all */
        bool pending;
};

struct delete_op {
        struct delayed_op base;
        struct replica_call call;
        struct replica_response *response;
        struct deletion *deletions;
        struct delayed_wait *waits;
        size_t n, n_waits;
};

static void op_free(struct delayed_op *base)
{
        struct delete_op *op = container_of(base, struct delete_op, base);

        for (size_t i = 0; i < op->n; i++)
                (void)partition_unref(op->deletions[i].p);
        (void)replica_response_free(op->response);
        free(op->deletions);
        free(op->waits);
        free(op);
}

static bool op_is_satisfied(struct delayed_op *base, const struct purgatory_key *hint)
{
        struct delete_op *op = container_of(base, struct delete_op, base);
        bool all = true;

        (void)hint;
        for (size_t i = 0; i < op->n; i++) {
                struct deletion *d = &op->deletions[i];

                if (d->pending)
                        d->pending = !partition_deleted_state(d->p, d->term, d->offset, &d->out->error_code,
                                                              &d->out->low_watermark);
                all &= !d->pending;
        }
        return all;
}

static void op_complete(struct delayed_op *base, bool expired)
{
        struct delete_op *op = container_of(base, struct delete_op, base);

        (void)expired;
        for (size_t i = 0; i < op->n; i++)
                if (op->deletions[i].pending)
                        op->deletions[i].out->error_code = KAFKA_REQUEST_TIMED_OUT;
        op->call.on_done(TAKE_PTR(op->response), op->call.userdata);
}

static bool op_is_abandoned(struct delayed_op *base)
{
        const struct delete_op *op = container_of(base, struct delete_op, base);

        return op->call.is_abandoned && op->call.is_abandoned(op->call.userdata);
}

static const struct delayed_op_ops delete_ops = {
        .is_satisfied = op_is_satisfied,
        .complete = op_complete,
        .free = op_free,
        .is_abandoned = op_is_abandoned,
        .max_waits = 64 * 1024,
};

/* --- building it --- */

static int fill_topic(struct delete_op *op, const struct delete_records_request_topic *from,
                      struct delete_records_response_topic *to)
{
        size_t n = (size_t)MAX(from->partitions.n, 0);

        if (replica_copy_str(&op->response->arena, from->name, &to->name) < 0)
                return -ENOMEM;
        to->partitions.items = WIRE_NEW(&op->response->arena, delete_records_response_partition, n);
        if (!to->partitions.items)
                return -ENOMEM;
        to->partitions.n = (int32_t)n;
        for (size_t i = 0; i < n; i++) {
                to->partitions.items[i].partition_index = from->partitions.items[i].partition_index;
                to->partitions.items[i].low_watermark = -1;
                op->deletions[op->n++].out = &to->partitions.items[i];
        }
        return 0;
}

static int fill_op(struct delete_op *op, const struct delete_records_request *req)
{
        size_t n = 0, n_topics = (size_t)MAX(req->topics.n, 0);
        struct delete_records_response *body;

        for (size_t i = 0; i < n_topics; i++)
                n += (size_t)MAX(req->topics.items[i].partitions.n, 0);
        op->response = replica_response_new(0);
        op->deletions = calloc(n + 1, sizeof(*op->deletions));
        op->waits = calloc(n + 1, sizeof(*op->waits));
        body = op->response ? arena_alloc(&op->response->arena, 1, sizeof(*body)) : NULL;
        if (!op->deletions || !op->waits || !body)
                return -ENOMEM;
        wire_init(&delete_records_response_wire, body);
        op->response->body = body;
        body->topics.items = WIRE_NEW(&op->response->arena, delete_records_response_topic, n_topics);
        if (!body->topics.items)
                return -ENOMEM;
        body->topics.n = (int32_t)n_topics;
        for (size_t i = 0; i < n_topics; i++)
                if (fill_topic(op, &req->topics.items[i], &body->topics.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

static int op_new(const struct delete_records_request *req, const struct replica_call *call,
                  struct delete_op **ret)
{
        struct delete_op *op = calloc(1, sizeof(*op));
        int r;

        if (!op)
                return -ENOMEM;
        r = delayed_op_init(&op->base, &delete_ops);
        if (r < 0) {
                free(op);
                return r;
        }
        op->call = *call;
        r = fill_op(op, req);
        if (r < 0) {
                delayed_op_unref(&op->base);
                return r;
        }
        *ret = op;
        return 0;
}

/* --- deleting --- */

static void delete_one(struct replica_manager *m, struct delete_op *op, struct deletion *d,
                       struct wire_str topic, int64_t offset)
{
        d->p = replica_find(m, topic, d->out->partition_index);
        if (!d->p) {
                d->out->error_code = replica_missing_error(m, topic, d->out->partition_index);
                return;
        }
        d->out->error_code = partition_delete_records(d->p, offset, &d->term, &d->offset);
        d->pending = d->out->error_code == KAFKA_NONE;
        if (!d->pending)
                return;
        op->waits[op->n_waits++].key = &d->p->produce_key;
        (void)purgatory_check(&d->p->fetch_key); /* followers are to hear of it */
}

void replica_manager_delete_records(struct replica_manager *m, const struct delete_records_request *req,
                                    const struct replica_call *call)
{
        struct delete_op *op;
        size_t n = 0;

        if (op_new(req, call, &op) < 0) {
                call->on_done(NULL, call->userdata);
                return;
        }
        for (int32_t i = 0; i < req->topics.n; i++) {
                const struct delete_records_request_topic *t = &req->topics.items[i];

                for (int32_t j = 0; j < t->partitions.n; j++, n++) {
                        if (atomic_load(&m->closed))
                                op->deletions[n].out->error_code = KAFKA_NOT_LEADER_OR_FOLLOWER;
                        else
                                delete_one(m, op, &op->deletions[n], t->name, t->partitions.items[j].offset);
                }
        }
        if (op->n_waits == 0) {
                op_complete(&op->base, false);
                delayed_op_unref(&op->base);
                return;
        }
        replica_starts_request(m);
        purgatory_try_or_wait(m->deletions, &op->base, op->waits, op->n_waits, req->timeout_ms);
}
