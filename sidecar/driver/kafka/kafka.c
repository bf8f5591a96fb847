/* The Kafka driver's operations, and how their errors become replies. */
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/text.h"
#include "driver/kafka/kafka.h"
#include "stop/exit_log.h"

#define CLIENT_ID   "stepdown-sidecar"
#define ATTEMPTS    10
#define MIN_POLL_MS 500 /* a poll can read the metadata of the whole cluster */

static int attempt(struct kafka *k)
{
        static int (*const reports[N_DRIVER_OPS])(struct kafka *) = {
                [DRIVER_CLUSTER] = kafka_report_cluster, [DRIVER_BROKER] = kafka_report_broker,
                [DRIVER_CHECK] = kafka_report_check,     [DRIVER_CATCH_UP] = kafka_report_catch_up,
                [DRIVER_DRAINS] = kafka_report_drains,   [DRIVER_UNDER_REPLICATED] = kafka_report_cluster,
        };
        int r;

        if (k->request->op == DRIVER_OWN_STATUS)
                return kafka_report_own(k);
        if (k->request->op == DRIVER_EXAMINE)
                return kafka_examine(k);
        if (k->request->op == DRIVER_WATCH && slot_is_unchanged(k)) {
                k->round->step.reply.kind = REPLY_DONE;
                return kafka_reply(k);
        }
        r = kafka_run_step(k);
        if (r < 0)
                return r;
        if (k->round->step.reply.kind != REPLY_REPORT)
                return kafka_reply(k);
        r = reports[k->request->op](k);
        return r == 0 && k->request->monitoring && k->request->op == DRIVER_CLUSTER ? kafka_add_monitoring(k)
                                                                                    : r;
}

/* Only the first bootstrap server can tell which broker is the local one. */
static bool needs_local_id(const struct kafka *k)
{
        enum driver_op op = k->request->op;

        return k->request->broker < 0 && k->local_id < 0 &&
               (op == DRIVER_OWN_STATUS || op == DRIVER_RESTARTED || op == DRIVER_UPKEEP ||
                op == DRIVER_EXAMINE);
}

static void end_round(struct kafka *k)
{
        const struct kafka_round *round = TAKE_PTR(k->round);
        bool delayed_downloads = round && round->delays_downloads;

        (void)shared_view_unref(round ? round->source : NULL);
        arena_done(&k->arena);
        if (delayed_downloads)
                shared_download_end();
}

static int run_rounds(struct kafka *k, int64_t began_ms)
{
        int r = -EAGAIN;

        for (int i = 0; r == -EAGAIN && i < ATTEMPTS; i++) {
                r = kafka_begin_round(k, began_ms);
                if (r == 0)
                        r = attempt(k);
                end_round(k);
        }
        return r;
}

/* Some obstacles show only in a fresh step, such as a write that fails. A stop that waits for one of them
 * would download a view at every poll, so it repeats its last reply for a while. That reply is never a
 * verdict. */
static int run_with_fresh_view(struct kafka *k, int64_t began_ms)
{
        struct drain_report *report = k->reply->drain;
        bool waits = report && k->request->ask && k->request->attempt.queues &&
                     k->request->ask->terms.force == FORCE_NONE;
        int64_t received = kpool_received_bytes(k->pool);
        int r;

        if (waits && began_ms < k->setback.until_ms) {
                k->reply->why = k->setback.why;
                k->reply->probe = k->setback.probe;
                *report = k->setback.report;
                return k->setback.error;
        }
        k->needs_fresh_view = true;
        r = run_rounds(k, began_ms);
        k->needs_fresh_view = false;
        if (waits && (r < 0 || report->reply.kind == RESPONSE_WAIT)) {
                k->setback.until_ms =
                        began_ms + pace_lifetime_ms(VIEW_RECENT, kpool_received_bytes(k->pool) - received);
                k->setback.error = r;
                k->setback.why = k->reply->why;
                k->setback.probe = k->reply->probe;
                k->setback.report = *report;
        }
        return r;
}

