#include "txn/verification.h"

#include <errno.h>

#include "wire/add_partitions_to_txn.h"
#include "wire/error.h"
#include "wire/internal_topics.h"

#define PATIENCE_MS 1000
#define PAUSE_MS    10
#define NO_VERDICT  KAFKA_COORDINATOR_NOT_AVAILABLE

static void finish(struct txn_verification *v)
{
        list_remove(&v->node);
        v->timer = loop_timer_remove(v->timer);
        v->done(v);
}

static int16_t verdict_of(int16_t error)
{
        switch (error) {
        case KAFKA_NONE:
        case KAFKA_PRODUCER_FENCED:
        case KAFKA_INVALID_PRODUCER_ID_MAPPING:
                return error;
        case KAFKA_INVALID_TXN_STATE:
        case KAFKA_TRANSACTION_ABORTABLE:
                return KAFKA_TRANSACTION_ABORTABLE;
        default:
                return NO_VERDICT;
        }
}

static bool has_verdicts(const struct txn_verification *v)
{
        for (int32_t i = 0; i < v->partitions.n; i++)
                if (v->partitions.items[i].error == NO_VERDICT)
                        return false;
        return true;
}

/* Kafka does not keep the request's order. */
static void take_verdicts(struct txn_verification *v,
                          const struct add_partitions_to_txn_response_transaction *t, struct arena *a)
{
        struct txn_partition_list results = {0};
        size_t n = 0;

        for (int32_t i = 0; i < t->topics.n; i++)
                n += (size_t)t->topics.items[i].partitions.n;
        results.items = arena_alloc(a, n + 1, sizeof(*results.items));
        for (int32_t i = 0; results.items && i < t->topics.n; i++)
                for (int32_t k = 0; k < t->topics.items[i].partitions.n; k++) {
                        const struct txn_partition_result *p = &t->topics.items[i].partitions.items[k];

                        results.items[results.n++] = (struct txn_partition){.topic = t->topics.items[i].name,
                                                                            .index = p->partition_index,
                                                                            .error = p->error_code};
                }
        txn_list_sort(results);
        for (int32_t i = 0; i < v->partitions.n; i++) {
                struct txn_partition *p = &v->partitions.items[i];
                const struct txn_partition *result = txn_list_find(results, p->topic, p->index);

                p->error = result ? verdict_of(result->error) : NO_VERDICT;
        }
}

static void on_response(int r, const void *response, struct arena *arena, void *userdata)
{
        const struct add_partitions_to_txn_response *res = response;
        struct txn_verification *v = userdata;

        if (r == 0 && res->transactions.n == 1)
                take_verdicts(v, res->transactions.items, arena);
        loop_timer_arm(v->timer, has_verdicts(v) ? 0 : PAUSE_MS, 0);
}

static int send_request(struct txn_verification *v)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct txn_links *links = &v->verifier->links;
        struct add_partitions_to_txn_request_transaction t = {.transactional_id = v->transactional_id,
                                                              .producer_id = v->producer.id,
                                                              .producer_epoch = v->producer.epoch,
                                                              .verify_only = true,
                                                              .observes = v->observes};
        int32_t n = atomic_load(v->verifier->n_partitions);
        struct metadata_leader coordinator;

        if (n <= 0 ||
            !metadata_cache_leader(links->metadata, wire_str(TRANSACTIONS_TOPIC),
                                   internal_topic_partition_for(v->transactional_id, n), &coordinator))
                return -ENOENT;
        if (txn_list_to_topics(v->partitions, &a, &t.topics.items, &t.topics.n) < 0 ||
            txn_list_suspects_to_topics(v->partitions, &a, &t.suspects.items, &t.suspects.n) < 0)
                return -ENOMEM;
        return txn_links_request(links, coordinator.leader_id, KEY_ADD_PARTITIONS_TO_TXN, 4,
                                 &(struct add_partitions_to_txn_request){.transactions = {&t, 1}},
                                 on_response, v);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct txn_verification *v = userdata;

        if (has_verdicts(v) || loop_now_ms(l) >= v->deadline_ms)
                finish(v);
        else if (send_request(v) < 0)
                loop_timer_arm(v->timer, PAUSE_MS, 0);
        return 0;
}

static void start(void *userdata)
{
        struct txn_verification *v = userdata;
        struct loop *loop = v->verifier->links.loop;

        list_push_back(&v->verifier->running, &v->node);
        txn_list_set_error(v->partitions, NO_VERDICT);
        v->deadline_ms = loop_now_ms(loop) + PATIENCE_MS;
        if (loop_add_timer(loop, on_timer, v, &v->timer) < 0)
                finish(v);
        else if (send_request(v) < 0)
                loop_timer_arm(v->timer, PAUSE_MS, 0);
}

void txn_verify(struct txn_verifier *verifier, struct txn_verification *v)
{
        v->verifier = verifier;
        v->timer = NULL;
        v->task = (struct loop_task){.fn = start, .userdata = v};
        loop_post_task(verifier->links.loop, &v->task);
}

void txn_verify_now(struct txn_verifier *verifier, struct txn_verification *v)
{
        v->verifier = verifier;
        v->timer = NULL;
        start(v);
}

void txn_verifier_done(struct txn_verifier *verifier)
{
        txn_links_done(&verifier->links);
        list_for_each_safe (node, next, &verifier->running) {
                struct txn_verification *v = list_entry(node, struct txn_verification, node);

                txn_list_set_error(v->partitions, NO_VERDICT);
                finish(v);
        }
}
