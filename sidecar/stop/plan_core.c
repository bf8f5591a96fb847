#include "stop/plan_core.h"

#include <assert.h>

#define POWEROFF_MS 45000 /* leaves Kafka time to exit within the 90 s that some hypervisors allow */
#define UNDO_MS     10000
#define FORCE_MS    15000 /* at most this long before the deadline, what can move is moved, safe or not */
#define SLACK_MS    1000  /* lets the sidecar's verdict arrive before its client gives up */

enum trait {
        LOCAL = 1 << 0,      /* see stop_is_local() */
        SIGNALS = 1 << 1,    /* SIGTERM follows the verdict */
        UNATTENDED = 1 << 2, /* see stop_is_unattended() */
        BOUNDED = 1 << 3,    /* stop.timeout ends its wait, so deadline.policy block cannot hold it */
        CAUTIOUS = 1 << 4,   /* it stops many brokers, so it waits whatever unsafe.policy says */
};

/* The manual's table "How long a stop waits" is generated from the rows that have a text. */
static const struct row {
        const char *name;
        enum at_limit at_limit;
        unsigned traits;
        const char *kind, *if_unsafe;
} rows[N_STOP_CALLERS] = {
        [BY_SERVICE] = {"service", LIMIT_STOPS, LOCAL | SIGNALS | UNATTENDED, "`systemctl stop` or `restart`",
                        "It waits without a limit. With `deadline.policy: proceed`, it goes ahead after 25 "
                        "minutes without progress."},
        [BY_REBOOT] = {"reboot", LIMIT_STOPS, LOCAL | SIGNALS | UNATTENDED | BOUNDED, "A reboot",
                       "It goes ahead after 25 minutes without progress, and in any case shortly before 30 "
                       "minutes have passed."},
        [BY_POWEROFF] = {"poweroff", LIMIT_STOPS, LOCAL | SIGNALS | UNATTENDED | BOUNDED,
                         "A poweroff or halt",
                         "It goes ahead after 45 seconds, because the power may be cut soon."},
        [BY_EVICTION] = {"eviction", LIMIT_WITHDRAWS, SIGNALS | BOUNDED | CAUTIOUS,
                         "An eviction of a broker's pod, or a deletion of one of Apache Kafka's pods behind "
                         "the gate",
                         "It is rejected until it is safe, or until [the platform gives "
                         "up](maintenance.md#platform-time-limits)."},
        [BY_POD_HOOK] =
                {"pod_hook", LIMIT_STOPS, SIGNALS | UNATTENDED | BOUNDED,
                 "The deletion of a pod that has a preStop hook",
                 "It goes ahead shortly before the pod's grace period ends, by default after about 13 "
                 "minutes."},
        [BY_PRESTOP] = {"prestop", LIMIT_STOPS, LOCAL | SIGNALS | UNATTENDED | BOUNDED},
        [BY_TURN] = {"turn", LIMIT_WITHDRAWS, SIGNALS, "`stepdown restart`",
                     "It waits until Ctrl-C or its `--deadline`, and the broker keeps running. With "
                     "`deadline.policy: proceed`, it also gives up after 25 minutes without progress."},
        [BY_ROLL] = {"roll", LIMIT_WITHDRAWS, SIGNALS | BOUNDED | CAUTIOUS, "`stepdown roll`",
                     "The roll fails, and the broker keeps running."},
        [BY_ROLL_JOB] = {"roll_job", LIMIT_WITHDRAWS, SIGNALS | UNATTENDED | BOUNDED | CAUTIOUS},
        [BY_OPERATOR] = {"operator", LIMIT_REPORTS, 0},
        [BY_SCRIPT] = {"script", LIMIT_STOPS, SIGNALS},
        [BY_SUPERVISOR] = {"supervisor", LIMIT_STOPS, SIGNALS | UNATTENDED},
        [BY_LOGIND] = {"logind", LIMIT_STOPS, SIGNALS | BOUNDED},
};

