/* The driver for Stepdown: each operation is one request to the admin API. */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/list.h"
#include "base/parse.h"
#include "base/text.h"
#include "client/kclient.h"
#include "driver/documents.h"
#include "driver/endpoints.h"
#include "wire/api_versions.h"

#define URL_SIZE (512 + HOST_QUERY_SIZE + 3 * DRAIN_TEXT_MAX)
#define PROBE_MS 5000

enum listener { LISTENER_UNKNOWN, LISTENER_OTHER, LISTENER_KAFKA };

struct stepdown {
        struct driver base;
        struct loop *loop;
        struct http_client *http;
        int64_t probe_ms;
        struct list calls;
        struct endpoints endpoints;
        enum listener listeners[ENDPOINTS_MAX];
        struct drain_report report; /* of the reply that is being delivered */
};

struct call {
        struct driver_call base;
        struct list node;
        struct stepdown *driver;
        struct http_call *http;
        struct kclient *probe;
        int endpoint; /* -1: not tracked */
        char url[URL_SIZE], detail[256];
        int32_t broker;
        bool is_drain;
        driver_reply_fn fn;
        void *userdata;
};

/* A path with a suffix has the broker ID before it. */
static const struct {
        const char *method, *prefix, *suffix;
} routes[N_DRIVER_OPS] = {
        [DRIVER_DRAIN_START] = {"PUT", "/v1/brokers/", "/drain"},
        [DRIVER_DRAIN_POLL] = {"GET", "/v1/brokers/", "/drain"},
        [DRIVER_DRAIN_UNDO] = {"DELETE", "/v1/brokers/", "/drain"},
        [DRIVER_DEMOTE] = {"PUT", "/v1/brokers/", "/demotion"},
        [DRIVER_DEMOTE_POLL] = {"GET", "/v1/brokers/", "/demotion"},
        [DRIVER_DEMOTE_UNDO] = {"DELETE", "/v1/brokers/", "/demotion"},
        [DRIVER_OWN_STATUS] = {"GET", "/v1/broker", NULL},
        [DRIVER_CATCH_UP] = {"GET", "/v1/broker", NULL},
        [DRIVER_CLUSTER] = {"GET", "/v1/cluster", NULL},
        [DRIVER_BROKER] = {"GET", "/v1/brokers/", ""},
        [DRIVER_CHECK] = {"GET", "/v1/brokers/", "/check"},
        [DRIVER_DRAINS] = {"GET", "/v1/drains", NULL},
        [DRIVER_UNDER_REPLICATED] = {"GET", "/v1/partitions?filter=under-replicated", NULL},
};

static void format_url(const struct driver_request *q, char url[URL_SIZE])
{
        char id[32] = "", value[3 * DRAIN_TEXT_MAX] = "", host[1 + HOST_QUERY_SIZE] = "";
        char abandoned[48] = "";
        const char *query = "", *declines = "";

        if (routes[q->op].suffix)
                (void)snprintf(id, sizeof(id), "%" PRId32 "%s", q->broker, routes[q->op].suffix);
        if (q->op == DRIVER_DRAIN_START && stop_terms_waive_safety(&q->ask->terms)) {
                query = "?overrule=1&intent=";
                text_copy(value, sizeof(value), stop_intent_name(q->ask->terms.intent));
        } else if (q->op == DRIVER_DRAIN_START && q->ask->terms.intent != STOP_INTENT_STOP) {
                query = "?intent=";
                text_copy(value, sizeof(value), stop_intent_name(q->ask->terms.intent));
        } else if (q->op == DRIVER_DRAIN_POLL && q->ask && q->ask->drain_id[0]) {
                query = "?drain_id=";
                /* Without the ID this poll renews no lease, but the next one does. */
                (void)!http_append_escaped(value, sizeof(value), q->ask->drain_id);
        } else if (q->op == DRIVER_DRAIN_UNDO && q->attempt.withdraws) {
                query = "?requested_by=";
                /* The buffer holds any text with every byte escaped. */
                (void)!http_append_escaped(value, sizeof(value), q->ask->requested_by);
        } else if (q->op == DRIVER_DEMOTE_UNDO && q->leaving) {
                query = "?only=leaving";
        } else if (q->op == DRIVER_CHECK && q->whole_rack) {
                query = "?scope=rack";
        } else if (q->op == DRIVER_CHECK && q->budget_ms > 0) {
                query = "?budget_ms=";
                (void)snprintf(value, sizeof(value), "%" PRId64, q->budget_ms);
        } else if (q->op == DRIVER_DRAINS && q->broker >= 0) {
                query = "?broker=";
                (void)snprintf(value, sizeof(value), "%" PRId32, q->broker);
        }
        if (q->host.scope != HOST_STAYS && q->op != DRIVER_CLUSTER) {
                host[0] = query[0] ? '&' : '?';
                host_stop_format(&q->host, host + 1);
        }
        if (q->op == DRIVER_DRAIN_START && q->ask->proof.abandoned != 0)
                (void)snprintf(abandoned, sizeof(abandoned), "%cabandoned_records=%" PRId64,
                               query[0] || host[0] ? '&' : '?', q->ask->proof.abandoned);
        if (q->op == DRIVER_DRAIN_START && !stop_deadline_forces(q->ask->terms.at_limit))
                declines = query[0] || host[0] || abandoned[0] ? "&may_decline=1" : "?may_decline=1";
        (void)snprintf(url, URL_SIZE, "%s%s%s%s%s%s%s%s", q->endpoint, routes[q->op].prefix, id, query, value,
                       host, abandoned, declines);
}

