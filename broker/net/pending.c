/* Slowing down the connections whose requests wait for a resource that all of them share, such as the links
 * to the followers. While that work exceeds the server's limit (pending_core.h), a connection with a share in
 * it is not read. Its own responses wake it, so no connection waits for another, and each always has one
 * request served. */
#include "base/clock.h"
#include "net/net_internal.h"

/* A producer with a queue sends larger requests. One with smaller ones may wait constantly, but only for its
 * round trips. */
#define FULL_REQUEST_BYTES 8192

static bool reaches_limit(const struct net_server *s, size_t more_bytes, int64_t now_ms)
{
        size_t max_bytes = s->limits.max_pending_bytes, bytes = atomic_load(&s->pending_bytes) + more_bytes;

        return max_bytes > 0 && bytes >= pending_rate_limit(&s->pending_rate, max_bytes, now_ms);
}

void net_request_set_pending(struct net_request *r, size_t bytes)
{
        size_t more = bytes - r->pending_bytes; /* unsigned: wraps to a subtraction */
        struct net_conn *c = r->conn;
        int64_t now_ms;

        if (more == 0)
                return;
        now_ms = clock_mono_ms();
        if (bytes == 0) {
                pending_rate_add(&c->server->pending_rate, r->pending_bytes, now_ms);
                pending_rate_add(&c->pending_history.bytes, r->pending_bytes, now_ms);
        }
        r->pending_bytes = bytes;
        pending_history_count(&c->pending_history, atomic_fetch_add(&c->pending_bytes, more) > 0, now_ms);
        (void)atomic_fetch_add(&c->server->pending_bytes, more);
}

bool net_request_meets_congestion(const struct net_request *r)
{
        /* A connection that was paused is read again as soon as the sum is just below the limit. */
        return reaches_limit(r->conn->server, r->frame.len, clock_mono_ms());
}

bool net_request_waits_constantly(const struct net_request *r)
{
        return r->frame.len >= FULL_REQUEST_BYTES &&
               pending_sets_pace(&r->conn->pending_history, clock_mono_ms());
}

bool conn_has_too_much_pending(const struct net_conn *c)
{
        size_t bytes = atomic_load(&c->pending_bytes);
        int64_t now_ms;

        if (bytes < PENDING_FREE_BYTES)
                return false;
        now_ms = clock_mono_ms();
        return bytes >= pending_allowance(&c->pending_history, now_ms) && reaches_limit(c->server, 0, now_ms);
}
