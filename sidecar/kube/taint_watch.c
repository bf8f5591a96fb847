/* A round lists the pods and reads each of their nodes once, one request at a time and at a limited rate.
 * Listing the nodes instead would download all of them, of which Kafka may use a small part. The round
 * queries Kafka only if a node is tainted or a notice may have to be withdrawn. */
#include "kube/taint_watch.h"

#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "driver/query.h"
#include "kube/api_server.h"
#include "kube/pod_core.h"
#include "kube/taint_core.h"

#define ROUND_MS  5000 /* the shortest notices, for spot instances, give 30 s */
#define PAUSE_MS  50   /* after each node, so at most 20 are read per second */
#define POLLS_MAX 20   /* each moves a batch of Kafka's partitions; upkeep moves the rest */
#define PATH_SIZE 640

struct taint_watch {
        const struct sidecar_config *config;
        struct api_server *api;
        struct querier *driver; /* its own, so that a notice does not wait behind evictions */
        struct loop_timer *timer;
        bool may_have_notices;
        struct reason logged;

        /* The round. */
        json_t *page;
        size_t next;
        json_t *taints; /* by node name: its leaving taint, "" for none, or null if it is unreadable */
        struct document cluster;
        struct reason trouble;

        /* The pod. */
        struct pod pod;
        int32_t broker;
        char reason[DRAIN_TEXT_MAX]; /* empty: its node is not tainted */
        int polls;
        bool has_read_node;
};

static void next_pod(struct taint_watch *w)
{
        loop_timer_arm(w->timer, w->has_read_node ? PAUSE_MS : 0, 0);
        w->has_read_node = false;
}

static void end_round(struct taint_watch *w)
{
        if (w->trouble.text[0] && strcmp(w->trouble.text, w->logged.text) != 0)
                slog_warning("taint-watch-failed", "cannot act on gate.leaving.taints; retrying",
                             SL_STR("why", w->trouble.text));
        w->logged = w->trouble;
        w->trouble.text[0] = '\0';
        json_decref(TAKE_PTR(w->page));
        (void)json_object_clear(w->taints);
        document_done(&w->cluster);
        loop_timer_arm(w->timer, ROUND_MS, 0);
}

static void check_sent(struct taint_watch *w, int r)
{
        if (r == 0)
                return;
        reason_format(&w->trouble, "cannot send a request (%s); check kubernetes.credentials",
                      strerrordesc_np(-r));
        end_round(w);
}

/* --- the cluster --- */

static void request(struct taint_watch *w, enum driver_op op, query_fn fn)
{
        struct stop_request ask = {.terms.lease_ms = TAINT_LEASE_MS};
        const struct driver_request q = {.op = op,
                                         .broker = op == DRIVER_CLUSTER ? -1 : w->broker,
                                         .ask = &ask,
                                         .leaving = true,
                                         .background = op == DRIVER_CLUSTER};

        stop_request_describe(&ask, w->reason, TAINT_REQUESTER);
        check_sent(w, query_send(w->driver, &q, fn, w, NULL));
}

static void on_changed(const struct controller_result *reply, void *userdata)
{
        struct taint_watch *w = userdata;

        if (!reply->doc)
                reason_format(&w->trouble, "%s", reply->message);
        if (reply->doc && driver_has(w->config->broker_kind, DRIVER_NEEDS_UPKEEP) &&
            reply->doc->progress.pending && w->polls++ < POLLS_MAX)
                request(w, DRIVER_DEMOTE_POLL, on_changed);
        else
                next_pod(w);
}

static int32_t find_broker(struct taint_watch *w)
{
        const struct sidecar_config *c = w->config;
        struct mapping m;

        if (!sidecar_is_gate(c))
                return c->broker_id;
        pod_map(&w->pod, &(struct id_rules){c->gate_id_label, c->gate_id_names}, &w->cluster.cluster, &m);
        if (m.node < 0 && w->reason[0])
                reason_format(&w->trouble, "the node ID of pod %.200s is unknown: %.400s", w->pod.name,
                              m.why.text);
        return m.node;
}

static void apply(struct taint_watch *w)
{
        enum taint_action action;

        w->broker = find_broker(w);
        w->polls = 0;
        action = taint_decide(w->cluster.cluster.common.demotions, w->broker, w->reason[0], clock_real_ms());
        if (w->broker < 0 || action == TAINT_NOTHING) {
                next_pod(w);
                return;
        }
        w->may_have_notices = true;
        slog_info("taint-notice", "updating a broker's leaving notice", SL_STR("pod", w->pod.name),
                  SL_INT("broker", w->broker),
                  SL_STR("why", w->reason[0] ? w->reason : "its node is not tainted"));
        request(w, action == TAINT_DEMOTE ? DRIVER_DEMOTE : DRIVER_DEMOTE_UNDO, on_changed);
}

static void on_cluster(const struct controller_result *reply, void *userdata)
{
        struct taint_watch *w = userdata;
        const struct doc_common *c = &w->cluster.cluster.common;

        document_move(&w->cluster, reply->doc);
        if (!reply->doc) {
                reason_format(&w->trouble, "%s", reply->message);
                end_round(w);
        } else if (!c->demotions) { /* the gate might replace an operator's notice */
                reason_format(&w->trouble, "the drain slot cannot be read");
                end_round(w);
        } else {
                w->may_have_notices = taint_has_notices(c->demotions);
                apply(w);
        }
}

/* --- Kubernetes --- */

