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
        int64_t mark, marked_ms, passed_ms;
        bool owes_fetch; /* it has not fetched since the mark was set; the leader clears this */
        bool was_late;   /* it has missed a limit, and passed no roll call since */
        /* The offset and the time from which its pace is measured. A frequent roll call does not renew this
         * with each mark. */
        int64_t base, base_ms;
};

struct sighting_poll {
        int64_t roll_call, limit_ms, now_ms;
};

/* The records that this partition adds to the follower's pace. */
int64_t sighting_copied(const struct sighting *s, int64_t follower_end);
/* Judges the mark, and sets the next one if needed. @pace covers all partitions of this follower and leader.
 * Returns whether the follower is behind. Otherwise it has either passed the roll call, or still has time. */
bool sighting_update(struct sighting *s, const struct sighting_poll *poll, struct copying_ends now,
                     const struct copying_pace *pace);
