/* A cluster whose brokers run the real controller and the real health monitor, on virtual time.
 *
 * Real: all of broker/controller, broker/health except its disks, the znode formats, the wire format of the
 * controller's requests, the cores of leaders, followers, transfers, write windows and roll calls, and the
 * plan and the state machine of a stop's client.
 * Fake: ZooKeeper, the network, the logs, the settings, the code of broker/replica and broker/server that
 * connects those cores, and the admin API.
 * Not simulated: disks and damage, Apache Kafka's brokers, and leaders that serve without a lease.
 *
 * plan.c draws a schedule from a seed, faults.c and operations.c stage it, and judge.c judges it. */
#pragma once

#include "controller/controller.h"
#include "events.h"
#include "health/monitor.h"
#include "replica/transfer_core.h"
#include "replica/write_window_core.h"

#define BROKERS_MAX    4
#define PARTITIONS_MAX 3
#define LOG_MAX        6144 /* three floods at once write 5,000 records */
#define FAULTS_MAX     3
#define TOPIC          "t"
#define SESSION_MS     12000
#define HEALTH_MS      6000
#define LAG_MAX_MS     30000
#define NEVER          INT64_MAX

#define for_each_broker(b)                                                                                   \
        for (struct broker * (b) = &world.brokers[1]; (b) <= &world.brokers[world.n_brokers]; (b)++)
#define for_each_partition(p) for (int32_t p = 0; (p) < world.n_partitions; (p)++)

/* --- brokers --- */

struct record {
        int32_t number, epoch;
        int64_t stored_ms; /* by this replica */
        bool is_acks_all;
        bool is_answered; /* only the leader that has appended it looks at this */
        bool is_large;    /* it takes time on a slow link */
};

enum role { ROLE_NONE, ROLE_LEADER, ROLE_FOLLOWER };

struct replica {
        /* These survive the process. */
        struct record log[LOG_MAX];
        int32_t end;
        int64_t hw;
        /* These do not. */
        struct replica_state_in_memory {
                enum role role;
                int32_t leader_id, leader_epoch, partition_epoch, unclean_epoch;
                bool fetches;
                struct leader leader;
                struct transfer transfer;
                struct write_window window;
                int32_t copied_unprotected_end; /* as in struct partition */
                int32_t unanswered; /* the first offset whose producer may still await a response */
        } m;
};

/* A follower's fetch session with one leader. */
#define LARGE_BYTES 1000000 /* of a record that takes a link some time */

struct lane {
        struct broker *follower, *leader;
        enum { LANE_IDLE, LANE_TO_LEADER, LANE_HELD, LANE_TO_FOLLOWER } state;
        struct event event;
        int64_t follower_epoch;
        struct link_response response;
        uint32_t response_life; /* of the leader that sent it */
        struct lane_entry {
                bool has_unprotected;
                bool is_used;
                int32_t leader_epoch, offset, last_epoch;
                int16_t error;
                int32_t diverging_epoch, diverging_end, n_records;
                int64_t hw;
                struct record records[16];
        } entries[PARTITIONS_MAX];
};

struct broker {
        int32_t id;
        struct process process;
        bool runs, is_stopping, has_stepped_down;
        uint32_t life; /* counts its processes */
        int64_t started_ms;
        int64_t epoch, first_epoch, crashed_epoch; /* `epoch` is -1 while it is not registered */
        int32_t controller_epoch;
        bool draining[BROKERS_MAX + 1], cluster_stops; /* by the controller's last UpdateMetadata */
        struct loop *loop, *health_loop;
        struct zk *zk;
        struct controller *controller;
        struct health_monitor *monitor;
        struct links links;
        struct event tick, registration;
        struct replica replicas[PARTITIONS_MAX];
        struct lane lanes[BROKERS_MAX + 1]; /* by leader */
};

/* --- the schedule --- */

