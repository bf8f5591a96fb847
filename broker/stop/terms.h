/* The terms of one stop. They pass from the caller to the sidecar, whose driver sends the controller those
 * that it needs to move the leaders. sidecar/stop/plan_core.h sets them. Plain data; any thread. */
#pragma once

#include <stdint.h>

#include "base/stop_intent.h"

/* What happens at the deadline. Zero forces nothing. */
enum at_limit {
        LIMIT_WITHDRAWS, /* the caller gives up, and the broker keeps running */
        LIMIT_REPORTS,   /* the command returns, and the drain continues */
        LIMIT_STOPS,     /* the platform stops the broker, so whatever can move must move before */
        LIMIT_NONE,      /* the deadline moves ahead while the stop is unsafe */
};

/* Why the stop does not wait until it is safe. Each value permits what the lower ones do. */
enum stop_force { FORCE_NONE, FORCE_BY_DEADLINE, FORCE_BY_POLICY, FORCE_BY_OPERATOR };

#define STOP_UNLIMITED INT64_MAX

struct stop_terms {
        enum at_limit at_limit;
        enum stop_force force;
        enum stop_intent intent;
        bool progress_extends; /* the user has set no deadline, so it counts from the last progress */
        /* A duration in the sidecar, and a time of the wall clock in the controller. 0: not stated. */
        int64_t deadline_ms;
        int64_t platform_ms; /* how long the platform waits, or STOP_UNLIMITED; only the sidecar knows it */
        int64_t lease_ms;    /* the drain is undone unless it is renewed within this time; 0: the default */
};

/* Whether the approach of the deadline justifies a move that loses records, or passing the queue. */
static inline bool stop_deadline_forces(enum at_limit at_limit)
{
        return at_limit == LIMIT_STOPS || at_limit == LIMIT_REPORTS;
}

/* Whether progress or a wait for safety starts the deadline again. */
static inline bool stop_deadline_moves(const struct stop_terms *t)
{
        return t->at_limit == LIMIT_NONE || t->progress_extends;
}

/* Whether the wait can outlast any deadline. */
static inline bool stop_terms_are_open(const struct stop_terms *t)
{
        return t->at_limit == LIMIT_NONE || (t->progress_extends && t->platform_ms == STOP_UNLIMITED);
}

/* Whether an operator or a policy has waived the wait for safety, as opposed to a deadline that is near. */
static inline bool stop_terms_waive_safety(const struct stop_terms *t)
{
        return t->force >= FORCE_BY_POLICY;
}
