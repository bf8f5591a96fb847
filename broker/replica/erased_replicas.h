/* The replicas of a topic whose znodes another program has removed or replaced. No StopReplica follows, so
 * their leader would keep accepting writes, and no drain could move it. They stop, and keep their logs.
 *
 * If the znodes are put back, the partition's epochs may be lower than before, and its ISR then proves
 * nothing. The replica rejects that state with FENCED_LEADER_EPOCH, at which the controller starts a leader
 * recovery that compares the logs. Control thread. */
#pragma once

#include "replica/replica_internal.h"

/* Before the metadata cache takes @req. Stops the replicas of the topics that it deletes, or whose names it
 * gives to other topics. -ENOMEM. */
int erased_replicas_stop(struct replica_manager *m, const struct update_metadata_request *req) must_check;

/* Around partition_apply(). The second takes its result, and returns the error for the controller. */
void erased_replica_prepare(struct partition *p, const struct partition_assignment *a, bool is_new);
int16_t erased_replica_settle(struct partition *p, const struct partition_assignment *a, int16_t error);
