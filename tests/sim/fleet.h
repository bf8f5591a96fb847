/* A simulated fleet whose stops are decided by the product's cores. One thread, one schedule at a time.
 *
 *   fleet_plan.c      draws a cluster and a schedule from a seed
 *   fleet_world.c     processes, replication, faults and the operator, second by second
 *   fleet_hook.c      one stop hook per node, around the real drain state machine
 *   fleet_stepdown.c  responds to the hooks with the controller's cores
 *   fleet_kafka.c     responds with the Kafka driver's core
 *   fleet_judge.c     compares what the hooks report with the world; it calls no rule of the product
 *   fleet_rules.c     removes one rule of the product
 *
 * Most schedules have fewer than ten brokers, and twenty have 200. Even seeds use Stepdown's controller, and
 * odd seeds the Kafka driver with a fake Kafka. The judge requires that:
 *
 * - no stop that is reported as protected costs a partition's availability or the quorum;
 * - a cluster shutdown was declared, or requested by all brokers together;
 * - every wait that can end does, in order and within its limit, and a moving queue never expires;
 * - under deadline.policy: block, no stop causes harm that waiting could avoid, unless it is forced or every
 *   running broker was told to stop for good;
 * - a check predicts the decision that is taken at the same instant.
 *
 * A request takes no time. test_kafka_driver.c has the races within one. A draining Stepdown broker stays in
 * its ISRs until it exits, although the real controller removes it earlier. Causes that concern only
 * `stepdown check`, the policies for single replicas or Redpanda are not simulated. */
#pragma once

#include "client.h"
#include "base/stop_intent.h"
#include "fake_state.h"

#define SECOND INT64_C(1000)
#define NEVER  (INT64_MAX / 2)

/* The fleet's settings. */
#define DEADLINE_MS      (120 * SECOND)
#define PLATFORM_MS      (240 * SECOND)
#define HURRY_MS         (15 * SECOND) /* as the plan derives it */
#define LEASE_MS         (300 * SECOND)
#define SESSION_MS       (12 * SECOND)
#define SILENT_MS        (30 * SECOND)
#define NO_CONTROLLER_MS (60 * SECOND)
#define POLL_MS          SECOND /* a waiter polls after one to two of these */

enum story {
        STORY_ROLL,     /* restarts, and no fault */
        STORY_CHAOS,    /* every intent and fault, until the repair */
        STORY_SHUTDOWN, /* every node stops, and none starts again */
};

/* What makes a broker's return outlast the deadline. */
enum pace {
        PACE_QUICK,
        PACE_STAGES, /* a slow start, and then a catch-up that reports no backlog */
        PACE_BACKLOG,
        PACE_SETTLING,
        PACE_LEADERS,
        PACE_PARTITIONS, /* a broker that holds no slot rejoins one ISR after another */
        N_PACES
};

enum limit { LIMIT_FIXED, LIMIT_PLATFORM, LIMIT_ELASTIC, LIMIT_BLOCK, N_LIMITS };
enum start { START_WORKS, START_FAILS, START_LOOPS };

/* One run of a stop hook. */
struct stop {
        bool active, forced, declares;
        enum stop_intent intent;
        enum limit limit;
        int64_t began_ms, forced_ms, wake_ms;
        int64_t drain_ms; /* when a Stepdown controller began its drain; 0: none has */
        char id[16];
        struct sim_client client;
        /* The judge's notes. */
        bool has_waited;             /* for replicas */
        int64_t heard_ms;            /* when a request could first be recorded; or NEVER */
        int64_t advanced_ms;         /* when an earlier waiter last left the queue */
        int64_t unsafe_ms, apart_ms; /* when it last had a reason to wait, and not to join its rack */
        int64_t all_told_ms;         /* when no running broker was last meant to keep running */
};

