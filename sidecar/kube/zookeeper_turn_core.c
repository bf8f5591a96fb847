#include "kube/zookeeper_turn_core.h"

#include <assert.h>
#include <stdlib.h>

#include "base/json_get.h"
#include "base/text.h"
#include "drain/drain_status.h"
#include "io/timestamp.h"
#include "kube/fate_core.h"

#define SERVERS           3
#define TOO_MANY_REQUESTS 429

static void allow(struct zookeeper_turn *t, const char *warning)
{
        t->step = TURN_RESPOND;
        t->verdict = (struct gate_verdict){.allow = true};
        text_copy(t->verdict.message, sizeof(t->verdict.message), warning);
}

static void reject(struct zookeeper_turn *t, const char *why)
{
        t->step = TURN_RESPOND;
        t->verdict = (struct gate_verdict){.code = TOO_MANY_REQUESTS};
        (void)snprintf(t->verdict.message, sizeof(t->verdict.message),
                       "%.800s; to stop it anyway, run `kubectl -n %s delete pod %s --now`", why,
                       t->review.namespace, t->review.pod);
}

void turn_give_up(struct zookeeper_turn *t, const char *why)
{
        struct reason text;

        reason_format(&text, "cannot check whether ZooKeeper would keep its quorum: %.600s", why);
        reject(t, text.text);
}

bool turn_begin(const struct gate_review *review, const char *brokers, const char *servers,
                struct zookeeper_turn *ret)
{
        const size_t namespace_len = strcspn(brokers, "/");
        char name[GATE_NAME_MAX + 16];

        (void)snprintf(name, sizeof(name), "%s-%d", servers, (int)pod_ordinal(review->pod));
        if (!(review->eviction || review->deletion) || !kube_is_name(servers) ||
            strcmp(name, review->pod) != 0 || strlen(review->namespace) != namespace_len ||
            strncmp(review->namespace, brokers, namespace_len) != 0 || !brokers[namespace_len])
                return false;
        *ret = (struct zookeeper_turn){.step = TURN_READ_NAMESPACE, .review = *review};
        text_copy(ret->servers, sizeof(ret->servers), servers);
        text_copy(ret->brokers, sizeof(ret->brokers), brokers + namespace_len + 1);
        return true;
}

static json_t *lease_of(const struct zookeeper_turn *t, int64_t now_ms)
{
        json_t *owners = t->set_uid[0] ? json_pack("[{s:s, s:s, s:s, s:s}]", "apiVersion", "apps/v1", "kind",
                                                   "StatefulSet", "name", t->servers, "uid", t->set_uid)
                                       : NULL;
        char now[32];

        format_time_utc(now_ms, now);
        now[strlen("2026-01-01T00:00:00.000")] = '\0'; /* a Lease's times have six decimals */
        return json_pack("{s:s, s:s, s:{s:s, s:s, s:o*}, s:{s:s, s:s+}}", "apiVersion",
                         "coordination.k8s.io/v1", "kind", "Lease", "metadata", "name", t->servers,
                         "resourceVersion", t->lease_version, "ownerReferences", owners, "spec",
                         "holderIdentity", t->uid, "renewTime", now, "000Z");
}

int turn_next_request(const struct zookeeper_turn *t, int64_t now_ms, struct turn_request *ret)
{
        const char *namespace = t->review.namespace;
        struct turn_request r = {.method = "GET"};

        assert(t->step != TURN_RESPOND);
        if (t->step == TURN_READ_NAMESPACE)
                (void)snprintf(r.path, sizeof(r.path), "/api/v1/namespaces/%s", namespace);
        else if (t->step == TURN_READ_SET)
                (void)snprintf(r.path, sizeof(r.path), "/apis/apps/v1/namespaces/%s/statefulsets/%s",
                               namespace, t->servers);
        else if (t->step == TURN_READ_SERVERS)
                (void)snprintf(r.path, sizeof(r.path),
                               "/api/v1/namespaces/%s/pods?labelSelector=app.kubernetes.io/name%%3D%s",
                               namespace, t->servers);
        else if (t->step == TURN_READ_NODE)
                (void)snprintf(r.path, sizeof(r.path), "/api/v1/nodes/%s", t->node);
        else if (t->step == TURN_READ_BROKERS)
                (void)snprintf(r.path, sizeof(r.path),
                               "/api/v1/namespaces/%s/pods?labelSelector=app.kubernetes.io/name%%3D%s"
                               "&fieldSelector=spec.nodeName%%3D%s",
                               namespace, t->brokers, t->node);
        else
                (void)snprintf(r.path, sizeof(r.path), "/apis/coordination.k8s.io/v1/namespaces/%s/leases/%s",
                               namespace, t->servers);
        if (t->step == TURN_WRITE_LEASE) {
                r.method = "PUT"; /* without a version, this can only create it */
                r.body = lease_of(t, now_ms);
                if (!r.body)
                        return -ENOMEM;
        }
        *ret = r;
        return 0;
}

static const char *metadata_text(const json_t *o, const char *key)
{
        return json_get_text(json_object_get(o, "metadata"), key);
}

static void on_owner(struct zookeeper_turn *t, const struct turn_result *r)
{
        const bool is_set = t->step == TURN_READ_SET;
        const struct fate_object object = {r->status, r->object};
        const struct fate_facts facts =
                is_set ? (struct fate_facts){.set = object} : (struct fate_facts){.namespace = object};

        /* No server would return, so a rejection would last for ever. */
        if (fate_set_ends(&facts) || (is_set && r->status == 404)) {
                allow(t, "");
                return;
        }
        if (is_set)
                text_copy(t->set_uid, sizeof(t->set_uid), metadata_text(r->object, "uid"));
        t->step = is_set ? TURN_READ_LEASE : TURN_READ_SET;
}

