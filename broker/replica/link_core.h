/* What a leader measures of each follower, over all the partitions that they share. Pure.
 *
 * A follower is *busy* from when it is sent records until it fetches again, less the round trip of a small
 * request. Its *speed* is the bytes per second of that time. So the speed covers its link and its disk, but
 * not its distance, and it is known even while the producers write less.
 *
 * Any thread may read the atomic members and call the functions, but link_on_fetch() needs a lock. */
#pragma once

#include <stdatomic.h>

#include "base/util.h"

#define LINK_PERIOD_US INT64_C(2000000)
#define LINKS_MAX      1024

struct link {
        _Atomic int64_t key;           /* 1 + the follower's ID; 0: the entry is free */
        _Atomic int64_t fetched_ms;    /* any partition; a fetch session omits those that are idle */
        _Atomic int64_t round_trip_us; /* set by the caller; 0: unknown */
        _Atomic int64_t busy_us;       /* in all, with overlapping responses counted once */
        _Atomic bool was_outpaced;     /* set by the partitions, and cleared with each period */

        /* Set by the partitions: whether it has fetched outside an ISR in this period, the records that it
         * has fetched, and those that were appended meanwhile. Each period takes a quarter of the records
         * away. */
        _Atomic bool was_outside;
        _Atomic int64_t copied, written;

        /* As of the last period. */
        _Atomic int64_t speed;   /* 0: it has not been sent any records yet */
        _Atomic bool is_full;    /* it was busy nearly all the time */
        _Atomic int64_t slow_ms; /* rises while it is full and outpaced, and falls twice as fast otherwise */
        _Atomic bool is_condemned;  /* slow_ms has reached its limit, and has not been 0 since */
        int64_t trailing_ms;        /* rises while it is outside an ISR and does not gain on the producers */
        _Atomic bool is_trailing;   /* that has reached its limit, and has not been 0 since */
        _Atomic int32_t turn_bytes; /* what a response must carry to make up for the distance */

        struct {
                int64_t began_us, busy_before_us, bytes;
                int64_t longest_us,
                        previous_longest_us; /* of a response, in this period and the one before */
        } period;
};

/* Zeroed, it is empty. An entry stays at its address for good. */
struct links {
        struct link items[LINKS_MAX];
};

/* The entry of @follower_id, which is added if necessary. NULL: the table is full. */
struct link *links_get(struct links *all, int32_t follower_id);

/* A response that is on its way. Zeroed, it has no records. */
struct link_response {
        int64_t bytes, sent_us, busy_before_us;
        bool may_be_throttled; /* the follower may delay its next fetch on purpose, so only the bytes count */
};

struct link_limits {
        int64_t lag_max_ms;     /* of slow_ms */
        int32_t response_bytes; /* of turn_bytes */
};

struct link_response link_on_send(const struct link *k, int64_t bytes, int64_t now_us);
/* The follower has taken @previous, and fetches again on the same connection. */
void link_on_fetch(struct link *k, const struct link_response *previous, struct link_limits limits,
                   int64_t now_us);

/* Whether to tell the operator that the follower is slow. That begins well before it leaves any ISR. */
bool link_is_notably_slow(const struct link *k, int64_t lag_max_ms, int64_t now_ms);
