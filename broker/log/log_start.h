/* Making log start offsets durable, so that deleted records do not return after a crash.
 *
 * A start offset counts as *stored* once three things are synced: the log's directory, from which earlier
 * segments have gone; its epoch checkpoint, without which the load would not believe the offset; and
 * log-start-offset-checkpoint, which is written once for all logs of a log directory. */
#pragma once

#include "log/log_manager.h"

/* The log begins at this offset or later after any crash. It is at most the start offset. Any thread. */
int64_t partition_log_stored_start(const struct partition_log *l);
/* Has the next log_manager_store_starts() store the present start offset. 1: it will. 0: it is stored
 * already. -errno: try again later. Needs the partition's lock. */
int partition_log_prepare_start(struct partition_log *l) must_check;
/* Stores the prepared start offsets. A log that has failed is left out. -errno: some remain; try again later.
 * Long. On the thread that writes the checkpoints, with no partition's lock held. */
int log_manager_store_starts(struct log_manager *m) must_check;
