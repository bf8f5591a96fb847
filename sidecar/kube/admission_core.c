#include "kube/admission_core.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "driver/check_facts_core.h"
#include "kube/ordinal_core.h"
#include "stop/outcome_core.h"

#define LATE           "Kafka has given no verdict within 10 s"
#define EXPIRED_ADVICE "; Kafka loads a renewed one only when it restarts, so then let one pod go at a time"
#define TURN_MS        15000 /* outlasts an admission, so the next one sees this pod terminate */

#define conclude(a, outcome_, ...) (reason_format(&(a)->why, __VA_ARGS__), answer((a), (outcome_)))

static bool only_observes(const struct admission *a)
{
        return a->policy.warn_only || a->review.dry_run || a->policy.follows;
}

static bool has_lasted(const struct admission *a, int64_t since_ms)
{
        return a->policy.now_ms - since_ms >= a->policy.limits->budgets.silent_ms;
}

static struct pod_wait *wait_of(const struct admission *a)
{
        return a->pod_json ? waits_find(a->policy.waits, a->pod.uid) : NULL;
}

static enum admission_action answer(struct admission *a, enum admission_outcome outcome)
{
        const char *force =
                caller_force(&a->review, a->pod_json ? a->pod.grace_ms / 1000 : a->review.pod_grace_s,
                             wait_of(a), a->policy.now_ms);

        /* A forced deletion takes the slot if it can, but does not wait for it. */
        if (outcome == ADMISSION_WAITS && force) {
                const struct reason obstacle = a->why;

                reason_format(&a->why, "%s; %.600s", force, obstacle.text);
                outcome = ADMISSION_UNGUARDED;
        }
        a->outcome = outcome == ADMISSION_WAITS && only_observes(a) ? ADMISSION_WARNED : outcome;
        return ADMISSION_ANSWER;
}

static bool is_probe(const struct admission *a)
{
        return a->review.eviction && a->review.dry_run && strcmp(a->review.pod, a->policy.probe_pod) == 0;
}

enum admission_action admission_begin(struct admission *a)
{
        const struct gate_review *r = &a->review;

        a->node = -1;
        if (a->policy.statefulset)
                return ordinal_begin(a);
        if ((!r->eviction && !r->deletion) || strcmp(r->namespace, a->policy.namespace) != 0 ||
            !kube_is_name(r->pod) || is_probe(a))
                return answer(a, ADMISSION_FOREIGN);
        if (caller_cleans_up(r))
                return conclude(a, ADMISSION_EXEMPT, "Kubernetes is removing the pod's namespace or owner");
        return ADMISSION_READ_POD;
}

enum admission_action admission_on_pods(struct admission *a, const json_t *list)
{
        const json_t *items = json_object_get(list, "items");
        const struct pod *p = &a->pod;

        assert(!a->pod_json);
        if (json_is_array(items) && json_array_size(items) == 0)
                return a->review.eviction && !a->policy.warn_only ? ADMISSION_READ_GATE
                                                                  : answer(a, ADMISSION_FOREIGN);
        if (pod_parse(json_array_get(items, 0), &a->pod) < 0 || strcmp(p->name, a->review.pod) != 0)
                return admission_on_failure(a, "the API server returned an invalid pod", false);
        a->pod_json = json_incref(json_array_get(items, 0));
        /* The API server will reject the request, so it must not take the slot. */
        if (a->review.pod_uid[0] && strcmp(a->review.pod_uid, p->uid) != 0)
                return conclude(a, ADMISSION_EXEMPT, "the request is for an earlier pod of this name");
        if (p->terminating || !p->running)
                return conclude(a, ADMISSION_EXEMPT, "the pod is %s",
                                p->terminating ? "terminating" : "not running");
        if (p->overridden)
                return conclude(a, ADMISSION_UNGUARDED, "the pod has the annotation " POD_OVERRIDE);
        return ADMISSION_READ_PEERS;
}

enum admission_action admission_on_gate(struct admission *a, const json_t *list)
{
        json_t *item = json_array_get(json_object_get(list, "items"), 0);

