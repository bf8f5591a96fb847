/* Connects a coordinator's shards to the partitions of its internal topic that this broker leads: replays
 * each log into a shard, appends the shard's records and holds responses until they are replicated. On the
 * coordinator's loop, unless marked otherwise.
 *
 *   IDLE --> LOADING --> ACTIVE
 *    ^__________|__________|      fenced, or a read, append or allocation failed
 *
 * Requests wait during LOADING, which is usually shorter than a client's retry backoff. */
#pragma once

#include <pthread.h>

#include "base/loop.h"
#include "base/map.h"
#include "replica/host_wait.h"
#include "replica/internal_log.h"

enum host_state { HOST_IDLE, HOST_LOADING, HOST_ACTIVE };

struct internal_host {
        struct internal_hosts *all;
        struct internal_log *log;
        int32_t partition;
        enum host_state state;
        void *shard;              /* NULL when idle */
        struct list parked, held; /* of struct host_wait: waiting for the load, and for replication */
        int64_t retry_ms, load_started_us, replay_offset;
        int64_t malformed; /* records that the replay skipped */
        bool out_of_memory;
};

struct internal_host_ops {
        const char *topic;
        void *(*shard_new)(struct internal_host *h);
        void (*shard_free)(void *shard, struct list *unanswered);
        /* -EBADMSG skips the record; -ENOMEM fails the load. */
        int (*replay)(void *shard, const struct record_batch *b, const struct record *r);
        void (*activate)(struct internal_host *h, int64_t load_us);
        void (*handle)(struct internal_host *h, struct host_wait *w); /* the host is active */
        void (*finish)(struct host_wait *w, int16_t error);           /* once for each request */
        /* Optional. The high watermark of an active host may have moved. */
        void (*replicated)(struct internal_host *h, int64_t high_watermark);
};

#define PARTITIONS_UNKNOWN 0

struct internal_hosts {
        const struct internal_host_ops *ops;
        void *env; /* of the shards */
        struct replica_manager *replicas;
        struct loop *loop;
        struct map *by_partition;
        int64_t now_ms;               /* the owner sets it before each event */
        _Atomic int32_t n_partitions; /* [any thread] of the topic, or PARTITIONS_… */

        pthread_mutex_t lock;
        struct buf notices; /* lock: partition numbers; the task is posted while it is not empty */
        struct loop_task task;
};

/* @on_notified runs on @loop with @all, and must call internal_hosts_take_notices(). After a failure,
 * internal_hosts_done() is still needed. It finishes all requests with NOT_COORDINATOR. */
int internal_hosts_init(struct internal_hosts *all, const struct internal_host_ops *ops, void *env,
                        struct replica_manager *replicas, struct loop *loop, loop_task_fn on_notified)
        must_check;
void internal_hosts_done(struct internal_hosts *all);
/* [any thread] The role or high watermark of a partition changed; with -1, something else. */
void internal_hosts_notify(struct internal_hosts *all, int32_t partition);
void internal_hosts_take_notices(struct internal_hosts *all);
/* The up-to-date host of a partition; NULL if this broker does not lead it. */
struct internal_host *internal_hosts_find(struct internal_hosts *all, int32_t partition);
/* Acts on deadlines and fencing and, if @may_load, replays a bounded part of each loading log. */
void internal_hosts_poll(struct internal_hosts *all, bool may_load);
/* When to poll next; INT64_MAX: not before another event. */
int64_t internal_hosts_due_ms(const struct internal_hosts *all, bool may_load);
int32_t internal_hosts_count_loading(const struct internal_hosts *all);

/* Passes @w to ops->handle(), after the load if necessary. */
void internal_host_submit(struct internal_host *h, struct host_wait *w);
/* Finishes @w when everything appended so far is replicated. @timeout_ms is the same for all of a host. */
void internal_host_hold(struct internal_host *h, struct host_wait *w, int64_t timeout_ms);
/* Frees the shard after a failure, and reloads it later. */
void internal_host_fail(struct internal_host *h, const char *cause);
