/* Kafka's eligible leader replicas (KIP-966): replicas outside the ISR that the controller elects when the
 * last member of the ISR stops. They have every committed record, but lack those written with acks=1 since.
 */
#include "driver/kafka/kafka.h"
#include "driver/kafka/stall_core.h"
#include "wire/describe_topic_partitions.h"

#define PAGE_PARTITIONS 2000

/* Of the partitions in @res that depend on @id, those that have no eligible replica. */
static int32_t count_page(const struct kafka_view *v, const struct describe_topic_partitions_response *res,
                          int32_t id)
{
        int32_t found = 0;

        for (int32_t i = 0; i < res->topics.n; i++) {
                const struct describe_topic_partitions_response_topic *t = &res->topics.items[i];

                for (int32_t k = 0; k < t->partitions.n; k++) {
                        const struct describe_topic_partitions_response_partition *d =
                                &t->partitions.items[k];
                        const struct kafka_partition *p = view_partition(v, t->name, d->partition_index);

                        found += p && stall_is_only_copy(v, p, id) && d->eligible_leader_replicas.n <= 0;
                }
        }
        return found;
}

bool kafka_may_elect_others(struct kafka *k, int32_t id)
{
        KAFKA_SCRATCH(k);
        const struct kafka_view *v = &k->round->view;
        struct describe_topic_partitions_request req = {
                .topics.items = arena_alloc(&k->arena, (size_t)v->n_topics + 1, sizeof(*req.topics.items)),
                .response_partition_limit = PAGE_PARTITIONS};
        const struct kafka_topic *last = NULL;
        int32_t unproven = 0;

        if (!v->kraft)
                return false;
        if (!req.topics.items)
                return true;
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                if (!stall_is_only_copy(v, p, id))
                        continue;
                if (p->topic != last)
                        req.topics.items[req.topics.n++].name = wire_str(p->topic->name);
                last = p->topic;
                unproven++;
        }
        /* Each page has at least one partition. */
        for (int32_t page = 0; unproven > 0 && page < v->n_partitions; page++) {
                struct describe_topic_partitions_response res;
                int r = kafka_ask(k, k->round->via, KEY_DESCRIBE_TOPIC_PARTITIONS, &req, &res);

                /* A Kafka without this request has no eligible replicas either. */
                if (r < 0)
                        return r != -EPROTONOSUPPORT;
                unproven -= count_page(v, &res, id);
                req.cursor = res.next_cursor;
                if (!req.cursor)
                        break;
        }
        return unproven > 0;
}
