/* Seeded schedules of several sidecars that run the Kafka driver's core against fake_kafka.h, while nodes
 * crash, clients stall and lose their memory, writes are lost or late, and clocks disagree. In each of them:
 *
 *   - no two nodes have a verdict at once, apart from a broker and a controller on one host;
 *   - every verdict is true, by a definition of a safe stop that shares no code with the driver;
 *   - a cluster shutdown was declared, or every broker has requested to stay down;
 *   - once the faults end, the slot becomes free, every replica order is restored, and a stop is cleared.
 *
 * In further schedules, brokers are demoted and stop by rack. The racks are random, so they often share a
 * partition. There, no set of verdicts takes a partition below its min ISR or costs the quorum, and once the
 * faults end, a demoted broker leads only what no other can.
 *
 * Kafka does not fence a reordering. So a client may stall before it sends one, but it then checks and
 * reverts it without a further fault.
 *
 *   STEPDOWN_SIM_RUNS=N   the number of schedules
 *   STEPDOWN_SIM_SEED=N   the first seed; with STEPDOWN_SIM_RUNS=1, every action is printed */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "fake_kafka.h"

#define RUNS  100000
#define TICKS 300

/* The simulated shell removes a guard by withholding the evidence or the request that it relies on. */
enum guard {
        NO_GUARD,
        EXPECTED_OFFSET,
        NOT_BEFORE,
        SLOT_BEFORE_VIEW,
        VIEW_AFTER_GRANT,
        WRITTEN_VERDICT,
        DEPARTURE,
        RETURN_IN_SYNC,
        SAME_HOST,
        LIVE_CONTROLLER,
        SIGN_OF_LIFE,
        EACH_DEFAULT,
        QUORUM,
        PROBE,
        SAVED_ORDERS,
        REVERT,
        ONE_BROKERS_ORDERS,
        FRESH_PROGRESS,
        ALL_HOLDERS, /* from here on, in schedules with racks and demotions */
        SAVED_ORIGINALS,
        N_GUARDS
};

static const char *const guard_names[N_GUARDS] = {
        [EXPECTED_OFFSET] = "a record's expected offset",
        [NOT_BEFORE] = "a takeover's earliest append time",
        [SLOT_BEFORE_VIEW] = "reading the slot before the view",
        [VIEW_AFTER_GRANT] = "a new view after the grant",
        [WRITTEN_VERDICT] = "writing a verdict before it is reported",
        [DEPARTURE] = "a departure before the release",
        [RETURN_IN_SYNC] = "a return in sync before the release",
        [SAME_HOST] = "the same host for partners",
        [LIVE_CONTROLLER] = "an active controller",
        [SIGN_OF_LIFE] = "a new sign of life from each peer",
        [EACH_DEFAULT] = "each broker's own min.insync.replicas",
        [QUORUM] = "the quorum check",
        [PROBE] = "the broker's own count of leaders",
        [SAVED_ORDERS] = "saving orders before changing them",
        [REVERT] = "reverting the batch of an ended drain",
        [ONE_BROKERS_ORDERS] = "restoring one broker's orders before another's drain",
        [FRESH_PROGRESS] = "discarding restore progress after a grant",
        [ALL_HOLDERS] = "judging all holders together",
        [SAVED_ORIGINALS] = "saving the orders before a demotion",
};

enum phase { IDLE, REQUESTING, HOLDING, UNDOING };

struct actor {
        struct fake_client client;
        enum phase phase;
        bool busy, must_report_restart;
        bool asked_to_stay_down;
        enum step_action next;
        int64_t stalled_until_ms;
        char drain_id[16];

        struct fake_state seen;      /* when the step took its view, or got the slot if that was later */
        struct fake_state confirmed; /* when it required signs of life */
        int32_t led;                 /* when it asked the broker */
        int64_t permit_until_ms;     /* the lease of its verdict */
        int32_t permit_starts;
};

