#include "cli/common/admin_ask.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "cli/common/json_out.h"
#include "cli/common/kafka_form_core.h"

#define BODY_BYTES ((size_t)16 << 20)

struct asking {
        const struct admin_options *o;
        struct driver_request request;
        struct document doc;
        bool unknown_broker;
        bool completes; /* --json prints the document only after ask_both_listeners() */
        int status;     /* exit status */
        char last[800];
};

static bool is_complete(const struct document *d, void *userdata)
{
        const struct asking *a = userdata;

        if (a->request.op == DRIVER_CLUSTER)
                return d->cluster.cluster_id != NULL;
        /* Redpanda's driver ignores the scope of a check, and judges one broker. */
        return !a->request.whole_rack || d->check.rack;
}

static void on_result(const struct controller_result *r, void *userdata)
{
        struct asking *a = userdata;

        a->unknown_broker = r->reply.kind == RESPONSE_UNKNOWN_NODE;
        (void)snprintf(a->last, sizeof(a->last), "%s",
                       a->unknown_broker ? json_get_text(r->json, "message") : r->message);
        if (a->unknown_broker || r->rejected)
                a->status = CLI_FAILED;
        if (!r->doc)
                return;
        if (a->o->json && !a->completes)
                json_out_text(r->raw->body, r->raw->body_len);
        document_move(&a->doc, r->doc);
        a->status = CLI_OK;
}

static int ask(struct asking *a, const struct sidecar_config *config)
{
        struct driver_config driver = sidecar_config_driver(config);
        const struct query_policy policy = {.rejection_is_final = true,
                                            .election_until_ms = clock_mono_ms() + a->o->timeout_ms,
                                            .accept = is_complete};

        driver.limits = (struct http_limits){
                .connect_ms = MIN(a->o->timeout_ms, INT64_C(2000)),
                .total_ms = a->o->timeout_ms,
                .body_bytes = BODY_BYTES,
                .redirects = 3,
        };
        return query_run(&driver, &a->request, policy, on_result, a);
}

/* On a Stepdown cluster only the admin API knows the drain slot, but a query must also work for a client that
 * may use only the Kafka listeners. @unknown: why the admin listener was not found, or NULL. */
static int ask_both_listeners(const char *verb, struct asking *a, struct sidecar_config *config,
                              const char *unknown)
{
        struct asking kafka = *a;
        int r = unknown ? 0 : ask(a, config);

        if (r < 0 || a->unknown_broker || (a->doc.json && !a->o->json))
                return r;
        /* The Kafka listeners show neither a drain nor the slot, so a verdict from them could be false. Here
         * the admin API is within reach, and the message says which credentials it needs. */
        if (a->status == CLI_FAILED)
                return 0;
        /* The history is kept with the slot. */
        if (a->request.op == DRIVER_DRAINS) {
                kafka_form_complete(a->doc.json, NULL);
                return unknown ? cli_fail(-EINVAL, verb, "%s", unknown) : 0;
        }
        config->broker_kind = BROKER_KAFKA;
        r = ask(&kafka, config);
        kafka_form_ignore_slot(kafka.doc.json);
        if (a->doc.json) {
                kafka_form_complete(a->doc.json, kafka.doc.json);
                document_done(&kafka.doc);
                return 0;
        }
        (void)fprintf(stderr, "stepdown %s: the drain slot is unknown: %s\n", verb, unknown ?: a->last);
        *a = kafka;
        return r;
}

static int ask_bootstrap_server(const char *verb, struct asking *a, struct sidecar_config *config)
{
        cleanup_with(freep) char *error = NULL;
        int r = sidecar_config_discover(config, &error);

        a->completes =
                !driver_op_is_demotion(a->request.op) && (error || config->broker_kind == BROKER_STEPDOWN);
        if (a->completes)
                return ask_both_listeners(verb, a, config, error);
        return r < 0 ? cli_fail(r, verb, "%s", error ?: strerrordesc_np(-r)) : ask(a, config);
}

/* A warning, not an error: the same command line may serve a Stepdown cluster, whose admin API needs it. */
static void warn_of_unused_ca_file(const char *verb, const struct asking *a, const struct target *t)
{
        static bool warned; /* a polling command sends many requests */
        bool reached_admin_api = a->completes && a->status == CLI_OK;

        if (warned || !a->o->target.ca_file || t->config.broker_kind != BROKER_KAFKA || reached_admin_api)
                return;
        warned = true;
        (void)cli_fail(0, verb,
                       "--ca-file has no effect on Kafka listeners; set security.protocol and "
                       "ssl.truststore.location in a file for --command-config");
}

int admin_ask_document(const char *verb, const struct admin_options *o, struct driver_request request,
                       struct document *ret)
{
        struct asking a = {.o = o, .request = request, .status = CLI_UNAVAILABLE};
        cleanup_with(target_done) struct target t = {0};
        int r = target_load(verb, &o->target,
                            driver_op_is_demotion(request.op) ? TARGET_CHANGE : TARGET_QUERY, &t);

        if (r == 0)
                r = t.bootstrap ? ask_bootstrap_server(verb, &a, &t.config) : ask(&a, &t.config);
        warn_of_unused_ca_file(verb, &a, &t);
        if (r == -EINVAL)
                return CLI_USAGE;
        /* The JSON may have changed since it was parsed. */
        if (r == 0 && a.doc.json && a.completes)
                r = document_parse(request.op, a.doc.json, ret);
        else if (r == 0 && a.doc.json)
                document_move(ret, &a.doc);
        document_done(&a.doc);
        if (r < 0)
                return cli_fail(CLI_FAILED, verb, "cannot send the request: out of memory");
        if (a.status == CLI_UNAVAILABLE)
                (void)fprintf(stderr, "stepdown %s: no response from %s (last: %s)%s\n", verb,
                              t.config.broker_kind == BROKER_KAFKA ? "the cluster" : "a controller", a.last,
                              t.guessed ? ADMIN_HINT : "");
        else if (a.status != CLI_OK)
                (void)fprintf(stderr, "stepdown %s: %s\n", verb, a.last);
        else if (o->json && a.completes)
                json_out_print(json_incref(ret->json));
        return a.status;
}

void admin_format_ms(int64_t ms, char out[32])
{
        if (ms < 1000)
                (void)snprintf(out, 32, "%" PRId64 " ms", ms);
        else if (ms < 120000)
                (void)snprintf(out, 32, "%" PRId64 ".%" PRId64 " s", ms / 1000, ms % 1000 / 100);
        else
                (void)snprintf(out, 32, "%" PRId64 " min", ms / 60000);
}
