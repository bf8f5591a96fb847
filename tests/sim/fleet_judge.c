/* Judges the hooks by the simulated truth. It reads no slot, calls no core, and has its own copy of each
 * documented time. Every exception that it makes has a comment that begins with "Exception". */
#include "fleet.h"

#define SLACK_MS    (15 * SECOND) /* a few polls */
#define TOGETHER_MS (10 * SECOND)
#define URGENT_MS   (30 * SECOND)
#define OVERTAKE_MS (600 * SECOND)

enum harm {
        HARM_NONE,
        HARM_INHERENT, /* this node can never stop without it */
        HARM_AVOIDABLE,
};

static struct judge {
        bool orderly;   /* a roll in which every stop has had its turn so far */
        bool shutdown;  /* all brokers have requested one together, and the cluster has not recovered since */
        bool all_heard; /* the cluster could record that every running broker stops for good */
        int64_t all_told_ms;   /* when the last of those requests arrived; or NEVER */
        int64_t stopped_ms;    /* the last stop */
        int64_t unwell_ms;     /* when a node was last away, behind or without its leaders */
        int64_t recovering_ms; /* when a node was last behind without having had a turn */
        int64_t blind_ms;      /* when the cluster could last not be judged */
} judge;

static void expect(const struct member *m, bool holds, const char *violation)
{
        if (holds || fleet.violation)
                return;
        fleet.violation = violation;
        fleet_trace(m, violation);
}

static int64_t since(int64_t ms)
{
        return fleet.now_ms - ms;
}

void judge_reset(void)
{
        /* The restart of an only voter is an outage of the controller. */
        judge = (struct judge){.all_told_ms = NEVER,
                               .orderly = fleet.story == STORY_ROLL && fleet.n_voters != 1};
        /* Exception: a waiter cannot see the progress that the other node of the holder's host waits for. */
        judge.orderly &= !members[1].partner || fleet.pace != PACE_PARTITIONS;
}

/* --- what a stop costs --- */

static bool stays(const struct member *m)
{
        return m->node->up && !m->leaving;
}

static int32_t copies_without(const struct fake_partition *p, const struct member *m)
{
        int32_t n = 0;

        for (int32_t i = 0; i < p->n_isr; i++)
                n += p->isr[i] != m->id && stays(&members[p->isr[i]]);
        return n;
}

/* Exception: Stepdown's controller learns of a failure during a drain only when the session expires. */
static bool has_unnoticed_failure(const struct fake_partition *p, const struct member *m)
{
        for (int32_t i = 0; m->stop.drain_ms > 0 && i < p->n_isr; i++)
                if (!members[p->isr[i]].node->up && members[p->isr[i]].down_ms > m->stop.drain_ms)
                        return fleet.has_controller;
        return false;
}

static int32_t voters_without(const struct member *m)
{
        int32_t n = 0;

        fleet_for_each (other)
                n += other != m && other->node->voter && stays(other);
        return n;
}

static enum harm harm_to_partition(const struct fake_partition *p, const struct member *m)
{
        int32_t left;

        /* Exception: a topic with one replica accepts its outages. */
        if (!fake_in_isr(p, m->id) || p->n_replicas == 1 || p->leader < 0)
                return HARM_NONE;
        if (has_unnoticed_failure(p, m))
                return HARM_NONE;
        left = copies_without(p, m);
        if (left == 0 || (!fleet.has_controller && p->leader == m->id))
                return HARM_AVOIDABLE;
        if (left + 1 != p->min_isr)
                return HARM_NONE;
        return p->n_replicas == p->min_isr ? HARM_INHERENT : HARM_AVOIDABLE;
}

static enum harm harm_of(const struct member *m)
{
        enum harm harm = HARM_NONE;

        if (!m->node->up)
                return HARM_NONE;
        if (m->node->voter && voters_without(m) == fleet.n_voters / 2)
                harm = fleet.n_voters < 3 ? HARM_INHERENT : HARM_AVOIDABLE;
        fake_for_each_partition (p, fleet.state)
                harm = MAX(harm, harm_to_partition(p, m));
        return harm;
}

/* Stricter than harmless: nothing that the node is part of lacks a member that it needs. */
static bool can_be_spared(const struct member *m)
{
        fake_for_each_partition (p, fleet.state)
                if (fake_hosts(p, m->id) && copies_without(p, m) < MIN(p->min_isr, p->n_replicas - 1))
                        return false;
        return !m->node->voter || fleet.n_voters == 1 || voters_without(m) > fleet.n_voters / 2;
}

/* --- cluster shutdowns --- */

static bool all_running_were_told(void)
{
        fleet_for_each (m)
                if (m->node->broker && m->node->up && m->node->listed && !m->told)
                        return false;
        return true;
}