static struct {
        struct fake_kafka kafka;
        struct actor actors[FAKE_NODES + 1];
        struct fake_record record, late;
        bool has_late, late_replaces, trace;
        bool fleet;    /* with racks and demotions */
        bool overdue;  /* a reordering was sent later than the driver allows for */
        bool declared; /* a cluster shutdown */
        uint64_t concurrent, reordered, declared_stops, detected_stops;
        struct fake_state initial;
        uint64_t random;
        enum guard without;
        const char *violation;
        uint64_t cleared, drained, shared, rejected, void_records, reverts;
} sim;

static struct fake_kafka *const k = &sim.kafka;

static uint32_t below(uint32_t n)
{
        sim.random = sim.random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        return (uint32_t)((sim.random >> 32) * n >> 32);
}

static int32_t any_node(void)
{
        return (int32_t)below((uint32_t)k->n_nodes) + 1;
}

static void expect(bool holds, const char *violation)
{
        if (!holds && !sim.violation)
                sim.violation = violation;
}

/* --- the oracle --- */

static bool has_permit(int32_t node)
{
        return k->now_ms < sim.actors[node].permit_until_ms;
}

static void end_permits_of_returned_nodes(void)
{
        for (int32_t id = 1; id <= k->n_nodes; id++)
                if (has_permit(id) && k->now.nodes[id].starts != sim.actors[id].permit_starts &&
                    fake_is_in_sync(k, id))
                        sim.actors[id].permit_until_ms = 0;
}

/* Of the nodes in the mask @members, two must remain if two are there now. */
static void check_together(const struct actor *a, const struct fake_state *seen, unsigned members,
                           const char *violation)
{
        int32_t present = 0, left = 0;

        for (int32_t id = 1; id <= k->n_nodes; id++) {
                bool stops = id == a->client.node ||
                             (has_permit(id) && k->now.nodes[id].starts == sim.actors[id].permit_starts);

                if (!(members & 1U << id) || !seen->nodes[id].up)
                        continue;
                present += a->confirmed.nodes[id].up;
                left += !stops;
        }
        expect(!(members & 1U << a->client.node) || present < 2 || left >= 2, violation);
}

static void check_concurrent_stops(const struct actor *a)
{
        unsigned voters = 0;

        for (int32_t id = 1; id <= k->n_nodes; id++) {
                voters |= (unsigned)k->now.nodes[id].voter << id;
                sim.concurrent += id != a->client.node && has_permit(id) && k->layout != FAKE_SEPARATE;
        }
        check_together(a, &a->confirmed, voters, "concurrent stops cost the quorum");
        fake_for_each_partition (p, &a->seen) {
                unsigned isr = 0;

                for (int32_t i = 0; i < p->n_isr; i++)
                        isr |= 1U << p->isr[i];
                check_together(a, &a->seen, isr, "concurrent stops block acks=all");
        }
}

static void check_exclusion(struct actor *a)
{
        int32_t node = a->client.node;

        if (sim.fleet && a->client.step.reply.ruling.gap == GAP_NONE)
                check_concurrent_stops(a);
        for (int32_t id = 1; !sim.fleet && id <= k->n_nodes; id++) {
                bool partner = k->layout == FAKE_SEPARATE && abs(id - node) == 3;

                expect(id == node || partner || !has_permit(id), "two nodes have a verdict");
                sim.shared += partner && has_permit(id);
        }
        a->permit_until_ms = k->now_ms + FAKE_LEASE_MS;
        a->permit_starts = a->seen.nodes[node].starts;
}

/* No client can know what changes after its view, except that a node has died. */
static bool survives(const struct actor *a, int32_t id)
{
        return a->seen.nodes[id].up && k->now.nodes[id].up;
}

static void check_partition(const struct actor *a, const struct fake_partition *p)
{
        int32_t node = a->client.node, left = 0, needed = 0;

        for (int32_t r = 0; r < p->n_replicas; r++) {
                if (p->order[r] != node && survives(a, p->order[r])) {
                        left += fake_in_isr(p, p->order[r]);
                        needed = MAX(needed, k->now.nodes[p->order[r]].min_isr);
                }
        }
        if (!fake_in_isr(p, node) || p->leader < 0)
                return;
        expect(left > 0, "the stop takes a partition offline");
        expect(left >= needed || left + 1 < k->now.nodes[p->leader].min_isr, "the stop blocks acks=all");
}

