/* A question goes to one admin listener after the other until a controller answers; see the header. */
#include "kube/gate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/list.h"
#include "base/slog.h"
#include "drain/forecaster.h"
#include "kube/admissions.h"
#include "kube/gate_core.h"
#include "kube/pod_core.h"
#include "http/http_server.h"
#include "kube/renewal.h"
#include "kube/taint_watch.h"

/* The API server gives a webhook ten seconds (manifests/components/eviction-gate), and then evicts. The last
 * call may begin when TOTAL_MS are nearly over. */
#define CALL_MS  2000
#define TOTAL_MS 6500

#define ADMISSIONS_PATH "/v1/admissions"
#define REVIEW_BYTES    (256 * 1024) /* the review of a deletion contains the whole pod */

struct gate {
        const struct sidecar_config *config;
        struct http_server *server;
        struct renewal renewal;
        struct taint_watch *taints;
        struct admissions *admissions; /* the stand-alone gate, which needs none of the following */
        struct querier *client;
        struct forecaster *forecaster;
        struct list questions;
        struct gate_silence silence;
};

struct question {
        struct list node;
        struct gate *gate;
        struct http_request *request;
        struct gate_review review;
        struct query *call;
        int32_t broker;
        int64_t until_ms;
        enum gate_next step; /* GATE_ANSWER: only looking */
        char drain_id[DRAIN_TEXT_MAX];
};

static void ask(struct question *q);

static struct question *question_free(struct question *q)
{
        (void)query_cancel(q->call);
        list_remove(&q->node);
        free(q);
        return NULL;
}

static void respond(struct question *q, const struct gate_verdict *v)
{
        slog_info("eviction-asked", v->allow ? "eviction allowed" : "eviction deferred",
                  SL_STR("pod", q->review.pod), SL_INT("broker", q->broker), SL_STR("user", q->review.user),
                  SL_STR("why", v->message), SL_STR("dry_run", q->review.dry_run ? "yes" : "no"));
        http_reply_json(q->request, MHD_HTTP_OK, gate_answer(&q->review, v));
        (void)question_free(q);
}

static enum single_replica_policy single_policy(const struct gate *g)
{
        return (enum single_replica_policy)g->config->single_policy;
}

static void answer(struct question *q, const struct controller_result *result)
{
        struct gate *g = q->gate;
        struct gate_heard heard = {.broker = q->broker, .result = result, .single = single_policy(g)};
        struct gate_verdict v;

        heard.patience_over =
                gate_silence_note(&g->silence, result != NULL, g->config->no_controller_ms, clock_mono_ms());
        if (q->review.dry_run)
                gate_decide_dry(&heard, &v);
        else
                gate_decide(&heard, &v);
        if (!v.allow && result && (result->slot_held || result->unsafe))
                gate_add_forecast(&v, forecaster_ask(g->forecaster, FORECAST_FOR_STOP, q->broker));
        respond(q, &v);
}

static void on_controller(const struct controller_result *r, void *userdata)
{
        struct question *q = userdata;
        bool silent = r->error < 0 || r->http_status >= 500 || r->zookeeper_down;
        struct gate_verdict v;

        if (silent) {
                answer(q, NULL);
                return;
        }
        if (q->step == GATE_CHECK && r->doc && !q->review.dry_run) {
                q->step = GATE_ANSWER;
                if (gate_single_forbids(&r->doc->check, single_policy(q->gate), &v))
                        respond(q, &v);
                else
                        ask(q);
                return;
        }
        if (q->step != GATE_ANSWER || gate_next(r) == GATE_ANSWER) {
                answer(q, r);
                return;
        }
        q->step = gate_next(r);
        if (r->drain)
                memcpy(q->drain_id, r->drain->drain_id, sizeof(q->drain_id));
        ask(q);
}

