#include "stop/copying_core.h"

void copying_pace_add(struct copying_pace *p, int64_t follower_before, struct copying_ends after)
{
        if (follower_before < 0 || after.leader < 0 || after.follower < 0)
                return;
        p->copied += (double)(after.follower - follower_before);
        p->backlog += (double)MAX(after.leader - after.follower, INT64_C(0));
}

bool copying_keeps_pace(const struct copying_pace *p, int64_t age_ms)
{
        /* A follower that has stopped is about to leave the ISR. */
        bool has_stopped = p->copied <= 0;
        /* Waiting for a backlog that the follower cannot copy within the limit would only delay the verdict.
         */
        bool is_too_far = p->backlog * (double)age_ms > p->copied * (double)COPYING_PACE_LIMIT_MS;

        return age_ms <= COPYING_PACE_LIMIT_MS && !has_stopped && !is_too_far;
}
