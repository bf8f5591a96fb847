#include "stop/copying_core.h"

/* Both sums can be up to twice too high, and the producers with acks=all must still have the larger share. */
#define QUEUED_PER_UNPROTECTED 4

bool copying_keeps_pace(const struct copying_pace *p, int64_t age_ms)
{
        /* A follower that has stopped is about to leave the ISR. */
        bool has_stopped = p->copied <= 0;
        /* Nothing bounds a backlog of writes with acks=0 or acks=1, and one second is too short to show
         * whether it grows. So only the queue of producers with acks=all excuses a late follower. */
        bool is_bounded = p->backlog.queued > p->backlog.unprotected * QUEUED_PER_UNPROTECTED;

        return age_ms <= COPYING_PACE_LIMIT_MS && !has_stopped && is_bounded;
}