static int serve(void *state, const struct driver_request *request, struct worker_reply *ret)
{
        int64_t began_ms = clock_mono_ms();
        struct kafka *k = state;
        const struct evidence before = step_exit_evidence(&k->client, request->broker);
        struct evidence after;
        int r;

        k->request = request;
        k->reply = ret;
        if (needs_local_id(k))
                k->next_address = 0;
        if (request->op == DRIVER_RESTARTED)
                kafka_forget_blocked(k);
        r = run_rounds(k, began_ms);
        if (r == -ESTALE)
                r = run_with_fresh_view(k, began_ms);
        after = step_exit_evidence(&k->client, request->broker);
        exit_log_change(request->broker, &before, &after);
        /* The broker's next process must not be reported as in sync because this one was. */
        if (request->op == DRIVER_RESTARTED || (request->op == DRIVER_OWN_STATUS && r < 0))
                shared_own_forget();
        if (r == -EAGAIN)
                return worker_refuse(ret, RESPONSE_BUSY, "%s", ret->why.text);
        if (r == -EACCES || r == -EPERM)
                return worker_refuse(ret, RESPONSE_DENIED, "%s", ret->why.text);
        return r == -ENOMEM ? kafka_fail(k, r, "out of memory") : r;
}

static void destroy(void *state)
{
        (void)kpool_free(((struct kafka *)state)->pool);
        (void)kpool_free(((struct kafka *)state)->probe_pool);
        (void)kafka_backlogs_free(((struct kafka *)state)->backlogs);
        (void)kafka_readings_free(((struct kafka *)state)->readings);
        free(((struct kafka *)state)->bootstrap);
        json_decref(((struct kafka *)state)->exposed);
        free(state);
}

static int create(struct loop *loop, const atomic_bool *closing, const struct driver_config *config,
                  void **ret)
{
        cleanup_with(freep) struct kafka *k = calloc(1, sizeof(*k));
        char host[SLOT_HOST_SIZE] = "";

        if (!k)
                return -ENOMEM;
        k->timeout_ms = MIN(config->limits.total_ms, (int64_t)INT32_MAX);
        k->client = (struct step_client){.lease_ms = config->slot_lease_ms,
                                         .budgets = config->budgets,
                                         .back = {config->slot_settle_ms, config->slot_leaders_wait_ms},
                                         .max_holders = config->slot_max_holders,
                                         .drain_on_stop = config->drain_on_stop,
                                         .is_gate = config->for_gate};
        if (gethostname(host, sizeof(host) - 1) == 0)
                text_copy(k->client.host, sizeof(k->client.host), host);
        text_copy(k->topic, sizeof(k->topic), config->slot_topic ? config->slot_topic : DRIVER_SLOT_TOPIC);
        text_copy(k->state_dir, sizeof(k->state_dir), config->state_dir ? config->state_dir : "");
        k->local_id = -1;
        arena_init(&k->arena, 0);
        if (kafka_parse_bootstrap(k, config->bootstrap) < 0)
                return -EINVAL;
        k->n_configured = k->n_addresses;
        k->bootstrap = strdup(config->bootstrap);
        k->pool = kpool_new(loop, CLIENT_ID, closing);
        k->probe_pool = kpool_new(loop, CLIENT_ID, closing);
        if (!k->bootstrap || !k->pool || !k->probe_pool) {
                destroy(TAKE_PTR(k));
                return -ENOMEM;
        }
        kafka_recall_brokers(k);
        *ret = TAKE_PTR(k);
        return 0;
}

static const struct worker_driver driver = {
        .ops = {.name = "kafka",
                .caps = DRIVER_COUNTS_RESTARTS | DRIVER_SURVIVES_RESTART | DRIVER_NEEDS_UPKEEP |
                        DRIVER_EXAMINES | DRIVER_FORECASTS | DRIVER_JUDGES_HOSTS,
                .min_poll_ms = MIN_POLL_MS,
                WORKER_OPS},
        .create = create,
        .destroy = destroy,
        .serve = serve,
};
const struct driver_ops *const kafka_driver = &driver.ops;
