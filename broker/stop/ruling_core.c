#include "stop/ruling_core.h"

#include <assert.h>

/* What one cause does to a stop. The greatest effect decides. */
enum effect {
        IGNORED,
        ACCEPTED,     /* the stop goes ahead, and reports the gap */
        EXCUSES,      /* the stop goes ahead, and other causes are accepted because of this one */
        REJECTS_LAST, /* waiting cannot end this cause, but it can still end the others */
        DELAYS,
        REJECTS,
};

static bool holds(const struct stop_facts *f, enum stop_cause cause)
{
        return f->cure[cause] != STOP_WAIT_NOTHING;
}

static enum effect plain_effect(enum stop_cause cause, const struct stop_facts *f, struct stop_policy p)
{
        /* Without a controller the facts may be outdated, and a rejection would end a roll for nothing. */
        enum effect rejects_if_current = holds(f, CAUSE_NO_CONTROLLER) ? REJECTS_LAST : REJECTS;

        /* exit_judge() has found that waiting cannot help. */
        if (stop_cause_is_exit(cause))
                return EXCUSES;
        switch (cause) {
        /* Two stops that are each safe need not be safe together. */
        case CAUSE_SLOT_HELD:
                return p.ignores_holders ? IGNORED : DELAYS;
        /* Scripts check the next broker once, as soon as the last one is in sync. */
        case CAUSE_LEADERS_RETURNING:
                return p.ignores_holders || p.advisory ? IGNORED : DELAYS;
        /* The order of the queue is a matter of fairness, so passing it costs no protection. */
        case CAUSE_QUEUED:
                return p.ignores_holders || p.forced ? IGNORED : DELAYS;
        /* The controller cannot return before this broker has stopped, so the wait would never end. */
        case CAUSE_CONTROLLER_STOPPED:
                return holds(f, CAUSE_SLOT_HELD) ? REJECTS_LAST : REJECTS;
        /* ZooKeeper cannot return before this broker has stopped, and no holder of the slot can return
         * without it. */
        case CAUSE_ZOOKEEPER_STOPPED:
                return REJECTS;
        /* The stop cannot be protected, but it should at least come at a safe moment. */
        case CAUSE_QUORUM_UNKNOWN:
        case CAUSE_SLOT_UNUSABLE:
                return REJECTS_LAST;
        /* No later moment is safer, and a cluster with too few replicas or voters must still be able to
         * restart. */
        case CAUSE_TOO_FEW_REPLICAS:
                return p.strict ? REJECTS_LAST : ACCEPTED;
        case CAUSE_TOO_FEW_VOTERS:
        case CAUSE_TOO_FEW_ZOOKEEPERS:
                return ACCEPTED;
        /* A rejected reboot would continue without the slot, so all hosts could go down together. */
        case CAUSE_HOST_UNKNOWN:
                return f->cure[cause] == STOP_WAIT_NEVER ? ACCEPTED : DELAYS;
        /* Creating a topic with one replica accepts its outages, unless the operator says otherwise. The
         * verdict still admits them. */
        case CAUSE_SINGLE_REPLICA:
                if (p.single == SINGLE_IGNORE)
                        return IGNORED;
                return p.single == SINGLE_WAIT ? DELAYS : rejects_if_current;
        /* The platform would kill the broker in the middle of its drain. */
        case CAUSE_BUDGET:
                return rejects_if_current;
        /* The outage exists already, and the restart may be what ends it. */
        case CAUSE_OUTAGE:
                return p.advisory ? DELAYS : IGNORED;
        /* A partition with one copy left still serves its clients. */
        case CAUSE_ONE_COPY:
                return p.one_copy_counts ? DELAYS : IGNORED;
        /* A script must not restart brokers while nothing makes them take turns. The stop of a single node
         * is a shutdown too, but one that never ends. */
        case CAUSE_CLUSTER_SHUTDOWN:
                return p.advisory && f->cure[cause] == STOP_WAIT_DRAINED ? DELAYS : IGNORED;
        /* A broker that is offline already can stop without harm. */
        case CAUSE_OFFLINE:
                return IGNORED;
        /* The stop is unsafe or cannot be judged, and that can change. */
        default:
                return DELAYS;
        }
}

/* Whether an exit shows that waiting cannot end @cause. */
static bool is_excused(enum stop_cause cause, const struct stop_facts *f)
{
        for (enum wait_exit exit = EXIT_NONE + 1; exit < N_EXITS; exit++)
                if (holds(f, exit_cause(exit)) && exit_excuses(exit, cause))
                        return true;
        return false;
}

static enum effect effect_of(enum stop_cause cause, const struct stop_facts *f, struct stop_policy p)
{
        enum effect effect = holds(f, cause) ? plain_effect(cause, f, p) : IGNORED;
        bool is_holder = cause == CAUSE_SLOT_HELD || cause == CAUSE_LEADERS_RETURNING;
        /* The holder of the slot is offline during an ordinary restart. */
        enum stop_wait ends_by_itself = holds(f, CAUSE_SLOT_HELD) ? STOP_WAIT_OFFLINE : STOP_WAIT_DRAINED;

        if (effect == IGNORED || effect == EXCUSES)
                return effect;
        if (is_excused(cause, f))
                return ACCEPTED;
        /* A policy or a deadline forces all stops alike, so they must still take turns. */
        if (p.forced && !is_holder)
                return ACCEPTED;
        /* Only an operator can end this cause, so a script that retries its check would never finish. */
        if (p.advisory && f->cure[cause] > ends_by_itself)
                return REJECTS;
        return effect;
}

