/* How the engine notifies the code above it. controller.c fills in every member. All run on the controller
 * thread. */
#pragma once

#include <stdint.h>

struct controller;
struct ctx_broker;
struct ctx_partition;
struct ctx_slot;
struct ctx_topic;
struct move_facts;

/* One-shot ZooKeeper watches, each armed with the read that consumes its change. */
enum ctl_watch_kind {
        WATCH_CONTROLLER,
        WATCH_BROKERS,
        WATCH_TOPICS,
        WATCH_DELETIONS,
        WATCH_ELECTIONS,
        WATCH_REASSIGNMENTS,
        WATCH_LOG_DIRS,
        N_CTL_WATCHES
};

struct controller_events {
        void (*elected)(struct controller *c);  /* the state is CTL_LOADING */
        void (*resigned)(struct controller *c); /* drop all state of the term, and fail waiting requests */
        void (*progress)(
                struct controller *c); /* once for any number of ctl_progress() calls, while active */
        void (*znode_changed[N_CTL_WATCHES])(struct controller *c);

        void (*broker_up)(struct controller *c, struct ctx_broker *b);
        void (*broker_responds)(struct controller *c); /* an unresponsive broker may take leadership again */
        /* Before and after the broker and its replicas are marked offline. */
        void (*broker_leaving)(struct controller *c, struct ctx_broker *b);
        void (*broker_down)(struct controller *c, struct ctx_broker *b);

        /* Fills in how long the drain of @b can wait for a successor. */
        void (*drain_limits)(struct controller *c, const struct ctx_broker *b, struct move_facts *f);
        void (*move_forced)(struct controller *c, int32_t old_leader, int64_t missing); /* or MOVE_UNKNOWN */
        bool (*forced_moves_stored)(const struct controller *c);
        void (*leader_drained)(struct controller *c, int32_t old_leader); /* precedes partition_written */
        void (*partition_written)(struct controller *c, struct ctx_partition *p);
        /* A broker has responded to StopReplica. */
        void (*replica_stopped)(struct controller *c, struct ctx_partition *p, struct ctx_slot *slot,
                                int16_t error);

        void (*topic_assigned)(struct controller *c, struct ctx_topic *t); /* its assignment was rewritten */
        void (*topic_replaced)(struct controller *c,
                               struct ctx_topic *t); /* its znode has another topic ID */
};
