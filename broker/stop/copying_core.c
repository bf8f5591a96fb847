#include "stop/copying_core.h"

/* Writes and fetches arrive in large pieces, so even a constant backlog varies between two readings. */
#define GROWTH_TOLERANCE 1.3

void copying_pace_add(struct copying_pace *p, struct copying_ends before, struct copying_ends after)
{
        if (before.leader < 0 || before.follower < 0 || after.leader < 0 || after.follower < 0)
                return;
        p->copied += (double)(after.follower - before.follower);
        p->written += (double)(after.leader - before.leader);
        p->backlog += (double)MAX(after.leader - after.follower, INT64_C(0));
}

bool copying_keeps_pace(const struct copying_pace *p, int64_t age_ms)
{
        /* A follower that has stopped, or that the producers outrun, is about to leave the ISR. */
        bool has_stopped = p->copied <= 0;
        bool falls_behind = p->written > p->copied * GROWTH_TOLERANCE;
        /* Waiting for a backlog that the follower cannot copy within the limit would only delay the verdict.
         */
        bool is_too_far = p->backlog * (double)age_ms > p->copied * (double)COPYING_PACE_LIMIT_MS;

        return age_ms <= COPYING_PACE_LIMIT_MS && !has_stopped && !falls_behind && !is_too_far;
}
