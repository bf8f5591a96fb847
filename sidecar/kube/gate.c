/* The webhook's listener and its two routes; see the header. */
#include "kube/gate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "kube/admissions.h"
#include "kube/gate_core.h"
#include "kube/pod_core.h"
#include "http/http_server.h"
#include "http/renewal.h"
#include "kube/scale_gate.h"
#include "kube/taint_watch.h"
#include "kube/zookeeper_gate.h"

#define ADMISSIONS_PATH "/v1/admissions"
#define EVICTIONS_PATH  "/v1/evictions"
#define REVIEW_BYTES    (256 * 1024) /* a review contains a whole pod, or a StatefulSet twice */
/* Any pod may send a sidecar such a body, and all of them must fit in its 64 MiB. */
#define SIDECAR_CONNECTIONS 64

struct gate {
        const struct sidecar_config *config;
        struct http_server *server;
        struct renewal renewal;
        struct taint_watch *taints;
        struct admissions *admissions;
        struct scale_gate *scaling;       /* NULL in the stand-alone gate */
        struct zookeeper_gate *zookeeper; /* NULL without gate.zookeeper */
};

static void post_review(struct http_request *r)
{
        struct gate *g = r->owner;
        struct gate_review review;
        char error[128];

        if (gate_review_parse(r->body.data, r->body.len, &review, error) < 0)
                http_reply_error(r, MHD_HTTP_BAD_REQUEST, "bad_review", error);
        else if ((!g->scaling || !scale_gate_serve(g->scaling, r, &review)) &&
                 (!g->zookeeper || !zookeeper_gate_serve(g->zookeeper, r, &review)))
                admissions_serve(g->admissions, r, &review);
}

static const struct http_route evictions_route = {"POST", EVICTIONS_PATH, HTTP_CHANGES, post_review};
static const struct http_route admissions_route = {"POST", ADMISSIONS_PATH, HTTP_CHANGES, post_review};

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
        if (config->gate_zookeeper[0] && (sidecar_is_gate(config) || !kube_is_name(config->gate_zookeeper)))
                r = config_problem(ret_error, "gate.zookeeper must be the name of a StatefulSet in the "
                                              "namespace of gate.statefulset");
        /* Any pod could otherwise take the drain slot, and so block every eviction. */
        if ((sidecar_is_gate(config) || sidecar_has_credentials(config)) && !files.token[0] &&
            !files.client_ca[0])
                r = config_problem(ret_error, "the gate must authenticate the API server: set "
                                              "gate.token.file or gate.tls.client.ca.file");
        if (sidecar_is_gate(config))
                return check_stand_alone(config, ret_error) ?: r;
        if (config->gate_mode != GATE_MODE_ENFORCE)
                r = config_problem(ret_error, "gate.mode applies only with gate.selector");
        if (!slash || slash == config->gate_statefulset || slash[1] == '\0')
                r = config_problem(ret_error, "gate.statefulset is not of the form namespace/name");
        return r;
}

int gate_new(struct loop *loop, const struct sidecar_config *config, struct gate **ret, char **ret_error)
{
        cleanup_with(gate_freep) struct gate *g = calloc(1, sizeof(*g));
        struct http_server_options o = {
                .loop = loop,
                .owner = g,
                .routes = &evictions_route,
                .n_routes = 1,
                .token_path = EVICTIONS_PATH,
                .files = files_of(config),
                .authorized_body_bytes = REVIEW_BYTES,
                /* The API server reuses a connection even after its pod has left the Service, and does not
                 * repeat a call that the pod's exit or the idle timeout interrupts. */
                .no_keep_alive = true,
        };
        char host[256];
        int r;

        *ret_error = NULL;
        if (!g)
                return -ENOMEM;
        g->config = config;
        r = gate_check(config, ret_error);
        if (r == 0)
                r = sidecar_config_listener(config->gate_listener, host, &o.port);
        if (r < 0)
                return r;
        o.host = host;
        if (sidecar_is_gate(config)) {
                o.routes = &admissions_route;
                o.token_path = ADMISSIONS_PATH;
        } else {
                o.max_connections = SIDECAR_CONNECTIONS;
        }
        r = admissions_new(loop, config, &g->admissions, ret_error);
        if (r == 0 && !sidecar_is_gate(config))
                r = scale_gate_new(loop, config, &g->scaling);
        if (r == 0 && config->gate_zookeeper[0])
                r = zookeeper_gate_new(loop, config, &g->zookeeper, ret_error);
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
        (void)taint_watch_free(g->taints);
        (void)admissions_free(g->admissions);
        (void)scale_gate_free(g->scaling);
        (void)zookeeper_gate_free(g->zookeeper);
        (void)http_server_free(g->server);
        free(g);
        return NULL;
}

int gate_identify(struct gate *g, const struct http_identity *who)
{
        int r = g->taints ? taint_watch_identify(g->taints, who) : 0;

        if (r == 0 && g->scaling)
                r = scale_gate_identify(g->scaling, who);
        return r ?: admissions_identify(g->admissions, who);
}

void gate_stop(struct gate *g)
{
        if (sidecar_is_gate(g->config))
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