/* The time within which nodes 1 to @n have requested to stay down; or NEVER. */
static int64_t spread_of_stops(int32_t n)
{
        int64_t first_ms = NEVER, last_ms = 0;

        for (const struct member *m = members + 1; m <= members + n; m++) {
                if (!m->told || m->stop.heard_ms == NEVER)
                        return NEVER;
                first_ms = MIN(first_ms, m->stop.heard_ms);
                last_ms = MAX(last_ms, m->stop.heard_ms);
        }
        return last_ms - first_ms;
}

void judge_request(struct member *m)
{
        if (all_running_were_told())
                m->stop.all_told_ms = fleet.now_ms;
        if (m->stop.heard_ms != NEVER || !fleet.writable)
                return;
        m->stop.heard_ms = fleet.now_ms;
        judge.shutdown |= spread_of_stops(fleet.n_brokers) <= TOGETHER_MS + SLACK_MS;
        if (all_running_were_told())
                judge.all_told_ms = MIN(judge.all_told_ms, fleet.now_ms);
}

/* Exception: without a controller or the slot, a hook cannot learn that the others stop too. */
bool judge_shutdown_is_unknowable(void)
{
        return fleet.story == STORY_SHUTDOWN && !fleet.records && !judge.all_heard;
}

/* --- stops --- */

static int64_t limit_of(const struct stop *s)
{
        /* The operator's command brings its own deadline. */
        if (s->limit == LIMIT_FIXED)
                return MAX(s->began_ms, s->forced_ms) + DEADLINE_MS;
        return s->limit == LIMIT_PLATFORM ? s->began_ms + PLATFORM_MS : NEVER;
}

static bool is_away(const struct member *m)
{
        return m->in_turn && (m->leaving || !m->node->listed || m->behind);
}

static void check_turn(const struct member *m)
{
        int64_t passes_ms = fleet.max_holders > 1 ? OVERTAKE_MS + 2 * SLACK_MS : 2 * SLACK_MS;
        /* Exception: a stop that is forced, or about to run out of time, does not wait for its turn. */
        bool urgent = fleet.policy_forces || limit_of(&m->stop) - fleet.now_ms <= URGENT_MS + SLACK_MS;
        /* Exception: a free slot is reserved only for seconds, which a vanished or unsafe waiter uses up. */
        bool lapsed = since(judge.recovering_ms) <= SLACK_MS ||
                      (fleet.counts[COUNT_VANISHED] > 0 && since(judge.unwell_ms) >= SLACK_MS);
        int32_t away = 1;

        fleet_for_each (other) {
                /* Exception: the two nodes of a host that reboots share a turn. */
                if (other == m || other->partner || m->partner)
                        continue;
                if (is_away(other)) {
                        expect(m, other->node->rack == m->node->rack,
                               "brokers of two racks are away together");
                        away++;
                }
                if (other->stop.active && !urgent && can_be_spared(other) && !lapsed)
                        expect(m, m->stop.began_ms - other->stop.began_ms <= passes_ms,
                               "a stop passes a much earlier waiter");
                if (fleet.pace == PACE_LEADERS && fleet.max_holders == 1 && other->lead_ms != NEVER)
                        expect(m, fleet_leaders_owed(other) == 0,
                               "a stop does not wait for returning leaders");
        }
        expect(m, away <= fleet.max_holders, "too many brokers are away together");
        fleet.counts[COUNT_JOINED] += away > 1;
}

static void check_expiry(const struct member *m)
{
        const struct stop *s = &m->stop;

        fleet.counts[COUNT_EXPIRED]++;
        if (limit_of(s) - fleet.now_ms <= HURRY_MS)
                return;
        expect(m, !judge.orderly, "a wait expires in a roll that makes progress");
        if (judge.blind_ms < s->began_ms && m->down_ms < s->began_ms && m->node->up && s->drain_ms == 0 &&
            s->all_told_ms == 0 && !s->forced)
                expect(m, since(s->advanced_ms) > DEADLINE_MS / 2 || since(s->advanced_ms) < SLACK_MS,
                       "a wait expires although its queue has moved");
}

static bool may_pass_block(const struct member *m)
{
        if (m->stop.forced || m->stop.declares)
                return true;
        /* Exception: its host's controller cannot return before this broker has stopped. */
        if (m->partner && !m->partner->node->up && !fleet.has_controller)
                return true;
        /* Exception: a hook that has lost the cluster acts on what it saw last. */
        if (m->stop.all_told_ms > 0 && since(judge.blind_ms) <= SLACK_MS)
                return true;
        return since(m->stop.all_told_ms) <= SLACK_MS;
}

