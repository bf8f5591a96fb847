/* The values of leader.replication.throttled.replicas and follower.replication.throttled.replicas (KIP-73):
 * "partition:broker,partition:broker", or "*" for every replica of the topic, or empty for none. Pure. */
#pragma once

#include <stdint.h>

#include "base/util.h"

#define THROTTLED_LEADERS_KEY   "leader.replication.throttled.replicas"
#define THROTTLED_FOLLOWERS_KEY "follower.replication.throttled.replicas"
/* A string of Kafka's protocol has at most 32767 bytes. Stepdown's tools write "*" for a longer list. */
#define THROTTLED_LIST_MAX_BYTES 32000

enum throttled_scope { THROTTLED_NONE, THROTTLED_SOME, THROTTLED_ALL };

/* @list may be NULL. */
enum throttled_scope throttled_list_scope(const char *list);
/* Whether a topic is so large that "*" may be a tool's, for one move. Elsewhere it is the operator's setting.
 * @broker: any ID of the usual length. */
bool throttled_list_may_overflow(int32_t partitions, int32_t factor, int32_t broker);
/* White space around an element is allowed, as in Kafka. */
bool throttled_list_valid(const char *list);
/* Is the replica of @partition on @broker in it? @list NULL: no. What is malformed is in no list. */
bool throttled_list_has(const char *list, int32_t partition, int32_t broker);