        assert(!a->pod_json);
        if (pod_parse(item, &a->pod) < 0 || !a->pod.ready || a->pod.terminating || a->pod.overridden)
                return answer(a, ADMISSION_FOREIGN);
        a->pod_json = json_incref(item);
        a->is_gate = true;
        return ADMISSION_READ_PEERS;
}

/* Whether another pod's eviction delays the drain of this pod's node, or may be about to. */
static bool shares_drain(const struct admission *a)
{
        const struct pod_wait *wait = wait_of(a);
        bool drain_is_new = !wait || !has_lasted(a, wait->since_ms);

        return drain_is_new || waits_drain_node(a->policy.waits, a->pod.node, a->pod.uid, a->policy.now_ms);
}

/* Without a replica, Kafka's evictions fail, and on a cluster's only node no other replica can start. Unlike
 * a disruption budget, this holds the gate's pod only while one of Kafka's delays the same drain. */
static enum admission_action judge_gate(struct admission *a)
{
        const char *neighbour = peers_find_neighbour(&a->peers);

        if (neighbour && shares_drain(a))
                return conclude(a, ADMISSION_WAITS, "the gate leaves this node after pod %s", neighbour);
        return answer(a, ADMISSION_FOREIGN);
}

enum admission_action admission_on_peers(struct admission *a, const json_t *page)
{
        const json_t *items = json_object_get(page, "items");

        assert(a->pod_json);
        /* Kafka's verdict decides then, with a warning. */
        a->peers_unknown = !json_is_array(items);
        if (peers_add(&a->peers, &a->pod, items) < 0)
                return admission_defer(a, "out of memory");
        json_decref(a->next_page);
        a->next_page = json_incref(json_object_get(json_object_get(page, "metadata"), "continue"));
        if (json_string_length(a->next_page) > 0)
                return ADMISSION_READ_PEERS;
        if (a->is_gate)
                return judge_gate(a);
        if (a->review.deletion)
                return a->pod.statefulset[0] ? ADMISSION_READ_OWNER : ADMISSION_READ_CLUSTER;
        return only_observes(a) && !a->policy.follows ? ADMISSION_READ_CLUSTER : ADMISSION_READ_BUDGETS;
}

/* No replacement will come, so the remaining pods would wait forever. */
enum admission_action admission_on_owner(struct admission *a, const json_t *o, bool deleted)
{
        if (deleted || statefulset_is_removed(o))
                return conclude(a, ADMISSION_EXEMPT, "StatefulSet %s is deleted or scaled to 0",
                                a->pod.statefulset);
        return ADMISSION_READ_CLUSTER;
}

/* The API server applies budgets after webhooks. A pod that it is going to reject must not take or renew the
 * slot, or it would keep the slot from the one pod that may go. */
enum admission_action admission_on_budgets(struct admission *a, const json_t *list)
{
        a->held_by_budget = pod_budgets_forbid(&a->pod, list, &a->why);
        return a->held_by_budget ? answer(a, ADMISSION_WAITS) : ADMISSION_READ_CLUSTER;
}

static enum admission_action reject_with_hint(struct admission *a, const char *problem, const char *detail)
{
        return conclude(a, ADMISSION_WAITS, "%s: %.500s; run stepdown doctor in the gate's pod", problem,
                        detail);
}

/* Without a verdict from Kafka, readiness is the only sign that tells a repair from a disruption. */
static enum admission_action reject_if_ready(struct admission *a, const char *problem, const char *detail)
{
        if (a->pod_json && !a->pod.may_serve)
                return conclude(a, ADMISSION_EXEMPT, "the pod is not ready, and %s: %.500s", problem, detail);
        return reject_with_hint(a, problem, detail);
}

/* Kafka works, and the gate's settings are at fault. An unready pod may be in sync, and needs no repair for
 * that. */
static enum admission_action reject_as_denied(struct admission *a, const char *why)
{
        return reject_with_hint(a, "the stop cannot be checked", why);
}

static void observe(struct admission *a, struct exit_observation seen)
{
        struct pod_wait *wait = wait_of(a);

        if (!wait)
                return;
        a->evidence_before = wait->watch.evidence;
        exit_note(&wait->watch, &seen, a->policy.now_ms);
        a->evidence_after = wait->watch.evidence;
        wait->judged_ms = a->policy.now_ms;
}

