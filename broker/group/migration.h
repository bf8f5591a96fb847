/* Converts a group with members between the two protocols (KIP-848), so that an application can change
 * group.protocol one process at a time.
 *
 *             a KIP-848 member joins
 *   classic --------------------------> KIP-848, with classic members (mixed.h)
 *           <--------------------------
 *             only classic members remain, all in one epoch
 *
 * Invariant: a conversion takes no partition from a member, and keeps its ID, generation and session. Its
 * records are one batch, so the next coordinator finds the whole group in one form or the other. */
#pragma once

#include "group/group.h"

/* Whether a KIP-848 member may join @g, a classic group with members. */
struct refusal migration_check_upgrade(struct group *g);
/* Requires that check. Requests that wait for the classic rebalance get a retriable error. */
void migration_upgrade(struct group *g);
/* The JoinGroup error for a classic member that is new to @g, a KIP-848 group with members. */
int16_t migration_check_classic_joiner(struct group *g);
/* Makes @g classic and starts its rebalance, if it is a KIP-848 group that is ready for that. */
void migration_try_downgrade(struct group *g);
/* After the replay: restarts the rebalance of a downgrade that a coordinator move interrupted. */
void migration_resume(struct group *g);
/* Whether a member with another ID, of either protocol, holds @instance_id. @g may be NULL. */
bool migration_is_replaced(const struct group *g, struct wire_str member_id, struct wire_str instance_id);
