#include "kube/pod_core.h"

#include <inttypes.h>
#include <regex.h>
#include <string.h>

#include "base/json_get.h"
#include "base/parse.h"
#include "base/text.h"
#include "io/timestamp.h"

#define GRACE_MAX_S 86400

const char *const id_method_names[N_ID_METHODS] = {"label", "host", "name"};

/* --- objects --- */

static const json_t *find_item(const json_t *list, const char *key, const char *value)
{
        for (size_t i = 0; i < json_array_size(list); i++)
                if (strcmp(json_get_text(json_array_get(list, i), key), value) == 0)
                        return json_array_get(list, i);
        return NULL;
}

bool kube_is_name(const char *text)
{
        size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-.");

        return len > 0 && len < 254 && !text[len] && text[0] != '.';
}

bool pod_pattern_excludes(const char *pattern, const char *name)
{
        regex_t names;
        bool excludes;

        if (!pattern || !pattern[0] || regcomp(&names, pattern, REG_EXTENDED | REG_NOSUB) != 0)
                return false;
        excludes = regexec(&names, name, 0, NULL, 0) == REG_NOMATCH;
        regfree(&names);
        return excludes;
}

static bool has_finished(const json_t *status)
{
        return json_has_text(status, "phase", "Succeeded") || json_has_text(status, "phase", "Failed");
}

static bool is_running(const json_t *status)
{
        const json_t *containers = json_object_get(status, "containerStatuses");

        if (has_finished(status))
                return false;
        for (size_t i = 0; i < json_array_size(containers); i++)
                if (json_object_get(json_object_get(json_array_get(containers, i), "state"), "running"))
                        return true;
        return false;
}

/* A crashing exporter or a readiness gate makes a pod unready while its broker serves. A lost node's pods
 * keep their containers' last state, but their condition has neither of the kubelet's reasons. */
static bool is_unready_beside_kafka(const json_t *status, const json_t *ready)
{
        const json_t *kafka = find_item(json_object_get(status, "containerStatuses"), "name", "kafka");

        return json_get_flag(kafka, "ready") && (json_has_text(ready, "reason", "ContainersNotReady") ||
                                                 json_has_text(ready, "reason", "ReadinessGatesNotReady"));
}

static const char *owner_of(const json_t *meta)
{
        const json_t *owners = json_object_get(meta, "ownerReferences");

        for (size_t i = 0; i < json_array_size(owners); i++)
                if (json_get_flag(json_array_get(owners, i), "controller"))
                        return json_get_text(json_array_get(owners, i), "uid");
        return "";
}

static int64_t creation_ms(const json_t *meta)
{
        int64_t ms;

        return parse_timestamp(json_get_text(meta, "creationTimestamp"), &ms) < 0 ? 0 : ms;
}

/* Kubernetes keeps retrying after these, although they rarely pass without a change. */
static void note_stuck(const json_t *state, struct pod *p)
{
        static const char *const reasons[] = {"CrashLoopBackOff",     "ImagePullBackOff",
                                              "InvalidImageName",     "CreateContainerConfigError",
                                              "CreateContainerError", "RunContainerError",
                                              "ErrImageNeverPull",    "Unschedulable"};

        for (size_t i = 0; i < ARRAY_SIZE(reasons); i++)
                if (json_has_text(state, "reason", reasons[i]))
                        (void)snprintf(p->stuck, sizeof(p->stuck), "%.40s: %.140s", reasons[i],
                                       json_get_text(state, "message"));
}

/* The last line of @log that reports an error, or else its last line. An event begins at its message. */
static void find_error(const char *log, char *out, size_t size)
{
        bool has_error = false;

        out[0] = '\0';
        while (*(log += strspn(log, "\r\n"))) {
                size_t len = strcspn(log, "\r\n");
                char line[1000];

                (void)snprintf(line, sizeof(line), "%.*s", (int)MIN(len, sizeof(line)), log);
                if (strstr(line, "error") || !has_error)
                        text_copy(out, size, strstr(line, "\"message\":") ?: line);
                has_error |= strstr(line, "error") != NULL;
                log += len;
        }
}

/* During its back-off, a container is reported either as waiting or as terminated. With
 * terminationMessagePolicy: FallbackToLogsOnError, the message is the end of its log. */
