/* The records of the topic that holds a Kafka cluster's drain slot. No I/O.
 *
 *   {"version": 1, "release": TEXT, "at": OFFSET, "not_before": MS, "state": {…},
 *    "orders": [[TOPIC, ID, PARTITION, BEFORE, AFTER], …]}
 *
 * A record is valid only if it landed at offset `at` and its append time is at least `not_before`. That turns
 * an append into a compare-and-set. The last valid record is the whole state; `orders` accumulate.
 *
 * Every drain without a verdict holds the slot, and holders come first. "release" is the writer's, and is
 * optional.
 *
 * A stored record with several holders may start with a drain of node SLOT_GUARD_NODE, as release 0.8 writes
 * it. That is no holder, and readers skip it.
 *
 * The state's member "demoted" is defined in demoted_record.h. */
#pragma once

#include <jansson.h>

#include "base/buf.h"
#include "driver/driver.h"
#include "driver/kafka/demoted_record.h"

#define SLOT_HOST_SIZE   72
#define SLOT_HISTORY     20
#define SLOT_HOLDERS_MAX (SLOT_HISTORY - 1) /* leaves room for SLOT_GUARD_NODE */
#define SLOT_GUARD_NODE  INT32_MAX
#define SLOT_NO_VOTERS   (-1) /* the cluster reports no quorum */
/* A time that readers replace with the record's append time, so that only the brokers' clocks count. */
#define SLOT_NOW (-1)

struct slot_drain {
        char id[DRAIN_TEXT_MAX], reason[DRAIN_TEXT_MAX], requested_by[DRAIN_TEXT_MAX];
        char verdict[16];          /* empty while it holds the slot */
        char gap[24];              /* the name of the protection that its stop lacked; may be empty */
        char host[SLOT_HOST_SIZE]; /* whose service is stopping the node; empty if unknown */
        char address[256];         /* the node's advertised host, which Metadata omits once it is down */
        int32_t broker, intent;
        bool registered; /* it was a registered broker at the start, not only a controller */
        bool demote, forced;
        bool restarted; /* its host reported a new process */
        int64_t epoch, lease_ms;
        int64_t started_ms, ready_ms, left_ms, renewed_ms, ended_ms; /* 0: not yet */
        int32_t leaders, replicas;                                   /* at the start */
        int32_t remaining;                                           /* at ready_ms */
        /* Its return. The policy is stored, so that clients without a configuration apply it too. */
        int64_t settle_ms, leaders_wait_ms;
        int64_t synced_ms; /* since when every client has found it in sync; 0: it is not */
        int32_t behind;    /* replicas out of sync when its progress last renewed the lease; 0: never */
        /* Up to max_holders brokers of this rack may hold the slot together. */
        char rack[256];
        int32_t max_holders;
        bool concurrent; /* it has joined other holders, after a check of all of them */
};

struct slot_node {
        int32_t id;
        int64_t epoch;   /* how often it has gone down while holding the slot */
        int64_t stop_ms; /* when it last requested a stop without a restart */
        int64_t seen_ms; /* when its sidecar last reported that it runs; 0: unknown */

        /* Its place in the queue, which lasts for place_ms after asked_ms. */
        int64_t queued_ms; /* its arrival; 0: it is not waiting */
        int64_t asked_ms, place_ms;
        int32_t intent;
};

struct slot_state {
        struct slot_drain drains[SLOT_HISTORY]; /* the holders, then the history, newest first */
        struct slot_node nodes[KAFKA_NODES_MAX];
        int32_t n_drains, n_nodes;
        int64_t cluster_stop_ms;
        int32_t voters; /* of the controller quorum, including any that are expected back; 0: unknown */
        /* Records from offset orders_from on hold replica orders, of which orders_done are restored. */
        bool has_orders;
        int32_t orders_broker, orders_done;
        int64_t orders_from;
        struct demoted_state demoted;
};

struct replica_order {
        const char *topic;
        struct uuid topic_id;
        int32_t partition, n, sequence;
        const int32_t *before, *after;
};

/* How a drain has ended. */
enum slot_ending {
        SLOT_STOPPED, /* the node has been down; the verdict's name follows from the drain's progress */
        SLOT_UNDONE,
        SLOT_EXPIRED,
        SLOT_REPLACED,
        SLOT_REJECTED,
};

static inline bool slot_drain_is_open(const struct slot_drain *d)
{
        return !d->verdict[0];
}

/* Iterates over the drains that hold the slot. */
#define slot_for_each_holder(h, s)                                                                           \
        for (struct slot_drain * (h) = (s)->drains; (h) < (s)->drains + (s)->n_drains; (h)++)                \
                if (slot_drain_is_open(h))

/* The first holder, or NULL if the slot is free. */
struct slot_drain *slot_holder(struct slot_state *s);
/* The drain with which @broker holds the slot, or NULL. */
struct slot_drain *slot_held_by(struct slot_state *s, int32_t broker);
/* The newest drain with that ID and broker, or NULL. */
const struct slot_drain *slot_find(const struct slot_state *s, int32_t broker, const char *id);
bool slot_was_undone(const struct slot_drain *d);
/* Whether its node has stopped with a verdict, and has come back. */
bool slot_was_completed(const struct slot_drain *d);
/* When the slot was last granted; 0: never. */
int64_t slot_last_grant_ms(const struct slot_state *s);
/* A zeroed entry if there is none. */
struct slot_node slot_node_of(const struct slot_state *s, int32_t broker);
/* Adds the node if necessary. A full table forgets its oldest entry. */
struct slot_node *slot_node(struct slot_state *s, int32_t broker);
/* Returns whether @broker had a place. */
bool slot_leave_queue(struct slot_state *s, int32_t broker);
/* These two move the drains, so pointers to them become invalid. A node holds the slot at most once. */
void slot_release(struct slot_state *s, struct slot_drain *h, enum slot_ending verdict);
void slot_grant(struct slot_state *s, const struct slot_drain *d);
/* The holder has gone down. Its lease starts again, because no client renews it from now on. */
void slot_note_departure(struct slot_state *s, struct slot_drain *h, int64_t lease_ms);
/* Replaces every SLOT_NOW with the append time of the record. */
void slot_resolve_times(struct slot_state *s, int64_t append_ms);

static inline bool slot_record_counts(int64_t at, int64_t not_before_ms, int64_t offset, int64_t append_ms)
{
        return at == offset && not_before_ms <= append_ms;
}

/* The text of a record, to be freed; NULL if out of memory. */
char *slot_record_format(const struct slot_state *s, int64_t at, int64_t not_before_ms,
                         const struct replica_order *orders, size_t n_orders);
/* Returns 1 for a valid record, 0 for a void or foreign one, -EPROTONOSUPPORT for a later format, or -ENOMEM.
 * Only a valid record writes *@ret and appends its struct replica_order to @orders. Either may be NULL.
 * What they refer to lives in @arena. */
int slot_record_parse(struct wire_bytes value, int64_t offset, int64_t append_ms, struct slot_state *ret,
                      struct buf *orders, struct arena *arena) must_check;
