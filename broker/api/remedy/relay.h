/* Sends a request to the current leader of a partition, and retries briefly while that broker has not taken
 * over yet. Requests to one broker share a connection and keep their order, except for retries. */
#pragma once

#include "base/list.h"
#include "base/loop.h"
#include "wire/types.h"

/* Requests with this client ID are never forwarded again. */
#define RELAY_CLIENT_ID "stepdown-relay"

struct metadata_cache;
struct relay;

enum relay_verdict { RELAY_DONE, RELAY_RETRY };

struct relay_call {
        struct wire_str topic;
        int32_t partition;
        int16_t key, version;
        const void *body;
        /* Both on the relay's loop. @response dies with the call. RELAY_RETRY only if it had no effect. */
        enum relay_verdict (*on_response)(struct relay_call *c, const void *response);
        void (*on_end)(struct relay_call *c); /* exactly once, with or without a response before */
        /* private */
        struct relay *relay;
        struct loop_task task;
        struct list node;
        int64_t retry_until_ms;
};

int relay_new(struct loop *l, struct metadata_cache *metadata, struct relay **ret) must_check;
/* On the loop, when nothing is posted to it any more. Ends every call. */
struct relay *relay_free(struct relay *r);
/* [any thread] @c and what it points to live until on_end(). */
void relay_send(struct relay *r, struct relay_call *c);
