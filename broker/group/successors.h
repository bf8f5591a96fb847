/* Which brokers could take over a group with members of both protocols. Release 0.8 and Kafka 3.9 would
 * reject its classic members, which is fatal for them. Not thread-safe.
 *
 * The controller reports the ability of live brokers. An offline broker is judged by its last report since
 * this process started, so that a restart or a crash of one broker does not delay a deployment. */
#pragma once

#include "group/shard.h"

struct metadata_cache;

struct mixing_brokers {  /* zeroed: empty */
        struct map *ids; /* of those that were able at their last report */
};

void successors_done(struct mixing_brokers *b);
/* Notes the live brokers. Returns the ID of one that is not able, or -1. Without memory, brokers stay
 * unknown. */
int32_t successors_observe(struct mixing_brokers *b, struct metadata_cache *metadata);
/* Judges for one partition of __consumer_offsets, and logs the broker that stands in the way. */
enum successors successors_judge(struct mixing_brokers *b, struct metadata_cache *metadata, int32_t partition,
                                 int64_t now_ms);