static bool has(enum stop_caller caller, enum trait trait)
{
        assert(caller < N_STOP_CALLERS);
        return rows[caller].traits & trait;
}

static int64_t platform_ms(const struct wait_limits *l)
{
        return MAX(l->stop_timeout_ms - l->reserve_ms, INT64_C(1));
}

int64_t stop_plan_deadline_ms(const struct wait_limits *l, int64_t requested_ms)
{
        int64_t wanted_ms = requested_ms > 0 ? requested_ms : l->deadline_ms;

        return wanted_ms > 0 ? MIN(wanted_ms, platform_ms(l)) : platform_ms(l);
}

bool stop_plan_is_short(const struct wait_limits *l, int64_t deadline_ms)
{
        return deadline_ms <= l->short_deadline_ms;
}

/* --- the request --- */

static bool can_outlast_deadline(enum stop_caller caller, const struct stop_options *given)
{
        /* Waiting past the platform's limit would end with SIGKILL. */
        if (has(caller, BOUNDED))
                return false;
        /* A script that states a deadline expects an exit status by then. A service cannot act on one. */
        return given->deadline_ms == 0 || has(caller, LOCAL);
}

struct stop_request stop_plan(enum stop_caller caller, const struct stop_options *given,
                              const struct wait_limits *l)
{
        bool is_limited_by_user = given->deadline_ms > 0 || l->deadline_is_set || l->stop_timeout_is_set;
        bool is_held = l->deadline_policy == DEADLINE_BLOCK && has(caller, SIGNALS) && !given->returns_early;
        struct stop_request r = {.caller = caller,
                                 .epoch = DRAIN_UNKNOWN,
                                 .before_stop = has(caller, SIGNALS),
                                 .terms = {.at_limit = stop_caller_limit(caller),
                                           .force = given->force,
                                           .intent = given->intent,
                                           .deadline_ms = given->deadline_ms,
                                           .lease_ms = given->lease_ms}};

        assert(given->deadline_ms >= 0 && given->lease_ms >= 0);
        assert(given->force == FORCE_NONE || given->force == FORCE_BY_OPERATOR);
        /* A broker that loses its power must recover its logs, which harms more than an early stop. */
        if (caller == BY_POWEROFF && !is_limited_by_user)
                r.terms.deadline_ms = POWEROFF_MS;
        if (can_outlast_deadline(caller, given)) {
                if (is_held)
                        r.terms.at_limit = LIMIT_NONE;
                /* A user who sets stop.timeout may know of a limit that is not visible here. */
                if (is_held || !l->stop_timeout_is_set)
                        r.terms.platform_ms = STOP_UNLIMITED;
        }
        stop_plan_complete(l, 0, &r);
        return r;
}

void stop_plan_complete(const struct wait_limits *l, int64_t used_ms, struct stop_request *r)
{
        struct stop_terms *t = &r->terms;

        assert(used_ms >= 0);
        assert(t->at_limit != LIMIT_NONE || t->platform_ms == STOP_UNLIMITED);
        t->progress_extends |= t->deadline_ms == 0 && !l->deadline_is_set;
        t->deadline_ms = stop_plan_deadline_ms(l, t->deadline_ms);
        if (t->force != FORCE_BY_OPERATOR)
                t->force = l->unsafe_policy == UNSAFE_FORCE && !has(r->caller, CAUTIOUS) ? FORCE_BY_POLICY
                                                                                         : FORCE_NONE;
        if (t->platform_ms == STOP_UNLIMITED)
                return;
        /* A drain that is resumed has used part of the platform's time. */
        t->platform_ms = MAX(platform_ms(l) - used_ms, INT64_C(1));
        if (t->progress_extends)
                t->deadline_ms = MIN(t->deadline_ms, t->platform_ms);
}

/* An unchecked stop is unprotected, and the cluster may be back in a minute. A caller that can give up had
 * better report the trouble, and `proceed` is the user's wish that no stop is held up by it. */
