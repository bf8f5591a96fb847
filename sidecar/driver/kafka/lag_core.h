/* What "caught up" means beside Apache Kafka, for the sidecar, the gate and the commands. Pure.
 *
 * Membership of the ISR does not show that a replica has the leader's records. Kafka admits a follower at the
 * high watermark, which stands still below min.insync.replicas, and keeps it for replica.lag.time.max.ms.
 * An election truncates whatever the new leader lacks.
 *
 * A follower is caught up if it reaches, within LAG_PATIENCE_MS, the log end that its leader has just
 * reported. A follower that keeps up with steady writes passes, and one with a backlog does not. No result is
 * kept for a later decision. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LAG_PATIENCE_MS 1000
#define LAG_UNKNOWN     INT64_C(-1)
/* As a follower: a replica outside the ISR. It may come to lead with no more than the high watermark. */
#define LAG_OUTSIDER (-1)

/* One follower of one partition. */
struct lag {
        const char *topic;
        int32_t partition, leader;
        int32_t follower; /* a member of the ISR, or LAG_OUTSIDER */
        int32_t index;    /* the caller's */
        /* What lag_measure() has read. The offsets may be LAG_UNKNOWN. */
        int64_t leader_end, follower_end;
        bool is_growing; /* the follower is behind, and the leader has appended more records since */
};

/* The entries of a topic are adjacent, and so are those of a partition. */
struct lags {
        struct lag *items;
        size_t n;
};

/* The records that the follower lacks, or LAG_UNKNOWN. */
static inline int64_t lag_records(const struct lag *l)
{
        if (l->leader_end < 0 || l->follower_end < 0)
                return LAG_UNKNOWN;
        return l->leader_end > l->follower_end ? l->leader_end - l->follower_end : 0;
}

static inline bool lag_is_caught_up(const struct lag *l)
{
        return lag_records(l) == 0;
}
