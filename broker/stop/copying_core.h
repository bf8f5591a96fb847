/* When a follower counts as copying, for Stepdown's leaders and for the Kafka driver. Pure; any thread.
 *
 * Membership of the ISR does not show it: a follower that has stopped stays there for
 * replica.lag.time.max.ms, and for ever while its partition is idle. So a stop has the leader's log end read
 * as a mark, and relies only on followers that are seen at that mark in time. A follower that keeps up with
 * steady writes passes, and one with a backlog does not. */
#pragma once

#include "base/util.h"

#define COPYING_UNKNOWN INT64_C(-1)
/* The default of replica.fetch.wait.max.ms. A lower value makes no disk or network faster. */
#define COPYING_FETCH_WAIT_MS INT64_C(500)
#define COPYING_ROUND_TRIP_MS INT64_C(500)

/* How long a follower has to reach the mark: one fetch may wait at the leader, and the next one reports. */
static inline int64_t copying_limit_ms(int64_t fetch_wait_max_ms)
{
        return MAX(fetch_wait_max_ms, COPYING_FETCH_WAIT_MS) + COPYING_ROUND_TRIP_MS;
}

/* @follower_end was observed after @mark. Either may be COPYING_UNKNOWN, which proves nothing. */
static inline bool copying_has_reached(int64_t mark, int64_t follower_end)
{
        return mark >= 0 && follower_end >= mark;
}