struct ruling stop_ruling(const struct stop_facts *facts, struct stop_policy policy)
{
        static const enum ruling_decision decisions[] = {
                [IGNORED] = RULING_GO,          [ACCEPTED] = RULING_GO, [EXCUSES] = RULING_GO,
                [REJECTS_LAST] = RULING_REJECT, [DELAYS] = RULING_WAIT, [REJECTS] = RULING_REJECT};
        struct ruling ruling = {0};
        enum effect greatest = IGNORED;

        assert(!holds(facts, CAUSE_NONE));
        /* No broker will be left to wait for. A check reports the shutdown instead. */
        if (holds(facts, CAUSE_CLUSTER_SHUTDOWN) && !policy.advisory)
                return (struct ruling){RULING_GO, CAUSE_CLUSTER_SHUTDOWN, GAP_NONE};
        /* The stop of an offline broker harms no partition, and other stops may be waiting for its next
         * start. */
        if (holds(facts, CAUSE_OFFLINE))
                return (struct ruling){RULING_GO, CAUSE_OFFLINE, GAP_NONE};

        for (enum stop_cause cause = CAUSE_NONE; cause < N_STOP_CAUSES; cause++) {
                enum effect effect = effect_of(cause, facts, policy);

                if (effect != IGNORED)
                        ruling.gap = MAX(ruling.gap, stop_cause_gap(cause));
                if (effect > greatest) {
                        greatest = effect;
                        ruling.cause = cause;
                }
        }
        /* Whatever the policy decides, those partitions go offline, and a verdict must admit that. */
        if (holds(facts, CAUSE_SINGLE_REPLICA))
                ruling.gap = MAX(ruling.gap, (enum stop_gap)GAP_SINGLE_REPLICA);
        /* Only another broker can end the existing outage, so the stop does not wait. But the outage may now
         * outlast that broker's return. */
        if (facts->prolongs_outage) {
                ruling.gap = MAX(ruling.gap, (enum stop_gap)GAP_UNSAFE);
                ruling.cause = greatest == IGNORED ? CAUSE_OUTAGE : ruling.cause;
        }
        ruling.decision = decisions[greatest];
        assert(ruling.decision == RULING_GO || ruling.cause != CAUSE_NONE);
        return ruling;
}

struct ruling ruling_amend(struct ruling ruling, struct late_facts facts)
{
        if (facts.risks_records)
                ruling.gap = MAX(ruling.gap, (enum stop_gap)GAP_RECORDS_AT_RISK);
        if (facts.lacks_slot)
                ruling.gap = MAX(ruling.gap, (enum stop_gap)GAP_NO_SLOT);
        if (facts.lacks_check)
                ruling.gap = MAX(ruling.gap, (enum stop_gap)GAP_UNCHECKED);
        return ruling;
}

struct ruling ruling_of_refusal(struct ruling reported, bool for_slot)
{
        bool refuses = reported.decision == RULING_WAIT || reported.decision == RULING_REJECT;
        enum stop_cause cause = for_slot ? CAUSE_SLOT_HELD : CAUSE_REPLICAS;

        if (refuses && stop_cause_is_slot(reported.cause) == for_slot)
                return reported;
        return (struct ruling){RULING_WAIT, cause, MAX(reported.gap, stop_cause_gap(cause))};
}

bool stop_is_harmless(const struct stop_facts *facts)
{
        const struct stop_policy policy = {
                .advisory = true, .ignores_holders = true, .single = SINGLE_REFUSE};

        return stop_ruling(facts, policy).decision == RULING_GO;
}

bool stop_waits_for_slot(const struct stop_facts *facts)
{
        return holds(facts, CAUSE_SLOT_HELD) || holds(facts, CAUSE_QUEUED);
}

bool ruling_may_join(const struct join_facts *f)
{
        /* A leaving broker stops in any case, and other stops take that into account only if it holds the
         * slot. */
        if (f->leaving)
                return true;
        /* Two hosts that are half stopped would wait for each other. */
        if (f->host_has_turn)
                return true;
        /* The holders have not counted what else stops with this host, and may have a ZooKeeper server too.
         */
        if (f->shares_host)
                return false;
        /* A rack whose brokers keep joining each other would never free the slot. */
        if (f->overtakes)
                return false;
        return f->same_rack && f->holders < f->max_holders;
}

void shutdown_add(struct shutdown_tally *t, const struct shutdown_node *n)
{
        if (n->expected_back || (n->serves && !n->stops)) {
                t->staying++;
        } else if (n->stops) {
                t->first_ms = t->stopping > 0 ? MIN(t->first_ms, n->asked_ms) : n->asked_ms;
                t->last_ms = t->stopping > 0 ? MAX(t->last_ms, n->asked_ms) : n->asked_ms;
                t->stopping++;
        } else if (n->has_replicas) {
                t->missing++;
        }
}

enum shutdown_finding shutdown_judge(const struct shutdown_tally *t)
{
        /* Even if most brokers stop, the remaining ones are meant to keep serving. */
        if (t->staying > 0 || t->stopping == 0)
                return SHUTDOWN_NONE;
        /* A broker that has crashed may be back soon, so its absence does not prove a shutdown. */
        if (t->missing > 0)
                return SHUTDOWN_POSSIBLE;
        /* Stops that are spread out may each be followed by a start. */
        if (t->stopping < 2 || t->last_ms - t->first_ms > SHUTDOWN_WINDOW_MS)
                return SHUTDOWN_POSSIBLE;
        return SHUTDOWN_DETECTED;
}
