#include "stop/wait_core.h"

#include <assert.h>
#include <string.h>

#include "stop/own_exit_core.h"

/* --- an operator's decision that precedes the stop --- */

enum override_kind wait_override_now(const struct wait_override *o, int64_t now_ms)
{
        return now_ms < o->until_ms ? o->kind : OVERRIDE_NONE;
}

void wait_override_apply(struct wait_override *o, struct stop_request *r, bool service_waits, int64_t now_ms)
{
        enum override_kind earlier = wait_override_now(o, now_ms);

        if (stop_is_overruled(r)) {
                *o = (struct wait_override){.kind = r->cluster_stop ? OVERRIDE_SHUTDOWN : OVERRIDE_FORCE,
                                            .until_ms = now_ms + WAIT_OVERRIDE_MS};
                memcpy(o->reason, r->reason, sizeof(o->reason));
        } else if (earlier == OVERRIDE_FORCE) {
                r->terms.force = FORCE_BY_OPERATOR;
                /* The record of a stop that does not wait must say why. */
                if (o->reason[0])
                        memcpy(r->reason, o->reason, sizeof(r->reason));
        }
        if (stop_is_local(r) || service_waits)
                *o = (struct wait_override){0};
}

/* --- during a drain --- */

bool progress_note(struct progress *best, const struct progress *seen)
{
        bool moved = seen->turn != 0 && seen->turn != best->turn;

        if (moved)
                *best = (struct progress){.turn = seen->turn};
        /* One broker's figures say nothing about another's. */
        if (seen->awaited != 0 && seen->awaited != best->awaited) {
                best->awaited = seen->awaited;
                for (int m = PROGRESS_LEADERS; m < N_PROGRESS_MEASURES; m++)
                        best->left[m] = 0;
        }
        for (int m = 0; m < N_PROGRESS_MEASURES; m++) {
                bool is_lower = seen->left[m] < best->left[m];

                if (seen->left[m] <= 0)
                        continue;
                if (is_lower || best->left[m] == 0)
                        best->left[m] = seen->left[m];
                moved |= is_lower;
        }
        return moved;
}

/* Whether something other than the transfer of its own leaders delays the drain. */
static bool is_delayed(const struct stop_machine *d)
{
        if (drain_phase_is_waiting(d->state) || d->is_needed)
                return true;
        /* Unknown is not safe. */
        return d->failures > 0 || d->zookeeper_down;
}

/* Whether anything could come of waiting longer than the usual limits. */
static bool is_worth_holding(const struct stop_machine *d)
{
        if (!drain_phase_is_active(d->state) || d->state == DRAIN_UNDOING)
                return false;
        /* This is the operator's way out, and it must work without a controller too. */
        if (stop_is_overruled(&d->request))
                return false;
        /* In these two cases, nothing that the stop waits for will come back. */
        return !d->all_stopping && d->ruling.cause != CAUSE_CONTROLLER_STOPPED;
}

bool drain_blocks(const struct stop_machine *d)
{
        return d->request.terms.at_limit == LIMIT_NONE && is_worth_holding(d);
}

/* Whether a stop that cannot be checked waits for as long as its terms allow. */
static bool waits_unchecked(const struct stop_machine *d)
{
        /* Without ZooKeeper there will be no controller before this host has rebooted. */
        return drain_blocks(d) || (d->params.waits_unchecked && is_worth_holding(d) && !d->lost_ensemble);
}

bool drain_is_blocked(const struct stop_machine *d)
{
        return drain_blocks(d) && (d->state == DRAIN_REQUESTING || is_delayed(d));
}

/* Whether the deadline is so near that the stop no longer waits until it is safe. */
static bool must_hurry(const struct stop_machine *d, int64_t now_ms)
{
        /* In none of these cases does the deadline justify a loss. */
        if (drain_blocks(d) || !stop_deadline_forces(stop_limit_of(&d->request)) || d->params.fails_if_unsafe)
                return false;
        return (d->state == DRAIN_WAITING_SAFE || d->is_needed) &&
               d->deadline_ms - now_ms <= d->params.force_ms;
}

bool drain_must_force(const struct stop_machine *d, int64_t now_ms)
{
        return d->request.terms.force == FORCE_BY_POLICY || must_hurry(d, now_ms);
}

