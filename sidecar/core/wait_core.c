#include "core/wait_core.h"

#include <assert.h>

#include "core/own_exit_core.h"

#define POWEROFF_MS 45000 /* leaves Kafka time to exit within the 90 s that some hypervisors allow */
#define UNDO_MS     10000
#define FORCE_MS    15000 /* at most this long before the deadline, what can move is moved, safe or not */
#define SLACK_MS    1000  /* lets the sidecar's verdict arrive before its client gives up */

/* --- before a drain --- */

void wait_set_terms(const struct wait_limits *l, enum drain_policy policy, enum wait_bound bound,
                    struct stop_request *r)
{
        bool has_deadline = r->deadline_ms > 0;
        bool is_limited_by_user =
                has_deadline || l->deadline_is_set || l->stop_timeout_is_set || policy == DRAIN_HOLD;

        r->terms = (struct drain_terms){.elastic = !has_deadline && !l->deadline_is_set};
        /* A broker that loses its power must recover its logs, which harms more than an early stop. */
        if (bound == BOUND_POWEROFF && !is_limited_by_user) {
                r->deadline_ms = POWEROFF_MS;
                r->terms.elastic = false;
        }
        /* A script that restarts the broker, or that states a deadline, acts on the exit status. */
        r->unattended = r->before_stop &&
                        (bound != BOUND_NONE || (!has_deadline && r->intent != STOP_INTENT_RESTART));
        /* Waiting past it would end with SIGKILL. */
        if (bound != BOUND_NONE)
                return;
        r->terms.declines = r->before_stop && !r->local_stop && r->intent == STOP_INTENT_RESTART;
        /* A script that states a deadline expects an exit status by then, and can refrain from the stop. */
        if (has_deadline && !r->local_stop)
                return;
        r->terms.blocks = policy == DRAIN_BLOCK && r->before_stop;
        /* The user may know of a limit that is not visible here. */
        r->terms.unlimited = r->terms.blocks || !l->stop_timeout_is_set;
}

struct drain_terms wait_terms_of_hook(const struct wait_limits *l, enum drain_policy policy,
                                      enum wait_bound bound)
{
        struct stop_request hook = {.before_stop = true, .local_stop = true};

        wait_set_terms(l, policy, bound, &hook);
        return hook.terms;
}

void wait_complete_terms(const struct wait_limits *l, struct stop_request *r)
{
        r->terms.elastic |= r->deadline_ms == 0 && !l->deadline_is_set;
}

static int64_t platform_ms(const struct wait_limits *l)
{
        return MAX(l->stop_timeout_ms - l->reserve_ms, INT64_C(1));
}

int64_t wait_deadline_ms(const struct wait_limits *l, int64_t requested_ms)
{
        int64_t wanted_ms = requested_ms > 0 ? requested_ms : l->deadline_ms;

        return wanted_ms > 0 ? MIN(wanted_ms, platform_ms(l)) : platform_ms(l);
}

bool wait_is_short(const struct wait_limits *l, int64_t deadline_ms)
{
        return deadline_ms <= l->short_deadline_ms;
}

void wait_set_times(const struct wait_limits *l, int64_t requested_ms, struct drain_params *p)
{
        p->deadline_ms = wait_deadline_ms(l, requested_ms);
        p->hard_limit_ms = platform_ms(l);
        p->no_controller_ms = l->budgets.no_controller_ms;
        p->broker_silent_ms = l->budgets.silent_ms;
        p->only_dead = l->exits == WAIT_EXITS_DEAD;
        p->undo_ms = UNDO_MS;
        p->force_ms = MIN(p->deadline_ms / 3, (int64_t)FORCE_MS);
        if (wait_is_short(l, p->deadline_ms)) {
                p->force_ms = p->deadline_ms;
                p->settle_ms = MIN(p->settle_ms, p->deadline_ms / 5);
        }
}

void wait_apply_request(const struct stop_request *r, int64_t used_ms, struct drain_params *p)
{
        p->terms = r->terms;
        p->local = r->local_stop;
        p->unattended = r->local_stop || r->unattended;
        p->watched = r->main_pid > 0;
        p->overruled = r->force || r->cluster_stop;
        p->restarts = r->intent == STOP_INTENT_RESTART;
        p->keeps_disk = r->keeps_disk;
        p->stops_anyway = r->before_stop && (r->local_stop || r->terms.blocks);
        if (r->force)
                p->single = SINGLE_IGNORE;
        /* The hook has just read the configuration, which may be newer than the sidecar's. */
        if (r->terms.blocks)
                p->policy = DRAIN_BLOCK;
        if (r->terms.unlimited || used_ms == 0)
                return;
        /* A drain that is resumed has used part of the platform's time. */
        p->hard_limit_ms = MAX(p->hard_limit_ms - used_ms, INT64_C(1));
        if (r->terms.elastic)
                p->deadline_ms = MIN(p->deadline_ms, p->hard_limit_ms);
}

