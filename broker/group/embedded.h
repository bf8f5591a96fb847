/* Translates between a KIP-848 group and the subscriptions and assignments that classic consumers embed in
 * their requests. Results are in the shard's scratch arena, or point into the input. */
#pragma once

#include "group/partition_set.h"
#include "wire/consumer_protocol.h"
#include "wire/join_group.h"

#define CONSUMER_PROTOCOL_TYPE "consumer"

/* Both return false if @data is malformed. An empty assignment has no partitions. */
bool embedded_subscription(struct shard *s, struct wire_bytes data,
                           struct consumer_protocol_subscription *ret);
bool embedded_assignment(struct shard *s, struct wire_bytes data, struct consumer_protocol_assignment *ret);
/* The partitions among @topics that exist, as held since @epoch. */
struct partition_set embedded_partitions(struct shard *s, const struct consumer_protocol_topic *topics,
                                         int32_t n, int32_t epoch);
/* The assignment for a SyncGroup response, without the topics that have been deleted. */
struct wire_bytes embedded_encode(struct shard *s, struct partition_set assigned);
/* The protocols of a JoinGroup request in their stored form. NULL on failure. */
struct classic_member_metadata *embedded_protocols(struct shard *s, int32_t session_timeout_ms,
                                                   const struct join_group_request_protocol *protocols,
                                                   int32_t n);