static bool waits_unchecked(const struct wait_limits *l, const struct stop_request *r)
{
        return l->deadline_policy == DEADLINE_BLOCK && stop_is_unattended(r) && !stop_may_withdraw(r);
}

struct drain_params stop_plan_params(const struct wait_limits *l, const struct drain_params *pace,
                                     const struct stop_request *r)
{
        int64_t deadline_ms = r->terms.deadline_ms;
        struct drain_params p = *pace;

        assert(deadline_ms > 0 && r->terms.platform_ms > 0);
        p.budgets = l->budgets;
        p.waits_unchecked = waits_unchecked(l, r);
        p.undo_ms = UNDO_MS;
        p.force_ms = MIN(deadline_ms / 3, (int64_t)FORCE_MS);
        p.fails_if_unsafe = l->unsafe_policy == UNSAFE_REFUSE && !has(r->caller, CAUTIOUS);
        p.only_dead = l->exits == WAIT_EXITS_DEAD;
        if (stop_plan_is_short(l, deadline_ms)) {
                p.force_ms = deadline_ms;
                p.settle_ms = MIN(p.settle_ms, deadline_ms / 5);
        }
        if (r->terms.force == FORCE_BY_OPERATOR)
                p.single = SINGLE_IGNORE;
        return p;
}

/* --- what follows from the caller --- */

const char *stop_caller_name(enum stop_caller caller)
{
        assert(caller < N_STOP_CALLERS);
        return rows[caller].name;
}

enum at_limit stop_caller_limit(enum stop_caller caller)
{
        assert(caller < N_STOP_CALLERS && rows[caller].at_limit != LIMIT_NONE);
        return rows[caller].at_limit;
}

enum at_limit stop_limit_of(const struct stop_request *r)
{
        return r->terms.at_limit == LIMIT_NONE ? stop_caller_limit(r->caller) : r->terms.at_limit;
}

bool stop_may_withdraw(const struct stop_request *r)
{
        return stop_limit_of(r) == LIMIT_WITHDRAWS;
}

bool stop_is_local(const struct stop_request *r)
{
        return has(r->caller, LOCAL);
}

bool stop_is_unattended(const struct stop_request *r)
{
        return has(r->caller, UNATTENDED);
}

bool stop_is_inevitable(const struct stop_request *r)
{
        return r->before_stop && (stop_is_local(r) || r->terms.at_limit == LIMIT_NONE);
}

bool stop_outlasts_undo(const struct stop_request *r)
{
        /* systemd cannot cancel a stop, so the end of the hook would let an unsafe one through. */
        return stop_is_local(r) && r->terms.at_limit == LIMIT_NONE;
}

bool stop_is_overruled(const struct stop_request *r)
{
        return r->terms.force == FORCE_BY_OPERATOR || r->cluster_stop;
}

/* --- the limits --- */

int64_t stop_plan_left_ms(const struct stop_terms *t, int64_t elapsed_ms)
{
        return stop_deadline_moves(t) ? t->deadline_ms : MAX(t->deadline_ms - elapsed_ms, INT64_C(1));
}

static int64_t longest_ms(const struct stop_terms *t)
{
        assert(!stop_terms_are_open(t));
        return t->progress_extends ? t->platform_ms : t->deadline_ms;
}

int64_t stop_plan_watchdog_ms(const struct wait_limits *l, const struct stop_request *r, bool undo)
{
        if (undo)
                return MAX((int64_t)UNDO_MS, l->budgets.no_controller_ms) + SLACK_MS;
        if (stop_terms_are_open(&r->terms))
                return DRAIN_NEVER;
        return longest_ms(&r->terms) + (stop_may_withdraw(r) ? UNDO_MS : 0) + SLACK_MS;
}

int64_t stop_plan_queue_limit_ms(const struct wait_limits *l, const struct stop_terms *t)
{
        if (stop_terms_are_open(t) || !(l->deadline_is_set || l->stop_timeout_is_set))
                return DRAIN_NEVER;
        return longest_ms(t);
}
