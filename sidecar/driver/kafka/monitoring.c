/* The members that a cluster document has only for a `monitoring` request. */
#include "driver/kafka/kafka.h"

/* Only `behind` and `lost`, for each node of the view. */
static void count_missing_replicas(const struct kafka_view *v, struct kafka_tally *tallies)
{
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                if (p->m->n_isr == p->m->n_replicas && p->m->n_offline == 0)
                        continue;
                for (int32_t i = 0; i < p->m->n_replicas; i++) {
                        int32_t id = p->m->replicas[i];
                        struct kafka_tally *t = &tallies[view_node(v, id) - v->nodes];

                        if (partition_is_lost(v, p, id))
                                t->lost++;
                        else
                                t->behind += partition_is_behind(p, id);
                }
        }
}

static int add_to_node(const struct kafka_view *v, const struct kafka_tally *tallies, json_t *node)
{
        const struct kafka_node *n = view_node(v, (int32_t)json_integer_value(json_object_get(node, "id")));
        const struct kafka_tally t = tallies[n - v->nodes];

        return json_object_update_new(node, json_pack("{s:b, s:i, s:i}", "silent",
                                                      n->registered && !node_responds(n), "catching_up_total",
                                                      t.behind, "replicas_failed", t.lost));
}

int kafka_add_monitoring(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        const json_t *nodes = json_object_get(k->reply->body, "brokers");
        struct kafka_tally tallies[KAFKA_NODES_MAX] = {0};
        /* If the settings cannot be read, the other counts are still of use. */
        bool known = v->controller_available && kafka_load_min_isr(k, -1) == 0;
        int r = json_object_set_new(k->reply->body, "under_min_isr",
                                    known ? json_integer(view_count_under_min_isr(v)) : json_null());

        count_missing_replicas(v, tallies);
        for (size_t i = 0; r == 0 && i < json_array_size(nodes); i++)
                r = add_to_node(v, tallies, json_array_get(nodes, i));
        return r < 0 ? -ENOMEM : 0;
}
