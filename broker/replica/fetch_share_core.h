/* How a follower's response is shared between two kinds of partitions. Pure.
 *
 * Partitions take turns, and producers with acks=all fill every turn of theirs, however fast the link is. A
 * partition that producers with acks=0 or acks=1 have left behind would get too little beside many of those.
 * Its follower would leave the ISR, catch up over the connection for such replicas, and rejoin, over and
 * over. That connection gets half of the link, so such partitions get half of a response while they are in
 * the ISR. */
#pragma once

#include "base/util.h"

/* The bytes that one turn for each partition would take. Begins as {0}. */
struct fetch_share {
        int64_t unbounded, others;
};

/* How many bytes of a response of @limit bytes go to the unbounded backlogs, ahead of their turns. */
static inline int64_t fetch_share_ahead(struct fetch_share s, int64_t limit)
{
        /* Their turns alone then give them half or more. */
        if (s.unbounded == 0 || s.unbounded >= s.others)
                return 0;
        return MIN(s.others, limit / 2);
}
