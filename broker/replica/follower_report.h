/* A leader's part in a roll call (controller/engine/roll_call.h): which members of its ISRs are copying.
 * Control thread. */
#pragma once

#include "replica/replica_manager.h"
#include "wire/update_metadata.h"

/* Fills in the report on @roll_call, whose list lives in @a. It also ends the followers' waiting fetches, so
 * that idle or batched replication shows itself within a round trip. -ENOMEM. */
int follower_report_make(struct replica_manager *m, int64_t roll_call, struct arena *a,
                         struct follower_report *ret) must_check;
