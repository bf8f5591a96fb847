/* The plan of a stop: one table from its caller to its terms. Pure; any thread.
 *
 * This is the only code that interprets deadline.policy, unsafe.policy and the configured time limits. Every
 * hook, command and gate gets its request here, and wait_core.h then applies the result.
 * tests/scenarios/callers.tsv records the outcome for every caller and policy. */
#pragma once

#include "stop/request_core.h"
#include "stop/ruling_core.h"

#define DRAIN_NEVER INT64_MAX

/* In the order of the choices in sidecar.yaml. */
enum deadline_policy { DEADLINE_PROCEED, DEADLINE_BLOCK };
enum unsafe_policy { UNSAFE_WAIT, UNSAFE_REFUSE, UNSAFE_FORCE };
enum wait_exits { WAIT_EXITS_ALL, WAIT_EXITS_DEAD };

/* As configured. */
struct wait_limits {
        int64_t deadline_ms, reserve_ms, stop_timeout_ms, short_deadline_ms;
        bool deadline_is_set, stop_timeout_is_set; /* by the user, whatever the value */
        struct wait_budgets budgets;
        int deadline_policy, unsafe_policy, exits;
};

/* What the caller itself states. */
struct stop_options {
        int64_t deadline_ms, lease_ms; /* 0: as configured */
        enum stop_intent intent;
        enum stop_force force;
        bool returns_early; /* it does not wait for the verdict */
};

/* The times of a drain besides its terms. They are durations in milliseconds. */
struct drain_params {
        /* The pace, which the owner of the drain takes from its configuration. */
        int64_t settle_ms; /* the broker leads nothing, but the controller still takes it out of ISRs */
        int64_t stall_ms;  /* without progress, before the drain is reported as stalled */
        int64_t poll_ms, backoff_min_ms, backoff_max_ms;
        enum single_replica_policy single;

        /* stop_plan_params() sets the rest. */
        struct wait_budgets budgets;
        int64_t undo_ms;      /* for the undo of a caller that withdraws */
        int64_t force_ms;     /* this long before the deadline, whatever can move is moved, safe or not */
        bool waits_unchecked; /* without a controller, it waits until its deadline and not only for the budget
                               */
        bool fails_if_unsafe; /* instead of waiting */
        bool only_dead;       /* see struct exit_terms */
};

/* The request of @caller, without its texts and what is known of its host. */
struct stop_request stop_plan(enum stop_caller caller, const struct stop_options *given,
                              const struct wait_limits *l);
/* Applies this process's configuration to a request that another process may have planned, or that states no
 * terms at all. It can be repeated. @used_ms: how long a drain that is resumed has waited already. */
void stop_plan_complete(const struct wait_limits *l, int64_t used_ms, struct stop_request *r);
/* Completes @pace for the complete request @r. */
struct drain_params stop_plan_params(const struct wait_limits *l, const struct drain_params *pace,
                                     const struct stop_request *r);

/* --- what follows from the caller --- */

const char *stop_caller_name(enum stop_caller caller);
/* What happens if that caller's deadline expires. Never LIMIT_NONE. */
enum at_limit stop_caller_limit(enum stop_caller caller);
/* The same for a request. Even LIMIT_NONE lets the deadline expire, if the stop is safe or all brokers stop.
 */
enum at_limit stop_limit_of(const struct stop_request *r);
/* Whether the broker stops only after a success, so that a drain that fails is undone. */
bool stop_may_withdraw(const struct stop_request *r);
/* Whether the service on this host, or the container in this pod, is being stopped, whatever its ID. */
bool stop_is_local(const struct stop_request *r);
/* Whether no operator could correct rejected credentials and repeat the request. */
bool stop_is_unattended(const struct stop_request *r);
/* Whether no caller can refrain from the stop: it waits, or it goes ahead. */
bool stop_is_inevitable(const struct stop_request *r);
/* Whether the caller requests another drain when its drain is undone, instead of giving its verdict. */
bool stop_outlasts_undo(const struct stop_request *r);
/* Whether an operator has forced the stop, or declared a cluster shutdown. */
bool stop_is_overruled(const struct stop_request *r);

/* --- the limits, for those who report or supervise a stop --- */

/* The deadline @requested_ms, or the configured one for 0, within what the platform leaves. */
int64_t stop_plan_deadline_ms(const struct wait_limits *l, int64_t requested_ms);
/* Whether a stop with that deadline does not wait for safety at all. */
bool stop_plan_is_short(const struct wait_limits *l, int64_t deadline_ms);
/* The deadline for a request that continues a wait under @t after @elapsed_ms. */
int64_t stop_plan_left_ms(const struct stop_terms *t, int64_t elapsed_ms);
/* How long a client waits for its sidecar's verdict, or for its @undo; DRAIN_NEVER: without a limit. */
int64_t stop_plan_watchdog_ms(const struct wait_limits *l, const struct stop_request *r, bool undo);
/* How long a stop can wait in a queue that moves, if the user has limited that; otherwise DRAIN_NEVER. */
int64_t stop_plan_queue_limit_ms(const struct wait_limits *l, const struct stop_terms *t);
