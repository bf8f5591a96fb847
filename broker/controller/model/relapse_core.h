/* How long a broker that has failed must stay in sync before its leadership returns. Pure.
 *
 * A failure is any loss of the registration without a drain, because the controller cannot tell a crash from
 * a lost host or an expired session. The record is part of the slot's znode, so it outlasts the controller,
 * which may be the broker that fails. A wrong wall clock changes only the length of the wait. */
#pragma once

#include "zk/znode_slot.h"

/* Also lists @broker as due. A full list drops its oldest entry. */
void relapse_note_failure(struct znode_slot *s, int32_t broker, int64_t wall_ms);
/* Its leadership has returned, or an operator has begun to drain it. Another failure is still a relapse. */
void relapse_end_wait(struct znode_slot *s, int32_t broker);
/* 0 if no failure delays the return. */
int64_t relapse_wait_ms(const struct znode_slot *s, int32_t broker);