/* Kafka gives no ruling. @seen: the last observation. */
static enum admission_action judge_outage(struct admission *a, struct exit_observation seen, const char *why,
                                          bool give_up)
{
        const struct pod_wait *wait = wait_of(a);
        const struct exit_watch first = {.last = seen};
        const struct exit_watch *watch = wait ? &wait->watch : &first;
        const struct wait_limits *l = a->policy.limits;
        const struct exit_terms terms = {.budgets = l ? l->budgets : (struct wait_budgets){0},
                                         .only_dead = l && l->exits == WAIT_EXITS_DEAD,
                                         .is_gate = true,
                                         .restarts = true};
        enum exit_finding finding = exit_judge(watch, &terms, a->policy.now_ms);
        struct reason closed, both;

        if (finding == FINDING_OPEN) {
                a->gap = stop_outcome_of(&(struct stop_evidence){.ending = ENDING_UNKNOWN}).gap;
                a->exit = seen.exit;
                return conclude(a, ADMISSION_CLEARED, "waiting protects no client: %s", exit_text(a->exit));
        }
        if (finding == FINDING_TOO_EARLY && a->pod.may_serve && !give_up)
                return conclude(a, ADMISSION_WAITS,
                                "%.300s, and %s; if that lasts, a retry passes in about a minute", why,
                                exit_text(seen.exit));
        exit_explain(watch, &terms, a->policy.now_ms, &closed);
        reason_format(&both, "%.200s%s%.200s", why, closed.text[0] ? "; " : "", closed.text);
        return admission_on_failure(a, closed.text[0] ? both.text : why, give_up);
}

enum admission_action admission_on_timeout(struct admission *a, bool has_failed, bool give_up)
{
        const struct pod_wait *wait = wait_of(a);

        /* A slow cluster is not an unreachable one, so only failed requests start the policy's clock or let
         * an unready pod go. */
        if (!has_failed && (!wait || wait->watch.evidence.kind == EXIT_NONE))
                return admission_defer(a, LATE);
        return judge_outage(a, wait ? wait->watch.last : (struct exit_observation){0}, LATE, give_up);
}

enum admission_action admission_on_failure(struct admission *a, const char *why, bool give_up)
{
        /* Without the pod's labels, only its name shows whether it is Kafka's, as while the gate is down. */
        if (!a->pod_json && a->review.eviction && pod_pattern_excludes(a->policy.pod_pattern, a->review.pod))
                return answer(a, ADMISSION_FOREIGN);
        if (give_up)
                return conclude(a, ADMISSION_UNGUARDED,
                                "the stop cannot be checked, and gate.failure.policy is ignore: %.500s", why);
        return reject_if_ready(a, "the stop cannot be checked", why);
}

static enum admission_action admit_offline(struct admission *a, const struct drain_reply *r)
{
        /* A broker that is still starting has acknowledged nothing, and a controller has no records. */
        if (!a->pod.may_serve || !r->has_replicas)
                return conclude(a, ADMISSION_EXEMPT, "node %" PRId32 " is offline already", a->node);
        /* A fenced leader still acknowledges acks=1 writes. Its successors lead already, so no wait can save
         * those records. */
        a->gap = GAP_RECORDS_AT_RISK;
        return conclude(a, ADMISSION_CLEARED,
                        "Kafka has fenced broker %" PRId32
                        " although its pod is ready, so records written with acks=0 or acks=1 may be lost",
                        a->node);
}

enum admission_action admission_defer(struct admission *a, const char *why)
{
        a->verdict = (struct gate_verdict){.allow = only_observes(a), .code = DRIVER_WAIT};
        text_copy(a->verdict.message, sizeof(a->verdict.message), why);
        return conclude(a, ADMISSION_WAITS, "%s", why);
}

static enum admission_action wait_for_holder(struct admission *a, const struct doc_drain *h)
{
        a->ahead.turn = (int64_t)h->broker + 1;
        return conclude(a, ADMISSION_WAITS, "node %" PRId32 " holds the drain slot (%s); %s", h->broker,
                        h->state,
                        a->policy.max_holders > 1 ? "only brokers of its rack may join it, if that is safe"
                                                  : "nodes stop one at a time");
}

