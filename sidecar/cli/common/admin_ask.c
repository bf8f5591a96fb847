#include "cli/common/admin_ask.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/loop.h"
#include "cli/common/json_out.h"
#include "cli/common/kafka_form_core.h"
#include "driver/endpoints.h"
#include "io/http_client.h"
#include "drain/sidecar_config.h"
#include "io/json_get.h"

#define DEFAULT_ENDPOINT "http://127.0.0.1:9644"
#define BODY_BYTES       ((size_t)16 << 20)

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
        /* An older controller ignores the scope of a check, and judges one broker. */
        return !a->request.whole_rack || d->check.rack;
}

static void on_result(const struct controller_result *r, void *userdata)
{
        struct asking *a = userdata;

        a->unknown_broker = r->unknown_broker;
        (void)snprintf(a->last, sizeof(a->last), "%s",
                       r->unknown_broker ? json_get_text(r->json, "message") : r->message);
        if (r->unknown_broker || r->rejected)
                a->status = CLI_FAILED;
        if (!r->doc)
                return;
        if (a->o->json && !a->completes)
                json_out_text(r->raw->body, r->raw->body_len);
        document_move(&a->doc, r->doc);
        a->status = CLI_OK;
}

static int ask(struct asking *a, struct driver_config *config)
{
        const struct query_policy policy = {.rejection_is_final = true,
                                            .election_until_ms = clock_mono_ms() + a->o->timeout_ms,
                                            .accept = is_complete};

        config->limits = (struct http_limits){
                .connect_ms = MIN(a->o->timeout_ms, INT64_C(2000)),
                .total_ms = a->o->timeout_ms,
                .body_bytes = BODY_BYTES,
                .redirects = 3,
        };
        if (a->o->ca_file || getenv("STEPDOWN_CA_FILE"))
                config->identity.ca = a->o->ca_file ? a->o->ca_file : getenv("STEPDOWN_CA_FILE");
        return query_run(config, &a->request, policy, on_result, a);
}

/* Queries of a Stepdown cluster need no configuration, so a missing or unreadable default file is no error.
 */
static bool uses_other_driver(const struct admin_target *t)
{
        const char *path =
                t->config || access(SIDECAR_CONFIG_DEFAULT, R_OK) < 0 ? t->config : SIDECAR_CONFIG_DEFAULT;
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        cleanup_with(freep) char *error = NULL;

        if (t->bootstrap || t->command_config)
                return true;
        return (sidecar_config_load(path, NULL, &config, &error) < 0 && t->config) ||
               config.broker_kind != BROKER_STEPDOWN;
}

static int load_with_overrides(const struct admin_target *t, struct sidecar_config *ret, char **ret_error)
{
        const char *const settings[][2] = {
                {"admin.endpoints", t->endpoints ? t->endpoints : getenv("STEPDOWN_ENDPOINTS")},
                {"admin.tls.ca.file", getenv("STEPDOWN_CA_FILE")},
                {"broker.kind", t->bootstrap ? "kafka" : NULL},
                {"bootstrap.servers", t->bootstrap},
                {"client.properties", t->command_config},
        };
        const char *path = t->config ? t->config : SIDECAR_CONFIG_DEFAULT;
        char *overrides[ARRAY_SIZE(settings) + 1] = {0};
        size_t n = 0;
        int r = 0;

        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(settings); i++) {
                if (settings[i][1] && asprintf(&overrides[n], "%s=%s", settings[i][0], settings[i][1]) < 0)
                        r = -ENOMEM;
                else
                        n += settings[i][1] != NULL;
        }
        if (!t->config && access(path, t->bootstrap ? R_OK : F_OK) < 0)
                path = NULL;
        if (r == 0)
                r = sidecar_config_load(path, (const char *const *)overrides, ret, ret_error);
        while (n > 0)
                free(overrides[--n]);
        return r;
}

static int report_error(const char *verb, const char *error, int r)
{
        (void)fprintf(stderr, "stepdown %s: %s\n", verb, error ? error : strerrordesc_np(-r));
        return r;
}