static void count_stop(const struct member *m, bool is_protected, enum harm harm)
{
        bool outlasted = is_protected && since(m->stop.began_ms) > DEADLINE_MS;

        fleet.counts[COUNT_PROTECTED] += is_protected;
        fleet.counts[COUNT_HARMFUL] += harm != HARM_NONE;
        fleet.counts[m->stop.limit == LIMIT_BLOCK ? COUNT_BLOCKED : COUNT_OUTLASTED] += outlasted;
        fleet.counts[COUNT_FORCED] += m->stop.forced;
        fleet.counts[m->hung ? COUNT_HUNG : COUNT_DEAD] += !m->node->up;
}

static bool has_only_replica(const struct member *m)
{
        fake_for_each_partition (p, fleet.state)
                if (p->n_replicas == 1 && fake_hosts(p, m->id))
                        return true;
        return false;
}

void judge_stop(struct member *m, enum drain_phase verdict, bool is_protected)
{
        bool had_turn = verdict == DRAIN_DRAINED || verdict == DRAIN_CLEARED;
        enum harm harm = harm_of(m);

        judge.stopped_ms = fleet.now_ms;
        if (verdict == DRAIN_CLUSTER_STOP) {
                expect(m, fleet.declared || judge.shutdown,
                       "a cluster shutdown that the brokers did not request");
                fleet.counts[fleet.declared ? COUNT_DECLARED : COUNT_DETECTED]++;
                return;
        }
        count_stop(m, is_protected, harm);
        expect(m, !is_protected || harm == HARM_NONE, "a protected stop costs availability");
        /* Exception: waiting cannot avoid inherent harm, so such a stop is only reported. */
        if (m->stop.limit == LIMIT_BLOCK && harm == HARM_AVOIDABLE)
                expect(m, may_pass_block(m), "an unsafe stop passes a block");
        if (is_protected && m->hung && since(m->down_ms) < SILENT_MS)
                expect(m, fleet_leaders(m) == 0, "a paused broker cannot hand over its leaders");
        if (verdict == DRAIN_INCOMPLETE)
                check_expiry(m);
        judge.orderly &= had_turn;
        if (judge.orderly) {
                expect(m, is_protected || harm != HARM_NONE || has_only_replica(m) || fleet.max_holders > 1,
                       "a harmless stop in its turn is reported as unprotected");
                expect(m, harm != HARM_AVOIDABLE, "stops that take turns cost availability");
                check_turn(m);
        }
        fleet_for_each (other)
                if (m->down_ms < m->stop.began_ms && judge.blind_ms < m->stop.began_ms && m->node->listed &&
                    (had_turn || m->stop.drain_ms == 0) &&
                    m->stop.heard_ms + 2 * SLACK_MS < other->stop.began_ms &&
                    since(other->stop.began_ms) > 2 * SLACK_MS)
                        other->stop.advanced_ms = fleet.now_ms;
}

void judge_prediction(const struct member *m, const struct request *q, struct ruling predicted,
                      struct ruling decided)
{
        /* Exception: a check states no intent, so it cannot be the request that completes a shutdown. */
        if (decided.cause == CAUSE_SHUTDOWN_SPREADS || (decided.cause == CAUSE_CLUSTER_SHUTDOWN && m->told))
                return;
        /* Exception: a check predicts a stop that begins now, with all of its time. */
        if (predicted.cause == CAUSE_QUEUED && q->ask->terms.deadline_ms <= URGENT_MS)
                return;
        if (!m->node->up && since(m->down_ms) >= SILENT_MS && q->attempt->queues)
                return;
        /* Exception: a stop that is rejected writes nothing, so it does not find the slot unwritable. */
        if (predicted.cause == CAUSE_SLOT_UNAVAILABLE && decided.decision == RULING_REJECT && !fleet.writable)
                return;
        /* Exception: a check has not waited, so it knows of no exit and of no turn by the clock. */
        if (stop_cause_is_exit(decided.cause) || decided.cause == CAUSE_SLOTLESS_PEER)
                return;
        fleet.counts[COUNT_PREDICTED]++;
        expect(m, predicted.decision == decided.decision, "a prediction differs from the decision");
        expect(m, decided.decision != RULING_GO || predicted.gap == decided.gap,
               "a prediction names another gap");
}

/* --- waits --- */

/* Whether exactly one broker is away, which is of the same rack and has nothing in common with @m. */
static bool could_join(const struct member *m)
{
        const struct member *away = NULL;

        fleet_for_each (other) {
                if (m->stop.began_ms - other->stop.began_ms > OVERTAKE_MS / 2 && other->stop.active)
                        return false;
                if (other->in_turn && away)
                        return false;
                away = other->in_turn ? other : away;
        }
        if (!away || !m->node->broker || away->node->rack != m->node->rack || m->node->voter)
                return false;
        fake_for_each_partition (p, fleet.state)
                if (fake_hosts(p, m->id) && fake_hosts(p, away->id))
                        return false;
        return true;
}

