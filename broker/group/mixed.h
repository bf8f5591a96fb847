/* The classic members of a KIP-848 group. The coordinator assigns their partitions too, and each takes the
 * steps of consumer.h with the requests that it knows:
 *
 *   Heartbeat  returns REBALANCE_IN_PROGRESS when the member has a step to take.
 *   JoinGroup  reports what the member still owns, and takes the step. It does not wait for other members,
 *              and names no leader. The generation is the member's epoch.
 *   SyncGroup  returns the member's assignment.
 *
 * Invariant: a classic member's assignment changes only in its own JoinGroup, when it has stopped reading
 * every partition that the request does not list. All classic members share a protocol, so that the group
 * can become classic again (migration.h).
 *
 * Each function takes a KIP-848 group, fills the response and returns its Kafka error. */
#pragma once

#include "group/group.h"

/* The request's timeouts and sizes have been checked, and it has a protocol. */
int16_t mixed_join(struct group *g, struct group_call *call);
int16_t mixed_sync(struct group *g, struct group_call *call);
int16_t mixed_heartbeat(struct group *g, struct group_call *call);
/* Whether every classic member supports @protocol. */
bool mixed_all_support(struct group *g, struct wire_str protocol);