static int load_config(const char *verb, const struct admin_target *target, struct sidecar_config *ret)
{
        cleanup_with(freep) char *error = NULL;
        int r = load_with_overrides(target, ret, &error);

        if (r == 0 && ret->broker_kind == BROKER_KAFKA && target->endpoints)
                return report_error(
                        verb,
                        "Apache Kafka has no admin listener: use --bootstrap-server instead of --endpoints",
                        -EINVAL);
        if (r == 0 && ret->broker_kind != BROKER_KAFKA && target->command_config)
                return report_error(verb, "--command-config applies to Apache Kafka: add --bootstrap-server",
                                    -EINVAL);
        if (r == 0)
                r = sidecar_config_log_in(ret, &error);
        return r < 0 ? report_error(verb, error, r) : 0;
}

int admin_load_config(const char *verb, const struct admin_target *target, struct sidecar_config *ret)
{
        cleanup_with(freep) char *error = NULL;
        int r = load_config(verb, target, ret);

        if (r < 0 || !target->bootstrap)
                return r;
        r = sidecar_config_discover(ret, &error);
        return r < 0 ? report_error(verb, error, r) : 0;
}

static int ask_configured(struct asking *a, const struct sidecar_config *config)
{
        struct driver_config driver = sidecar_config_driver(config);

        return ask(a, &driver);
}

static bool is_query(enum driver_op op)
{
        return op == DRIVER_CLUSTER || op == DRIVER_BROKER || op == DRIVER_CHECK || op == DRIVER_DRAINS ||
               op == DRIVER_UNDER_REPLICATED;
}

/* On a Stepdown cluster only the admin API knows the drain slot, but a query must also work for a client that
 * may use only the Kafka listeners. @unknown: why the admin listener was not found, or NULL. */
static int ask_both_listeners(const char *verb, struct asking *a, struct sidecar_config *config,
                              const char *unknown)
{
        struct asking kafka = *a;
        int r = unknown ? 0 : ask_configured(a, config);

        if (r < 0 || a->unknown_broker || (a->doc.json && !a->o->json))
                return r;
        /* The history is kept with the slot. */
        if (a->request.op == DRIVER_DRAINS) {
                kafka_form_complete(a->doc.json, NULL);
                return unknown ? report_error(verb, unknown, -EINVAL) : 0;
        }
        config->broker_kind = BROKER_KAFKA;
        r = ask_configured(&kafka, config);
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

        a->completes = is_query(a->request.op) && (error || config->broker_kind == BROKER_STEPDOWN);
        if (a->completes)
                return ask_both_listeners(verb, a, config, error);
        return r < 0 ? report_error(verb, error, r) : ask_configured(a, config);
}

int admin_ask_document(const char *verb, const struct admin_options *o, struct driver_request request,
                       struct document *ret)
{
        struct asking a = {.o = o, .request = request, .status = CLI_UNAVAILABLE};
        const char *endpoints = o->target.endpoints ? o->target.endpoints : getenv("STEPDOWN_ENDPOINTS");
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        /* Only the configuration has the token that a change needs. */
        bool configured = driver_op_is_demotion(a.request.op) || uses_other_driver(&o->target) ||
                          (o->target.config && !endpoints);
        int r;

        if (configured && load_config(verb, &o->target, &config) < 0)
                return CLI_USAGE;
        if (configured)
                r = o->target.bootstrap ? ask_bootstrap_server(verb, &a, &config)
                                        : ask_configured(&a, &config);
        else if (endpoints_parse(&(struct endpoints){0}, endpoints ? endpoints : DEFAULT_ENDPOINT) < 0)
                r = report_error(verb, "--endpoints must be a list of http://host:port", -EINVAL);
        else
                r = ask(&a, &(struct driver_config){.endpoints = endpoints ?: DEFAULT_ENDPOINT});
        if (r == -EINVAL)
                return CLI_USAGE;
        /* The JSON may have changed since it was parsed. */
        if (r == 0 && a.doc.json && a.completes)
                r = document_parse(request.op, a.doc.json, ret);
        else if (r == 0 && a.doc.json)
                document_move(ret, &a.doc);
        document_done(&a.doc);
        if (r < 0) {
                (void)fprintf(stderr, "stepdown %s: cannot send the request: out of memory\n", verb);
                return CLI_FAILED;
        }
        if (a.status == CLI_UNAVAILABLE)
                (void)fprintf(stderr, "stepdown %s: no response from %s (last: %s)%s\n", verb,
                              config.broker_kind == BROKER_KAFKA ? "the cluster" : "a controller", a.last,
                              endpoints || configured ? "" : ADMIN_HINT);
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