static void on_lease(struct zookeeper_turn *t, const json_t *lease, int64_t now_ms)
{
        const json_t *spec = json_object_get(lease, "spec");
        int64_t renewed_ms;

        text_copy(t->lease_version, sizeof(t->lease_version), metadata_text(lease, "resourceVersion"));
        /* A time from another node's clock, which may be ahead, must not hold the turn for long either. */
        if (parse_timestamp(json_get_text(spec, "renewTime"), &renewed_ms) == 0 &&
            llabs(now_ms - renewed_ms) < TURN_LEASE_MS)
                text_copy(t->holder, sizeof(t->holder), json_get_text(spec, "holderIdentity"));
        t->step = TURN_READ_SERVERS;
}

static void take_turn(struct zookeeper_turn *t)
{
        if (t->review.dry_run)
                allow(t, "");
        else
                t->step = TURN_WRITE_LEASE;
}

/* By ordinal. A pod that is missing stays zeroed. */
static void find_servers(const struct zookeeper_turn *t, const json_t *list, struct pod ret[SERVERS])
{
        const json_t *items = json_object_get(list, "items");

        for (size_t i = 0; i < json_array_size(items); i++) {
                struct pod pod;

                if (pod_parse(json_array_get(items, i), &pod) == 0 &&
                    strcmp(pod.statefulset, t->servers) == 0 &&
                    ordinals_contain((struct ordinals){0, SERVERS}, pod_ordinal(pod.name)))
                        ret[pod_ordinal(pod.name)] = pod;
        }
}

static void on_servers(struct zookeeper_turn *t, const struct turn_result *r)
{
        const int32_t own = pod_ordinal(t->review.pod);
        struct pod pods[SERVERS] = {0};
        struct reason why;

        if (!r->object) {
                turn_give_up(t, r->why);
                return;
        }
        find_servers(t, r->object, pods);
        if (own < 0 || own >= SERVERS || pods[own].terminating) {
                allow(t, "");
                return;
        }
        for (int32_t i = 0; i < SERVERS; i++) {
                const bool is_leaving =
                        pods[i].ready && (pods[i].terminating || strcmp(pods[i].uid, t->holder) == 0);

                if (i == own || (pods[i].ready && !is_leaving))
                        continue;
                /* The quorum does not count on it, and its replacement may be the repair. */
                if (!pods[own].ready) {
                        allow(t, "");
                        return;
                }
                reason_format(&why,
                              "%s-%d is %s, so ZooKeeper would lose its quorum: retry when that pod is ready",
                              t->servers, (int)i, is_leaving ? "stopping" : "not ready");
                reject(t, why.text);
                return;
        }
        text_copy(t->uid, sizeof(t->uid), pods[own].uid);
        text_copy(t->node, sizeof(t->node), pods[own].node);
        if (t->review.eviction && !t->review.dry_run && t->node[0])
                t->step = TURN_READ_NODE;
        else
                take_turn(t);
}

static void on_node(struct zookeeper_turn *t, const json_t *node)
{
        /* An eviction from any other node need not be followed by that of its broker. */
        if (json_get_flag(json_object_get(node, "spec"), "unschedulable"))
                t->step = TURN_READ_BROKERS;
        else
                take_turn(t);
}

static void on_brokers(struct zookeeper_turn *t, const json_t *list)
{
        const json_t *items = json_object_get(list, "items");

        for (size_t i = 0; i < json_array_size(items); i++) {
                struct reason why;
                struct pod pod;

                if (pod_parse(json_array_get(items, i), &pod) < 0 || pod.terminating || pod.finished ||
                    strcmp(pod.statefulset, t->brokers) != 0)
                        continue;
                reason_format(&why, "it takes its turn after the eviction of %s, the broker on its node",
                              pod.name);
                reject(t, why.text);
                return;
        }
        take_turn(t);
}

static void on_lease_written(struct zookeeper_turn *t, const struct turn_result *r)
{
        struct reason warning;

        /* Another replica has written it since it was read. 422: it has created it. */
        if (r->status == 409 || r->status == 422) {
                reject(t, "another ZooKeeper server is being stopped at the same time: retry");
                return;
        }
        /* The other two servers are ready. A Lease that nobody can write must not block every stop. */
        reason_format(&warning, "a simultaneous stop of another server would go unnoticed: %.600s", r->why);
        allow(t, r->object ? "" : warning.text);
}

void turn_on_result(struct zookeeper_turn *t, const struct turn_result *r, int64_t now_ms)
{
        assert(r->why);
        switch (t->step) {
        case TURN_READ_NAMESPACE:
        case TURN_READ_SET:
                on_owner(t, r);
                break;
        case TURN_READ_LEASE:
                on_lease(t, r->object, now_ms);
                break;
        case TURN_READ_SERVERS:
                on_servers(t, r);
                break;
        case TURN_READ_NODE:
                on_node(t, r->object);
                break;
        case TURN_READ_BROKERS:
                on_brokers(t, r->object);
                break;
        case TURN_WRITE_LEASE:
                on_lease_written(t, r);
                break;
        case TURN_RESPOND:
                assert(!"the turn has its verdict");
        }
}
