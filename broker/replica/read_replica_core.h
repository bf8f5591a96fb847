/* Which replica a consumer reads from (KIP-392). Pure.
 *
 * The leader selects, as Kafka's RackAwareReplicaSelector does: itself if it is in the consumer's rack, or
 * else the in-sync replica of that rack with the longest log. */
#pragma once

#include "replica/leader_core.h"

/* The live brokers in the consumer's rack that are not draining. Empty if it names no rack. */
struct near_brokers {
        const int32_t *ids;
        int32_t n;
};

static inline bool is_near(struct near_brokers near, int32_t broker_id)
{
        return ids_contain(near.ids, near.n, broker_id);
}

/* The replica for a consumer at @offset; l->self if no other one is better. */
int32_t read_replica_select(const struct leader *l, struct near_brokers near, int64_t offset);