static json_t *object_of(struct taint_watch *w, const struct api_reply *reply)
{
        if (!reply->object)
                w->trouble = reply->why;
        return reply->object;
}

static void follow_taint(struct taint_watch *w)
{
        const char *taint = json_string_value(json_object_get(w->taints, w->pod.node));

        w->reason[0] = '\0';
        if (taint && taint[0])
                (void)snprintf(w->reason, sizeof(w->reason), "node %.100s has the taint %.130s", w->pod.node,
                               taint);
        /* An unreadable node may still be tainted, so its notices stay. */
        if (!taint || (!taint[0] && !w->may_have_notices))
                next_pod(w);
        else if (w->cluster.json)
                apply(w);
        else
                request(w, DRIVER_CLUSTER, on_cluster);
}

static void on_node(const struct api_reply *reply, void *userdata)
{
        struct taint_watch *w = userdata;
        const json_t *node = object_of(w, reply);
        const char *taint = taint_find(node, w->config->gate_leaving_taints) ?: "";

        w->has_read_node = true;
        if (json_object_set_new(w->taints, w->pod.node, node ? json_string(taint) : json_null()) < 0)
                reason_format(&w->trouble, "out of memory");
        follow_taint(w);
}

static void read_node(struct taint_watch *w, const json_t *pod)
{
        char path[PATH_SIZE];

        if (pod_parse(pod, &w->pod) < 0 || !w->pod.node[0]) {
                next_pod(w);
                return;
        }
        if (json_object_get(w->taints, w->pod.node)) {
                follow_taint(w);
                return;
        }
        (void)snprintf(path, sizeof(path), "/api/v1/nodes/%s", w->pod.node);
        check_sent(w, api_server_call(w->api, "GET", path, NULL, on_node, w, NULL));
}

static void on_pods(const struct api_reply *reply, void *userdata)
{
        struct taint_watch *w = userdata;
        json_t *o = json_incref(object_of(w, reply));

        json_decref(w->page);
        w->page = !o || sidecar_is_gate(w->config) ? o : json_pack("{s:[o]}", "items", o);
        w->next = 0;
        if (w->page)
                next_pod(w);
        else
                end_round(w);
}

static int read_pods(struct taint_watch *w, const char *next_page)
{
        char namespace[256], name[256], path[PATH_SIZE];

        if (sidecar_is_gate(w->config))
                return api_server_list_pods(w->api, NULL, next_page, on_pods, w, NULL);
        if (sscanf(w->config->kubernetes_pod, "%253[a-z0-9-]/%253[a-z0-9.-]", namespace, name) != 2)
                return -EINVAL;
        (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s", namespace, name);
        return api_server_call(w->api, "GET", path, NULL, on_pods, w, NULL);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct taint_watch *w = userdata;
        const json_t *pod = json_array_get(json_object_get(w->page, "items"), w->next++);
        const char *next_page =
                json_string_value(json_object_get(json_object_get(w->page, "metadata"), "continue"));

        (void)l;
        if (pod)
                read_node(w, pod);
        /* A gate that only warns writes nothing to Kafka. */
        else if (w->config->gate_mode != GATE_MODE_WARN && (!w->page || (next_page && next_page[0])))
                check_sent(w, read_pods(w, next_page));
        else
                end_round(w);
        return 0;
}

/* --- life --- */

int taint_watch_check(const struct sidecar_config *c, char **ret_error)
{
        if (!c->gate_leaving_taints[0])
                return 0;
        if (!taint_keys_are_valid(c->gate_leaving_taints))
                return config_problem(
                        ret_error,
                        "gate.leaving.taints: '%s' is not a list of taint keys; leave out values and effects",
                        c->gate_leaving_taints);
        if (c->broker_kind == BROKER_REDPANDA)
                return config_problem(ret_error, "gate.leaving.taints does not apply to Redpanda: remove it");
        if (!c->gate_listener[0] || (!sidecar_is_gate(c) && (!c->kubernetes_pod[0] || c->broker_id < 0)))
                return config_problem(ret_error,
                                      "gate.leaving.taints needs gate.listener, and either gate.selector or "
                                      "kubernetes.pod with broker.id or broker.name");
        return 0;
}

int taint_watch_new(struct loop *loop, const struct sidecar_config *config, struct taint_watch **ret,
                    char **ret_error)
{
        cleanup_with(taint_watch_freep) struct taint_watch *w = calloc(1, sizeof(*w));
        const struct driver_config driver = sidecar_config_driver(config);
        int r;

        if (!w)
                return -ENOMEM;
        w->taints = json_object();
        if (!w->taints)
                return -ENOMEM;
        w->config = config;
        w->may_have_notices = true;
        r = api_server_new(loop, config, &w->api, ret_error);
        if (r == 0)
                r = querier_new(loop, &driver, &w->driver);
        if (r == 0)
                r = loop_add_timer(loop, on_timer, w, &w->timer);
        if (r < 0)
                return r;
        next_pod(w);
        *ret = TAKE_PTR(w);
        return 0;
}

int taint_watch_identify(struct taint_watch *w, const struct http_identity *who)
{
        return querier_identify(w->driver, who);
}

struct taint_watch *taint_watch_free(struct taint_watch *w)
{
        if (!w)
                return NULL;
        (void)querier_free(w->driver);
        (void)api_server_free(w->api);
        (void)loop_timer_remove(w->timer);
        json_decref(w->page);
        json_decref(w->taints);
        document_done(&w->cluster);
        free(w);
        return NULL;
}