/* Whether the driver might admit @m beside @holder. Kafka does not report the rack of an offline holder. */
static bool might_join(const struct admission *a, const struct cluster_doc *c, const struct doc_member *m,
                       int32_t holder)
{
        struct join_facts f = {.leaving = cluster_node_is_leaving(c, m->id),
                               .same_rack = m->rack && m->rack[0],
                               .holders = 1, /* the driver may find that the others are back */
                               .max_holders = a->policy.max_holders};

        for (size_t i = 0; f.same_rack && i < c->brokers.n; i++)
                if (c->brokers.items[i].id == holder)
                        f.same_rack = strcmp(c->brokers.items[i].rack, m->rack) == 0;
        return ruling_may_join(&f);
}

static enum admission_action take_slot(const struct admission *a)
{
        return a->previous[0] ? ADMISSION_END_PREVIOUS : ADMISSION_DRAIN;
}

static enum grant_phase phase_of(const struct admission *a, const struct doc_drain *h)
{
        return h && peers_grant_is_unused(&a->peers, h) ? grants_phase(a->policy.grants, h->id) : GRANT_FRESH;
}

/* The holder's own pod comes last, so that its retries cannot starve the others. */
static const struct doc_drain *find_revocable(const struct admission *a, const struct cluster_doc *c)
{
        for (size_t i = 0; !only_observes(a) && i < c->common.holders.n; i++) {
                const struct doc_drain *h = &c->common.holders.items[i];

                if (phase_of(a, h) >= (h->broker == a->node ? GRANT_ABANDONED : GRANT_STALE))
                        return h;
        }
        return NULL;
}

/* An eviction may be part of a node's drain. A deletion restarts only its own pod. */
static void describe_host(struct admission *a, const struct cluster_doc *c)
{
        a->host = (struct host_stop){0};
        if (!a->review.eviction)
                return;
        for (size_t i = 0; i < c->common.holders.n; i++) {
                const struct doc_drain *h = &c->common.holders.items[i];

                if (peers_holder_is_stranded(&a->peers, &a->pod, &a->policy.rules, h) &&
                    host_stop_add_neighbour(&a->host, h->broker))
                        a->host.scope = HOST_GOES_DOWN;
        }
        /* A repair and a leaving broker cannot wait for their neighbours, and a rack's brokers stop together
         * anyway. */
        if (a->host.scope == HOST_GOES_DOWN || !a->pod.may_serve || a->policy.max_holders > 1 ||
            cluster_node_is_leaving(c, a->node))
                return;
        peers_add_neighbours(&a->peers, &a->pod, &a->policy.rules, c, &a->host);
        if (a->host.n_neighbours > 0)
                a->host.scope = HOST_MAY_GO_DOWN;
}

static const struct doc_drain *find_holder_in_the_way(const struct admission *a, const struct cluster_doc *c,
                                                      const struct doc_member *online)
{
        /* An offline broker may still be a voter, which only the driver can tell. */
        if (!online || cluster_holder(c, a->node) || a->host.scope == HOST_GOES_DOWN)
                return NULL;
        for (size_t i = 0; i < c->common.holders.n; i++)
                if (!might_join(a, c, online, c->common.holders.items[i].broker))
                        return &c->common.holders.items[i];
        return NULL;
}

