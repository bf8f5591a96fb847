#include "kube/gate_doctor_core.h"

#include <inttypes.h>
#include <regex.h>
#include <string.h>

#include "base/json_get.h"
#include "base/text.h"
#include "kube/admission_core.h"

#define MAPPING_FIX                                                                                          \
        "correct the chart's nodeId values (gate.id.label, gate.id.names), its selector or its bootstrap "   \
        "address"

static json_t *id_json(int32_t id)
{
        return id >= 0 ? json_integer(id) : json_null();
}

static json_t *row_json(const struct pod *p, const struct mapping *m)
{
        static const char *const states[] = {[MAPPING_ONLINE] = "online",
                                             [MAPPING_OFFLINE] = "offline",
                                             [MAPPING_STRANGER] = "unknown",
                                             [MAPPING_NONE] = "unknown",
                                             [MAPPING_CONFLICT] = "conflict"};
        char problem[sizeof(m->why.text)];

        /* The node of a pod that is still starting may be unknown for now. */
        text_copy(problem, sizeof(problem), p->ready || m->result == MAPPING_CONFLICT ? m->why.text : "");
        return json_pack("{s:s, s:o, s:s?, s:s, s:o, s:o, s:o, s:b, s:s}", "pod", p->name, "node",
                         id_json(m->node), "roles", m->member ? m->member->roles : NULL, "state",
                         states[m->result], "by_label", id_json(m->by[ID_BY_LABEL]), "by_host",
                         id_json(m->by[ID_BY_HOST]), "by_name", id_json(m->by[ID_BY_NAME]), "exempt",
                         p->overridden, "problem", problem);
}

