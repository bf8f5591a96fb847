/* Measures the followers that followers_core.h lists. */
#include <inttypes.h>

#include "driver/kafka/kafka.h"
#include "driver/kafka/lag.h"

static struct lag_source list_brokers(struct kafka *k, struct lag_broker brokers[KAFKA_NODES_MAX])
{
        const struct kafka_view *v = &k->round->view;
        struct lag_source from = {.pool = k->pool, .timeout_ms = k->timeout_ms, .brokers = brokers};

        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                const struct kpool_call at = kafka_call(k, n, KEY_LIST_OFFSETS, NULL, NULL);

                if (node_responds(n))
                        brokers[from.n_brokers++] = (struct lag_broker){at.host, n->id, at.port};
        }
        return from;
}

int kafka_read_offsets(struct kafka *k, enum lag_reading what, struct lags *lags)
{
        struct lag_broker brokers[KAFKA_NODES_MAX];
        const struct lag_source from = list_brokers(k, brokers);

        return lag_read(&from, what, lags);
}

static int measure(struct kafka *k, struct lags *lags)
{
        struct lag_broker brokers[KAFKA_NODES_MAX];
        const struct lag_source from = list_brokers(k, brokers);

        return lag_measure(&from, lags);
}

int kafka_defer_elections(struct kafka *k, struct order_batch *b, bool with_orders)
{
        struct lags behind;
        int r = followers_to_elect(&k->round->view, b, &k->arena, &behind);

        if (r == 0)
                r = measure(k, &behind);
        if (r < 0 || behind.n == 0)
                return r;
        followers_defer(&k->round->view, &behind, with_orders, b);
        reason_format(&k->reply->why, "broker %" PRId32 " is not known to have all records of %s-%" PRId32,
                      behind.items->follower, behind.items->topic, behind.items->partition);
        kafka_warn(k, "some leaders stay where they are, because an election could lose records");
        return 0;
}

int kafka_find_lag(struct kafka *k, int32_t broker, struct lags *ret)
{
        int r = followers_on(&k->round->view, broker, &k->arena, ret);

        return r < 0 ? r : measure(k, ret);
}

int kafka_compare_logs(struct kafka *k)
{
        struct step *s = &k->round->step;
        int r = followers_of_stop(s->view, s->broker, &k->arena, &s->behind);

        return r < 0 ? r : measure(k, &s->behind);
}
