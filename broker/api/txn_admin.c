/* DescribeTransactions (65) and ListTransactions (66). */
#include "api/transactions.h"

#include <errno.h>

#include "api/guards.h"
#include "base/clock.h"
#include "base/compare.h"
#include "group/regex.h"
#include "wire/list_transactions.h"

static void hide_topics(struct api_request *r, struct described_txn *d)
{
        int32_t kept = 0;

        for (int32_t i = 0; i < d->topics.n; i++)
                if (api_may(r, ACL_DESCRIBE, ACL_TOPIC, d->topics.items[i].name))
                        d->topics.items[kept++] = d->topics.items[i];
        d->topics.n = kept;
}

static void on_described(struct txn_request *q)
{
        struct api_request *r = q->userdata;

        for (struct txn_op *op = q->ops; op < q->ops + q->n_ops; op++) {
                if (op->error != KAFKA_NONE)
                        *op->described =
                                (struct described_txn){.error_code = op->error, .transactional_id = op->id};
                hide_topics(r, op->described);
        }
        api_reply(r, &(struct describe_transactions_response){.transactions = {q->ops->described, q->n_ops}});
}

void api_handle_describe_transactions(struct api_request *r)
{
        const struct describe_transactions_request *req = r->body;
        struct described_txn *all = WIRE_NEW(&r->arena, described_txn, (size_t)req->transactional_ids.n);
        struct txn_request *q;

        if (!all) {
                api_abort(r);
                return;
        }
        q = api_txn_request_new(r, TXN_DESCRIBE, req->transactional_ids.n, on_described);
        if (!q)
                return;
        for (int32_t i = 0; i < q->n_ops; i++) {
                q->ops[i].id = req->transactional_ids.items[i];
                q->ops[i].described = &all[i];
                if (!api_authorize(r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, q->ops[i].id))
                        q->ops[i].error = KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        }
        txn_coordinator_submit(r->api->env.transactions, q);
}

static int compare_names(const void *a, const void *b)
{
        return wire_str_compare(*(const struct wire_str *)a, *(const struct wire_str *)b);
}

/* An empty filter passes everything. The filters are sorted. */
static bool passes(const struct list_transactions_request *req, const struct described_txn *d, int64_t now_ms)
{
        if (req->state_filters.n > 0 &&
            !bsearch(&d->state, req->state_filters.items, (size_t)req->state_filters.n, sizeof(d->state),
                     compare_names))
                return false;
        return req->duration_filter < 0 || d->start_time_ms < now_ms - req->duration_filter;
}

static int select_listed(struct api_request *r, const struct txn_op *op,
                         struct list_transactions_response *res)
{
        const struct list_transactions_request *req = r->body;
        cleanup_with(regex_freep) struct regex *pattern = NULL;
        int e = req->transactional_id_pattern.len > 0 ? regex_new(req->transactional_id_pattern, &pattern)
                                                      : 0;
        int64_t now_ms = clock_real_ms();

        for (const struct described_txn *d = op->described; e >= 0 && d < op->described + op->n_described;
             d++) {
                if (!passes(req, d, now_ms) ||
                    !api_may(r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, d->transactional_id))
                        continue;
                e = pattern ? regex_matches(pattern, d->transactional_id) : 1;
                if (e > 0)
                        res->transactions.items[res->transactions.n++] =
                                (struct listed_txn){d->transactional_id, d->producer_id, d->state};
        }
        return e;
}

static void on_listed(struct txn_request *q)
{
        struct api_request *r = q->userdata;
        const struct list_transactions_request *req = r->body;
        struct list_transactions_response res = {.error_code = q->ops->error};
        int e = 0;

        res.transactions.items = WIRE_NEW(&r->arena, listed_txn, (size_t)q->ops->n_described);
        res.unknown_state_filters.items =
                arena_alloc(&r->arena, (size_t)req->state_filters.n + 1, sizeof(struct wire_str));
        if (!res.transactions.items || !res.unknown_state_filters.items)
                e = -ENOMEM;
        for (int32_t i = 0; e == 0 && i < req->state_filters.n; i++)
                if (!txn_state_name_is_known(req->state_filters.items[i]))
                        res.unknown_state_filters.items[res.unknown_state_filters.n++] =
                                req->state_filters.items[i];
        if (e == 0 && res.error_code == KAFKA_NONE)
                e = select_listed(r, q->ops, &res);
        /* A leader aborts a transaction on this evidence, so an ID that an ACL hides must not look absent. */
        if (req->producer_id_filters.n > 0 && res.transactions.n == q->ops->n_described && api_is_broker(r)) {
                res.covered.items = q->ops->covered;
                res.covered.n = q->ops->n_covered;
        }
        if (e == -EINVAL)
                res = (struct list_transactions_response){.error_code = KAFKA_INVALID_REGULAR_EXPRESSION};
        api_reply(r, e == -ENOMEM ? NULL : &res);
}

void api_handle_list_transactions(struct api_request *r)
{
        struct list_transactions_request *req = r->body;
        struct txn_request *q = api_txn_request_new(r, TXN_LIST, 1, on_listed);

        if (!q)
                return;
        if (req->state_filters.n > 0)
                qsort(req->state_filters.items, (size_t)req->state_filters.n, sizeof(struct wire_str),
                      compare_names);
        if (req->producer_id_filters.n > 0)
                qsort(req->producer_id_filters.items, (size_t)req->producer_id_filters.n, sizeof(int64_t),
                      compare_int64);
        q->ops->listed_ids = req->producer_id_filters.items;
        q->ops->n_listed_ids = req->producer_id_filters.n;
        txn_coordinator_submit(r->api->env.transactions, q);
}
