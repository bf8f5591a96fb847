/* How long a stop waits: from its plan, the rulings and the times. Pure; any thread.
 *
 * machine_core.c calls the functions on struct stop_machine with every event. They move its deadline, and
 * never the platform's limit. tests/scenarios states the results. */
#pragma once

#include "stop/machine_core.h"

/* --- an operator's decision that precedes the stop --- */

/* How long --force and a cluster shutdown also apply to the stops that follow. */
#define WAIT_OVERRIDE_MS 600000

enum override_kind {
        OVERRIDE_NONE,
        OVERRIDE_FORCE,
        OVERRIDE_SHUTDOWN,          /* the cluster has not recorded it */
        OVERRIDE_RECORDED_SHUTDOWN, /* the cluster's record decides while it can be read */
};

/* What a sidecar remembers for the case that the cluster cannot. Zeroed: nothing. */
struct wait_override {
        enum override_kind kind;
        int64_t until_ms;
        char reason[DRAIN_TEXT_MAX]; /* the operator's */
};

enum override_kind wait_override_now(const struct wait_override *o, int64_t now_ms);
/* Remembers the decision in @r, or adds a remembered --force and its reason to it. A service's stop uses it
 * up. A shutdown is not added: that would declare it again for all nodes, although it may have been called
 * off.
 * @service_waits: @r joins such a stop. */
void wait_override_apply(struct wait_override *o, struct stop_request *r, bool service_waits, int64_t now_ms);

/* --- during a drain --- */

/* Sets the deadline and the limit from the drain's terms. */
void wait_start(struct stop_machine *d, int64_t now_ms);
/* Sets the deadline of an undo. @requested: by a caller, as opposed to a withdrawal. */
void wait_start_undo(struct stop_machine *d, bool requested, int64_t now_ms);
/* Call it before and after each event of an active drain. */
void wait_update(struct stop_machine *d, int64_t now_ms);

/* Adds @seen to @best, which starts zeroed. Returns whether it shows progress: a new holder of the drain
 * slot, or a measure that falls below its lowest value during that holder's turn. A broker that restarts in a
 * loop, or a backlog that rises and falls, therefore makes none. */
bool progress_note(struct progress *best, const struct progress *seen);
/* The drain, or something ahead of it, has made progress. */
void wait_note_progress(struct stop_machine *d, int64_t now_ms);
/* Call it after each request to the broker itself. Returns whether the drain takes an exit of its own. */
bool wait_takes_exit(struct stop_machine *d, int64_t now_ms);
/* Sets the members of the drain's next request that concern the exits. */
void wait_describe_exits(const struct stop_machine *d, int64_t now_ms, struct stop_attempt *attempt);

/* The ruling on what only the client's policy makes a cause: partitions with a single replica. */
struct ruling wait_own_ruling(const struct stop_machine *d);
/* Whether that ruling must be known before the drain may request the slot. */
bool wait_looks_first(const struct stop_machine *d);
/* Whether that ruling still keeps a drain that has moved its leaders from its verdict. */
bool wait_withholds_verdict(const struct stop_machine *d);
/* Whether the drain fails immediately instead of waiting for @ruling. */
bool wait_refuses(const struct stop_machine *d, struct ruling ruling);
/* Whether the drain waits for other credentials after its last refusal. */
bool wait_outlasts_rejection(const struct stop_machine *d);
/* Whether it retries after any other refusal. */
bool wait_outlasts_refusal(const struct stop_machine *d);
/* Whether it waits if its configuration is another host's. */
bool wait_outlasts_misplacement(const struct stop_machine *d);
/* The member `why` of a drain that waits for @cause. */
enum drain_why wait_why(enum stop_cause cause);

enum wait_end { WAIT_CONTINUES, WAIT_DEADLINE, WAIT_NO_CONTROLLER, WAIT_BROKER_SILENT };

/* Which limit has expired by @now_ms. */
enum wait_end wait_judge(const struct stop_machine *d, int64_t now_ms);
/* When the next one does. */
int64_t wait_next_ms(const struct stop_machine *d);
/* When the drain gives up unless a controller responds; DRAIN_NEVER if it does not. */
int64_t wait_contact_limit_ms(const struct stop_machine *d);

/* Whether an unsafe stop would wait without a limit, and whether this one does so now. */
bool drain_blocks(const struct stop_machine *d);
bool drain_is_blocked(const struct stop_machine *d);
/* Whether to request the drain although the stop is not safe: by policy, or because the stop goes ahead at
 * the limit in any case, so that the leaders that can move had better move before. */
bool drain_must_force(const struct stop_machine *d, int64_t now_ms);
