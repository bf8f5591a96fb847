/* Kafka's eligible leader replicas (KIP-966): replicas outside the ISR that have every committed record. */
#include "driver/kafka/kafka.h"
#include "driver/kafka/stall_core.h"
#include "wire/describe_topic_partitions.h"

#define PAGE_PARTITIONS 2000

static bool has_successor(const struct kafka_view *v, const struct kafka_partition *p,
                          const struct describe_topic_partitions_response_partition *described, int32_t id)
{
        for (int32_t i = 0; i < described->eligible_leader_replicas.n; i++) {
                const struct kafka_node *n = view_node(v, described->eligible_leader_replicas.items[i]);

                if (n && n->id != id && node_serves(n) && !partition_is_lost(v, p, n->id))
                        return true;
        }
        return false;
}

/* Of the partitions in @res that need a successor, those that have one. */
static int32_t count_page(const struct kafka_view *v, const struct describe_topic_partitions_response *res,
                          int32_t id, bool keeps_disk)
{
        int32_t found = 0;

        for (int32_t i = 0; i < res->topics.n; i++) {
                const struct describe_topic_partitions_response_topic *t = &res->topics.items[i];

                for (int32_t k = 0; k < t->partitions.n; k++) {
                        const struct describe_topic_partitions_response_partition *d =
                                &t->partitions.items[k];
                        const struct kafka_partition *p = view_partition(v, t->name, d->partition_index);

                        found += p && stall_needs_successor(v, p, id, keeps_disk) &&
                                 has_successor(v, p, d, id);
                }
        }
        return found;
}

bool kafka_has_successors(struct kafka *k, int32_t id, bool keeps_disk)
{
        KAFKA_SCRATCH(k);
        const struct kafka_view *v = &k->round->view;
        struct describe_topic_partitions_request req = {
                .topics.items = arena_alloc(&k->arena, (size_t)v->n_topics + 1, sizeof(*req.topics.items)),
                .response_partition_limit = PAGE_PARTITIONS};
        const struct kafka_topic *last = NULL;
        int32_t missing = 0;

        /* Without a controller, no broker would be elected. */
        if (!req.topics.items || !v->kraft || !v->controller_available)
                return false;
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                if (!stall_needs_successor(v, p, id, keeps_disk))
                        continue;
                if (p->topic != last)
                        req.topics.items[req.topics.n++].name = wire_str(p->topic->name);
                last = p->topic;
                missing++;
        }
        /* Each page has at least one partition. */
        for (int32_t page = 0; missing > 0 && page < v->n_partitions; page++) {
                struct describe_topic_partitions_response res;

                if (kafka_ask(k, k->round->via, KEY_DESCRIBE_TOPIC_PARTITIONS, &req, &res) < 0)
                        return false;
                missing -= count_page(v, &res, id, keeps_disk);
                req.cursor = res.next_cursor;
                if (!req.cursor)
                        break;
        }
        return missing == 0;
}
