/* One request on its way through a handler. Internal to api/. */
#pragma once

#include <pthread.h>
#include <string.h>

#include "api/api.h"
#include "api/auto_create.h"
#include "api/remedy/attempts.h"
#include "auth/acl.h"
#include "base/arena.h"
#include "base/metrics.h"
#include "base/slog.h"
#include "wire/codec.h"
#include "wire/error.h"
#include "wire/split.h"

struct api_request {
        struct api *api;
        struct net_request *net;
        struct wire_request_header header;
        const struct wire_api *desc;
        const struct api_handler *handler;
        const struct api_listener *listener;
        struct api_session *session;
        struct wire_split denied;
        uint32_t acl_version; /* under which a fetch was authorized */
        struct arena arena;
        void *body;                 /* the decoded request, in the arena; points into the frame */
        size_t entries;             /* its array elements, at any depth */
        bool yielded, shed;         /* see api_yield() */
        bool silent;                /* acks=0 */
        char client[32];            /* its id, or how that begins */
        int64_t patience_ms;        /* it may wait so long for what it asks for, and is not slow */
        bool metered;               /* a fetch that has a quota */
        int64_t throttled_until_ms; /* 0: not throttled */
        struct loop_task task;
        struct list queue_node; /* on api.control_queue, or in a failover_wait */
};

enum api_when {
        API_AT_ONCE,
        API_IN_TURN, /* when all earlier answers of the connection have left: it tells how things stand, and
                        behind a Produce that waits for its followers it would leave out of date */
        API_ON_CONTROL_LOOP,
        API_ON_CONTROLLER, /* at once, and forwarded if another broker is the controller */
};

struct api_handler {
        int16_t key;
        bool (*guard)(struct api_request *r); /* see guards.h */
        enum acl_operation operation;
        enum api_when when;
        void (*handle)(struct api_request *r);
};

extern const struct api_handler api_handlers[];
extern const size_t api_n_handlers;

static inline const struct api_listener *api_listener_of(const struct net_request *net)
{
        static const struct api_listener plain = {.name = "PLAINTEXT"};

        return net->listener ? net->listener : &plain;
}

/* A request for the control loop arrived there. */
void api_control_enqueue(struct api_request *r);
void api_control_drop(struct api *a); /* abort what is queued */

/* Who sent the latest of the controller's requests, and over which connection. */
struct api_commander {
        int32_t id, epoch;
        uint64_t connection;
};

struct api {
        struct api_env env;
        size_t request_max_bytes; /* for a decoded request with its response, and again for encoding that */
        struct metric *latency;   /* one a handler */
        char (*labels)[48];
        struct list control_queue; /* struct api_request; control loop only */
        bool control_busy, control_running, control_paused;
        struct api_commander commander; /* control loop only */
        struct slog_gate refusals, freed, slow, failed_logins, denials, throttles, dir_moves, too_early;
        struct attempts attempts; /* [any thread] for remedy/, as is all up to the lock */
        _Atomic int64_t strays_until_ms;
        struct relay *relay;
        _Atomic int64_t produced_ms, heartbeat_ms, stray_ms, paused_until_ms;
        _Atomic int32_t n_forwarding;   /* requests with acks=0 that are on their way to a new leader */
        _Atomic size_t forwarded_bytes; /* with acks=all, that await their response */
        struct failover_wait *failover_wait;
        pthread_mutex_t lock;
        struct auto_create auto_create; /* lock */
};

/* --- endpoints.c --- */
struct metadata_response;
struct node_endpoint;
/* false: that broker lacks the client's listener. */
bool api_translate_endpoint(struct api_request *r, int32_t broker_id, struct wire_str *host, int32_t *port);
void api_translate_hints(struct api_request *r, struct node_endpoint *nodes, int32_t *n);
void api_translate_metadata(struct api_request *r, struct metadata_response *res);

/* --- coordinator.c --- */
/* The topic's partition count, or PARTITIONS_…. Has the topic created if it is unknown. */
int32_t api_internal_partitions(struct api_request *r, enum internal_topic topic);