static enum admission_action approach_slot(struct admission *a, const struct cluster_doc *c,
                                           const struct doc_member *online)
{
        const struct doc_drain *own = cluster_holder(c, a->node), *rival = find_revocable(a, c);
        const char *stopping = peers_find_unannounced_stop(&a->peers, &a->policy.rules, c);
        struct pod_ref old;

        /* Kafka reports that node as healthy until its process exits, so this stop would look safe. */
        if (stopping && online && !cluster_node_is_leaving(c, a->node))
                return conclude(
                        a, ADMISSION_WAITS,
                        "pod %s is terminating without the drain slot; waiting until its node has stopped",
                        stopping);
        if (rival) {
                a->revoked = rival->broker;
                text_copy(a->previous, sizeof(a->previous), rival->id);
                return ADMISSION_REVOKE;
        }
        /* Another replica may be about to revoke it. */
        if (phase_of(a, own) != GRANT_FRESH)
                return admission_defer(a, "this pod was allowed to stop but did not, so others may go first; "
                                          "check what else rejects its stop");
        describe_host(a, c);
        /* The driver would say the same, but when many pods are evicted together, this saves a query each. */
        rival = find_holder_in_the_way(a, c, online);
        if (rival)
                return wait_for_holder(a, rival);
        if (only_observes(a))
                return ADMISSION_CHECK;
        /* Joining the drain of this pod's predecessor would let a replica release the slot during this stop.
         */
        if (own && pod_of_drain(own->id, &old) && strcmp(old.uid, a->pod.uid) != 0)
                text_copy(a->previous, sizeof(a->previous), own->id);
        if (online && (a->policy.single != SINGLE_IGNORE || a->host.scope == HOST_GOES_DOWN))
                return ADMISSION_CHECK;
        return take_slot(a);
}

/* The holder's pod may have begun to terminate meanwhile, so everything is read again. */
static enum admission_action start_again(struct admission *a)
{
        a->previous[0] = '\0';
        peers_done(&a->peers);
        json_decref(TAKE_PTR(a->next_page));
        return ADMISSION_READ_PEERS;
}

/* If the controller left first and could not be scheduled, that broker's stop could not be checked, and the
 * drain would never end. Returns the broker's pod, or NULL. */
static const char *find_broker_to_go_first(const struct admission *a, const struct cluster_doc *c,
                                           const struct doc_member *m)
{
        bool is_recorded = a->policy.waits && (a->policy.follows || !only_observes(a));

        if (!a->review.eviction || !is_recorded || !a->lacks_spare_voter || !member_only_votes(m))
                return NULL;
        return shares_drain(a) ? peers_find_broker_beside(&a->peers, &a->policy.rules, c) : NULL;
}

enum admission_action admission_on_cluster(struct admission *a, const struct cluster_doc *c)
{
        const char *first;
        struct mapping m;

        assert(a->pod_json);
        if (c->common.cluster_shutdown)
                return conclude(a, ADMISSION_EXEMPT, "a cluster shutdown has been declared");
        pod_map(&a->pod, &a->policy.rules, c, &m);
        a->node = m.node;
        if (c->common.freshness != DOC_CURRENT) {
                const struct exit_observation seen = pod_exit_without_controller(&m, c, a->policy.layout);

                observe(a, seen);
                return judge_outage(a, seen, "Kafka has no active controller", false);
        }
        observe(a, (struct exit_observation){0});
        a->lacks_spare_voter = member_is_voter(m.member) && cluster_count_possible_voters(c) < 3;
        /* An unready pod may still be a serving node, so a conflict is no reason to let it go. */
        if (m.result == MAPPING_CONFLICT)
                return conclude(a, ADMISSION_WAITS,
                                "the pod's node ID is ambiguous: %.300s; run stepdown doctor in the gate's "
                                "pod",
                                m.why.text);
        if (m.result == MAPPING_NONE || m.result == MAPPING_STRANGER)
                return reject_if_ready(a, "the pod's node ID is unknown", m.why.text);
        /* After a scale-down it would hold the slot until its lease expires. */
        if (m.member && m.member->replicas == 0 && m.member->roles && strcmp(m.member->roles, "broker") == 0)
                return conclude(a, ADMISSION_EXEMPT, "broker %" PRId32 " has no replicas", a->node);
        first = find_broker_to_go_first(a, c, m.member);
        if (first)
                return conclude(
                        a, ADMISSION_WAITS,
                        "the quorum cannot spare this controller, so it leaves its node after pod %s; "
                        "if only this pod is evicted, a retry passes in about a minute",
                        first);
        return approach_slot(a, c, m.member);
}

/* A reboot has to accept such a layout. The drain of a Kubernetes node can be called off instead. */
static bool outnumbers_the_rest(const struct admission *a, enum stop_gap gap)
{
        /* The neighbour's return would not make this stop any safer. */
        if (gap == GAP_TOO_FEW_VOTERS && a->lacks_spare_voter)
                return false;
        return a->host.scope == HOST_GOES_DOWN && stop_gap_concerns_cluster(gap);
}

