/* The order is: Kafka's nodes, the pods page by page, the webhook, and the requests of a stop. */
#include "kube/gate_doctor.h"

#include <string.h>

#include "base/clock.h"
#include "kube/api_server.h"
#include "kube/gate_doctor_core.h"

#define PODS_MAX 1024
#define API_FIX  "check the selector, the gate's Role and its way to the API server"

struct gate_doctor {
        const struct sidecar_config *config;
        doctor_fn fn;
        void *userdata;
        struct querier *driver;
        struct api_server *api;
        struct document cluster; /* zeroed if it is unknown */
        json_t *pods;
        struct findings findings;
};

static const struct cluster_doc *cluster_of(const struct gate_doctor *d)
{
        return d->cluster.cluster.common.freshness == DOC_CURRENT ? &d->cluster.cluster : NULL;
}

static void finish(struct gate_doctor *d)
{
        document_done(&d->cluster);
        d->findings.checked_real_ms = clock_real_ms();
        d->fn(&d->findings, d->userdata);
}

static int ask_kafka(struct gate_doctor *d, enum driver_op op, int32_t node, query_fn fn)
{

        return query_send(d->driver, &(struct driver_request){.op = op, .broker = node}, fn, d, NULL);
}

static void on_examined(const struct controller_result *reply, void *userdata)
{
        struct gate_doctor *d = userdata;

        if (gate_doctor_merge(&d->findings, reply->json) < 0)
                findings_add(&d->findings, "credentials", FINDING_FAILED, "check the gate's log",
                             "cannot examine Kafka: %s", reply->message);
        finish(d);
}

static void examine_kafka(struct gate_doctor *d)
{
        if (ask_kafka(d, DRIVER_EXAMINE, gate_doctor_subject(cluster_of(d)), on_examined) < 0)
                on_examined(&(struct controller_result){.message = "out of memory"}, d);
}

static void on_probed(const struct api_reply *reply, void *userdata)
{
        struct gate_doctor *d = userdata;

        gate_doctor_judge_probe(reply->status, reply->why.text, &d->findings);
        examine_kafka(d);
}

static void probe_webhook(struct gate_doctor *d)
{
        const char *pod = d->config->gate_probe_pod;
        json_auto_t *body = json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", "policy/v1", "kind", "Eviction",
                                      "metadata", "name", pod);
        char path[640];

        (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s/eviction?dryRun=All",
                       d->config->gate_namespace, pod);
        if (pod[0] && api_server_call(d->api, "POST", path, body, on_probed, d, NULL) == 0)
                return;
        findings_add(&d->findings, "webhook", FINDING_UNKNOWN, "", "not tested: %s",
                     pod[0] ? "cannot send a request" : "gate.probe.pod is not set");
        examine_kafka(d);
}

static void list_pods(struct gate_doctor *d, const char *next);

static void on_pods(const struct api_reply *reply, void *userdata)
{
        struct gate_doctor *d = userdata;
        const struct id_rules rules = {d->config->gate_id_label, d->config->gate_id_names};
        const json_t *list = reply->object;
        const char *next = json_string_value(json_object_get(json_object_get(list, "metadata"), "continue"));

        if (gate_doctor_add_pods(d->pods, list, &rules, cluster_of(d)) < 0) {
                findings_add(&d->findings, "pods", FINDING_FAILED, API_FIX, "cannot list the pods: %s",
                             list ? "the API server returned an invalid list" : reply->why.text);
        } else if (next && next[0] && json_array_size(d->pods) < PODS_MAX) {
                list_pods(d, next);
                return;
        } else {
                gate_doctor_judge_pods(d->pods, d->config->gate_selector, cluster_of(d), &d->findings);
                gate_doctor_judge_names(d->pods, d->config->gate_pod_pattern, &d->findings);
        }
        probe_webhook(d);
}

static void list_pods(struct gate_doctor *d, const char *next)
{
        int r = api_server_list_pods(d->api, NULL, next, on_pods, d, NULL);

        if (r == 0)
                return;
        findings_add(&d->findings, "pods", FINDING_FAILED, "mount the service account's token",
                     "cannot log in with %s: %s", d->config->kubernetes_credentials, strerrordesc_np(-r));
        probe_webhook(d);
}

static void on_cluster(const struct controller_result *reply, void *userdata)
{
        struct gate_doctor *d = userdata;

        /* Every admission starts with this query, and DRIVER_EXAMINE needs a node from it. */
        document_move(&d->cluster, reply->doc);
        if (!reply->doc) {
                findings_add(&d->findings, reply->http_status == DRIVER_DENIED ? "rights" : "credentials",
                             FINDING_FAILED,
                             reply->http_status == DRIVER_DENIED
                                     ? "grant the ACL, or use another user"
                                     : "start Kafka, or correct the bootstrap address and the Secret",
                             "%s", reply->message);
        }
        list_pods(d, NULL);
}

int gate_doctor_start(struct gate_doctor *d)
{
        const struct sidecar_config *c = d->config;

        d->findings.n = 0;
        d->findings.broker = -1;
        (void)json_array_clear(d->pods);
        if (c->gate_mode == GATE_MODE_WARN)
                findings_add(&d->findings, "mode", FINDING_FAILED,
                             "set the chart's mode (gate.mode) to enforce",
                             "the gate only warns, and rejects nothing");
        else
                findings_add(&d->findings, "mode", FINDING_OK, "", "the gate rejects unsafe stops");
        if (c->gate_mode == GATE_MODE_ENFORCE && c->gate_failure_policy == GATE_FAILURE_IGNORE)
                findings_add(&d->findings, "failure_policy", FINDING_WARNING,
                             "upgrade the release with --set failurePolicy=Fail",
                             "a stop goes ahead unchecked if one replica of the gate does not respond, or "
                             "Kafka is unreachable");
        gate_doctor_judge_scope(c->gate_deletions, &d->findings);
        return ask_kafka(d, DRIVER_CLUSTER, -1, on_cluster);
}

json_t *gate_doctor_pods(const struct gate_doctor *d)
{
        return d->pods;
}

int gate_doctor_new(struct loop *loop, const struct sidecar_config *config, doctor_fn fn, void *userdata,
                    struct gate_doctor **ret)
{
        cleanup_with(gate_doctor_freep) struct gate_doctor *d = calloc(1, sizeof(*d));
        struct driver_config driver = sidecar_config_driver(config);
        cleanup_with(freep) char *error = NULL; /* the gate itself has reported it */
        int r;

        if (!d)
                return -ENOMEM;
        d->config = config;
        d->fn = fn;
        d->userdata = userdata;
        d->pods = json_array();
        r = d->pods ? api_server_new(loop, config, &d->api, &error) : -ENOMEM;
        if (r == 0)
                r = querier_new(loop, &driver, &d->driver);
        if (r == 0)
                *ret = TAKE_PTR(d);
        return r;
}

struct gate_doctor *gate_doctor_free(struct gate_doctor *d)
{
        if (!d)
                return NULL;
        (void)querier_free(d->driver);
        (void)api_server_free(d->api);
        document_done(&d->cluster);
        json_decref(d->pods);
        free(d);
        return NULL;
}
