/* The demotions of a Kafka cluster, as a member of the slot's state. No I/O.
 *
 *   {"brokers": DEMOTIONS, "changed_ms": MS, "orders": [[TOPIC, ID, [PARTITION, REPLICA, …], …], …]}
 *
 * A demotion can outlast the topic's retention, so every record repeats the original replica orders. If a
 * stored record lacks the member, that of the last record before it still applies. */
#pragma once

#include "controller/model/demotion_core.h"
#include "driver/kafka/view_core.h"

/* With the rest of the state and a drain's batch, a record stays below Kafka's default size limit. */
#define ORIGINALS_BYTES ((size_t)512 * 1024)

struct original_order {
        const char *topic;
        struct uuid topic_id;
        int32_t partition, n;
        const int32_t *replicas;
};

struct demoted_state {
        bool missing;       /* the last record lacks the member */
        int64_t changed_ms; /* when a demotion last ended, or a drain's orders were restored */
        const struct original_order *originals; /* those of one topic are adjacent */
        int32_t n_originals;
        struct demotions brokers;
};

/* An upper bound of the bytes that @o adds to a record after @previous, which may be NULL. */
size_t original_order_bytes(const struct original_order *o, const struct original_order *previous);
/* NULL: out of memory. */
json_t *demoted_to_json(const struct demoted_state *d);
/* @o may be NULL. An invalid member counts as missing. -ENOMEM. */
int demoted_from_json(const json_t *o, struct arena *arena, struct demoted_state *ret) must_check;