static void note_crash(const json_t *container, struct pod *p)
{
        const json_t *state = json_object_get(container, "state");
        bool backs_off = json_has_text(json_object_get(state, "waiting"), "reason", "CrashLoopBackOff");
        const json_t *end =
                json_object_get(backs_off ? json_object_get(container, "lastState") : state, "terminated");
        char error[240];

        if (json_get_int(end, "exitCode", 0) == 0)
                return;
        find_error(json_get_text(end, "message"), error, sizeof(error));
        (void)snprintf(p->stuck, sizeof(p->stuck), "container %.30s exited with status %d (%.20s): %s",
                       json_get_text(container, "name"), (int)json_get_int(end, "exitCode", 0),
                       json_get_text(end, "reason"), error[0] ? error : "see kubectl logs --previous");
        p->crashed = true;
}

static void note_stuck_containers(const json_t *statuses, struct pod *p)
{
        for (size_t i = 0; i < json_array_size(statuses) && !p->crashed; i++) {
                const json_t *container = json_array_get(statuses, i);

                note_stuck(json_object_get(json_object_get(container, "state"), "waiting"), p);
                note_crash(container, p);
                p->restarted |= json_get_int(container, "restartCount", 0) > 0;
        }
}

int pod_parse(const json_t *o, struct pod *ret)
{
        const json_t *meta = json_object_get(o, "metadata"), *spec = json_object_get(o, "spec");
        const json_t *status = json_object_get(o, "status");
        const json_t *owner = find_item(json_object_get(meta, "ownerReferences"), "kind", "StatefulSet");
        const json_t *ready = find_item(json_object_get(status, "conditions"), "type", "Ready");
        const json_t *unschedulable =
                find_item(json_object_get(status, "conditions"), "reason", "Unschedulable");
        json_int_t grace_s = MAX(json_get_int(spec, "terminationGracePeriodSeconds", 0), (json_int_t)0);
        /* Other controllers, such as OpenKruise, have StatefulSets of their own. */
        bool built_in =
                json_has_text(owner, "apiVersion", "apps/v1") && kube_is_name(json_get_text(owner, "name"));

        if (!kube_is_name(json_get_text(meta, "name")) || !kube_is_name(json_get_text(meta, "uid")))
                return -EBADMSG;
        *ret = (struct pod){
                .name = json_get_text(meta, "name"),
                .namespace = json_get_text(meta, "namespace"),
                .uid = json_get_text(meta, "uid"),
                .hostname = json_get_text(spec, "hostname"),
                .subdomain = json_get_text(spec, "subdomain"),
                .address = json_get_text(status, "podIP"),
                .node = kube_is_name(json_get_text(spec, "nodeName")) ? json_get_text(spec, "nodeName") : "",
                .statefulset = built_in ? json_get_text(owner, "name") : "",
                .owner = owner_of(meta),
                .revision = json_get_text(json_object_get(meta, "labels"), "controller-revision-hash"),
                .started = json_has_text(status, "phase", "Running"),
                .finished = has_finished(status),
                .unschedulable = unschedulable != NULL,
                .tainted =
                        find_item(json_object_get(status, "conditions"), "reason", "DeletionByTaintManager"),
                .labels = json_object_get(meta, "labels"),
                .grace_ms = MIN(grace_s, (json_int_t)GRACE_MAX_S) * 1000,
                .created_ms = creation_ms(meta),
                .terminating = json_get_text(meta, "deletionTimestamp")[0],
                .running = is_running(status),
                .ready = json_has_text(ready, "status", "True"),
                .overridden = strcmp(json_get_text(json_object_get(meta, "annotations"), POD_OVERRIDE),
                                     "true") == 0,
        };
        ret->may_serve = ret->ready || is_unready_beside_kafka(status, ready);
        /* A native sidecar is an init container, and the broker waits behind it. */
        note_stuck_containers(json_object_get(status, "initContainerStatuses"), ret);
        note_stuck_containers(json_object_get(status, "containerStatuses"), ret);
        note_stuck(unschedulable, ret);
        return 0;
}

