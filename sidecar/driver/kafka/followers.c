/* Measures the followers that followers_core.h lists. */
#include <inttypes.h>

#include "base/parse.h"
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

static int32_t read_setting(struct kafka *k, const struct kafka_node *n, const char *name)
{
        const struct reason why = k->reply->why;
        const char *text = kafka_broker_setting(k, n, name);
        int32_t value;

        k->reply->why = why;
        return text && parse_int32(text, 0, INT32_MAX, &value) == 0 ? value : 0;
}

static bool has_follower(const struct lags *lags, int32_t broker)
{
        for (size_t i = 0; i < lags->n; i++)
                if (lags->items[i].follower == broker)
                        return true;
        return false;
}

/* A setting that cannot be read extends no limit. */
static int64_t longest_fetch_wait_ms(const struct lags *behind, void *userdata)
{
        struct kafka *k = userdata;
        const struct kafka_view *v = &k->round->view;
        int32_t longest_ms = 0;

        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                bool batches = node_responds(n) && has_follower(behind, n->id) &&
                               read_setting(k, n, "replica.fetch.min.bytes") > 1;
                int32_t wait_ms = batches ? read_setting(k, n, "replica.fetch.wait.max.ms") : 0;

                longest_ms = MAX(longest_ms, wait_ms);
        }
        return longest_ms;
}

enum purpose { FOR_STOP, FOR_ELECTION };

static int measure(struct kafka *k, enum purpose purpose, struct lags *lags)
{
        struct lag_broker brokers[KAFKA_NODES_MAX];
        struct lag_source from = list_brokers(k, brokers);

        /* An election drops what was written during the wait, so its wait is never extended. */
        from.fetch_wait_ms = purpose == FOR_STOP ? longest_fetch_wait_ms : NULL;
        from.userdata = k;
        return lag_measure(&from, lags);
}

int kafka_defer_elections(struct kafka *k, struct order_batch *b, bool with_orders)
{
        struct lags behind;
        int r = followers_to_elect(&k->round->view, b, &k->arena, &behind);

        if (r == 0)
                r = measure(k, FOR_ELECTION, &behind);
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

        return r < 0 ? r : measure(k, FOR_STOP, ret);
}

int kafka_compare_logs(struct kafka *k)
{
        struct step *s = &k->round->step;
        int r = followers_of_stop(s->view, s->broker, &k->arena, &s->behind);

        return r < 0 ? r : measure(k, FOR_STOP, &s->behind);
}