/* First it is looked at; then the drain that there is is renewed, whoever began it, or a new one begins. */
static void ask(struct question *q)
{
        struct gate *g = q->gate;
        char reason[DRAIN_TEXT_MAX];
        struct drain_ask a = {
                .drain_id = q->step == GATE_RENEW ? q->drain_id : "",
                .reason = reason,
                .requested_by = q->review.user[0] ? q->review.user : "eviction gate",
                .epoch = DRAIN_UNKNOWN,
                .deadline_ms = g->config->drain_deadline_ms > 0 ? g->config->drain_deadline_ms
                                                                : g->config->stop_timeout_ms,
                .lease_ms = g->config->gate_lease_ms,
                .intent = STOP_INTENT_RESTART, /* the StatefulSet replaces an evicted pod */
                .before_stop = true,
        };
        static const enum driver_op ops[] = {[GATE_ANSWER] = DRIVER_DRAIN_POLL,
                                             [GATE_RENEW] = DRIVER_DRAIN_POLL,
                                             [GATE_START] = DRIVER_DRAIN_START,
                                             [GATE_CHECK] = DRIVER_CHECK};
        const struct driver_request request = {
                .op = ops[q->step], .broker = q->broker, .ask = q->step == GATE_CHECK ? NULL : &a};
        const struct query_policy policy = {.rejection_is_final = true,
                                            .last_start_ms = q->until_ms - CALL_MS};

        (void)snprintf(reason, sizeof(reason), "eviction of pod %.200s", q->review.pod);
        if (query_walk(g->client, &request, policy, on_controller, q, &q->call) < 0)
                answer(q, NULL);
}

/* False: it has responded. */
static bool read_review(struct http_request *r, struct gate_review *ret)
{
        char error[128];

        if (gate_review_parse(r->body.data, r->body.len, ret, error) == 0)
                return true;
        http_reply_error(r, MHD_HTTP_BAD_REQUEST, "bad_review", error);
        return false;
}

static void post_admission(struct http_request *r)
{
        struct gate_review review;

        if (read_review(r, &review))
                admissions_serve(((struct gate *)r->owner)->admissions, r, &review);
}

static void post_eviction(struct http_request *r)
{
        struct gate *g = r->owner;
        struct gate_review review;
        struct question *q;
        int32_t broker;

        if (!read_review(r, &review))
                return;
        broker = gate_broker(&review, g->config->gate_statefulset);
        if (broker < 0 ||
            __builtin_add_overflow(broker, g->config->broker_id_offset, &broker)) { /* somebody else's pod */
                http_reply_json(r, MHD_HTTP_OK, gate_answer(&review, &(struct gate_verdict){.allow = true}));
                return;
        }
        q = calloc(1, sizeof(*q));
        if (!q) {
                http_reply_error(r, MHD_HTTP_INTERNAL_SERVER_ERROR, "out_of_memory", "out of memory");
                return;
        }
        *q = (struct question){.gate = g,
                               .request = r,
                               .review = review,
                               .broker = broker,
                               .until_ms = clock_mono_ms() + TOTAL_MS,
                               .step = GATE_ANSWER};
        if (review.dry_run || single_policy(g) != SINGLE_IGNORE)
                q->step = GATE_CHECK;
        list_push_back(&g->questions, &q->node);
        http_wait_begin(r);
        ask(q);
}

static const struct http_route evictions_route = {"POST", "/v1/evictions", true, post_eviction};
static const struct http_route admissions_route = {"POST", ADMISSIONS_PATH, true, post_admission};

/* --- life --- */

static struct http_files files_of(const struct sidecar_config *c)
{
        return (struct http_files){.prefix = "gate",
                                   .cert = c->gate_cert_file,
                                   .key = c->gate_key_file,
                                   .client_ca = c->gate_client_ca_file,
                                   .token = c->gate_token_file};
}

static int check_stand_alone(const struct sidecar_config *c, char **ret_error)
{
        int r = 0;

        if (c->broker_kind != BROKER_KAFKA)
                r = config_problem(ret_error,
                                   "gate.selector applies only to Apache Kafka: add broker.kind: kafka");
        if (c->gate_statefulset[0])
                r = config_problem(ret_error,
                                   "gate.selector and gate.statefulset exclude each other: remove one");
        if (!kube_is_name(c->gate_namespace))
                r = config_problem(ret_error, "gate.namespace must name the namespace of Kafka's pods");
        if (c->gate_probe_pod[0] && !kube_is_name(c->gate_probe_pod))
                r = config_problem(ret_error, "gate.probe.pod: '%s' is not a pod name", c->gate_probe_pod);
        if (!id_names_are_valid(c->gate_id_names))
                r = config_problem(
                        ret_error,
                        "gate.id.names: '%s' is not a list of SUFFIX=OFFSET, such as broker=100,controller=0",
                        c->gate_id_names);
        /* Any pod could otherwise take the drain slot, and so block every eviction. */
        if (!c->gate_token_file[0] && !c->gate_client_ca_file[0])
                r = config_problem(ret_error, "the stand-alone gate must authenticate the API server: set "
                                              "gate.token.file or gate.tls.client.ca.file");
        return r;
}