/* Exception: no exit ends a working quorum, and without a broker only a declaration shows a shutdown. */
bool judge_awaits_declaration(const struct member *m)
{
        return !m->node->broker && !fleet.has_broker && fleet.has_controller && m->stop.limit == LIMIT_BLOCK;
}

static void check_limits(const struct member *m)
{
        const struct stop *s = &m->stop;
        int64_t silent_ms = since(MAX(m->down_ms, s->began_ms));

        expect(m, fleet.now_ms < limit_of(s), "a wait exceeds its deadline or the platform's limit");
        if (s->limit != LIMIT_BLOCK || s->forced)
                expect(m, since(MAX(fleet.changed_ms, s->forced_ms)) <= DEADLINE_MS + 2 * SLACK_MS,
                       "a stuck wait outlasts its deadline");
        expect(m, since(fleet.changed_ms) < 4 * LEASE_MS, "a wait never ends");
        if (m->node->up)
                return;
        /* Exception: only the quorum can tell that a voter is dead, and it may merely lag. A quorum that
         * comes and goes interrupts the evidence each time. */
        if (m->node->voter)
                expect(m,
                       MIN(silent_ms, since(fleet.quorum_ms)) <= NO_CONTROLLER_MS + SILENT_MS + 2 * SLACK_MS,
                       "a dead or hung voter waits");
        else if (m->hung)
                expect(m, silent_ms <= SILENT_MS + SLACK_MS, "a hung broker waits");
        else
                expect(m, silent_ms <= SESSION_MS + SLACK_MS, "a dead broker waits");
}

static void check_wait(struct member *m)
{
        struct stop *s = &m->stop;
        int64_t turns_ms = 2 * SLACK_MS + 2 * SECOND * fleet.n_nodes + fleet.settle_ms;
        int64_t ready_ms;

        if (!can_be_spared(m))
                s->unsafe_ms = fleet.now_ms;
        ready_ms = MAX(MAX(s->unsafe_ms, judge.blind_ms), fleet.changed_ms);
        /* Exception: a broker that does not return keeps the slot for its lease. */
        expect(m, since(ready_ms) <= LEASE_MS + turns_ms, "a safe stop waits for longer than a lease");
        if (!judge.orderly)
                return;
        expect(m, since(MAX(judge.unwell_ms, s->began_ms)) <= turns_ms, "a stop waits in a healthy cluster");
        if (fleet.max_holders == 1 || fleet.pace > PACE_BACKLOG || !could_join(m))
                s->apart_ms = fleet.now_ms;
        expect(m, since(MAX(s->apart_ms, judge.stopped_ms)) <= 3 * SLACK_MS,
               "a broker does not join its rack");
}

static void check_shutdown(const struct member *m)
{
        int64_t last_ms = 0;

        if (since(m->stop.began_ms) <= 2 * SLACK_MS)
                return;
        expect(m, !fleet.declared, "a declared cluster shutdown waits");
        if (m->node->broker)
                expect(m, spread_of_stops(fleet.n_nodes) >= TOGETHER_MS,
                       "a shutdown of all brokers together waits");
        fleet_for_each (other)
                last_ms =
                        MAX(last_ms, other->ask_ms == NEVER ? MAX(other->stop.began_ms, other->stop.forced_ms)
                                                            : other->ask_ms);
        if (judge.all_heard && !judge_awaits_declaration(m))
                expect(m, since(last_ms) <= DEADLINE_MS + NO_CONTROLLER_MS + SLACK_MS,
                       "a cluster shutdown does not go through");
}

void judge_waits(void)
{
        bool any_told = false;

        if (!fleet.records || fleet.obscured)
                judge.blind_ms = fleet.now_ms;
        fleet_for_each (m) {
                if (!stays(m) || m->behind || m->lead_ms != NEVER)
                        judge.unwell_ms = fleet.now_ms;
                if (m->behind && !m->in_turn)
                        judge.recovering_ms = fleet.now_ms;
                /* Exception: when one of several holders loses its lease, the next one looks like a new turn.
                 */
                if (fleet.max_holders > 1 && m->in_turn && since(m->down_ms) == LEASE_MS)
                        fleet.changed_ms = MAX(fleet.changed_ms, fleet.now_ms);
                any_told |= m->told;
        }
        judge.all_heard |= fleet.records && since(judge.all_told_ms) > 4 * POLL_MS;
        judge.shutdown &= any_told || since(judge.unwell_ms) < SLACK_MS;
        fleet_for_each (m) {
                if (!m->stop.active)
                        continue;
                check_limits(m);
                if (fleet.now_ms % (4 * SECOND) != 0)
                        continue;
                check_wait(m);
                if (fleet.story == STORY_SHUTDOWN)
                        check_shutdown(m);
        }
}