void wait_start(struct stop_machine *d, int64_t now_ms)
{
        const struct stop_terms *t = &d->request.terms;

        assert(t->deadline_ms > 0 && t->platform_ms > 0);
        assert(t->at_limit != LIMIT_NONE || t->platform_ms == STOP_UNLIMITED);
        d->deadline_ms = now_ms + t->deadline_ms;
        d->platform_ms =
                t->platform_ms == STOP_UNLIMITED ? DRAIN_NEVER : now_ms + MAX(t->platform_ms, t->deadline_ms);
        d->hurried = false;
}

static void restart_clock(struct stop_machine *d, int64_t now_ms)
{
        int64_t before_ms = d->deadline_ms;

        if (d->request.terms.platform_ms == STOP_UNLIMITED)
                wait_start(d, now_ms);
        else
                d->deadline_ms = MIN(now_ms + d->request.terms.deadline_ms, d->platform_ms);
        /* The controller forces leader changes near the deadline that it knows. */
        d->ask_anew |= d->deadline_ms - before_ms > d->params.force_ms;
}

void wait_note_progress(struct stop_machine *d, int64_t now_ms)
{
        d->progress_ms = now_ms;
        if (!d->request.terms.progress_extends || d->state == DRAIN_UNDOING)
                return;
        /* Leaders that move because time is up must not buy more of it. Nor must the stops of other brokers,
         * if all stop for good: each would wait for a whole deadline in turn. */
        if (d->hurried || d->all_stopping)
                return;
        restart_clock(d, now_ms);
}

void wait_update(struct stop_machine *d, int64_t now_ms)
{
        /* The deadline stays ahead, so that the drain has its whole time once the stop is safe. */
        if (drain_is_blocked(d))
                restart_clock(d, now_ms);
        /* A drain that is sent back to the queue has moved nothing. */
        if (d->state == DRAIN_WAITING)
                d->hurried = false;
        else if (d->request.terms.force == FORCE_NONE && !d->request.cluster_stop && must_hurry(d, now_ms))
                d->hurried = true;
        d->is_disowned = d->failures > 0 && (d->is_disowned || d->why == DRAIN_WHY_DISAGREE);
}

/* A stop that was forced before it began has the same last try as one that is forced while it waits. */
static bool is_last_try(const struct stop_machine *d)
{
        bool has_only_failed = d->contact_ms == d->started_ms && (d->failures > 0 || d->zookeeper_down);

        return has_only_failed && stop_is_local(&d->request) && d->request.terms.force == FORCE_BY_OPERATOR;
}

int64_t wait_contact_limit_ms(const struct stop_machine *d)
{
        int64_t budget_ms = d->params.budgets.no_controller_ms;

        if (waits_unchecked(d))
                return DRAIN_NEVER;
        return d->contact_ms + (is_last_try(d) ? MIN(budget_ms, d->params.undo_ms) : budget_ms);
}

bool wait_takes_exit(struct stop_machine *d, int64_t now_ms)
{
        const struct exit_observation seen = own_exit_observe(d);

        exit_note(&d->watch, &seen, now_ms);
        /* The driver limits these waits itself, and the stop may then still be protected. */
        if (d->ruling.cause == CAUSE_BROKER_SILENT || d->ruling.cause == CAUSE_VOTER_BEHIND)
                return false;
        return d->state != DRAIN_UNDOING && is_delayed(d) && own_exit_judge(d, now_ms) == FINDING_OPEN;
}

static bool awaits_records_check(const struct stop_machine *d)
{
        return exit_heeds_records(d->watch.last.exit) && d->watch.last.is_renewed;
}

void wait_describe_exits(const struct stop_machine *d, int64_t now_ms, struct stop_attempt *attempt)
{
        /* A roll or a script with a deadline reports the obstacle to somebody who can decide. */
        attempt->is_stalled =
                stop_is_inevitable(&d->request) && now_ms - d->progress_ms >= d->params.budgets.silent_ms;
        attempt->only_dead = d->params.only_dead;
        attempt->awaits_records_check = awaits_records_check(d);
}

/* --- single replicas --- */

static bool has_single_replicas(const struct stop_machine *d)
{
        return d->rf1_led > 0 || (d->own_single > 0 && !d->broker_silent);
}

struct ruling wait_own_ruling(const struct stop_machine *d)
{
        struct stop_policy policy = {.single = d->params.single};
        struct stop_facts facts = {0};

        /* A failed hook would not prevent the stop, so one that blocks waits instead of refusing. */
        if (policy.single == SINGLE_REFUSE && drain_blocks(d))
                policy.single = SINGLE_WAIT;
        if (has_single_replicas(d))
                facts.cure[CAUSE_SINGLE_REPLICA] = STOP_WAIT_NEVER;
        return stop_ruling(&facts, policy);
}

