#include "replica/sighting_core.h"

#include <assert.h>

void sighting_add_pace(const struct sighting *s, struct copying_ends now, struct copying_pace *sum)
{
        if (s->marked > 0)
                copying_pace_add(sum, s->base, now);
}

static void set_mark(struct sighting *s, const struct sighting_poll *poll, struct copying_ends now)
{
        if (s->marked == 0 || poll->now_ms - s->base_ms > 2 * poll->limit_ms) {
                s->base = now;
                s->base_ms = poll->now_ms;
        }
        s->marked = poll->roll_call;
        s->mark = now.leader;
        s->marked_ms = poll->now_ms;
        s->owes_fetch = true;
}

static bool has_more_time(const struct sighting *s, int64_t age_ms, const struct copying_pace *pace,
                          int64_t steady_ms)
{
        /* Its pace in other partitions proves nothing if it does not even fetch this one. */
        if (s->owes_fetch)
                return false;
        /* Such a backlog cannot keep growing, and the partitions take turns at copying theirs. */
        if (steady_ms == SIGHTING_BOUNDED)
                return copying_keeps_pace(&(struct copying_pace){.copied = pace->copied}, age_ms);
        /* Any other can grow too slowly for a pace to show it, and still cost the follower its place in the
         * ISR. The rule for the ISR measures whole laps, so it notices that. */
        return steady_ms >= s->marked_ms - COPYING_PACE_LIMIT_MS && copying_keeps_pace(pace, age_ms);
}

bool sighting_update(struct sighting *s, const struct sighting_poll *poll, struct copying_ends now,
                     const struct copying_pace *pace, int64_t steady_ms)
{
        int64_t age_ms = poll->now_ms - s->marked_ms;
        bool has_mark = s->marked > s->passed;
        bool is_late = age_ms > poll->limit_ms && !has_more_time(s, age_ms, pace, steady_ms);

        assert(poll->roll_call > 0 && s->marked >= s->passed);
        /* In an idle partition, the last offset of a follower that is cut off still equals the mark. */
        if (has_mark && !copying_has_reached(s->mark, s->owes_fetch ? COPYING_UNKNOWN : now.follower))
                return is_late;
        /* A late follower may lack much that was written since, so it only earns another try. */
        if (has_mark && !is_late)
                s->passed = s->marked;
        if (s->passed < poll->roll_call)
                set_mark(s, poll, now);
        return false;
}