static enum admission_action wait_for_neighbour(struct admission *a)
{
        return conclude(a, ADMISSION_WAITS,
                        "node %" PRId32 " cannot stop together with node %" PRId32
                        ", whose pod cannot be scheduled; make room for that pod, or uncordon its node",
                        a->node, a->host.neighbours[0]);
}

static enum admission_action clear(struct admission *a, enum stop_gap gap, const char *caveat)
{
        if (outnumbers_the_rest(a, gap))
                return wait_for_neighbour(a);
        a->gap = gap;
        if (gap != GAP_NONE && !caveat[0])
                caveat = stop_gap_text(gap);
        return conclude(a, ADMISSION_CLEARED, "node %" PRId32 " may stop%s%.500s", a->node,
                        caveat[0] ? ", although " : "", caveat);
}

static enum admission_action wait_for_replicas(struct admission *a, int64_t count, const char *topic,
                                               int32_t partition, const char *cause)
{
        a->ahead.left[PROGRESS_UNSAFE] = count;
        return conclude(a, ADMISSION_WAITS,
                        "without node %" PRId32 ", %" PRId64 " partition%s would be offline or below "
                        "min.insync.replicas, such as %.249s-%" PRId32 "; %.300s",
                        a->node, count, count == 1 ? "" : "s", topic, partition,
                        cause[0] ? cause : "waiting for the other replicas");
}

enum admission_action admission_on_check(struct admission *a, const struct check_doc *c)
{
        const struct stop_facts facts = check_facts(c);
        const struct ruling ruling = stop_ruling(&facts, (struct stop_policy){.single = a->policy.single});
        struct gate_verdict v;
        struct reason why;

        if (gate_single_forbids(c, a->policy.single, &v))
                return admission_defer(a, v.message);
        if (outnumbers_the_rest(a, ruling.gap))
                return wait_for_neighbour(a);
        if (!only_observes(a))
                return take_slot(a);
        if (ruling.decision == RULING_GO)
                return clear(a, gate_gap(ruling, NULL), "");
        /* The facts in a check omit the exits, which only a check with the gate's request opens. */
        if (c->ruling.decision == RULING_GO && stop_cause_is_exit(c->ruling.cause))
                return clear(a, gate_gap(c->ruling, NULL), stop_cause_text(c->ruling.cause));
        if (ruling.cause == CAUSE_SLOT_HELD && c->common.holders.n > 0)
                return wait_for_holder(a, c->common.holders.items);
        check_explain(c, ruling.cause, &why);
        /* The drain would be denied, as in admission_on_drain(). */
        if (ruling.decision == RULING_REJECT)
                return reject_as_denied(a, why.text);
        return conclude(a, ADMISSION_WAITS, "node %" PRId32 " cannot stop yet: %.500s", a->node, why.text);
}

/* Without the slot, the replicas' common store is the API server, which accepts each name only once. A stop
 * claims the present period and the next, which keeps any two a whole period apart. */
static enum admission_action claim_turn(struct admission *a)
{
        a->turn = a->policy.wall_ms / TURN_MS;
        a->last_turn = a->turn + 1;
        return ADMISSION_CLAIM_TURN;
}

enum admission_action admission_on_turn(struct admission *a, bool exists, const char *why)
{
        assert(a->turn <= a->last_turn);
        if (why)
                return conclude(a, ADMISSION_WAITS, "%s, and %.500s", stop_cause_text(CAUSE_SLOT_UNAVAILABLE),
                                exists ? "another pod has just been allowed to stop" : why);
        if (a->turn++ < a->last_turn)
                return ADMISSION_CLAIM_TURN;
        return clear(a, a->drain_gap, "");
}

enum admission_action admission_on_drain(struct admission *a, const struct controller_result *r)
{
        struct gate_verdict v;

