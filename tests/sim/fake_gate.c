#include "fake_gate.h"

#include <assert.h>
#include <string.h>

static struct waits waits;
static json_t *pod_objects[FAKE_GATE_PODS + 1][2]; /* by readiness */

struct description {
        struct doc_member members[FAKE_GATE_PODS];
        int32_t down[FAKE_GATE_PODS];
        struct document document;
};

void fake_gate_restart(void)
{
        waits.n = 0;
}

static json_t *pod_object(const struct fake_gate *g, int32_t id)
{
        bool is_ready = g->pods[id].is_ready;
        json_t **pod = &pod_objects[id][is_ready];
        char name[16];

        (void)snprintf(name, sizeof(name), "kafka-%d", id);
        if (!*pod)
                *pod = json_pack("{s:{s:s, s:s}, s:{s:s}, s:{s:[{s:s, s:s}], s:[{s:{s:{}}}]}}", "metadata",
                                 "name", name, "uid", name, "spec", "nodeName", name, "status", "conditions",
                                 "type", "Ready", "status", is_ready ? "True" : "False", "containerStatuses",
                                 "state", "running");
        return *pod;
}

static json_t *list_pods(const struct fake_gate *g, int32_t first, int32_t last)
{
        json_t *items = json_array();

        for (int32_t id = first; id <= last; id++)
                (void)json_array_append(items, pod_object(g, id));
        return json_pack("{s:o}", "items", items);
}

/* As kafka_report_cluster(). Without a controller, no broker reports the voters. */
static void describe(const struct fake_gate *g, bool as_when_healthy, struct description *d)
{
        bool has_controller = as_when_healthy || g->has_controller;
        struct cluster_doc *c = &d->document.cluster;

        *c = (struct cluster_doc){.common.freshness = has_controller ? DOC_CURRENT : DOC_NO_CONTROLLER,
                                  .brokers.items = d->members,
                                  .down.items = d->down};
        for (int32_t id = 1; id <= g->n_pods; id++) {
                const struct fake_pod *p = &g->pods[id];
                bool votes = p->votes && has_controller;
                const char *roles = p->is_broker ? "broker,controller" : "controller";

                if (!p->is_broker && !votes)
                        continue;
                if (!as_when_healthy && !p->is_listed) {
                        d->down[c->down.n++] = id;
                        continue;
                }
                d->members[c->brokers.n++] =
                        (struct doc_member){.id = id,
                                            .host = "",
                                            .rack = "",
                                            .roles = votes ? roles : "broker",
                                            .replicas = p->is_broker,
                                            .unresponsive = !as_when_healthy && !p->responds};
        }
}

static enum admission_action read_cluster(const struct fake_gate *g, struct admission *a)
{
        struct controller_result result = {.error = -EIO, .contact = g->contact, .message = "it has failed"};
        struct description now;

        if (g->contact == CONTACT_RESPONDS) {
                describe(g, false, &now);
                result = (struct controller_result){.contact = g->contact, .doc = &now.document};
        }
        return admission_on_reply(a, ADMISSION_READ_CLUSTER, &result, false);
}

static enum admission_action drain(const struct fake_gate *g, struct admission *a)
{
        static const struct drain_details details;
        struct stop_attempt attempt;
        const struct stop_request ask = admission_request(a, 0, &attempt);
        const struct drain_event ev = g->drain(a->node, &ask, &attempt);
        const struct controller_result result = {.error = ev.reply.kind == RESPONSE_NONE ? -EIO : 0,
                                                 .message = "",
                                                 .reply = ev.reply,
                                                 .details = &details};

        a->ahead = ev.ahead;
        return admission_on_reply(a, ADMISSION_DRAIN, &result, false);
}

static enum admission_action perform(struct fake_gate *g, struct admission *a, int32_t id,
                                     enum admission_action action)
{
        json_auto_t *pods = NULL;

        switch (action) {
        case ADMISSION_READ_POD:
                pods = list_pods(g, id, id);
                return admission_on_pods(a, pods);
        case ADMISSION_READ_PEERS:
                pods = list_pods(g, 1, g->n_pods);
                return admission_on_peers(a, pods);
        case ADMISSION_READ_BUDGETS:
                return admission_on_budgets(a, NULL);
        case ADMISSION_READ_CLUSTER:
                return read_cluster(g, a);
        case ADMISSION_CLAIM_TURN:
                if (a->turn <= g->claimed_turn)
                        return admission_on_turn(a, true, "the Event exists");
                g->claimed_turn = a->turn;
                return admission_on_turn(a, false, NULL);
        default:
                assert(action == ADMISSION_DRAIN);
                return drain(g, a);
        }
}

struct fake_decision fake_gate_evict(struct fake_gate *g, int32_t id, int64_t now_ms)
{
        struct description layout;
        struct admission a = {.review = {.namespace = "kafka", .user = "admin", .eviction = true},
                              .policy = {.namespace = "kafka",
                                         .probe_pod = "",
                                         .rules = {"", "kafka=0"},
                                         .layout = g->is_new ? NULL : &layout.document.cluster,
                                         .waits = &waits,
                                         .limits = &g->limits,
                                         .began_ms = now_ms + 1,
                                         .now_ms = now_ms + 1,
                                         .wall_ms = now_ms + 100000,
                                         .max_holders = 1}};
        struct fake_decision decision;

        describe(g, true, &layout);
        (void)snprintf(a.review.pod, sizeof(a.review.pod), "kafka-%d", id);
        for (enum admission_action next = admission_begin(&a); next != ADMISSION_ANSWER;)
                next = perform(g, &a, id, next);
        admission_remember(&a);
        decision = (struct fake_decision){
                .is_allowed = a.outcome != ADMISSION_WAITS, .gap = a.gap, .exit = a.exit};
        if (a.outcome == ADMISSION_EXEMPT && strstr(a.why.text, "not ready"))
                decision.gap = GAP_UNCHECKED;
        admission_done(&a);
        return decision;
}
