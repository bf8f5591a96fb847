#include "replica/follower_report_core.h"

#include <errno.h>
#include <string.h>

struct follower_pace {
        int32_t id;
        struct copying_pace pace;
};

void follower_tally_init(struct follower_tally *t, const struct sighting_poll *poll, int32_t draining)
{
        *t = (struct follower_tally){.poll = *poll, .draining = draining, .complete = poll->roll_call};
        buf_init(&t->paces, 0);
        buf_init(&t->behind, 0);
}

void follower_tally_done(struct follower_tally *t)
{
        buf_done(&t->paces);
        buf_done(&t->behind);
}

/* NULL: out of memory. */
static struct copying_pace *pace_of(struct follower_tally *t, int32_t id)
{
        const struct follower_pace fresh = {.id = id};
        size_t n = t->paces.len / sizeof(fresh), i = 0;

        while (i < n && ((struct follower_pace *)(void *)t->paces.data)[i].id != id)
                i++;
        if (i == n && buf_append(&t->paces, &fresh, sizeof(fresh)) < 0)
                return NULL;
        return &((struct follower_pace *)(void *)t->paces.data)[i].pace;
}

/* Whether enough followers have passed the roll call, and the others have since had the usual limit. No stop
 * needs those, so extra time for them would only delay its verdict. Until a replica is draining, any of them
 * may be the one that stops. */
static bool has_waited_enough(const struct follower_tally *t, const struct leader *l)
{
        int32_t n = 0;

        for (const struct leader_replica *f = l->replicas; f < l->replicas + l->n_replicas; f++) {
                bool has_passed = f->in_isr && f->sighting.passed >= t->poll.roll_call &&
                                  t->poll.now_ms - f->sighting.passed_ms > t->poll.limit_ms;

                n += f->id != l->self && (has_passed || f->id == t->draining);
        }
        /* With fewer than two, a successor would be chosen only for having been the first. */
        return n >= MAX(l->min_isr, 2);
}

int follower_tally_add(struct follower_tally *t, enum tally_pass pass, const struct uuid *topic_id,
                       int32_t partition, struct leader *l, const struct uncommitted *uncommitted)
{
        const bool is_over = pass == TALLY_MARKS && has_waited_enough(t, l);

        for (struct leader_replica *f = l->replicas; f < l->replicas + l->n_replicas; f++) {
                /* A member of the ISR has reached the high watermark, even if it has not fetched here yet. */
                const struct copying_ends ends = {.leader = l->leo, .follower = MAX(f->leo, l->hw)};
                struct copying_pace *pace;

                /* The controller may have accepted a proposal already. */
                if (f->id == l->self || !(f->in_isr || f->in_proposal))
                        continue;
                pace = pace_of(t, f->id);
                if (!pace)
                        return -ENOMEM;
                if (pass == TALLY_PACES) {
                        pace->copied += sighting_copied(&f->sighting, ends.follower);
                        uncommitted_add_to(uncommitted, ends.follower, &pace->backlog);
                } else if (!sighting_update(&f->sighting, &t->poll, ends, pace) &&
                           (!is_over || f->sighting.passed >= t->poll.roll_call)) {
                        t->complete = MIN(t->complete, f->sighting.passed);
                } else {
                        const struct lagging_follower entry = {*topic_id, partition, f->id,
                                                               .has_time = !f->sighting.was_late};

                        if (buf_append(&t->behind, &entry, sizeof(entry)) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

int follower_tally_report(const struct follower_tally *t, struct arena *a, struct follower_report *ret)
{
        size_t n = t->behind.len / sizeof(struct lagging_follower);
        struct lagging_follower *items = arena_alloc(a, n + 1, sizeof(*items));
        /* The controller must wait for as long as a follower that keeps pace may still take. */
        int64_t limit_ms = t->complete < t->poll.roll_call ? MAX(t->poll.limit_ms, COPYING_PACE_LIMIT_MS)
                                                           : t->poll.limit_ms;

        if (!items)
                return -ENOMEM;
        if (n > 0)
                memcpy(items, t->behind.data, t->behind.len);
        *ret = (struct follower_report){
                .limit_ms = (int32_t)limit_ms, .complete = t->complete, .behind = {items, (int32_t)n}};
        return 0;
}

bool follower_tally_awaits_fetches(const struct follower_tally *t)
{
        return t->complete < t->poll.roll_call || t->behind.len > 0;
}
