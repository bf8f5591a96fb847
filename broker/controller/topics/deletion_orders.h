/* Lets a topic's deletion complete without its offline brokers, by leaving each a deletion order
 * (zk/znode_deleted.h). Controller thread only. */
#pragma once

#include "controller/engine/controller_internal.h"

/* Once the order is stored, the replicas of @t on the offline @broker count as deleted. Call it until they
 * do: it sends one order per topic at a time, and pauses after a failure. */
void deletion_order(struct controller *c, struct ctx_topic *t, int32_t broker);