static void check_safety(const struct actor *a)
{
        int32_t voters = 0;

        expect(fake_has_controller(k, &a->seen), "there is no controller");
        for (int32_t i = 0; i < FAKE_PARTITIONS; i++)
                check_partition(a, &a->seen.partitions[i]);
        for (int32_t id = 1; id <= k->n_nodes; id++)
                voters += id != a->client.node && k->now.nodes[id].voter && k->now.nodes[id].up;
        expect(!k->now.nodes[a->client.node].voter || voters >= 2, "the stop costs the quorum");
}

static bool is_verdict(const struct step_reply *r)
{
        return r->kind == REPLY_STATE && (r->state == CONTROLLER_CLEARED || r->state == CONTROLLER_DRAINED);
}

static bool commits_verdict(const struct actor *a)
{
        return a->next == STEP_WRITE_FINAL && is_verdict(&a->client.step.reply);
}

static void check_shutdown(void)
{
        for (int32_t id = 1; !sim.declared && id <= k->n_nodes; id++) {
                bool has_replicas = false;

                fake_for_each_partition (p, &k->now)
                        has_replicas |= fake_hosts(p, id);
                expect(!has_replicas || sim.actors[id].asked_to_stay_down,
                       "a broker has no part in a cluster shutdown");
        }
        sim.declared_stops += sim.declared;
        sim.detected_stops += !sim.declared;
}

static void check_decision(const struct actor *a)
{
        const struct step_reply *r = &a->client.step.reply;

        if (a->next == STEP_REPLY && r->kind == REPLY_STATE && r->state == CONTROLLER_CLUSTER_STOP)
                check_shutdown();
        if (commits_verdict(a) && r->state == CONTROLLER_DRAINED)
                expect(a->led == 0, "a drained broker leads");
        if ((commits_verdict(a) && r->ruling.gap == GAP_NONE) ||
            (a->next == STEP_REPLY && r->kind == REPLY_REJECT && r->ruling.gap == GAP_NO_SLOT))
                check_safety(a);
}

/* --- the shell --- */

static void remove_guard_from_view(struct fake_client *c)
{
        c->view.controller_available |= sim.without == LIVE_CONTROLLER;
        for (struct kafka_node *n = c->view.nodes; n < c->view.nodes + c->view.n_nodes; n++) {
                n->in_sync |= sim.without == RETURN_IN_SYNC;
                n->voter &= sim.without != QUORUM;
        }
}

static void remove_guard(struct fake_client *c, enum step_action action)
{
        struct slot_drain *h = slot_holder(&c->slot);

        if (action == STEP_VIEW)
                remove_guard_from_view(c);
        if (action == STEP_READ && sim.without == DEPARTURE && h && h->ready_ms != 0 && h->broker != c->node)
                h->left_ms = h->ready_ms;
        if (action == STEP_READ && sim.without == SAME_HOST && h)
                memcpy(h->host, c->memory.host, sizeof(h->host));
        if (action == STEP_READ && sim.without == FRESH_PROGRESS)
                c->memory.restored.last_grant_ms = slot_last_grant_ms(&c->slot);
        if (action == STEP_REASSIGNMENTS && sim.without == ONE_BROKERS_ORDERS)
                c->slot.has_orders &= c->slot.orders_broker == c->node;
        while (action == STEP_ASSESS && sim.without == ALL_HOLDERS && (h = slot_holder(&c->slot)) &&
               h->broker != c->node)
                slot_release(&c->slot, h, SLOT_UNDONE);
        if (action == STEP_PROBE && sim.without == PROBE)
                c->step.led = 0;
        for (int32_t i = 0; action == STEP_ASSESS && sim.without == EACH_DEFAULT && i < FAKE_PARTITIONS; i++)
                c->topics[i].inherits = false;
}

