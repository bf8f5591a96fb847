/* A sick Kafka cluster and its operator's commands, simulated once without Stepdown and once with it.
 *
 *   incident_plan.c   draws the cluster, its fault and the commands from a seed
 *   incident_world.c  processes, replication, elections and the operator, second by second
 *   incident_hook.c   the stop hooks under deadline.policy: block, around the real cores
 *   incident_gate.c   the stand-alone gate instead, around the real admission core
 *   incident_observer.c  what either of them can reach
 *   incident_judge.c  compares both runs; it calls no rule of the product
 *   incident_rules.c  removes one rule of the product
 *
 * The judge requires both directions:
 *
 * - Commands that restore service without Stepdown do so with it, in bounded time, unless a stop is in one of
 *   the waits that docs/operating/stop-runbooks.md leaves to a person.
 * - No stop causes an outage that waiting would have avoided, puts committed records at risk, or overlaps
 *   with another node's turn.
 * - No exit starts an outage in a cluster that had none, or ends a working quorum, apart from renewed
 *   certificates.
 *
 * Kafka is the fake of fake_kafka.h, whose first partition is the slot's topic. fleet.h has the schedules in
 * which every fault ends by itself, and Stepdown's own brokers. */
#pragma once

#include "fake_kafka.h"
#include "search.h"

#define SECOND INT64_C(1000)
#define NEVER  (INT64_MAX / 2)

#define LEASE_MS   (150 * SECOND)
#define SESSION_MS (12 * SECOND)

enum fault {
        FAULT_NONE,
        /* Only a restart cures these. */
        FAULT_WEDGED_LEADER, /* it no longer serves its followers */
        FAULT_LOST_DISKS,
        FAULT_STUCK_FOLLOWERS,
        FAULT_ISOLATED,
        FAULT_EXPIRED, /* and renewed on disk */
        FAULT_HUNG,
        /* These end by themselves. */
        FAULT_SLOW_FOLLOWERS, /* they make progress, for minutes */
        FAULT_CRASH,
        /* These concern only Stepdown. */
        FAULT_RETIRED,
        FAULT_SLOT_UNUSABLE,
        FAULT_WRONG_PASSWORD,
        FAULT_BLIND,
        /* Old connections keep the cluster working, but no node can start again. */
        FAULT_EXPIRED_UNNOTICED,
        N_FAULTS
};

/* How Stepdown fails to see a node that serves. */
enum blindness {
        BLIND_PROXY,      /* it accepts every connection, and passes none on */
        BLIND_FIREWALL,   /* it drops all of Stepdown's packets */
        BLIND_TO_PEERS,   /* the same, but only between hosts */
        BLIND_LIMIT,      /* one broker is at max.connections, and some observers have an old connection */
        BLIND_WRONG_PORT, /* the local broker's, whose process is hidden */
        N_BLINDNESSES
};

enum second_thought {
        THOUGHT_NONE,
        THOUGHT_CALLS_OFF, /* declares a cluster shutdown, and undoes it on another host */
        THOUGHT_STARTS,    /* stops nodes by mistake, and starts them while they wait */
};

struct host {
        bool wedged, cut_off, retired, frozen;
        uint8_t stuck; /* a bit per partition that it no longer fetches */
        enum { PROCESS_RUNS, PROCESS_EXITS, PROCESS_IS_DOWN } process;
        bool commanded, stopping, restarted;
        bool must_report; /* its restart */
        enum stop_intent intent;
        int64_t ask_ms, exit_ms, start_ms, sync_ms; /* when each is due; or NEVER */
        int64_t down_ms, stopped_ms;
};

/* All of the truth but the fake's state, so that the judge can copy it and look ahead. */
struct world {
        int64_t now_ms, changed_ms;
        struct host hosts[FAKE_NODES + 1];
};

enum tally {
        /* The values of enum wait_exit count the stops that have taken that exit. */
        TALLY_GATE_EXITS = N_EXITS,
        TALLY_BLIND_WAITS,
        TALLY_RESTORED,
        TALLY_DECISIONS,
        N_TALLIES
};

struct incident {
        enum fault fault;
        enum second_thought thought;
        enum single_replica_policy single;
        bool serial, bad_config;
        bool has_gate, only_dead;
        enum blindness blindness;
        uint8_t blind_to[FAKE_NODES + 1]; /* by observer; the gate is 0 */
        int64_t thought_ms;

        bool bare; /* this run has no Stepdown */
        uint64_t random;
        bool trace;
        const char *violation;
        uint64_t tallies[N_TALLIES];
};

extern struct incident incident;
extern struct world world;
extern struct fake_kafka cluster;

#define for_each_node(id) for (int32_t(id) = 1; (id) <= cluster.n_nodes; (id)++)
/* Without the slot's topic. */
#define for_each_data_partition(p)                                                                           \
        for (struct fake_partition * (p) = cluster.now.partitions + 1;                                       \
             (p) < cluster.now.partitions + cluster.now.n_partitions; (p)++)

/* A random number from 0 to @n - 1. */
int32_t incident_below(int32_t n);
/* Resets everything. Both runs of a seed begin alike. */
void incident_plan(uint64_t seed, bool bare);
void incident_trace(int32_t id, const char *event);

/* One second in which no operator and no hook acts. */
void world_advance(void);
/* The hook has returned, so the node's process gets SIGTERM. */
void world_stop(int32_t id);
/* Runs the commands until they have ended and the cluster has settled, or nothing changes any more. */
void world_run(void);

struct wait_limits incident_limits(void);
/* How the query for the cluster of @observer ends. */
enum contact incident_contact(const struct fake_client *observer);
/* How the request of a node's hook to that node ends. */
struct node_probe incident_probe(const struct fake_client *hook);
void incident_add_backlog(struct progress *ahead);

void gate_reset(void);
/* Call it every second, for every node. */
void gate_poll(int32_t id);

void hooks_reset(void);
void hook_begin(int32_t id);
/* Call it every second, for every node. */
void hook_poll(int32_t id);
void hook_change_intent(int32_t id);
void hook_declare_shutdown(int32_t id);
void hook_undo(int32_t id);

/* How a stop has left its wait. */
struct departure {
        enum stop_gap gap;
        enum wait_exit exit;
        bool is_judged, is_shutdown;
};

/* Call it before the node stops. */
void judge_stop(int32_t id, const struct departure *d);
/* Runs both sides of a seed. Sets incident.violation. */
void judge_seed(uint64_t seed, bool trace);

/* Removes the rule with that index, from 0, and returns its name. Past the last one, it removes none and
 * returns NULL. */
const char *incident_remove_rule(size_t index);