int gate_doctor_add_pods(json_t *rows, const json_t *list, const struct id_rules *rules,
                         const struct cluster_doc *c)
{
        static const struct cluster_doc nothing;
        const json_t *items = json_object_get(list, "items");

        if (!json_is_array(items))
                return -EBADMSG;
        for (size_t i = 0; i < json_array_size(items); i++) {
                struct mapping m;
                struct pod p;

                if (pod_parse(json_array_get(items, i), &p) < 0)
                        return -EBADMSG;
                /* It may share its node with its replacement. */
                if (!p.running && (p.terminating || p.finished || !p.address[0]))
                        continue;
                pod_map(&p, rules, c ?: &nothing, &m);
                if (!c)
                        m.why.text[0] = '\0';
                if (json_array_append_new(rows, row_json(&p, &m)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static const json_t *first_row_of(const json_t *rows, json_int_t node)
{
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const json_t *id = json_object_get(json_array_get(rows, i), "node");

                if (json_is_integer(id) && json_integer_value(id) == node)
                        return json_array_get(rows, i);
        }
        return NULL;
}

/* Returns whether it has added a failure. */
static bool judge_row(const json_t *rows, const json_t *row, struct findings *f)
{
        const json_t *id = json_object_get(row, "node");
        const json_t *first = json_is_integer(id) ? first_row_of(rows, json_integer_value(id)) : row;

        if (json_get_text(row, "problem")[0])
                findings_add(f, "mapping", FINDING_FAILED, MAPPING_FIX, "pod %s cannot be stopped: %s",
                             json_get_text(row, "pod"), json_get_text(row, "problem"));
        else if (first != row)
                findings_add(f, "mapping", FINDING_FAILED, MAPPING_FIX,
                             "pods %s and %s both map to node %lld", json_get_text(first, "pod"),
                             json_get_text(row, "pod"), json_integer_value(id));
        return json_get_text(row, "problem")[0] || first != row;
}

static void judge_mapping(const json_t *rows, const struct cluster_doc *c, struct findings *f)
{
        for (size_t i = 0; i < json_array_size(rows); i++)
                if (judge_row(rows, json_array_get(rows, i), f))
                        return;
        for (const struct doc_member *m = c->brokers.items; m < c->brokers.items + c->brokers.n; m++) {
                if (first_row_of(rows, m->id))
                        continue;
                findings_add(f, "mapping", FINDING_FAILED,
                             "widen the selector, or correct the bootstrap address",
                             "no selected pod runs node %" PRId32 " (%s), so its stops are not checked",
                             m->id, m->host);
                return;
        }
        findings_add(f, "mapping", FINDING_OK, "", "each of the %zu online nodes has one pod", c->brokers.n);
}

void gate_doctor_judge_pods(const json_t *rows, const char *selector, const struct cluster_doc *c,
                            struct findings *f)
{
        if (json_array_size(rows) == 0) {
                findings_add(f, "pods", FINDING_FAILED,
                             "if Kafka's pods are pending, get them started; otherwise correct the chart's "
                             "cluster or selector, and install it in Kafka's namespace",
                             "no running pod matches %s", selector);
                return;
        }
        findings_add(f, "pods", FINDING_OK, "", "%zu pods match %s", json_array_size(rows), selector);
        for (size_t i = 0; i < json_array_size(rows); i++)
                if (json_is_true(json_object_get(json_array_get(rows, i), "exempt")))
                        findings_add(f, "pods", FINDING_WARNING, "remove the annotation",
                                     "pod %s has the annotation " POD_OVERRIDE
                                     ", so its stops are not checked",
                                     json_get_text(json_array_get(rows, i), "pod"));
        if (c)
                judge_mapping(rows, c, f);
        else
                findings_add(f, "mapping", FINDING_UNKNOWN, "",
                             "not tested because Kafka's nodes are unknown");
}

void gate_doctor_judge_names(const json_t *rows, const char *pattern, struct findings *f)
{
        static const char fix[] = "set the chart's podPattern to match the names of all of Kafka's pods";
        regex_t names;

        if (!pattern[0])
                return;
        if (regcomp(&names, pattern, REG_EXTENDED | REG_NOSUB) != 0) {
                findings_add(f, "failure_policy", FINDING_FAILED, fix,
                             "%s is not an extended regular expression", pattern);
                return;
        }
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const char *pod = json_get_text(json_array_get(rows, i), "pod");

                if (regexec(&names, pod, 0, NULL, 0) == 0)
                        continue;
                findings_add(f, "failure_policy", FINDING_FAILED, fix,
                             "pod %s does not match %s, so it can be evicted while the gate is down", pod,
                             pattern);
                break;
        }
        if (regexec(&names, "any-other-application-0", 0, NULL, 0) == 0)
                findings_add(f, "failure_policy", FINDING_WARNING,
                             "set the chart's podPattern to match only Kafka's pods",
                             "while the gate is down, no pod of the namespace whose name matches %s can be "
                             "evicted, even if it is not Kafka's",
                             pattern);
        regfree(&names);
}

void gate_doctor_judge_scope(bool checks_deletions, struct findings *f)
{
        static const char unseen[] =
                "No webhook sees a crash, a failed liveness probe, an eviction by the kubelet, a node's "
                "shutdown, an in-place resize that restarts the container, or a patch of a pod's image";

        if (checks_deletions)
                findings_add(f, "scope", FINDING_OK, "", "the gate checks evictions and deletions. %s",
                             unseen);
        else
                findings_add(f, "scope", FINDING_WARNING, "upgrade the release with --set deletions=true",
                             "pod deletions are NOT checked, so rolling updates and operators restart Kafka "
                             "unprotected. %s",
                             unseen);
}

static enum finding_result result_of(const struct findings *f, const char *name)
{
        for (const struct finding *item = f->items; item < f->items + f->n; item++)
                if (strcmp(item->name, name) == 0)
                        return item->result;
        return FINDING_UNKNOWN;
}

bool gate_doctor_proves_installation(const struct findings *f, bool probed)
{
        bool reaches_its_cluster =
                result_of(f, "credentials") == FINDING_OK && result_of(f, "mapping") == FINDING_OK;
        bool is_reached = !probed || result_of(f, "webhook") == FINDING_OK;
        bool is_misconfigured =
                result_of(f, "rights") == FINDING_FAILED || result_of(f, "failure_policy") == FINDING_FAILED;

        return reaches_its_cluster && is_reached && !is_misconfigured;
}

/* The API server quotes the webhook's URL, which contains the token. */
static const char *after_url(const char *message)
{
        const char *url = strstr(message, "https://"), *end = url ? strstr(url, "\": ") : NULL;

        return end ? end + strlen("\": ") : url ? "the call failed" : message;
}

void gate_doctor_judge_probe(int status, const char *message, struct findings *f)
{
        static const char fix[] =
                "check the ValidatingWebhookConfiguration, its CA and token, and that firewalls and "
                "NetworkPolicies let the API server reach the gate's port";

        if (strstr(message, ADMISSION_PROBE_MESSAGE))
                findings_add(f, "webhook", FINDING_OK, "", "the API server sends evictions to the gate");
        /* The probe's pod does not exist, so this is the response if the webhook was skipped. */
        else if (status == DRIVER_UNKNOWN_BROKER)
                findings_add(f, "webhook", FINDING_FAILED, fix, "a test eviction did not reach the gate");
        /* The API server has not tried to connect, so neither a firewall nor a certificate is at fault. */
        else if (strstr(message, "no endpoints available for service"))
                findings_add(f, "webhook", FINDING_FAILED,
                             "find out why the gate's pods do not start or are not ready",
                             "a webhook has no ready replica: %s", after_url(message));
        else if (strstr(message, "failed calling webhook"))
                findings_add(f, "webhook", FINDING_FAILED, fix, "the API server cannot call a webhook: %s",
                             after_url(message));
        else
                findings_add(f, "webhook", FINDING_UNKNOWN, "", "the test eviction failed: %s",
                             after_url(message));
}

int32_t gate_doctor_subject(const struct cluster_doc *c)
{
        const struct doc_member *best = NULL;

        for (size_t i = 0; c && i < c->brokers.n; i++)
                if (!best || c->brokers.items[i].replicas > best->replicas)
                        best = &c->brokers.items[i];
        return best ? best->id : -1;
}

int gate_doctor_merge(struct findings *f, const json_t *document)
{
        const json_t *all = json_object_get(document, "findings");
        json_auto_t *kept = json_pack("{s:[]}", "findings");

        for (size_t i = 0; i < json_array_size(all); i++) {
                const char *name = json_get_text(json_array_get(all, i), "name");

                /* A gate has no node of its own, and takes the place of the sidecars. */
                if (strcmp(name, "node") != 0 && strcmp(name, "sidecars") != 0 &&
                    json_array_append(json_object_get(kept, "findings"), json_array_get(all, i)) < 0)
                        return -ENOMEM;
        }
        return findings_merge(f, kept);
}
