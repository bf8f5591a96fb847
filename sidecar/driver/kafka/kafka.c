/* The Kafka driver's operations, and how their errors become replies. */
#include "driver/kafka/kafka.h"

#define CLIENT_ID   "stepdown-sidecar"
#define ATTEMPTS    6
#define MIN_POLL_MS 500 /* a poll reads the metadata of the whole cluster */

static int attempt(struct kafka *k)
{
        static int (*const operations[N_DRIVER_OPS])(struct kafka *) = {
                [DRIVER_DRAIN_START] = kafka_drain,
                [DRIVER_DRAIN_POLL] = kafka_drain,
                [DRIVER_DRAIN_UNDO] = kafka_undo,
                [DRIVER_OWN_STATUS] = kafka_report_own,
                [DRIVER_CLUSTER] = kafka_report_cluster,
                [DRIVER_BROKER] = kafka_report_broker,
                [DRIVER_CHECK] = kafka_report_check,
                [DRIVER_DRAINS] = kafka_report_drains,
                [DRIVER_UNDER_REPLICATED] = kafka_report_cluster,
                [DRIVER_RESTARTED] = kafka_restarted,
                [DRIVER_UPKEEP] = kafka_upkeep,
        };
        int r;

        k->round = arena_alloc(&k->arena, 1, sizeof(*k->round));
        r = k->round ? operations[k->request->op](k) : -ENOMEM;
        k->round = NULL;
        arena_done(&k->arena);
        return r;
}

static int serve(void *state, const struct driver_request *request, struct worker_reply *ret)
{
        struct kafka *k = state;
        int r = -EAGAIN;

        k->request = request;
        k->reply = ret;
        for (int i = 0; r == -EAGAIN && i < ATTEMPTS; i++)
                r = attempt(k);
        if (r == -EAGAIN)
                return worker_reject(ret, DRIVER_BUSY, "busy", "%s", ret->why.text);
        if (r == -EACCES || r == -EPERM)
                return worker_reject(ret, DRIVER_DENIED, "denied", "%s", ret->why.text);
        return r == -ENOMEM ? kafka_fail(k, r, "out of memory") : r;
}

static void destroy(void *state)
{
        (void)kpool_free(((struct kafka *)state)->pool);
        free(state);
}

static int create(struct loop *loop, const atomic_bool *closing, const struct driver_config *config,
                  void **ret)
{
        cleanup_with(freep) struct kafka *k = calloc(1, sizeof(*k));

        if (!k)
                return -ENOMEM;
        k->timeout_ms = MIN(config->limits.total_ms, (int64_t)INT32_MAX);
        k->lease_ms = config->slot_lease_ms;
        k->drain_on_stop = config->drain_on_stop;
        k->local_id = -1;
        arena_init(&k->arena, 0);
        if (kafka_parse_bootstrap(k, config->bootstrap) < 0)
                return -EINVAL;
        k->pool = kpool_new(loop, CLIENT_ID, closing);
        if (!k->pool)
                return -ENOMEM;
        *ret = TAKE_PTR(k);
        return 0;
}

static const struct worker_driver driver = {
        .ops = {.name = "kafka",
                .caps = DRIVER_COUNTS_RESTARTS | DRIVER_SURVIVES_RESTART | DRIVER_NEEDS_UPKEEP,
                .min_poll_ms = MIN_POLL_MS,
                WORKER_OPS},
        .create = create,
        .destroy = destroy,
        .serve = serve,
};
const struct driver_ops *const kafka_driver = &driver.ops;