static enum step_outcome perform(struct actor *a)
{
        struct fake_client *c = &a->client;
        enum step_action action = a->next;
        enum step_outcome outcome;

        if (sim.without == SLOT_BEFORE_VIEW && c->request.op == DRIVER_UPKEEP && action <= STEP_VIEW) {
                (void)fake_perform(k, c, STEP_READ);
                return action == STEP_READ ? fake_perform(k, c, STEP_VIEW) : STEP_OK;
        }
        if ((action == STEP_CONFIRM && sim.without == SIGN_OF_LIFE) ||
            (action == STEP_REVERT && sim.without == REVERT))
                return STEP_OK;
        if (action != STEP_REVERT && below(40) == 0)
                return STEP_FAILED;
        outcome = fake_perform(k, c, action);
        sim.reordered += action == STEP_APPLY_DEMOTIONS;
        sim.overdue |=
                sim.fleet &&
                (action == STEP_APPLY_DEMOTIONS || action == STEP_RESTORE || action == STEP_APPLY_DRAIN) &&
                k->now_ms - c->step.began_ms > STEP_LINGER_MS;
        sim.reverts += action == STEP_REVERT;
        if (action == STEP_VIEW)
                a->seen = k->now;
        if (action == STEP_CONFIRM)
                a->confirmed = k->now;
        if (action == STEP_VIEW || action == STEP_PROBE)
                a->led = fake_leaders(k, c->node);
        remove_guard(c, action);
        /* The response may be lost, too. */
        return action != STEP_REVERT && below(60) == 0 ? STEP_FAILED : outcome;
}

static bool append(struct fake_record *r, bool replaces)
{
        bool valid;

        if (sim.without == EXPECTED_OFFSET)
                r->at = k->slot_end;
        if (sim.without == NOT_BEFORE)
                r->not_before_ms = 0;
        if (sim.without == SAVED_ORDERS)
                r->n_orders = 0;
        if (sim.without == SAVED_ORIGINALS)
                r->state.demoted.n_originals = 0;
        valid = fake_append(k, r);
        sim.void_records += !valid;
        for (int32_t id = 1; valid && replaces && id <= k->n_nodes; id++)
                sim.actors[id].permit_until_ms = 0;
        return valid;
}

/* STEP_NOT_DONE: the record is void. */
static enum step_outcome write_slot(struct actor *a)
{
        struct fake_client *c = &a->client;
        bool replaces = a->next == STEP_WRITE_GRANT && c->ask.replace, valid = true;
        uint32_t fate = below(30);

        if (k->slot_unusable)
                return STEP_DENIED;
        if (fate == 0 && !sim.has_late) {
                fake_record_of(c, a->next, &sim.late);
                sim.has_late = true;
                sim.late_replaces = replaces;
        }
        if (fate <= 1)
                return STEP_FAILED;
        fake_record_of(c, a->next, &sim.record);
        if (!commits_verdict(a) || sim.without != WRITTEN_VERDICT)
                valid = append(&sim.record, replaces);
        if (fate == 2)
                return STEP_FAILED;
        fake_acknowledge(k, c, valid);
        if (valid && commits_verdict(a))
                check_exclusion(a);
        if (valid && a->next == STEP_WRITE_GRANT)
                a->seen = k->now;
        return valid ? STEP_OK : STEP_NOT_DONE;
}

/* --- the sidecars --- */

static void request_stop(struct actor *a, bool before_stop, bool force)
{
        static unsigned drains;

        (void)snprintf(a->drain_id, sizeof(a->drain_id), "%u", ++drains);
        a->client.ask = (struct stop_request){.reason = "",
                                              .requested_by = "",

                                              .before_stop = before_stop,

                                              .replace = force,
                                              .terms = {.at_limit = LIMIT_STOPS,
                                                        .force = force ? FORCE_BY_OPERATOR : FORCE_NONE,
                                                        .intent = STOP_INTENT_RESTART,
                                                        .deadline_ms = 60000}};
        a->client.attempt = (struct stop_attempt){0};
        memcpy(a->client.ask.drain_id, a->drain_id, sizeof(a->drain_id));
        a->phase = REQUESTING;
        a->must_report_restart = false;
}