int gate_check(const struct sidecar_config *config, char **ret_error)
{
        struct http_files files = files_of(config);
        const char *slash = strchr(config->gate_statefulset, '/');
        char host[256];
        uint16_t port;
        int r;

        *ret_error = NULL;
        if (config->gate_listener[0] == '\0')
                return sidecar_is_gate(config)
                               ? config_problem(ret_error, "gate.selector needs gate.listener")
                               : 0;
        if (files.cert[0] == '\0' || files.key[0] == '\0')
                r = config_problem(
                        ret_error,
                        "gate.tls.cert.file and gate.tls.key.file are missing: the API server requires TLS");
        else
                r = http_files_check(&files, ret_error);
        if (sidecar_config_listener(config->gate_listener, host, &port) < 0)
                r = config_problem(ret_error, "gate.listener is not of the form host:port");
        if (sidecar_is_gate(config))
                return check_stand_alone(config, ret_error) ?: r;
        if (config->gate_token_file[0] || config->gate_mode != GATE_MODE_ENFORCE)
                r = config_problem(ret_error, "gate.token.file and gate.mode apply only with gate.selector");
        if (!slash || slash == config->gate_statefulset || slash[1] == '\0')
                r = config_problem(ret_error, "gate.statefulset is not of the form namespace/name");
        return r;
}

static int open_client(struct gate *g, struct loop *loop)
{
        struct driver_config driver = sidecar_config_driver(g->config);
        bool several = driver.kind != BROKER_KAFKA && strpbrk(driver.endpoints, ", ");
        int r;

        driver.limits.total_ms = MIN(driver.limits.total_ms, (int64_t)CALL_MS);
        driver.limits.connect_ms = MIN(driver.limits.connect_ms, (int64_t)CALL_MS / 2);
        /* With one endpoint there is no retry to leave time for. */
        driver.call_timeout_ms = several ? CALL_MS : 2 * CALL_MS;
        r = forecaster_new(loop, g->config, NULL, NULL, &g->forecaster);
        return r < 0 ? r : querier_new(loop, &driver, &g->client);
}

int gate_new(struct loop *loop, const struct sidecar_config *config, struct gate **ret, char **ret_error)
{
        cleanup_with(gate_freep) struct gate *g = calloc(1, sizeof(*g));
        struct http_server_options o = {
                .loop = loop,
                .owner = g,
                .routes = &evictions_route,
                .n_routes = 1,
                .files = files_of(config),
        };
        char host[256];
        int r;

        *ret_error = NULL;
        if (!g)
                return -ENOMEM;
        g->config = config;
        list_init(&g->questions);
        r = gate_check(config, ret_error);
        if (r == 0)
                r = sidecar_config_listener(config->gate_listener, host, &o.port);
        if (r < 0)
                return r;
        o.host = host;
        if (sidecar_is_gate(config)) {
                o.routes = &admissions_route;
                o.token_path = ADMISSIONS_PATH;
                o.authorized_body_bytes = REVIEW_BYTES;
                r = admissions_new(loop, config, &g->admissions, ret_error);
        } else {
                r = open_client(g, loop);
        }
        if (r == 0 && config->gate_leaving_taints[0])
                r = taint_watch_new(loop, config, &g->taints, ret_error);
        renewal_begin(&g->renewal, &o.files);
        if (r == 0)
                r = http_server_new(&o, &g->server, ret_error);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(g);
        return 0;
}

struct gate *gate_free(struct gate *g)
{
        if (!g)
                return NULL;
        while (g->questions.next && !list_empty(&g->questions)) {
                struct question *q = list_entry(g->questions.next, struct question, node);

                http_reply_error(q->request, MHD_HTTP_SERVICE_UNAVAILABLE, "stopping",
                                 "the sidecar is stopping");
                (void)question_free(q);
        }
        (void)taint_watch_free(g->taints);
        (void)admissions_free(g->admissions);
        (void)http_server_free(g->server);
        (void)forecaster_free(g->forecaster);
        (void)querier_free(g->client);
        free(g);
        return NULL;
}

int gate_identify(struct gate *g, const struct http_identity *who)
{
        int r = g->taints ? taint_watch_identify(g->taints, who) : 0;

        return r == 0 && g->client ? querier_identify(g->client, who) : r;
}

void gate_stop(struct gate *g)
{
        if (g->admissions)
                admissions_stop(g->admissions);
}

int gate_reload(struct gate *g, char **ret_error)
{
        return http_server_reload(g->server, ret_error);
}

void gate_renew(struct gate *g)
{
        struct http_files files = files_of(g->config);

        renewal_check(&g->renewal, &files, g->server);
}