int64_t wait_left_ms(const struct drain_params *p, int64_t elapsed_ms)
{
        bool extends = p->terms.elastic || p->terms.blocks;

        return extends ? p->deadline_ms : MAX(p->deadline_ms - elapsed_ms, INT64_C(1));
}

/* The longest wait under terms that are not open. */
static int64_t longest_ms(const struct drain_params *p)
{
        return p->policy == DRAIN_HOLD || p->terms.elastic ? p->hard_limit_ms : p->deadline_ms;
}

static int64_t undo_budget_ms(const struct drain_params *p, bool requested)
{
        /* The policy `abort` undoes with the platform's limit near. An operator can wait for the next
         * controller, without which the broker stays out of duty. */
        return requested ? MAX(p->undo_ms, p->no_controller_ms) : p->undo_ms;
}

int64_t wait_watchdog_ms(const struct drain_params *p, bool undo)
{
        if (undo)
                return undo_budget_ms(p, true) + SLACK_MS;
        if (drain_terms_are_open(p->terms))
                return DRAIN_NEVER;
        if (p->terms.declines)
                return longest_ms(p) + p->undo_ms + SLACK_MS;
        return longest_ms(p) + (p->policy == DRAIN_ABORT ? p->undo_ms : SLACK_MS);
}

int64_t wait_queue_limit_ms(const struct wait_limits *l, enum drain_policy policy, struct drain_terms terms)
{
        struct drain_params p = {.policy = policy, .terms = terms};

        if (terms.blocks || !(l->deadline_is_set || l->stop_timeout_is_set))
                return DRAIN_NEVER;
        wait_set_times(l, 0, &p);
        return longest_ms(&p);
}

int64_t wait_eviction_ms(const struct wait_limits *l, bool has_hook)
{
        return has_hook && l->deadline_ms > 0 ? l->deadline_ms : l->stop_timeout_ms;
}

int64_t wait_no_controller_ms(const struct wait_limits *l)
{
        return l->budgets.no_controller_ms;
}

bool wait_has_lasted(const struct wait_limits *l, int64_t since_ms, int64_t now_ms)
{
        return now_ms - since_ms >= l->budgets.silent_ms;
}

/* --- an operator's decision that precedes the stop --- */

enum override_kind wait_override_now(const struct wait_override *o, int64_t now_ms)
{
        return now_ms < o->until_ms ? o->kind : OVERRIDE_NONE;
}