char *api_format_ask(const struct stop_request *ask)
{
        cleanup_with(json_decrefp) json_t *o = NULL;

        o = json_pack("{s:I, s:s, s:s, s:s, s:I}", "epoch", (json_int_t)ask->epoch, "drain_id", ask->drain_id,
                      "reason", ask->reason, "requested_by", ask->requested_by, "deadline_ms",
                      (json_int_t)(MAX(ask->terms.deadline_ms, INT64_C(1)) +
                                   (stop_deadline_forces(ask->terms.at_limit) ? 0 : STOP_WITHDRAWAL_MS)));
        if (o && ask->terms.lease_ms > 0 &&
            json_object_set_new(o, "lease_ms", json_integer(ask->terms.lease_ms)) < 0)
                return NULL;
        if (o && ask->replace && json_object_set_new(o, "replace", json_true()) < 0)
                return NULL;
        if (o && ask->terms.force != FORCE_NONE && json_object_set_new(o, "force", json_true()) < 0)
                return NULL;
        if (o && ask->cluster_stop && json_object_set_new(o, "cluster_shutdown", json_true()) < 0)
                return NULL;
        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

static char *format_body(const struct driver_request *q)
{
        json_auto_t *o = NULL;

        if (q->op == DRIVER_DRAIN_START)
                return api_format_ask(q->ask);
        o = json_pack("{s:b, s:I, s:s, s:s}", "leaving", q->leaving, "duration_ms",
                      (json_int_t)q->ask->terms.lease_ms, "reason", q->ask->reason, "requested_by",
                      q->ask->requested_by);
        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

static void cancel(struct driver_call *base)
{
        struct call *call = container_of(base, struct call, base);

        list_remove(&call->node);
        (void)http_call_cancel(call->http);
        (void)kclient_free(call->probe);
        free(call);
}

static void deliver(struct call *call, const struct http_reply *reply)
{
        struct driver_reply named = {.http = *reply};
        struct refusal_doc refusal;

        if (reply->error < 0 && call->endpoint >= 0 &&
            call->driver->listeners[call->endpoint] == LISTENER_KAFKA)
                named.http.detail = "this is a Kafka listener, not an admin API; for Apache Kafka use "
                                    "--bootstrap-server, or broker.kind: kafka";
        if (reply->error == 0 && call->is_drain) {
                json_auto_t *json = document_load(reply->body, reply->body_len);

                named.drain = &call->driver->report;
                refusal = document_parse_drain(reply->status, json, call->broker, named.drain);
                named.refusal = &refusal;
        }
        list_remove(&call->node);
        call->fn(&named, call->userdata);
        free(call);
}

static void on_probe(int r, const void *response, struct arena *arena, void *userdata)
{
        struct call *call = userdata;

        (void)response;
        (void)arena;
        if (r == -ECANCELED)
                return;
        call->driver->listeners[call->endpoint] = r == 0 ? LISTENER_KAFKA : LISTENER_OTHER;
        kclient_free_later(TAKE_PTR(call->probe));
        deliver(call, &(struct http_reply){.error = -ECONNRESET,
                                           .contact = CONTACT_RESET,
                                           .detail = call->detail,
                                           .url = call->url,
                                           .body = ""});
}

/* A Kafka listener closes the connection when it receives HTTP. ApiVersions identifies it. */
static int start_probe(struct call *call)
{
        const struct kclient_options options = {.client_id = "stepdown", .fail_fast = true};
        struct stepdown *d = call->driver;
        char host[256];
        uint16_t port;
        int r = parse_host_port(strstr(endpoints_get(&d->endpoints, call->endpoint), "://") + 3, host, &port);

        if (r == 0)
                r = kclient_new(d->loop, host, port, &options, &call->probe);
        if (r == 0)
                r = kclient_request(call->probe, wire_api_find(KEY_API_VERSIONS), 0,
                                    &(struct api_versions_request){0}, d->probe_ms, on_probe, call);
        if (r < 0)
                call->probe = kclient_free(call->probe);
        return r;
}

static void on_reply(const struct http_reply *reply, void *userdata)
{
        struct call *call = userdata;
        enum listener *listeners = call->driver->listeners;
        bool known = call->endpoint >= 0;
        bool redirected = reply->url && strcmp(reply->url, call->url) != 0;

        call->http = NULL;
        if (known && (reply->error == 0 || redirected))
                listeners[call->endpoint] = LISTENER_OTHER;
        if (known && listeners[call->endpoint] == LISTENER_UNKNOWN && reply->contact == CONTACT_RESET &&
            call->driver->probe_ms > 0 && start_probe(call) == 0)
                text_copy(call->detail, sizeof(call->detail), reply->detail);
        else
                deliver(call, reply);
}

static int start(struct driver *base, const struct driver_request *q, driver_reply_fn fn, void *userdata,
                 struct driver_call **ret)
{
        struct stepdown *d = container_of(base, struct stepdown, base);
        bool has_body = q->op == DRIVER_DRAIN_START || q->op == DRIVER_DEMOTE;
        cleanup_with(freep) char *body = has_body ? format_body(q) : NULL;
        cleanup_with(freep) struct call *call = malloc(sizeof(*call));
        int r;

        if (!routes[q->op].method)
                return -EINVAL;
        if (!call || (has_body && !body))
                return -ENOMEM;
        *call = (struct call){.base.driver = base,
                              .driver = d,
                              .endpoint = endpoints_add(&d->endpoints, q->endpoint),
                              .broker = q->broker,
                              .is_drain = driver_op_is_drain(q->op),
                              .fn = fn,
                              .userdata = userdata};
        format_url(q, call->url);
        r = http_client_call(d->http, routes[q->op].method, call->url, body, on_reply, call, &call->http);
        if (r < 0)
                return r;
        list_push_back(&d->calls, &call->node);
        *ret = &TAKE_PTR(call)->base;
        return 0;
}

static int identify(struct driver *base, const struct http_identity *who)
{
        return http_client_identify(container_of(base, struct stepdown, base)->http, who);
}

static void close_driver(struct driver *base)
{
        struct stepdown *d = container_of(base, struct stepdown, base);

        list_for_each_safe (it, tmp, &d->calls)
                cancel(&list_entry(it, struct call, node)->base);
        (void)http_client_free(d->http);
        free(d);
}

static int open_driver(const struct driver_ops *ops, struct loop *loop, const struct driver_config *config,
                       struct driver **ret)
{
        cleanup_with(freep) struct stepdown *d = calloc(1, sizeof(*d));
        struct http_limits limits = config->limits;
        int r;

        if (!d)
                return -ENOMEM;
        d->base.ops = ops;
        d->loop = loop;
        list_init(&d->calls);
        if (config->call_timeout_ms > 0) {
                limits.total_ms = MIN(limits.total_ms, config->call_timeout_ms);
                limits.connect_ms = MIN(limits.connect_ms, config->call_timeout_ms);
        } else {
                d->probe_ms = MIN(limits.total_ms, (int64_t)PROBE_MS);
        }
        r = http_client_new(loop, &limits, &config->identity, &d->http);
        if (r == 0)
                *ret = &TAKE_PTR(d)->base;
        return r;
}

const struct driver_ops *const stepdown_driver = &(const struct driver_ops){
        .name = "stepdown",
        .caps = DRIVER_COUNTS_RESTARTS | DRIVER_LISTS_ENDPOINTS | DRIVER_FORECASTS | DRIVER_JUDGES_HOSTS,
        .open = open_driver,
        .close = close_driver,
        .identify = identify,
        .call = start,
        .cancel = cancel,
};