bool wait_looks_first(const struct stop_machine *d)
{
        /* A broker without an admin listener cannot report its partitions, so the controller must. */
        bool is_unreported = d->broker_silent && d->failures == 0;

        /* Its partitions are unavailable already, and only a request for the slot has the stop judged. */
        if (awaits_records_check(d))
                return false;
        /* Near the deadline, the other leaders had better move. */
        if (d->params.single == SINGLE_IGNORE || d->hurried)
                return false;
        return has_single_replicas(d) || is_unreported;
}

bool wait_withholds_verdict(const struct stop_machine *d)
{
        /* Only the last seconds before a deadline may be spent with the slot, because other stops need it. A
         * topic that is created during the drain is therefore reported as a gap. */
        return d->hurried && wait_own_ruling(d).decision == RULING_WAIT;
}

bool wait_refuses(const struct stop_machine *d, struct ruling ruling)
{
        if (ruling.cause == CAUSE_SINGLE_REPLICA)
                return ruling.decision == RULING_REJECT;
        /* A stop that waits for its turn may well be safe by then. */
        if (stop_cause_is_slot(ruling.cause))
                return false;
        /* Followers that are in the ISR usually catch up within seconds. */
        if (stop_cause_is_lag(ruling.cause))
                return false;
        return d->params.fails_if_unsafe && !drain_blocks(d);
}

bool wait_outlasts_rejection(const struct stop_machine *d)
{
        /* A rejection with a ruling follows a check of the cluster. One of the credentials says nothing about
         * it. */
        bool is_unchecked = (d->refusal == RESPONSE_UNAUTHENTICATED || d->refusal == RESPONSE_DENIED) &&
                            d->ruling.decision == RULING_NONE;

        /* An operator's way out must work without credentials too. */
        return is_unchecked && stop_is_unattended(&d->request) && !stop_is_overruled(&d->request);
}

bool wait_outlasts_refusal(const struct stop_machine *d)
{
        /* Any other ruling that rejects the stop says that waiting cannot help. */
        bool is_unchecked = d->ruling.decision == RULING_NONE || d->ruling.cause == CAUSE_QUORUM_UNKNOWN;

        return is_unchecked ? waits_unchecked(d) : drain_blocks(d);
}

bool wait_outlasts_misplacement(const struct stop_machine *d)
{
        /* A command that can leave the broker running had better report the mistake. */
        return waits_unchecked(d) && !stop_may_withdraw(&d->request);
}

enum drain_why wait_why(enum stop_cause cause)
{
        if (cause == CAUSE_SINGLE_REPLICA)
                return DRAIN_WHY_SINGLE;
        if (cause == CAUSE_NO_CONTROLLER)
                return DRAIN_WHY_NO_CONTROLLER;
        return stop_cause_is_slot(cause) ? DRAIN_WHY_SLOT : DRAIN_WHY_UNSAFE;
}

/* --- limits --- */

void wait_start_undo(struct stop_machine *d, bool requested, int64_t now_ms)
{
        /* An operator can wait for the next controller, without which the broker stays out of duty. */
        d->deadline_ms = now_ms + MAX(d->params.undo_ms, requested ? d->params.budgets.no_controller_ms : 0);
}

/* When the controller's count of zero has lacked the broker's confirmation for too long. */
static int64_t confirmation_limit_ms(const struct stop_machine *d)
{
        return d->silent_ms == DRAIN_NEVER ? DRAIN_NEVER : d->silent_ms + d->params.budgets.silent_ms;
}

enum wait_end wait_judge(const struct stop_machine *d, int64_t now_ms)
{
        if (now_ms >= d->deadline_ms)
                return WAIT_DEADLINE;
        if (d->state == DRAIN_UNDOING)
                return WAIT_CONTINUES;
        if (now_ms >= wait_contact_limit_ms(d))
                return WAIT_NO_CONTROLLER;
        return now_ms >= confirmation_limit_ms(d) ? WAIT_BROKER_SILENT : WAIT_CONTINUES;
}

int64_t wait_next_ms(const struct stop_machine *d)
{
        if (d->state == DRAIN_UNDOING)
                return d->deadline_ms;
        return MIN(d->deadline_ms, MIN(wait_contact_limit_ms(d), confirmation_limit_ms(d)));
}