bool statefulset_is_removed(const json_t *o)
{
        const json_t *replicas = json_object_get(json_object_get(o, "spec"), "replicas");

        return json_get_text(json_object_get(o, "metadata"), "deletionTimestamp")[0] ||
               (json_is_integer(replicas) && json_integer_value(replicas) == 0);
}

struct ordinals statefulset_ordinals(const json_t *o)
{
        const json_t *spec = json_object_get(o, "spec");
        const int64_t limit = INT32_MAX / 2;
        int64_t first = json_get_int(json_object_get(spec, "ordinals"), "start", 0);
        int64_t replicas = json_get_int(spec, "replicas", 0); /* a Scale omits 0 */

        first = MIN(MAX(first, INT64_C(0)), limit);
        replicas = MIN(MAX(replicas, INT64_C(0)), limit);
        return (struct ordinals){(int32_t)first, (int32_t)(first + replicas)};
}

static bool meets(const json_t *labels, const json_t *requirement)
{
        const json_t *label = json_object_get(labels, json_get_text(requirement, "key"));
        const json_t *values = json_object_get(requirement, "values");
        const char *op = json_get_text(requirement, "operator");
        bool listed = false;

        for (size_t i = 0; i < json_array_size(values); i++)
                listed |= json_equal(json_array_get(values, i), label);
        if (strcmp(op, "In") == 0 || strcmp(op, "NotIn") == 0)
                return listed == (strcmp(op, "In") == 0);
        return strcmp(op, label ? "Exists" : "DoesNotExist") == 0;
}

/* An empty selector matches every pod, and a missing one matches none. */
static bool selects(const json_t *selector, const json_t *labels)
{
        const json_t *requirements = json_object_get(selector, "matchExpressions");
        json_t *wanted = json_object_get(selector, "matchLabels");
        bool all = json_is_object(selector);

        for (void *it = json_object_iter(wanted); it; it = json_object_iter_next(wanted, it))
                all &= json_equal(json_object_iter_value(it),
                                  json_object_get(labels, json_object_iter_key(it)));
        for (size_t i = 0; i < json_array_size(requirements); i++)
                all &= meets(labels, json_array_get(requirements, i));
        return all;
}

static bool budget_allows(const struct pod *p, const json_t *spec, const json_t *status)
{
        json_int_t desired = json_get_int(status, "desiredHealthy", 0);

        if (json_get_int(status, "disruptionsAllowed", 0) > 0)
                return true;
        /* An unready pod counts as disrupted already, so it may go without using up the budget. */
        return !p->ready && (json_has_text(spec, "unhealthyPodEvictionPolicy", "AlwaysAllow") ||
                             (desired > 0 && json_get_int(status, "currentHealthy", 0) >= desired));
}

bool pod_budgets_forbid(const struct pod *p, const json_t *list, struct reason *why)
{
        const json_t *items = json_object_get(list, "items");
        const char *first = NULL;
        bool allowed = true;

        for (size_t i = 0; i < json_array_size(items); i++) {
                const json_t *budget = json_array_get(items, i), *spec = json_object_get(budget, "spec");
                const char *name = json_get_text(json_object_get(budget, "metadata"), "name");

                if (!selects(json_object_get(spec, "selector"), p->labels))
                        continue;
                if (first) {
                        reason_format(why,
                                      "Kubernetes cannot evict a pod with two disruption budgets; delete "
                                      "%.253s or %.253s",
                                      first, name);
                        return true;
                }
                first = name;
                allowed = budget_allows(p, spec, json_object_get(budget, "status"));
        }
        if (!allowed)
                reason_format(why, "disruption budget %s allows no eviction now", first);
        return !allowed;
}

/* --- node IDs --- */

struct name_rule {
        char suffix[64];
        int32_t offset;
};

/* Returns 1 and advances *@list, 0 at its end, or -EINVAL. */
static int next_rule(const char **list, struct name_rule *ret)
{
        const char *item = *list + strspn(*list, ", ");
        size_t len = strcspn(item, ", "), suffix = strcspn(item, "=");
        char digits[12];

        if (len == 0)
                return 0;
        if (suffix == 0 || suffix >= MIN(len, sizeof(ret->suffix)) || len - suffix > sizeof(digits))
                return -EINVAL;
        (void)snprintf(ret->suffix, sizeof(ret->suffix), "%.*s", (int)suffix, item);
        (void)snprintf(digits, sizeof(digits), "%.*s", (int)(len - suffix - 1), item + suffix + 1);
        *list = item + len;
        if (strcmp(ret->suffix, "*") != 0 && !kube_is_name(ret->suffix))
                return -EINVAL;
        return parse_int32(digits, 0, INT32_MAX, &ret->offset) < 0 ? -EINVAL : 1;
}

