/* Stops or deletes local replicas, as fate_core.h decides. Control thread. */
#pragma once

#include "replica/fate_core.h"
#include "replica/replica_internal.h"
#include "wire/update_metadata.h"

/* Carries out the fate of one replica, unless it knows a later epoch than @leader_epoch (-1: any). Returns a
 * Kafka error code. */
int16_t replica_settle(struct replica_manager *m, struct wire_str topic, int32_t index, int32_t leader_epoch,
                       const struct fate_evidence *e);
/* The same for all replicas of @topic. -ENOMEM; -EIO if one could not be deleted. */
int replica_settle_topic(struct replica_manager *m, struct wire_str topic, const struct fate_evidence *e)
        must_check;
/* For each partition of an UpdateMetadata request. A broker that was offline, or had no session, has missed
 * its StopReplica, and LeaderAndIsr will not name the replica again. */
void replica_settle_stray(struct replica_manager *m, const struct update_metadata_request_topic_state *t,
                          const struct update_metadata_request_partition_state *s);