enum fault_kind {
        FAULT_FREEZE,
        FAULT_CRASH,     /* its sidecar ends its session immediately */
        FAULT_LOSE_HOST, /* it dies without closing a connection or its session */
        FAULT_EXPIRE,    /* it cannot reach ZooKeeper */
        FAULT_ISOLATE,   /* from the other brokers */
        FAULT_CUT_LINK,
        FAULT_BLOCK_LINK, /* only the connections that the broker opens to the other */
        FAULT_LAG,        /* its links are slow, and a burst with acks=1 leaves it far behind */
        FAULT_FAILOVER,   /* the controller's znode is deleted */
        FAULT_LOSE_RESPONSE,
        N_FAULT_KINDS
};

struct fault {
        enum fault_kind kind;
        int32_t broker, other;
        bool follows_restart; /* `delay_ms` counts from the restart of the subject, and not from the operation
                               */
        bool is_flood;        /* with FAULT_LAG: the producers keep outrunning it, in place of one burst */
        bool was_follower[PARTITIONS_MAX]; /* when the flood began */
        int64_t delay_ms, duration_ms;
        int64_t began_ms, ended_ms; /* NEVER until then */
        struct event event, flood;
};

enum operation_kind {
        OPERATION_STOP,        /* a hook that blocks, SIGTERM, and a start */
        OPERATION_TIMED_STOP,  /* the hook has a deadline */
        OPERATION_FORCED_STOP, /* an operator forces it while it waits */
        OPERATION_SHUTDOWN,    /* each broker has one of these, or OPERATION_DECLARE */
        OPERATION_SIGTERM,
        OPERATION_DRAIN,   /* and its undo; the caller declines at its deadline, but is killed before that */
        OPERATION_DECLARE, /* the broker joins a cluster shutdown, but is never stopped */
        OPERATION_DEMOTE,
        OPERATION_ELECT,
        OPERATION_REBALANCE,
        OPERATION_REASSIGN,
        OPERATION_NONE,
        N_OPERATION_KINDS
};

struct operation {
        enum operation_kind kind;
        struct broker *subject;
        int64_t delay_ms, downtime_ms;
        /* NEVER until then. A stop has its verdict, its exit and its restart before it has ended. */
        int64_t began_ms, verdict_ms, exited_ms, restarted_ms, ended_ms;
        bool is_protected, is_forced;
        bool is_late; /* it has declared a shutdown only after the first broker of that shutdown was gone */
        bool was_in_isr[PARTITIONS_MAX];
        int32_t first_leader[PARTITIONS_MAX];
        uint32_t life;
        int64_t epoch, signalled_ms;
        int64_t ruled_ms; /* the verdict of a SIGTERM is the controller's, however late it arrives */
        int32_t attempts;
        char drain_id[16];
        struct hook *hook;
        struct event force;
        struct event event;
};

struct world {
        int32_t n_brokers, n_partitions, min_isr;
        struct {
                int32_t replicas[BROKERS_MAX], n_replicas;
                bool is_idle;
        } partitions[PARTITIONS_MAX];
        int32_t demoted;   /* from the start; 0: no broker is */
        bool is_saturated; /* producers with acks=all fill the links of partition 0 */
        int64_t zk_latency_ms;
        struct fault faults[FAULTS_MAX];
        struct operation operations[BROKERS_MAX];
        int32_t n_faults, n_operations;
        int64_t repaired_ms;
        struct uuid topic_id;
        struct broker brokers[BROKERS_MAX + 1]; /* by ID */
};
extern struct world world;

/* plan.c */
void plan_draw(void);
void plan_print(void);
extern const char *const fault_names[N_FAULT_KINDS], *const operation_names[N_OPERATION_KINDS];

/* schedule.c: returns the violation, or NULL. */
const char *schedule_run(uint64_t seed);

/* faults.c */
void fault_schedule(struct fault *f, int64_t delay_ms);
void faults_repair(void);
bool fault_is_active(const struct fault *f);
/* Whether a connection that @from opens to @to works. 0 is a client, which reaches every host. */
bool link_works(int32_t from, int32_t to);
bool fault_breaks_link(const struct fault *f, int32_t from, int32_t to);
bool host_is_lost(int32_t id);
int64_t link_ms_per_large_record(int32_t follower);

