/* Measures a follower that never reaches the end of a busy log. Pure; the caller holds the partition's lock.
 *
 * A lap begins at a fetch, and ends when the follower has copied all that it lacked then. The backlogs at the
 * two ends of a lap show whether the follower keeps pace with the producers, however large its backlog is. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Zeroed, no lap is under way. */
struct lap {
        int64_t mark, began_ms;
        int64_t records; /* that the follower lacked when the lap began */
};

struct lap_result {
        int64_t began_ms;
        int64_t copied, written; /* records; `copied` is 0 unless a lap has ended */
};

/* The follower fetches at @offset while the leader's log ends at @leader_end. */
static inline struct lap_result lap_on_fetch(struct lap *lap, int64_t offset, int64_t leader_end,
                                             int64_t now_ms)
{
        const struct lap old = *lap;
        int64_t start = old.mark - old.records;
        bool has_truncated = offset < start;

        if (offset < old.mark && !has_truncated)
                return (struct lap_result){0};
        *lap = (struct lap){.mark = leader_end, .began_ms = now_ms, .records = leader_end - offset};
        if (old.records <= 0 || has_truncated)
                return (struct lap_result){0};
        return (struct lap_result){
                .began_ms = old.began_ms, .copied = offset - start, .written = leader_end - old.mark};
}

static inline bool lap_kept_pace(const struct lap_result *r)
{
        return r->copied > 0 && r->copied >= r->written;
}