void wait_override_apply(struct wait_override *o, struct stop_request *r, bool service_waits, int64_t now_ms)
{
        enum override_kind earlier = wait_override_now(o, now_ms);

        if (r->force || r->cluster_stop) {
                *o = (struct wait_override){r->cluster_stop ? OVERRIDE_SHUTDOWN : OVERRIDE_FORCE,
                                            now_ms + WAIT_OVERRIDE_MS};
        } else {
                r->force = earlier == OVERRIDE_FORCE;
        }
        if (r->local_stop || service_waits)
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
static bool is_delayed(const struct drain *d)
{
        if (drain_phase_is_waiting(d->state) || d->needed > 0)
                return true;
        /* Unknown is not safe. */
        return d->failures > 0 || d->zookeeper_down;
}

bool drain_blocks(const struct drain *d)
{
        if (!d->params.terms.blocks || !drain_phase_is_active(d->state) || d->state == DRAIN_UNDOING)
                return false;
        /* This is the operator's way out, and it must work without a controller too. */
        if (d->params.overruled)
                return false;
        /* In these two cases, nothing that the stop waits for will come back. */
        return !d->all_stopping && d->ruling.cause != CAUSE_CONTROLLER_STOPPED;
}

bool drain_is_blocked(const struct drain *d)
{
        return drain_blocks(d) && (d->state == DRAIN_REQUESTING || is_delayed(d));
}

int64_t drain_limit_ms(const struct drain *d)
{
        return d->state != DRAIN_UNDOING && d->params.policy == DRAIN_HOLD ? d->hard_ms : d->deadline_ms;
}

bool drain_must_force(const struct drain *d, int64_t now_ms)
{
        if (d->params.unsafe != DRAIN_UNSAFE_WAIT)
                return d->params.unsafe == DRAIN_UNSAFE_FORCE;
        /* In neither case does the stop follow the deadline. */
        if (drain_blocks(d) || d->params.terms.declines)
                return false;
        return (d->state == DRAIN_WAITING_SAFE || d->needed > 0) && d->params.policy != DRAIN_ABORT &&
               drain_limit_ms(d) - now_ms <= d->params.force_ms;
}

void wait_start(struct drain *d, int64_t now_ms)
{
        assert(d->params.terms.unlimited || !d->params.terms.blocks);
        d->deadline_ms = now_ms + d->params.deadline_ms;
        d->hard_ms = now_ms + MAX(d->params.hard_limit_ms, d->params.deadline_ms);
        d->hurried = false;
}

static void restart_clock(struct drain *d, int64_t now_ms)
{
        int64_t before_ms = d->deadline_ms;

        if (d->params.terms.unlimited)
                wait_start(d, now_ms);
        else
                d->deadline_ms = MIN(now_ms + d->params.deadline_ms, d->hard_ms);
        /* The controller forces leader changes near the deadline that it knows. */
        d->ask_anew |= d->deadline_ms - before_ms > d->params.force_ms;
}

void wait_note_progress(struct drain *d, int64_t now_ms)
{
        d->progress_ms = now_ms;
        if (!d->params.terms.elastic || d->state == DRAIN_UNDOING)
                return;
        /* Leaders that move because time is up must not buy more of it. Nor must the stops of other brokers,
         * if all stop for good: each would wait for a whole deadline in turn. */
        if (d->hurried || d->all_stopping)
                return;
        restart_clock(d, now_ms);
}

void wait_update(struct drain *d, int64_t now_ms)
{
        /* The deadline stays ahead, so that the drain has its whole time once the stop is safe. */
        if (drain_is_blocked(d))
                restart_clock(d, now_ms);
        /* A drain that is sent back to the queue has moved nothing. */
        if (d->state == DRAIN_WAITING)
                d->hurried = false;
        else if (d->params.unsafe == DRAIN_UNSAFE_WAIT && !d->params.overruled && drain_must_force(d, now_ms))
                d->hurried = true;
        d->is_disowned = d->failures > 0 && (d->is_disowned || d->why == DRAIN_WHY_DISAGREE);
}

int64_t wait_contact_limit_ms(const struct drain *d)
{
        return drain_blocks(d) ? DRAIN_NEVER : d->contact_ms + d->params.no_controller_ms;
}

bool wait_takes_exit(struct drain *d, int64_t now_ms)
{
        const struct exit_observation seen = own_exit_observe(d);

        exit_note(&d->watch, &seen, now_ms);
        /* The driver limits these waits itself, and the stop may then still be protected. */
        if (d->ruling.cause == CAUSE_BROKER_SILENT || d->ruling.cause == CAUSE_VOTER_BEHIND)
                return false;
        return d->state != DRAIN_UNDOING && is_delayed(d) && own_exit_judge(d, now_ms) == FINDING_OPEN;
}

static bool awaits_records_check(const struct drain *d)
{
        return exit_heeds_records(d->watch.last.exit) && d->watch.last.is_renewed;
}

void wait_describe_exits(const struct drain *d, int64_t now_ms, struct stop_request *ask)
{
        /* A roll or a script with a deadline reports the obstacle to somebody who can decide. */
        ask->is_stalled = d->params.stops_anyway && now_ms - d->progress_ms >= d->params.broker_silent_ms;
        ask->only_dead = d->params.only_dead;
        ask->awaits_records_check = awaits_records_check(d);
}

/* --- single replicas --- */

static bool has_single_replicas(const struct drain *d)
{
        return d->rf1_led > 0 || (d->own_single > 0 && !d->broker_silent);
}

struct ruling wait_own_ruling(const struct drain *d)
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

bool wait_looks_first(const struct drain *d)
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

bool wait_withholds_verdict(const struct drain *d)
{
        /* Only the last seconds before a deadline may be spent with the slot, because other stops need it. A
         * topic that is created during the drain is therefore reported as a gap. */
        return d->hurried && wait_own_ruling(d).decision == RULING_WAIT;
}

bool wait_refuses(const struct drain *d, struct ruling ruling)
{
        if (ruling.cause == CAUSE_SINGLE_REPLICA)
                return ruling.decision == RULING_REJECT;
        /* A stop that waits for its turn may well be safe by then. */
        if (stop_cause_is_slot(ruling.cause))
                return false;
        /* Followers that are in the ISR usually catch up within seconds. */
        if (stop_cause_is_lag(ruling.cause))
                return false;
        return d->params.unsafe == DRAIN_UNSAFE_REFUSE && !drain_blocks(d);
}

bool wait_outlasts_rejection(const struct drain *d)
{
        /* A rejection with a ruling follows a check of the cluster. One of the credentials says nothing about
         * it. */
        bool is_unchecked =
                (d->http_status == 401 || d->http_status == 403) && d->ruling.decision == RULING_NONE;

        /* An operator's way out must work without credentials too. */
        return is_unchecked && d->params.unattended && !d->params.overruled;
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

void wait_start_undo(struct drain *d, bool requested, int64_t now_ms)
{
        d->deadline_ms = now_ms + undo_budget_ms(&d->params, requested);
}

/* When the controller's count of zero has lacked the broker's confirmation for too long. */
static int64_t confirmation_limit_ms(const struct drain *d)
{
        return d->silent_ms == DRAIN_NEVER ? DRAIN_NEVER : d->silent_ms + d->params.broker_silent_ms;
}

enum wait_end wait_judge(const struct drain *d, int64_t now_ms)
{
        if (now_ms >= drain_limit_ms(d))
                return WAIT_DEADLINE;
        if (d->state == DRAIN_UNDOING)
                return WAIT_CONTINUES;
        if (now_ms >= wait_contact_limit_ms(d))
                return WAIT_NO_CONTROLLER;
        return now_ms >= confirmation_limit_ms(d) ? WAIT_BROKER_SILENT : WAIT_CONTINUES;
}

int64_t wait_next_ms(const struct drain *d)
{
        if (d->state == DRAIN_UNDOING)
                return drain_limit_ms(d);
        return MIN(drain_limit_ms(d), MIN(wait_contact_limit_ms(d), confirmation_limit_ms(d)));
}

/* --- a second caller --- */

static void take_times(struct drain *d, const struct drain_params *p, int64_t now_ms)
{
        /* The platform's clock has been running since the service's stop began. */
        bool keeps_limit = d->params.local && !d->params.terms.unlimited && !p->terms.unlimited;
        int64_t hard_ms = d->hard_ms;

        d->params = *p;
        wait_start(d, now_ms);
        if (keeps_limit) {
                d->hard_ms = hard_ms;
                d->deadline_ms = MIN(d->deadline_ms, hard_ms);
        }
        d->ask_anew = true; /* the controller records the deadline */
}

void wait_join(struct drain *d, const struct drain_params *p, bool is_service, int64_t now_ms)
{
        const struct drain_terms before = d->params.terms;
        bool has_more_time = now_ms + p->deadline_ms > d->deadline_ms || (p->terms.blocks && !before.blocks);
        /* The host has begun to shut down, or the configuration has changed. */
        bool has_less_time = (before.unlimited && !p->terms.unlimited) ||
                             (before.blocks && !p->terms.blocks) || (before.elastic && !p->terms.elastic);
        bool overrules = p->overruled && !d->params.overruled;

        assert(drain_phase_is_active(d->state) && d->state != DRAIN_UNDOING);
        if (has_more_time || (is_service && has_less_time))
                take_times(d, p, now_ms);
        d->params.terms = p->terms;
        d->params.local = p->local;
        d->params.unattended = p->unattended;
        d->params.watched = p->watched;
        d->params.overruled = p->overruled;
        d->params.single = p->single;
        d->params.restarts = p->restarts;
        d->params.keeps_disk = p->keeps_disk;
        d->params.only_dead = p->only_dead;
        d->params.stops_anyway = p->stops_anyway;
        /* The request that ends a block needs time to reach a controller, but the operator must not wait for
         * the whole budget of one that is known to be missing. */
        if (overrules) {
                int64_t last_try_ms = now_ms + d->params.undo_ms - d->params.no_controller_ms;
                bool has_contact = d->failures == 0 && !d->zookeeper_down;

                d->contact_ms = has_contact ? MAX(d->contact_ms, last_try_ms) : last_try_ms;
                d->ask_anew = true;
        }
}
