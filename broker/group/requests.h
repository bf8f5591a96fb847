/* The handlers of the group APIs. @g is the group that @p names, or NULL if it does not exist. A handler
 * returns the Kafka error to reply with, or REPLY_DEFERRED if it has queued or kept the part itself. */
#pragma once

#include "group/group.h"

#define REPLY_DEFERRED INT16_MIN

int16_t handle_join(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_sync(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_heartbeat(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_leave(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_consumer_heartbeat(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_commit(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_fetch(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_describe(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_consumer_describe(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_delete(struct shard *s, struct group *g, struct group_part *p);
int16_t handle_offset_delete(struct shard *s, struct group *g, struct group_part *p);

struct classic_member;
/* Looks up the sender of a request. Returns UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID or ILLEGAL_GENERATION. */
int16_t classic_identify(struct group *g, struct wire_str member_id, struct wire_str instance_id,
                         int32_t generation, struct classic_member **ret);