bool id_names_are_valid(const char *names)
{
        struct name_rule rule;
        int r;

        do
                r = next_rule(&names, &rule);
        while (r > 0);
        return r == 0;
}

/* Only whole words count, so "broker" does not match "mybroker-0". */
static bool ends_in(const char *name, size_t len, const char *suffix)
{
        size_t n = strlen(suffix);

        return n <= len && memcmp(name + len - n, suffix, n) == 0 && (n == len || name[len - n - 1] == '-');
}

int32_t pod_ordinal(const char *name)
{
        const char *dash = strrchr(name, '-');
        int32_t ordinal;

        return dash && parse_int32(dash + 1, 0, INT32_MAX, &ordinal) == 0 ? ordinal : -1;
}

static int32_t id_by_name(const char *name, const char *names)
{
        const char *dash = strrchr(name, '-');
        const int32_t ordinal = pod_ordinal(name);
        struct name_rule rule;

        while (ordinal >= 0 && next_rule(&names, &rule) > 0)
                if (strcmp(rule.suffix, "*") == 0 || ends_in(name, (size_t)(dash - name), rule.suffix))
                        return ordinal <= INT32_MAX - rule.offset ? ordinal + rule.offset : -1;
        return -1;
}

static bool starts_with_label(const char *host, const char *label)
{
        size_t len = strlen(label);

        return len > 0 && strncmp(host, label, len) == 0 && (host[len] == '\0' || host[len] == '.');
}

/* A pod's DNS name is POD.SERVICE.NAMESPACE, optionally followed by .svc and the cluster's domain. */
static bool is_pod_host(const struct pod *p, const char *host, char namespace[64])
{
        char service[64], zone[64];
        int n = sscanf(host, "%*[^.].%63[^.].%63[^.].%63[^.]", service, namespace, zone);

        if (n == 3)
                return strcmp(zone, "svc") == 0;
        return n == 2 && strcmp(service, p->subdomain) == 0 && strcmp(namespace, "svc") != 0;
}

bool pod_is_foreign_host(const struct pod *p, const char *host)
{
        char namespace[64];

        return is_pod_host(p, host, namespace) && p->namespace[0] && strcmp(namespace, p->namespace) != 0;
}

bool pod_is_at(const struct pod *p, const char *host)
{
        bool has_name = starts_with_label(host, p->name) || starts_with_label(host, p->hostname);

        return (has_name && !pod_is_foreign_host(p, host)) ||
               (p->address[0] && strcmp(p->address, host) == 0);
}

/* Pods on the host's network can share an address. If one of their nodes is @expected, the methods agree. */
static int32_t id_by_host(const struct pod *p, const struct cluster_doc *c, int32_t expected,
                          int *ret_matches)
{
        int32_t id = -1;

        *ret_matches = 0;
        for (const struct doc_member *m = c->brokers.items; m < c->brokers.items + c->brokers.n; m++) {
                if (!pod_is_at(p, m->host))
                        continue;
                ++*ret_matches;
                if (id < 0 || m->id == expected)
                        id = m->id;
        }
        return id;
}

static void find_disagreement(struct mapping *m)
{
        for (enum id_method a = 0; a < N_ID_METHODS; a++)
                for (enum id_method b = a + 1; b < N_ID_METHODS; b++)
                        if (m->by[a] >= 0 && m->by[b] >= 0 && m->by[a] != m->by[b])
                                reason_format(&m->why,
                                              "it is node %" PRId32 " by its %s, but node %" PRId32
                                              " by its %s",
                                              m->by[a], id_method_names[a], m->by[b], id_method_names[b]);
}