        assert(!only_observes(a) && r->error == 0);
        if (r->reply.kind == RESPONSE_UNKNOWN_NODE)
                return admit_offline(a, &r->reply);
        if (r->reply.kind == RESPONSE_DENIED)
                return reject_as_denied(a, r->message);
        if (drain_reply_waits_for_safety(&r->reply) && r->details->n_blocked > 0)
                return wait_for_replicas(a, r->reply.blocked_total, r->details->blocked->topic,
                                         r->details->blocked->partition, r->has_cause ? r->message : "");
        if (drain_reply_waits_for_slot(&r->reply) && !r->has_cause && r->reply.slot.held)
                return wait_for_holder(
                        a, &(struct doc_drain){.broker = r->reply.slot.broker, .state = r->reply.slot.state});
        gate_decide(&(struct gate_heard){.broker = a->node, .result = r}, &v);
        a->drain_gap = v.gap;
        a->exit = v.allow ? exit_of_cause(r->reply.ruling.cause) : EXIT_NONE;
        if (v.allow && r->reply.kind == RESPONSE_OK && !r->reply.drain_id[0] &&
            stop_cause_is_exit(r->reply.ruling.cause))
                return claim_turn(a);
        return v.allow ? clear(a, v.gap, r->has_cause ? r->message : "") : admission_defer(a, v.message);
}

bool admission_is_silence(const struct admission *a, const struct controller_result *r)
{
        /* Behind a sidecar's gate, the preStop hook waits for a controller once more. */
        if (a->policy.statefulset)
                return gate_hears_no_controller(&r->reply);
        return !r->raw || r->raw->error < 0;
}

enum admission_action admission_on_reply(struct admission *a, enum admission_action action,
                                         const struct controller_result *r, bool give_up)
{
        assert(action >= ADMISSION_READ_CLUSTER);
        if (a->policy.statefulset)
                return ordinal_on_reply(a, action, r, give_up);
        if (action == ADMISSION_REVOKE)
                return r->reply.kind == RESPONSE_OK
                               ? start_again(a)
                               : admission_defer(a, "a stop that did not happen still holds the drain slot");
        if (action == ADMISSION_END_PREVIOUS)
                return r->doc ? ADMISSION_DRAIN
                              : admission_defer(a, "the node's previous stop still holds the drain slot");
        /* A broker that exits during the query is no outage of Kafka, which would exempt an unready pod just
         * when a replica is missing. The next query goes to another broker. */
        if (contact_is_lost(r->contact) && !a->has_repeated) {
                a->has_repeated = true;
                return action;
        }
        if (action == ADMISSION_DRAIN && r->error == 0)
                return admission_on_drain(a, r);
        if (action == ADMISSION_CHECK && r->reply.kind == RESPONSE_UNKNOWN_NODE)
                return admit_offline(a, &r->reply);
        if (r->reply.kind == RESPONSE_DENIED)
                return reject_as_denied(a, r->message);
        if (!r->doc && action == ADMISSION_READ_CLUSTER) {
                const struct exit_observation seen = pod_exit_without_response(
                        r->contact, &a->pod, &a->peers, &a->policy.rules, a->policy.layout);
                struct reason why;

                observe(a, seen);
                /* The gate cannot see the key store, so only the operator knows whether a restart cures this.
                 */
                reason_format(&why, "%.300s%s", r->message,
                              r->contact == CONTACT_EXPIRED ? EXPIRED_ADVICE : "");
                return judge_outage(a, seen, why.text, give_up);
        }
        if (!r->doc)
                return admission_on_failure(a, r->message, give_up);
        return action == ADMISSION_CHECK ? admission_on_check(a, &r->doc->check)
                                         : admission_on_cluster(a, &r->doc->cluster);
}

struct stop_request admission_request(const struct admission *a, int64_t lease_ms, struct stop_attempt *ret)
{
        const struct pod_wait *wait = wait_of(a);
        /* No client renews the slot while the pod terminates. */
        const struct stop_options given = {.lease_ms = lease_ms + a->pod.grace_ms,
                                           .intent = STOP_INTENT_RESTART};

        *ret = (struct stop_attempt){.is_stalled = wait && has_lasted(a, wait->progress_ms),
                                     .only_dead = a->policy.limits->exits == WAIT_EXITS_DEAD};
        return stop_plan(BY_EVICTION, &given, a->policy.limits);
}

