/* How much pending work a server accepts (pending.c): what it completes in about a second. A bound in bytes
 * alone would be a long queue on a slow link. The bound grows with each completion, so it follows a rising
 * load as long as the work takes less than that second. Pure; any thread. */
#pragma once

#include <stdatomic.h>

#include "base/util.h"

#define PENDING_PERIOD_MS 1000
/* The share of the maximum that is granted after an idle period. */
#define PENDING_INITIAL_DIVISOR 8
/* A few small requests in flight cost little, and their producer would lose much of its throughput. */
#define PENDING_FREE_BYTES ((size_t)256 * 1024)

/* Zeroed, nothing has been completed. Threads that race at the start of a period can lose a completion,
 * which only lowers the bound for that period. */
struct pending_rate {
        struct {
                _Atomic int64_t period;
                _Atomic size_t amount;
        } completed[2]; /* the present period and the one before, by parity */
};

static inline void pending_rate_add(struct pending_rate *r, size_t amount, int64_t now_ms)
{
        int64_t period = now_ms / PENDING_PERIOD_MS;

        if (atomic_exchange(&r->completed[period & 1].period, period) != period)
                atomic_store(&r->completed[period & 1].amount, 0);
        (void)atomic_fetch_add(&r->completed[period & 1].amount, amount);
}

/* The greater sum of the present period and the one before. */
static inline size_t pending_rate_get(const struct pending_rate *r, int64_t now_ms)
{
        size_t most = 0;

        for (size_t i = 0; i < ARRAY_SIZE(r->completed); i++) {
                size_t amount = atomic_load(&r->completed[i].amount);

                if (atomic_load(&r->completed[i].period) >= now_ms / PENDING_PERIOD_MS - 1)
                        most = MAX(most, amount);
        }
        return most;
}

static inline size_t pending_rate_limit(const struct pending_rate *r, size_t max_bytes, int64_t now_ms)
{
        return MIN(MAX(max_bytes / PENDING_INITIAL_DIVISOR, pending_rate_get(r, now_ms)), max_bytes);
}

/* What one connection has completed, and for how long it has had work pending. Zeroed, it has had none. */
struct pending_history {
        struct pending_rate bytes, waited_ms;
        _Atomic int64_t counted_ms; /* `waited_ms` covers the time up to here */
};

/* Before each change of the connection's pending work. @had_work: it has had some since the last change. */
static inline void pending_history_count(struct pending_history *h, bool had_work, int64_t now_ms)
{
        int64_t since_ms = atomic_exchange(&h->counted_ms, now_ms);

        if (had_work && now_ms > since_ms)
                pending_rate_add(&h->waited_ms, (size_t)(now_ms - since_ms), now_ms);
}

/* What the connection may have pending while the server is at its limit. Work that takes less than half a
 * period does not wait for whatever has filled the server, such as the slow follower of another topic. */
static inline size_t pending_allowance(const struct pending_history *h, int64_t now_ms)
{
        return MAX(PENDING_FREE_BYTES, pending_rate_get(&h->bytes, now_ms) / 2);
}

/* Whether the connection waits for its pending work nearly all the time, so that this work sets its speed. */
static inline bool pending_sets_pace(const struct pending_history *h, int64_t now_ms)
{
        return pending_rate_get(&h->waited_ms, now_ms) >= PENDING_PERIOD_MS * 3 / 4;
}
