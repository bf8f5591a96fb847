/* The replicas of a topic whose znodes another program has removed or replaced. No StopReplica follows, so
 * their leader would keep accepting writes, and no drain could move it. They stop, and keep their logs.
 * controller/model/history_core.h describes how they resume. Control thread. */
#pragma once

#include "replica/replica_internal.h"

/* Before the metadata cache takes @req. Stops the replicas of the topics that it deletes, or whose names it
 * gives to other topics. -ENOMEM. */
int erased_replicas_stop(struct replica_manager *m, const struct update_metadata_request *req) must_check;

/* partition_apply() has rejected @a as stale. Returns the next leader epoch that @p would accept, or 0 if an
 * ISR change may merely have overtaken the request. */
int32_t erased_replica_next_epoch(struct partition *p, const struct partition_assignment *a);