/* operations.c */
void operation_begin(struct operation *o);
/* Calls @done when the controller has accepted the request. */
void operator_create_topic(void (*done)(void));
void operator_demote(int32_t broker, enum demotion_op op, void (*done)(void));
/* Swaps the first two replicas, so that the leader is no longer the preferred one. */
void operator_rotate(int32_t partition, void (*done)(void));
/* The running broker that is the active controller of the latest epoch, or NULL. */
struct broker *active_controller(void);

/* stops.c */
void stop_begin(struct operation *o);
void declaration_begin(struct operation *o);

/* network.c: a request, which waits for a broken link or an absent broker until its timeout. */
struct call {
        int32_t from;
        struct process *caller; /* NULL: a client, which no fault affects */
        struct broker *to;
        bool needs_registration;
        void (*serve)(struct call *c); /* at `to`; it calls call_respond() then or later */
        void (*done)(struct call *c, int r);
        void *userdata;
        /* private */
        enum { CALL_TO_SERVER, CALL_SERVED, CALL_TO_CALLER, CALL_OVER } state;
        uint32_t server_life;
        struct list node;
        struct event transit, deadline;
};
void network_reset(void);
void call_send(struct call *c, int64_t timeout_ms);
void call_respond(struct call *c);
/* A link, a process or a registration has changed. */
void network_changed(void);
/* The process has ended. */
void network_forget(struct broker *b);

/* broker.c */
void broker_start(struct broker *b);
void broker_exit(struct broker *b);
void broker_kill(struct broker *b, bool ends_session);
void broker_set_frozen(struct broker *b, bool is_frozen);

/* control.c: appends the encoded response to @out. */
struct buf;
struct wire_api;
void control_serve(struct broker *b, const struct wire_api *api, int16_t version, const struct buf *request,
                   struct buf *out);

/* replicas.c */
void replica_forget(struct replica *r);
void replica_set_role(struct broker *b, int32_t partition, enum role role);
void replica_perform(struct broker *b, int32_t partition, const struct leader_effects *e);
void replica_tick(struct broker *b, int32_t partition);
/* Offers a record to the partition's replica on @b. */
void replica_produce(struct broker *b, int32_t partition, bool is_acks_all, bool is_large);
void replica_saturate(struct broker *b, int32_t partition);
int32_t replica_last_epoch(const struct replica *r);

/* lanes.c */
void lanes_update(struct broker *follower);
void lanes_wake(struct broker *leader);
void lanes_resume(void);
void lanes_forget(struct broker *b);

/* judge.c: what clients and operators see. */
struct placement {
        int32_t leader, isr[BROKERS_MAX], n_isr;
};
void judge_reset(void);
const char *judge_violation(void);
void judge_fail(const char *rule, const char *format, ...) printf_like(2, 3);
const struct placement *judge_placement(int32_t partition);
/* Returns its number. */
int32_t judge_on_append(int32_t broker, int32_t partition, bool is_acks_all);
void judge_on_ack(int32_t number, int32_t lone_leader); /* 0 unless the ISR is below its minimum */
void judge_on_too_few_replicas(int32_t leader, int32_t partition);
void judge_on_placement(int32_t partition, const struct placement *to);
void judge_on_drain_status(const struct operation *o, const struct drain_status *s);
void judge_on_verdict(const struct operation *o);
void judge_on_failed_election(int32_t partition);
void judge_on_demotion_done(const struct operation *o);
/* Whether each partition has all its replicas in sync, and has committed a write since the repair. */
bool judge_is_whole(void);
void judge_logs(void);

/* failover.c: the part of the judge that requires the longest log to replace a failed leader. */
void failover_reset(void);
void failover_on_unregistered(int32_t broker);
void failover_on_placement(int32_t partition, const struct placement *to);
/* The leader of @partition is being replaced. Whether it has failed, and the controller could have elected
 * @survivor for having the record at @offset. */
bool failover_could_save(int32_t partition, const struct broker *survivor, int32_t offset);
