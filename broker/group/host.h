/* Connects a shard to the partition that this broker leads: replays the log, appends the shard's records and
 * holds its replies until they are replicated. On the coordinator's loop.
 *
 *   IDLE --> LOADING --> ACTIVE
 *    ^__________|__________|      fenced, or a read, append or allocation failed
 *
 * Requests wait during LOADING, which is usually shorter than a client's retry backoff. */
#pragma once

#include "group/coordinator.h"
#include "group/shard.h"
#include "replica/internal_log.h"

enum host_state { HOST_IDLE, HOST_LOADING, HOST_ACTIVE };

struct host {
        struct group_env *env;
        struct internal_log *log;
        int32_t partition;
        enum host_state state;
        struct shard *shard;      /* NULL when idle */
        struct list parked, held; /* of struct group_part: waiting for the load, and for replication */
        int64_t retry_ms, load_started_us, replay_offset, malformed;
};

struct host *host_new(struct group_env *env, int32_t partition, struct internal_log *log); /* takes @log */
struct host *host_free(struct host *h);

/* Acts on the partition's status and on deadlines. false: the leadership is over; free the host. */
bool host_refresh(struct host *h) must_check;
/* Replays a bounded part of the log. */
void host_load(struct host *h);
void host_handle(struct host *h, struct group_part *p);
/* Performs the effects of the shard's last event. */
void host_flush(struct host *h);

/* Ends a part, refusing it unless @error is KAFKA_NONE. The last part ends the request. */
void group_part_finish(struct group_part *p, int16_t error);