static void request_any_stop(struct actor *a)
{
        static const enum stop_intent intents[] = {STOP_INTENT_RESTART, STOP_INTENT_UNDECIDED,
                                                   STOP_INTENT_STOP, STOP_INTENT_STOP};
        struct stop_request *ask = &a->client.ask;
        bool before_stop = below(2) == 0;

        request_stop(a, before_stop, below(30) == 0);
        ask->terms.intent = intents[below(ARRAY_SIZE(intents))];
        ask->cluster_stop = below(300) == 0;
        a->client.attempt.queues = below(4) == 0;
        a->asked_to_stay_down |= ask->terms.intent == STOP_INTENT_STOP;
        sim.declared |= ask->cluster_stop;
}

static void prepare_request(struct actor *a)
{
        static const enum driver_op ops[] = {[IDLE] = DRIVER_UPKEEP,
                                             [REQUESTING] = DRIVER_DRAIN_START,
                                             [HOLDING] = DRIVER_DRAIN_POLL,
                                             [UNDOING] = DRIVER_DRAIN_UNDO};
        struct fake_client *c = &a->client;

        c->attempt.renew_only = a->phase == HOLDING;
        c->request = (struct driver_request){.op = a->must_report_restart ? DRIVER_RESTARTED : ops[a->phase],
                                             .broker = c->node,
                                             .ask = &c->ask,
                                             .local_stop = a->phase == REQUESTING && c->ask.before_stop};
}

static void stop_node(struct actor *a)
{
        a->phase = IDLE;
        k->now.nodes[a->client.node].up = false;
        if (fake_has_controller(k, &k->now))
                fake_fence(k, a->client.node);
}

static void request_demotion(struct fake_client *c, enum driver_op op, int32_t broker, bool leaving)
{
        c->ask = (struct stop_request){
                .reason = "", .requested_by = "", .terms.lease_ms = below(2) == 0 ? below(FAKE_LEASE_MS) : 0};
        c->attempt = (struct stop_attempt){0};
        c->request = (struct driver_request){.op = op, .broker = broker, .ask = &c->ask, .leaving = leaving};
}

static void choose_request(struct actor *a)
{
        uint32_t choice = below(12);

        if (a->phase == IDLE && choice < 5 && k->now.nodes[a->client.node].up)
                request_any_stop(a);
        else if (a->phase == HOLDING && choice < 6)
                stop_node(a);
        else if ((a->phase == HOLDING && choice < 9) || (a->phase == REQUESTING && below(25) == 0))
                a->phase = UNDOING;
        if (a->phase == UNDOING)
                a->permit_until_ms = 0;
        prepare_request(a);
        a->client.memory.max_holders = sim.fleet ? 3 : 1;
        if (sim.fleet && a->phase == IDLE && choice >= 9) {
                int32_t broker = any_node();

                request_demotion(&a->client, choice == 9 ? DRIVER_DEMOTE : DRIVER_DEMOTE_UNDO, broker,
                                 below(3) == 0);
        }
}

static void take_reply(struct actor *a)
{
        const struct step_reply *r = &a->client.step.reply;
        enum driver_op op = a->client.request.op;

        a->busy = false;
        if (op == DRIVER_RESTARTED)
                a->must_report_restart = r->kind != REPLY_DONE;
        else if (op == DRIVER_DRAIN_START && (is_verdict(r) || r->state == CONTROLLER_CLUSTER_STOP))
                a->phase = HOLDING;
        else if (r->kind == REPLY_DONE || r->kind == REPLY_REJECT || r->kind == REPLY_UNKNOWN_NODE ||
                 r->kind == REPLY_STALE || r->kind == REPLY_UNDONE)
                a->phase = IDLE;
        sim.cleared += op == DRIVER_DRAIN_START && is_verdict(r) && r->state == CONTROLLER_CLEARED;
        sim.drained += op == DRIVER_DRAIN_START && is_verdict(r) && r->state == CONTROLLER_DRAINED;
        sim.rejected += r->kind == REPLY_REJECT;
}