struct member {
        int32_t id;
        struct fake_node *node;
        struct member *partner; /* the other node of its host, which reboots; or NULL */
        enum start start;
        enum stop_intent intent; /* of its next stop */
        bool repeats;            /* it requests another stop as soon as it is back */
        bool hung, leaving;
        bool told;    /* this process was told to stop for good */
        bool in_turn; /* it has stopped with a verdict, and is not in sync yet */
        bool behind, looped, must_report;
        int64_t ask_ms, exit_ms, start_ms, resume_ms, sync_ms, lead_ms; /* when each is due; or NEVER */
        int64_t down_ms;                                                /* since when it has not responded */
        struct stop stop;
};

struct request {
        enum drain_call call;
        const struct stop_request *ask;
        const struct stop_attempt *attempt;
        bool force;
        bool predicts; /* run a check first */
};

struct backend {
        void (*reset)(void);
        void (*tick)(void);
        /* Returns the event for the hook, without the awaited broker's backlog. */
        struct drain_event (*respond)(struct member *m, const struct request *q);
};

enum count {
        COUNT_PROTECTED,
        COUNT_HARMFUL,
        COUNT_OUTLASTED,
        COUNT_EXPIRED,
        COUNT_BLOCKED,
        COUNT_JOINED,
        COUNT_FORCED,
        COUNT_DECLARED,
        COUNT_DETECTED,
        COUNT_DEAD,
        COUNT_HUNG,
        COUNT_VANISHED,
        COUNT_PREDICTED,
        COUNT_LARGEST,
        N_COUNTS
};

struct fleet {
        /* The plan. */
        bool kafka, declared, mixed_limits, waiters_vanish;
        bool policy_forces; /* unsafe.policy: force */
        const struct backend *backend;
        enum story story;
        enum pace pace;
        enum limit limit;
        int32_t n_brokers, n_nodes, n_voters, max_holders, fault_odds;
        int64_t settle_ms, repair_ms, repeat_until_ms;

        /* The truth. */
        struct fake_state *state;
        int64_t now_ms, outage_until_ms;
        int64_t changed_ms; /* the last change that a waiter could take for progress */
        int64_t quorum_ms;  /* when the cluster last lost or regained its controller */
        bool has_controller;
        bool has_broker; /* one that responds */
        bool writable;   /* the slot */
        bool records;    /* there is a controller, and the slot is writable */
        bool obscured;   /* Kafka does not report settings or voters */

        uint64_t random;
        bool trace;
        const char *violation;
        uint64_t counts[N_COUNTS];
};

extern struct fleet fleet;
extern struct member members[FAKE_NODES + 1];
extern struct fake_kafka fleet_cluster; /* holds fleet.state for both backends */
extern const struct backend stepdown_backend, kafka_backend;

#define fleet_for_each(m) for (struct member * (m) = members + 1; (m) <= members + fleet.n_nodes; (m)++)

/* A random number from 0 to @n - 1. */
int32_t fleet_below(int32_t n);
/* Resets the fleet. Odd seeds run Kafka. */
void fleet_plan(uint64_t seed);
/* Runs the schedule to its end, or until fleet.violation is set. */
void fleet_run(void);
/* Prints an event if fleet.trace is set. */
void fleet_trace(const struct member *m, const char *event);
/* The hook has returned, so the platform stops the node. */
void fleet_stop_node(struct member *m, bool in_turn);
/* How many replicated partitions the node leads, and how many more it should. */
int32_t fleet_leaders(const struct member *m);
int32_t fleet_leaders_owed(const struct member *m);

void hook_begin(struct member *m);
/* Call it when stop.wake_ms has come. */
void hook_wake(struct member *m);
/* An operator forces the waiting stop. */
void hook_force(struct member *m);

/* Each of these may set fleet.violation. */
void judge_reset(void);
void judge_request(struct member *m);
void judge_prediction(const struct member *m, const struct request *q, struct ruling predicted,
                      struct ruling decided);
/* Call it before the node stops. */
void judge_stop(struct member *m, enum drain_phase verdict, bool is_protected);
/* Call it every second. */
void judge_waits(void);
/* Whether only an operator can end the waits of a cluster shutdown. */
bool judge_shutdown_is_unknowable(void);
bool judge_awaits_declaration(const struct member *m);

/* Removes the rule with that index, from 0, and returns its name. Past the last one, it removes none and
 * returns NULL. */
const char *fleet_remove_rule(size_t index);
