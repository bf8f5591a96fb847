/* How far this broker's followers are behind their leaders, and when they will be in sync. The housekeeping
 * thread samples it, so that a reader waits for no partition. Any thread. */
#pragma once

#include "base/catch_up_core.h"

struct replica_manager;

/* As of the last sample. Replicas that a reassignment is adding count only once the others are in sync. */
struct catch_up_forecast replica_manager_catch_up(struct replica_manager *m);
/* Adds to @series the bytes that the followers lack, by the mean size of the records that they have. Takes
 * every partition's lock. */
struct catch_up_forecast replica_backlog_note(struct replica_manager *m, struct catch_up *series);
/* Whether replicas here are out of sync, and none of them has copied a record for CATCH_UP_STALL_MS. It
 * relies on regular calls of replica_backlog_note(). Any thread. */
bool replica_followers_are_stuck(struct replica_manager *m);