static void decide(struct actor *a)
{
        struct fake_client *c = &a->client;

        a->next = fake_next(k, c);
        if (a->next == STEP_RETRY && sim.without == VIEW_AFTER_GRANT && c->step.did[STEP_WRITE_GRANT]) {
                c->step.did[STEP_WRITE_GRANT] = STEP_NOT_DONE;
                a->next = fake_next(k, c);
        }
        check_decision(a);
        if (a->next == STEP_REPLY)
                take_reply(a);
        a->busy &= a->next != STEP_RETRY;
}

static void print_action(const struct actor *a, enum step_outcome outcome)
{
        print_message("%6lld ms: node %d, operation %d, action %2d, outcome %d;", (long long)k->now_ms,
                      a->client.node, a->client.request.op, a->next, outcome);
        for (const struct fake_partition *p = k->now.partitions; p < k->now.partitions + FAKE_PARTITIONS; p++)
                print_message(" %d%d%d led by %d,", p->order[0], p->order[1], p->order[2], p->leader);
        print_message(" saved for %d\n", k->slot.has_orders ? k->slot.orders_broker : 0);
}

static void act(struct actor *a)
{
        struct fake_client *c = &a->client;

        if (!a->busy) {
                choose_request(a);
                fake_begin(k, c);
                a->busy = true;
                decide(a);
        }
        while (a->busy) {
                enum step_outcome outcome = step_is_write(a->next) ? write_slot(a) : perform(a);

                if (sim.trace)
                        print_action(a, outcome);
                a->busy = outcome != STEP_NOT_DONE;
                if (!a->busy)
                        return;
                step_done(&c->step, a->next, outcome);
                decide(a);
                if (a->next != STEP_REREAD && a->next != STEP_REVERT && below(3) == 0)
                        return;
        }
}

/* --- faults --- */

static void start_node(int32_t id)
{
        struct actor *a = &sim.actors[id];

        fake_start(k, id);
        /* The start ends whatever the sidecar was doing for the previous process. */
        a->must_report_restart = below(4) != 0;
        a->busy = false;
        a->phase = IDLE;
}

static void disturb_partition(int32_t id, uint32_t kind)
{
        struct fake_partition *p = &k->now.partitions[below(FAKE_PARTITIONS)];

        if (kind == 0 && p->leader > 0 && p->leader != id)
                fake_leave_isr(p, id);
        else if (kind == 1 && fake_in_isr(p, id) && k->now.nodes[id].listed)
                p->leader = id;
}

static void disturb(void)
{
        int32_t id = any_node();
        struct actor *a = &sim.actors[id];
        struct fake_node *n = &k->now.nodes[id];
        uint32_t kind = below(100);

        if (kind < 14) {
                disturb_partition(id, kind % 2);
        } else if (kind < 18) {
                n->up = false;
        } else if (kind < 26 && !n->up && fake_has_controller(k, &k->now)) {
                fake_fence(k, id);
        } else if (kind >= 26 && kind < 34) {
                a->stalled_until_ms = k->now_ms + below(2 * FAKE_LEASE_MS);
        } else if (kind >= 34 && kind < 37) {
                fake_client_init(&a->client, id);
                a->busy = false;
        } else if (kind >= 37 && kind < 45) {
                k->now_ms += below(FAKE_LEASE_MS);
        } else if (kind >= 45 && kind < 55 && sim.has_late) {
                sim.has_late = false;
                (void)append(&sim.late, sim.late_replaces);
        } else if (kind >= 55 && kind < 59) {
                k->now.zookeeper_down = kind == 55;
        }
}

static void recover(void)
{
        int32_t id = any_node();

        if (!k->now.nodes[id].up)
                start_node(id);
        else
                for (int32_t i = 0; i < FAKE_PARTITIONS; i++)
                        if (below(4) != 0)
                                fake_catch_up(k, id, i);
}

/* --- a schedule --- */

