/* Blocking Kafka requests over connections that stay open between calls.
 *
 * The pool runs @loop while it waits, so nothing else may run that loop. Not thread-safe. */
#pragma once

#include <stdatomic.h>

#include "base/contact.h"
#include "client/kclient.h"
#include "transport/stream.h"

struct kpool;

struct kpool_call {
        const struct wire_api *api;
        const void *body;
        const struct wire_sink *sink; /* for a response that is too large to keep; may be NULL */
        void *response;               /* receives the decoded response */
        const char *host;
        uint16_t port;
        int16_t min_version, max_version;
        bool skips_negotiation; /* send max_version, for an API that the broker does not advertise */
        bool local;             /* the broker runs on this host */
        int result;             /* 0, an error of kclient_fn, or -EPROTONOSUPPORT if no version is common */
        int16_t version;        /* that was sent */
        enum contact contact;   /* what the result says about the broker */
};

/* Another thread interrupts a call by setting *@cancelled and then stopping the loop. NULL: out of memory. */
struct kpool *kpool_new(struct loop *loop, const char *client_id, const atomic_bool *cancelled);
struct kpool *kpool_free(struct kpool *p);
/* Closes all connections, and makes later ones log in as @id, which must outlive them. NULL: as the process.
 */
void kpool_set_identity(struct kpool *p, struct identity *id);

/* Sends the requests concurrently and returns when each has a result. Responses live in @arena. */
void kpool_run(struct kpool *p, struct kpool_call *calls, size_t n, int64_t timeout_ms, struct arena *arena);
/* Like kpool_run() for one request that can occupy a thread of the broker. Closing the connection would not
 * free that thread, so after the timeout the result is -EINPROGRESS, and the connection stays open for
 * kpool_collect(). Other requests use a new one. */
void kpool_run_and_watch(struct kpool *p, struct kpool_call *call, int64_t timeout_ms, struct arena *arena);
/* What became of the last such request with the address and API of @call: -EINPROGRESS while it is pending,
 * then once 0 for a response or -ECONNRESET for a lost connection, and otherwise -ENOENT. */
int kpool_collect(struct kpool *p, const struct kpool_call *call) must_check;
/* Closes the connections that kpool_collect() does not need. */
void kpool_close_idle(struct kpool *p);
/* The validity of the certificate on the open connection of @call. False if there is none. */
bool kpool_peer_validity(struct kpool *p, const struct kpool_call *call, struct validity *ret);
/* The size of all responses so far. */
int64_t kpool_received_bytes(const struct kpool *p);
/* Returns 0, or -ECANCELED if interrupted. */
int kpool_pause(struct kpool *p, int64_t ms) must_check;
