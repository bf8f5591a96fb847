/* Makes clients request metadata after the controller has replaced a lost host.
 *
 * Such a host closes no connection, so its clients would wait for their own timeouts. When a broker departs
 * without a drain or a crash, each follower sends it one request. If it is unreachable, the follower ends the
 * connections of the clients that will react, once. The probe decides nothing about leadership. */
#pragma once

#include "api/lost_host_core.h"
#include "api/request.h"
#include "replica/metadata_cache.h"

/* What a connection has been used for. Starts zeroed, and belongs to the thread that handles its requests. */
struct client_use {
        struct client_habits habits;
        int32_t partition; /* the first of its latest Produce request */
        /* The first topic of its latest Produce or Fetch request, by ID or by name. */
        struct uuid topic_id;
        char topic[TOPIC_NAME_SIZE];
};

struct lost_host;

struct lost_host *lost_host_new(const struct api_env *env); /* @env outlives it. NULL: out of memory */
/* Control loop, when the connections are closed. */
struct lost_host *lost_host_free(struct lost_host *h);
/* Control loop, after each UpdateMetadata. */
void lost_host_check(struct lost_host *h);
/* For each decoded request, before its handler. */
void lost_host_note_request(const struct api_request *r);