static void set_up(uint64_t seed)
{
        sim.random = seed * UINT64_C(0x9E3779B97F4A7C15);
        sim.violation = NULL;
        sim.has_late = sim.declared = false;
        fake_init(k, sim.fleet && below(2) == 0 ? FAKE_SIX : (enum fake_layout)below(FAKE_SIX));
        sim.overdue = false;
        k->slot_unusable = below(25) == 0;
        k->controller_skew_ms = below(2) == 0 ? 0 : (int64_t)below(4 * FAKE_LEASE_MS) - FAKE_LEASE_MS;
        for (int32_t id = 1; id <= k->n_nodes; id++) {
                struct actor *a = &sim.actors[id];

                fake_client_init(&a->client, id);
                a->client.skew_ms = (int64_t)below(2400000) - 1200000;
                a->client.memory.drain_on_stop = below(3) == 0;
                a->client.memory.back.settle_ms = below(4) == 0 ? below(2000) : 0;
                a->client.memory.back.leaders_ms = below(2) == 0 ? below(2000) : 0;
                a->phase = IDLE;
                a->busy = a->must_report_restart = a->asked_to_stay_down = false;
                a->stalled_until_ms = a->permit_until_ms = 0;
                k->now.nodes[id].min_isr = below(3) == 0 && !sim.fleet ? 1 : 2;
                if (sim.fleet && k->now.nodes[id].broker)
                        k->now.nodes[id].rack = (char)('a' + below(2));
        }
        sim.initial = k->now;
}

static void run_upkeep(struct actor *a, int rounds, int64_t pause_ms)
{
        prepare_request(a);
        for (int round = 0; round < rounds; round++) {
                k->now_ms += pause_ms;
                (void)fake_serve(k, &a->client);
        }
}

static void check_and_undo_demotions(struct actor *a)
{
        const struct demotions *list = &k->slot.demoted.brokers;

        run_upkeep(a, 2, FAKE_LEASE_MS);
        for (const struct fake_partition *p = k->now.partitions; p < k->now.partitions + FAKE_PARTITIONS; p++)
                for (int32_t r = 0; r < p->n_replicas; r++)
                        expect(demotions_rank(list, p->leader, 0) <= demotions_rank(list, p->order[r], 0),
                               "a demoted broker leads needlessly");
        for (int32_t id = 1; id <= k->n_nodes; id++) {
                request_demotion(&a->client, DRIVER_DEMOTE_UNDO, id, false);
                (void)fake_serve(k, &a->client);
        }
        run_upkeep(a, 2, STEP_LINGER_MS);
        expect(list->n == 0 && k->slot.demoted.n_originals == 0, "a demotion has left something behind");
}

/* Every client but one has vanished, so that one must finish their work. */
static void check_recovery(void)
{
        struct actor *a = &sim.actors[any_node()];

        k->now.zookeeper_down = k->slot_unusable = false;
        for (int32_t id = 1; id <= k->n_nodes; id++)
                if (!k->now.nodes[id].up)
                        start_node(id);
        for (int32_t i = 0; i < k->n_nodes * FAKE_PARTITIONS; i++)
                fake_catch_up(k, i / FAKE_PARTITIONS + 1, i % FAKE_PARTITIONS);
        a->phase = IDLE;
        a->must_report_restart = false;
        run_upkeep(a, 3, FAKE_LEASE_MS);
        if (sim.fleet)
                check_and_undo_demotions(a);
        expect(!slot_holder(&k->slot) && !k->slot.has_orders, "the slot is not free");
        for (int32_t i = 0; i < FAKE_PARTITIONS; i++)
                expect(sim.overdue || memcmp(k->now.partitions[i].order, sim.initial.partitions[i].order,
                                             sizeof(sim.initial.partitions->order)) == 0,
                       "a replica order is not restored");
        /* A cluster shutdown and the places of vanished waiters end by themselves. */
        k->now_ms += WAIT_OVERRIDE_MS + 2 * FAKE_LEASE_MS;
        a->client.memory.drain_on_stop = false;
        request_stop(a, true, false);
        prepare_request(a);
        expect(fake_serve(k, &a->client).state == CONTROLLER_CLEARED, "a safe stop is not cleared");
}

