#include "replica/sighting_core.h"

#include <assert.h>

int64_t sighting_copied(const struct sighting *s, int64_t follower_end)
{
        return s->marked > 0 ? follower_end - s->base : 0;
}

static void set_mark(struct sighting *s, const struct sighting_poll *poll, struct copying_ends now)
{
        if (s->marked == 0 || poll->now_ms - s->base_ms > 2 * poll->limit_ms) {
                s->base = now.follower;
                s->base_ms = poll->now_ms;
        }
        s->marked = poll->roll_call;
        s->mark = now.leader;
        s->marked_ms = poll->now_ms;
        s->owes_fetch = true;
}

bool sighting_update(struct sighting *s, const struct sighting_poll *poll, struct copying_ends now,
                     const struct copying_pace *pace)
{
        int64_t age_ms = poll->now_ms - s->marked_ms;
        bool has_mark = s->marked > s->passed;
        /* Its pace in other partitions proves nothing if it does not even fetch this one. */
        bool has_more_time = !s->owes_fetch && copying_keeps_pace(pace, age_ms);
        bool is_late = age_ms > poll->limit_ms && !has_more_time;

        assert(poll->roll_call > 0 && s->marked >= s->passed);
        s->was_late |= has_mark && is_late;
        /* In an idle partition, the last offset of a follower that is cut off still equals the mark. */
        if (has_mark && !copying_has_reached(s->mark, s->owes_fetch ? COPYING_UNKNOWN : now.follower))
                return is_late;
        /* A late follower may lack much that was written since, so it only earns another try. */
        if (has_mark && !is_late) {
                s->passed = s->marked;
                s->passed_ms = poll->now_ms;
                s->was_late = false;
        }
        if (s->passed < poll->roll_call)
                set_mark(s, poll, now);
        return false;
}