/* --- trace.c --- */
void api_trace_begin(struct api_request *r);
void api_trace_end(struct api_request *r, int64_t us); /* [any thread] before its answer leaves */

/* Exactly one of these ends a request. [any thread] */
void api_reply(struct api_request *r, const void *response); /* encodes at the request's version */
/* The same in two steps, for records that are not copied. The first ends the request when it fails, or when
 * @response is NULL for want of memory. */
int api_encode(struct api_request *r, const void *response, struct buf *out, struct wire_gaps *gaps)
        must_check;
void api_reply_parts(struct api_request *r, struct buf *out, const struct net_parts *parts);
void api_reply_nothing(struct api_request *r); /* acks=0 */
void api_abort(struct api_request *r);         /* close the connection */

/* As net_request_yield(). A request that has expanded far beyond its frame is shed if the memory budget
 * cannot hold it meanwhile: @fn is then called immediately. It must end the request if api_is_abandoned(). */
void api_yield(struct api_request *r, void (*fn)(void *userdata), void *userdata);
bool api_is_abandoned(const struct api_request *r);

/* Room for a response in the request's arena, with the schema's defaults; NULL on out of memory. */
void *api_response_new(struct api_request *r);

/* What was decoded and the bytes it points to, taken out of a request that may go on waiting without them: a
 * produce that waits for its followers must not keep its records in memory as long. */
struct api_input {
        struct buf frame;
        struct arena arena;
};
struct api_input api_take_input(struct api_request *r);
static inline void api_input_done(struct api_input *in)
{
        buf_done(&in->frame);
        arena_done(&in->arena);
}

void api_handle_api_versions(struct api_request *r);
void api_handle_metadata(struct api_request *r);
void api_handle_describe_cluster(struct api_request *r);
void api_handle_produce(struct api_request *r);
void api_handle_fetch(struct api_request *r);
void api_handle_list_offsets(struct api_request *r);
void api_handle_offset_for_leader_epoch(struct api_request *r);
void api_handle_create_topics(struct api_request *r);
void api_handle_delete_topics(struct api_request *r);
void api_handle_delete_records(struct api_request *r);
void api_handle_find_coordinator(struct api_request *r);
void api_handle_acls(struct api_request *r);
void api_handle_security(struct api_request *r);
void api_handle_group(struct api_request *r);
void api_handle_init_producer_id(struct api_request *r);
void api_handle_add_partitions_to_txn(struct api_request *r);
void api_handle_add_offsets_to_txn(struct api_request *r);
void api_handle_end_txn(struct api_request *r);
void api_handle_write_txn_markers(struct api_request *r);
void api_handle_txn_offset_commit(struct api_request *r);
void api_handle_describe_transactions(struct api_request *r);
void api_handle_list_transactions(struct api_request *r);
void api_handle_allocate_producer_ids(struct api_request *r);
void api_handle_leader_and_isr(struct api_request *r);
void api_handle_stop_replica(struct api_request *r);
void api_handle_update_metadata(struct api_request *r);
void api_handle_controlled_shutdown(struct api_request *r);
void api_handle_alter_partition(struct api_request *r);
void api_handle_create_partitions(struct api_request *r);
void api_handle_elect_leaders(struct api_request *r);
void api_handle_alter_reassignments(struct api_request *r);
void api_handle_list_reassignments(struct api_request *r);
void api_handle_describe_log_dirs(struct api_request *r);
void api_handle_alter_replica_log_dirs(struct api_request *r);
void api_handle_describe_producers(struct api_request *r);
void api_handle_describe_topic_partitions(struct api_request *r);
void api_handle_describe_configs(struct api_request *r);
void api_handle_list_config_resources(struct api_request *r);
void api_handle_alter_configs(struct api_request *r);
void api_handle_incremental_alter_configs(struct api_request *r);

/* Answer an ApiVersions request of a version we do not know (KIP-511): v0 body, error 35, the key's range. */
void api_reply_unsupported_api_versions(struct net_request *net, int32_t correlation_id);
