/* What a leader has seen of one follower in the controller's roll calls (stop/copying_core.h). Pure; the
 * caller holds the partition's lock.
 *
 * A poll for a new roll call sets a mark. The mark stays until the follower reaches it, so a follower that is
 * stuck delays only one roll call, and frequent roll calls do not keep moving the mark of a sound one. */
#pragma once

#include "stop/copying_core.h"

/* Zeroed, the follower has passed no roll call. */
struct sighting {
        int64_t passed; /* the last roll call whose mark it reached in time */
        int64_t marked; /* the roll call of the mark; there is none if that is `passed` */
        int64_t mark, marked_ms;
        bool owes_fetch; /* it has not fetched since the mark was set; the leader clears this */
        /* The reading from which its pace is measured. A frequent roll call does not renew this with each
         * mark. */
        struct copying_ends base;
        int64_t base_ms;
};

struct sighting_poll {
        int64_t roll_call, limit_ms, now_ms;
};

/* As @steady_ms: only writes with acks=all are outstanding, and the write window bounds those. */
#define SIGHTING_BOUNDED INT64_MAX

/* Adds this partition to the follower's pace. */
void sighting_add_pace(const struct sighting *s, struct copying_ends now, struct copying_pace *sum);
/* Judges the mark, and sets the next one if needed. @pace covers all partitions of this follower and leader.
 * @steady_ms is when the rule for the ISR last counted the follower as caught up.
 * Returns whether the follower is behind. Otherwise it has either passed the roll call, or still has time. */
bool sighting_update(struct sighting *s, const struct sighting_poll *poll, struct copying_ends now,
                     const struct copying_pace *pace, int64_t steady_ms);
