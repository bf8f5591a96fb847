/* Drives a shard without I/O, with a fake log that can be replicated, truncated and compacted. Requests and
 * responses pass through the codec. Aborts when something is inconsistent. The topics are "a" and "b". */
#pragma once

#include "group/shard.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/error.h"
#include "wire/heartbeat.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/offset_commit.h"
#include "wire/offset_fetch.h"
#include "wire/sync_group.h"

#define RIG_SESSION_MS   10000
#define RIG_REBALANCE_MS 30000
#define RIG_DELAY_MS     3000
#define RIG_RETENTION_MS 600000
#define RIG_PARTITIONS   6
#define UNANSWERED       INT16_MIN

struct rig {
        struct group_env env;
        struct shard *shard;
        struct buf log; /* of struct record_spec */
        size_t n_replicated;
        bool lagging;               /* replication waits for rig_replicate() */
        int fail_allocation;        /* if positive, the next request's allocation of this number fails */
        struct topic_rights rights; /* of the next requests */
        enum successors successors;
        struct list held;
        struct arena arena; /* all calls and records */
};

void rig_init(struct rig *r);
void rig_done(struct rig *r);
void rig_set_topics(struct rig *r, int32_t a_partitions, int32_t b_partitions);
void rig_flush(struct rig *r);
void rig_replicate(struct rig *r);
void rig_advance(struct rig *r, int64_t ms);
/* A new coordinator replays the compacted log, with or without its unreplicated end. */
void rig_move(struct rig *r, bool truncate);

/* NULL if @data does not decode. */
struct group_call *rig_send_bytes(struct rig *r, int16_t key, int16_t version, const void *data, size_t len);
struct group_call *rig_send(struct rig *r, int16_t key, int16_t version, const void *request);
/* The error of the call's first group or committed partition, or UNANSWERED. */
int16_t rig_error(const struct group_call *c);

/* Requests for group "g". Offsets belong to topic "a", and masks have one bit per partition of "a". */
struct join_group_request rig_join_request(struct wire_str member_id, const char *instance_id);
struct consumer_group_heartbeat_request rig_beat_request(struct rig *r, struct wire_str member_id,
                                                         int32_t epoch, unsigned owned);
unsigned rig_mask(const struct consumer_group_assignment *a);
/* A leader deals the partitions out in turn; an assignment is one byte, the mask. */
struct group_call *rig_sync(struct rig *r, const struct join_group_response *joined);
struct group_call *rig_heartbeat(struct rig *r, struct wire_str member_id, int32_t generation);
struct group_call *rig_commit(struct rig *r, struct wire_str member_id, int32_t generation, int32_t partition,
                              int64_t offset);
int64_t rig_committed(struct rig *r, int32_t partition);
