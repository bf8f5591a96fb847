/* Measures the followers that followers_core.h lists. */
#include <errno.h>
#include <inttypes.h>

#include "base/clock.h"
#include "base/parse.h"
#include "driver/kafka/kafka.h"
#include "driver/kafka/lag.h"

#define REST_MS       300 /* a log that stands still for this long has no steady writer */
#define REST_PAUSE_MS 20
#define UNDO_ATTEMPTS 3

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
        k->round->lacks_fetch_settings |= !text;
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

static struct lag_source list_with_settings(struct kafka *k, struct lag_broker brokers[KAFKA_NODES_MAX])
{
        struct lag_source from = list_brokers(k, brokers);

        from.fetch_wait_ms = longest_fetch_wait_ms;
        from.userdata = k;
        return from;
}

static int measure(struct kafka *k, struct lags *lags)
{
        struct lag_broker brokers[KAFKA_NODES_MAX];
        const struct lag_source from = list_with_settings(k, brokers);

        return lag_measure(&from, lags);
}

int kafka_find_unfit(struct kafka *k, const struct order_batch *b, struct lags *ret)
{
        struct lag_broker brokers[KAFKA_NODES_MAX];
        const struct lag_source from = list_with_settings(k, brokers);
        const struct driver_request *q = k->request;
        int r = followers_to_elect(&k->round->view, b, &k->arena, ret);

        if (r == 0)
                r = lag_measure_successors(&from, q->forces_moves ? LAG_ONCE : LAG_ANY, ret);
        if (r == 0 && q->forces_moves) {
                const struct forced_elections forced =
                        followers_force(&k->round->slot.demoted.brokers, q->broker, ret);

                k->round->forced = forced.n > 0 ? forced : k->round->forced;
        }
        return r;
}

void kafka_report_unfit(struct kafka *k, const struct lags *unfit)
{
        reason_format(&k->round->deferral,
                      "broker %" PRId32 " is not known to have all records of %s-%" PRId32,
                      unfit->items->follower, unfit->items->topic, unfit->items->partition);
        /* That command polls, and reports the last cause itself. */
        if (driver_op_is_demotion(k->request->op))
                return;
        k->reply->why = k->round->deferral;
        kafka_warn(k, "some leaders stay where they are, because an election could lose records");
}

int kafka_check_restore(struct kafka *k, const struct order_batch *b)
{
        /* Followers pause after a drain's elections, and there may be no sidecar to complete an early undo.
         */
        int attempts = k->request->op == DRIVER_DRAIN_UNDO ? UNDO_ATTEMPTS : 1;
        struct lags behind;

        do {
                int r = followers_to_restore(&k->round->view, b, &k->arena, &behind);

                if (r == 0)
                        r = measure(k, &behind);
                if (r < 0 || behind.n == 0)
                        return r;
        } while (--attempts > 0);
        reason_format(&k->round->deferral,
                      "broker %" PRId32 " must catch up on %s-%" PRId32
                      " before its replica orders are restored",
                      k->round->slot.orders_broker, behind.items->topic, behind.items->partition);
        return kafka_fail(k, -EBUSY, "%s", k->round->deferral.text);
}

int kafka_find_lag(struct kafka *k, int32_t broker, struct lags *ret)
{
        int r = followers_on(&k->round->view, broker, &k->arena, ret);

        return r < 0 ? r : measure(k, ret);
}

/* The sum of the log ends, or LAG_UNKNOWN. */
static int64_t read_total(struct kafka *k, struct lags *logs)
{
        int64_t total = 0;

        for (size_t i = 0; i < logs->n; i++)
                logs->items[i].leader_end = LAG_UNKNOWN;
        if (kafka_read_offsets(k, LAG_LEADER_END, logs) < 0)
                return LAG_UNKNOWN;
        for (size_t i = 0; i < logs->n; i++)
                total = lag_add(total, logs->items[i].leader_end);
        return total;
}

/* The same, but also LAG_UNKNOWN as soon as a log grows. Logs that have never had a record need no wait. */
static int64_t read_resting_total(struct kafka *k, struct lags *logs)
{
        int64_t total = read_total(k, logs), until_ms = clock_mono_ms() + REST_MS;

        for (int64_t pause_ms = REST_PAUSE_MS; total > 0 && clock_mono_ms() < until_ms; pause_ms *= 2)
                if (kpool_pause(k->pool, pause_ms) < 0 || read_total(k, logs) != total)
                        return LAG_UNKNOWN;
        return total;
}

int kafka_compare_logs(struct kafka *k)
{
        struct step *s = &k->round->step;
        const struct slot_drain *h = step_active_drain(s, s->broker);
        int64_t total = LAG_UNKNOWN;
        struct lags logs = {0};
        int r = followers_of_stop(s->view, s->broker, k->request->forces_moves, &k->arena, &s->behind);

        /* This wait comes first, so that it does not age the marks. */
        if (r == 0 && step_may_count_records(s)) {
                r = followers_own_logs(s->view, s->broker, h && h->demote, &k->arena, &logs);
                total = read_resting_total(k, &logs);
        }
        if (r == 0)
                r = measure(k, &s->behind);
        s->logs_rest = r == 0 && total != LAG_UNKNOWN && read_total(k, &logs) == total;
        return r;
}