static bool breaks_an_invariant(uint64_t seed)
{
        set_up(seed);
        for (int tick = 0; tick < TICKS && !sim.violation; tick++) {
                struct actor *a = &sim.actors[any_node()];
                uint32_t kind = below(10);

                k->now_ms += below(100);
                if (kind < 2)
                        disturb();
                else if (kind < 4)
                        recover();
                else if (k->now_ms >= a->stalled_until_ms)
                        act(a);
                end_permits_of_returned_nodes();
        }
        if (!sim.violation)
                check_recovery();
        return sim.violation;
}

static uint64_t setting(const char *name, uint64_t otherwise)
{
        const char *text = getenv(name);

        return text ? strtoull(text, NULL, 0) : otherwise;
}

/* Returns their number. */
static uint64_t run_schedules(bool fleet)
{
        uint64_t runs = setting("STEPDOWN_SIM_RUNS", fleet ? RUNS / 4 : RUNS),
                 first = setting("STEPDOWN_SIM_SEED", 1);

        sim.fleet = fleet;
        sim.trace = runs == 1;
        for (uint64_t seed = first; seed < first + runs; seed++)
                if (breaks_an_invariant(seed))
                        fail_msg("%s; see STEPDOWN_SIM_RUNS=1 STEPDOWN_SIM_SEED=%llu", sim.violation,
                                 (unsigned long long)seed);
        return runs;
}

static void no_schedule_with_racks_and_demotions_breaks_an_invariant(void **state)
{
        uint64_t runs = run_schedules(true);

        (void)state;
        print_message("%llu schedules: %llu concurrent verdicts, %llu batches for demotions\n",
                      (unsigned long long)runs, (unsigned long long)sim.concurrent,
                      (unsigned long long)sim.reordered);
        assert_true(runs < 1000 || (sim.concurrent > runs / 100 && sim.reordered > runs / 2));
}

static void no_schedule_breaks_an_invariant(void **state)
{
        uint64_t runs = run_schedules(false);

        (void)state;
        print_message(
                "%llu schedules: %llu cleared, %llu drained, %llu beside a partner, %llu without a slot, "
                "%llu void records, %llu reverted batches\n",
                (unsigned long long)runs, (unsigned long long)sim.cleared, (unsigned long long)sim.drained,
                (unsigned long long)sim.shared, (unsigned long long)sim.rejected,
                (unsigned long long)sim.void_records, (unsigned long long)sim.reverts);
        /* A simulation in which nothing happens proves nothing. */
        assert_true(runs < 1000 || (sim.declared_stops > runs / 100 && sim.detected_stops > runs / 1000));
        assert_true(runs < 1000 ||
                    (sim.cleared > runs / 2 && sim.drained > runs / 2 && sim.void_records > runs));
        assert_true(runs < 1000 ||
                    (sim.shared > runs / 200 && sim.rejected > runs / 20 && sim.reverts > runs / 100));
}

static void without_any_one_guard_a_schedule_breaks_an_invariant(void **state)
{
        int missed = 0;

        (void)state;
        sim.trace = false;
        for (sim.without = NO_GUARD + 1; sim.without < N_GUARDS; sim.without++) {
                uint64_t seed = 1;

                sim.fleet = sim.without >= ALL_HOLDERS;
                while (seed <= RUNS && !breaks_an_invariant(seed))
                        seed++;
                missed += !sim.violation;
                print_message("without %s: seed %llu: %s\n", guard_names[sim.without],
                              (unsigned long long)seed, sim.violation ? sim.violation : "NOTHING FOUND");
        }
        assert_int_equal(missed, 0);
}

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_schedule_breaks_an_invariant),
                cmocka_unit_test(no_schedule_with_racks_and_demotions_breaks_an_invariant),
                cmocka_unit_test(without_any_one_guard_a_schedule_breaks_an_invariant),
        };

        if (argc > 1)
                cmocka_set_test_filter(argv[1]);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
