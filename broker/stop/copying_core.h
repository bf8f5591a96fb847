/* When a follower counts as copying, for Stepdown's leaders and for the Kafka driver. Pure; any thread.
 *
 * Membership of the ISR does not show that a follower copies: a follower that has stopped stays there for
 * replica.lag.time.max.ms, and for ever while its partition is idle. So a stop has the leader's log end read
 * as a mark, and relies only on followers that are seen at that mark in time.
 *
 * Producers with acks=all that fill a link leave a constant backlog, so a follower that keeps pace with them
 * has longer to reach the mark, provided that its leader keeps it in the ISR. Apache Kafka does not, so its
 * driver never measures a pace. A follower that has stopped has no more time, and neither has one that lacks
 * much of what other producers have written. */
#pragma once

#include "base/util.h"

#define COPYING_UNKNOWN INT64_C(-1)
/* The default of replica.fetch.wait.max.ms. A lower value makes no disk or network faster. */
#define COPYING_FETCH_WAIT_MS INT64_C(500)
#define COPYING_ROUND_TRIP_MS INT64_C(500)
/* How long a follower that keeps pace has to reach the mark. A sidecar waits five seconds for a check. */
#define COPYING_PACE_LIMIT_MS INT64_C(4000)

/* How long any follower has to reach the mark: one fetch may wait at the leader, and the next one reports. */
static inline int64_t copying_limit_ms(int64_t fetch_wait_max_ms)
{
        return MAX(fetch_wait_max_ms, COPYING_FETCH_WAIT_MS) + COPYING_ROUND_TRIP_MS;
}

/* @follower_end was observed after @mark. Either may be COPYING_UNKNOWN, which proves nothing. */
static inline bool copying_has_reached(int64_t mark, int64_t follower_end)
{
        return mark >= 0 && follower_end >= mark;
}

/* The log ends of a leader and its follower at one moment. Either may be COPYING_UNKNOWN. */
struct copying_ends {
        int64_t leader, follower;
};

/* The bytes that a follower lacks. */
struct copying_backlog {
        int64_t queued;      /* written with acks=all, which the write window bounds */
        int64_t unprotected; /* written with acks=0 or acks=1 */
};

/* How one follower is doing. It is a sum over partitions, because a fetch serves them in turns, so that a
 * single one can wait for seconds on a busy link. Begins as {0}. */
struct copying_pace {
        int64_t copied; /* records, between two readings */
        struct copying_backlog backlog;
};

/* Whether the follower may still reach a mark that is @age_ms old, although it has missed the usual limit.
 * @p covers at least that time. */
bool copying_keeps_pace(const struct copying_pace *p, int64_t age_ms);