static void locate(const struct pod *p, const struct cluster_doc *c, struct mapping *m)
{
        const struct doc_member *found = NULL;
        char namespace[64];

        for (size_t i = 0; i < c->brokers.n; i++)
                if (c->brokers.items[i].id == m->node)
                        found = &c->brokers.items[i];
        /* The bootstrap address of another cluster would let the gate judge the wrong brokers. */
        if (found && is_pod_host(p, found->host, namespace) && !pod_is_at(p, found->host)) {
                reason_format(&m->why, "node %" PRId32 " runs in another %s, at %s", m->node,
                              pod_is_foreign_host(p, found->host) ? "namespace" : "pod", found->host);
                m->result = MAPPING_CONFLICT;
                m->node = -1;
        } else if (found) {
                m->result = MAPPING_ONLINE;
                m->member = found;
        } else if (ids_contain(c->down.items, (int32_t)c->down.n, m->node)) {
                m->result = MAPPING_OFFLINE;
        } else {
                reason_format(&m->why, "it would be node %" PRId32 ", which Kafka does not know", m->node);
                m->result = MAPPING_STRANGER;
        }
}

void pod_map(const struct pod *p, const struct id_rules *rules, const struct cluster_doc *c,
             struct mapping *ret)
{
        const char *label = json_string_value(json_object_get(p->labels, rules->label));
        int32_t expected;
        int hosts;

        *ret = (struct mapping){.result = MAPPING_CONFLICT, .node = -1, .by = {-1, -1, -1}};
        if (label && parse_int32(label, 0, INT32_MAX, &ret->by[ID_BY_LABEL]) < 0)
                reason_format(&ret->why, "its label %s is not a node ID", rules->label);
        ret->by[ID_BY_NAME] = id_by_name(p->name, rules->names);
        expected = ret->by[ID_BY_LABEL] >= 0 ? ret->by[ID_BY_LABEL] : ret->by[ID_BY_NAME];
        ret->by[ID_BY_HOST] = id_by_host(p, c, expected, &hosts);
        if (hosts > 1 && expected < 0)
                reason_format(&ret->why, "%d nodes advertise its host", hosts);
        /* A guess could stop one node while the gate has checked another. */
        find_disagreement(ret);
        if (ret->why.text[0])
                return;
        ret->node = MAX(expected, ret->by[ID_BY_HOST]);
        if (ret->node >= 0) {
                locate(p, c, ret);
                return;
        }
        ret->result = MAPPING_NONE;
        reason_format(&ret->why,
                      "no online node advertises its name or address, and no ID label or name rule applies");
}

/* --- drain IDs --- */

/* FNV-1a, because the name may not fit. */
static void digest_node(const struct pod *p, char out[17])
{
        uint64_t hash = UINT64_C(14695981039346656037);

        for (const char *c = p->node; *c; c++)
                hash = (hash ^ (unsigned char)*c) * UINT64_C(1099511628211);
        (void)snprintf(out, 17, "%016" PRIx64, hash);
}

bool pod_shares_node(const struct pod *p, const struct pod_ref *other)
{
        char digest[sizeof(other->node)];

        digest_node(p, digest);
        return p->node[0] && strcmp(digest, other->node) == 0;
}

void pod_drain_id(const struct pod *p, const char *nonce, char out[DRAIN_TEXT_MAX])
{
        struct pod_ref ref;

        digest_node(p, ref.node);
        if (snprintf(out, DRAIN_TEXT_MAX, "%s/%s/%.8s/%s", p->name, p->uid, nonce, ref.node) >=
            DRAIN_TEXT_MAX)
                out[0] = '\0';
}

bool pod_of_drain(const char *drain_id, struct pod_ref *ret)
{
        return sscanf(drain_id, "%255[^/]/%255[^/]/%*[^/]/%16s", ret->name, ret->uid, ret->node) == 3 &&
               kube_is_name(ret->name) && kube_is_name(ret->uid);
}

/* After a forced deletion the old process can outlive its pod object, so the new pod must also be ready. */
bool pods_replace(const json_t *list, const struct pod_ref *old)
{
        const json_t *items = json_object_get(list, "items");
        bool any_ready = false;

        for (size_t i = 0; i < json_array_size(items); i++) {
                struct pod p;

                if (pod_parse(json_array_get(items, i), &p) < 0 || strcmp(p.uid, old->uid) == 0)
                        return false;
                any_ready |= p.ready;
        }
        return any_ready;
}
