#include "stop/copying_core.h"

void copying_pace_add(struct copying_pace *p, struct copying_ends before, struct copying_ends after)
{
        if (before.follower < 0 || after.leader < 0 || after.follower < 0)
                return;
        p->copied += (double)(after.follower - before.follower);
        p->unprotected += (double)(after.n_unprotected - before.n_unprotected);
        p->backlog += (double)MAX(after.leader - after.follower, INT64_C(0));
}

bool copying_keeps_pace(const struct copying_pace *p, int64_t age_ms)
{
        /* A follower that has stopped is about to leave the ISR. */
        bool has_stopped = p->copied <= 0;
        /* So is one whose backlog grows. Writes with acks=all do not count: the write window bounds them, and
         * they arrive in such large pieces that even a constant backlog would often seem to grow. */
        bool is_outrun = p->unprotected > p->copied;
        /* Waiting for a backlog that the follower cannot copy within the limit would only delay the verdict.
         */
        bool is_too_far = p->backlog * (double)age_ms > p->copied * (double)COPYING_PACE_LIMIT_MS;

        return age_ms <= COPYING_PACE_LIMIT_MS && !has_stopped && !is_outrun && !is_too_far;
}
