#include "replica/sighting_core.h"

#include <assert.h>

#include "stop/copying_core.h"

bool sighting_update(struct sighting *s, const struct sighting_poll *poll, int64_t leader_end,
                     int64_t follower_end)
{
        bool has_mark = s->marked > s->passed;
        bool is_late = poll->now_ms - s->marked_ms > poll->limit_ms;

        assert(poll->roll_call > 0 && s->marked >= s->passed);
        /* In an idle partition, the last offset of a follower that is cut off still equals the mark. */
        if (has_mark && !copying_has_reached(s->mark, s->owes_fetch ? COPYING_UNKNOWN : follower_end))
                return is_late;
        /* A late follower may lack much that was written since, so it only earns another try. */
        if (has_mark && !is_late)
                s->passed = s->marked;
        if (s->passed < poll->roll_call)
                *s = (struct sighting){.passed = s->passed,
                                       .marked = poll->roll_call,
                                       .mark = leader_end,
                                       .marked_ms = poll->now_ms,
                                       .owes_fetch = true};
        return false;
}