/* The gate's own judgement finds another pod of that name, or none, or one that no longer runs. */
static bool has_gone(const struct admission *a)
{
        if (a->outcome == ADMISSION_FOREIGN)
                return !a->is_gate;
        return a->pod_json && (strcmp(a->pod.uid, a->review.pod_uid) != 0 || a->pod.terminating);
}

void admission_remember(const struct admission *a)
{
        const struct admission_policy *p = &a->policy;
        bool passes = a->outcome != ADMISSION_WAITS && a->outcome != ADMISSION_WARNED;
        struct progress seen = a->ahead;
        struct pod_wait *wait = NULL;

        if (!p->waits || a->review.dry_run || p->warn_only)
                return;
        if (p->follows && has_gone(a))
                waits_remove(p->waits, a->review.pod_uid);
        else if (p->follows)
                wait = waits_find(p->waits, a->review.pod_uid);
        else if (a->pod_json && passes)
                waits_remove(p->waits, a->pod.uid);
        else if (a->pod_json)
                wait = waits_note_rejection(p->waits, &a->review, &a->pod, caller_of(&a->review, &a->pod),
                                            p->now_ms);
        forecast_add_progress(&a->forecast, &seen);
        if (wait)
                pod_wait_note_verdict(wait, passes, &seen, p->now_ms);
}

/* The API server applies a budget after the gate, and skips the gate for the deletion of an annotated pod. */
static void add_way_out(const struct admission *a, struct gate_verdict *v)
{
        const char *namespace = a->review.namespace, *pod = a->review.pod;
        size_t len = strlen(v->message);

        if (a->held_by_budget)
                (void)snprintf(v->message + len, sizeof(v->message) - len,
                               "; to stop it despite the budget, run kubectl -n %s delete pod %s", namespace,
                               pod);
        else
                (void)snprintf(v->message + len, sizeof(v->message) - len,
                               "; to stop it unchecked, run kubectl -n %s annotate pod %s " POD_OVERRIDE
                               "=true%s",
                               namespace, pod, a->pod_json ? "" : ", and delete it");
}

void admission_verdict(const struct admission *a, struct gate_verdict *ret)
{
        struct reason text = {""};

        if (a->policy.statefulset) {
                *ret = a->verdict;
                gate_add_forecast(ret, a->forecast);
                return;
        }
        *ret = (struct gate_verdict){.allow = a->outcome != ADMISSION_WAITS && !is_probe(a),
                                     .code = DRIVER_WAIT};
        if (is_probe(a))
                reason_format(&text, ADMISSION_PROBE_MESSAGE);
        else if (a->outcome == ADMISSION_WAITS)
                text = a->why;
        else if (a->gap != GAP_NONE)
                reason_format(&text, GATE_UNPROTECTED "%.700s", a->why.text);
        else if (a->outcome == ADMISSION_CLEARED && a->peers_unknown)
                reason_format(&text, "Kafka allows this stop, but the API server did not tell whether "
                                     "another pod is terminating");
        else if (a->outcome == ADMISSION_WARNED || a->outcome == ADMISSION_UNGUARDED)
                reason_format(&text, "%s: %.700s",
                              a->outcome == ADMISSION_WARNED ? "Stepdown would reject this"
                                                             : "Stepdown did not check this",
                              a->why.text);
        text_copy(ret->message, sizeof(ret->message), text.text);
        if (a->outcome != ADMISSION_WAITS)
                return;
        gate_add_forecast(ret, a->forecast);
        add_way_out(a, ret);
        if (a->pod_json)
                ret->retry_after_s = caller_retry_after_s(caller_of(&a->review, &a->pod));
}

const char *admission_outcome_name(enum admission_outcome outcome)
{
        static const char *const names[N_ADMISSION_OUTCOMES] = {"foreign",  "exempt", "cleared",
                                                                "rejected", "warned", "unguarded"};

        return names[outcome];
}

void admission_done(struct admission *a)
{
        json_decref(TAKE_PTR(a->pod_json));
        json_decref(TAKE_PTR(a->next_page));
        peers_done(&a->peers);
}
