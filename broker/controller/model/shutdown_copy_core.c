#include "controller/model/shutdown_copy_core.h"

#include <assert.h>

void copy_tally_add(struct copy_tally *t, bool reported, int64_t uncopied)
{
        if (!reported)
                t->awaits_report = true;
        else if (uncopied < 0 || uncopied > INT64_MAX - t->uncopied)
                t->uncounted = true;
        else
                t->uncopied += uncopied;
}

int64_t copy_tally_at_risk(const struct copy_tally *t)
{
        /* A partial sum would pass for the whole. */
        return t->awaits_report || t->uncounted ? -1 : t->uncopied;
}

static bool holds_stops(enum shutdown_phase phase)
{
        /* The controller may stop first, and the next one could not repeat a proof that is not stored. */
        return phase == SHUTDOWN_COPYING || phase == SHUTDOWN_STORING;
}

enum shutdown_phase shutdown_next(enum shutdown_phase phase, enum shutdown_event event)
{
        switch (event) {
        case SHUTDOWN_DECLARED:
                return phase == SHUTDOWN_OFF ? SHUTDOWN_COPYING : phase;
        case SHUTDOWN_COPIED:
                return phase == SHUTDOWN_COPYING ? SHUTDOWN_STORING : phase;
        case SHUTDOWN_STORED:
                return phase == SHUTDOWN_OFF ? phase : SHUTDOWN_PROVEN;
        case SHUTDOWN_GIVEN_UP:
                return holds_stops(phase) ? SHUTDOWN_UNPROVEN : phase;
        case SHUTDOWN_ENDED:
                break;
        }
        return SHUTDOWN_OFF;
}

static void advance(struct shutdown *s, enum shutdown_event event)
{
        s->phase = shutdown_next(s->phase, event);
        assert((s->phase != SHUTDOWN_STORING && s->phase != SHUTDOWN_PROVEN) ||
               copy_tally_at_risk(&s->tally) == 0);
}

bool shutdown_follow(struct shutdown *s, enum shutdown_phase stored, int64_t now_ms)
{
        /* A proof that the slot no longer has belongs to an earlier shutdown. */
        bool is_another = s->phase == SHUTDOWN_PROVEN && stored != SHUTDOWN_PROVEN;
        bool changes = is_another || shutdown_is_in_effect(s) != (stored != SHUTDOWN_OFF);

        if (changes) {
                *s = (struct shutdown){.since_ms = now_ms, .tally.awaits_report = true};
                advance(s, stored == SHUTDOWN_OFF ? SHUTDOWN_ENDED : SHUTDOWN_DECLARED);
        }
        if (stored == SHUTDOWN_PROVEN) {
                s->tally = (struct copy_tally){0};
                advance(s, SHUTDOWN_STORED);
        }
        /* A shutdown is also the way out of an outage, so it must not depend on a sick broker. */
        if (now_ms - s->since_ms >= SHUTDOWN_COPY_MS)
                advance(s, SHUTDOWN_GIVEN_UP);
        return changes;
}

void shutdown_count(struct shutdown *s, struct copy_tally tally)
{
        assert(shutdown_needs_count(s));
        s->tally = tally;
        /* Its successor knows nothing of the records that only the failed leader had. */
        s->tally.uncounted |= s->leader_failed;
        if (copy_tally_at_risk(&s->tally) == 0)
                advance(s, SHUTDOWN_COPIED);
        else if (!tally.awaits_report && tally.uncopied == 0) /* no wait can count the rest */
                advance(s, SHUTDOWN_GIVEN_UP);
}

void shutdown_note_failed_leader(struct shutdown *s)
{
        s->leader_failed = true;
}

bool shutdown_is_in_effect(const struct shutdown *s)
{
        return s->phase != SHUTDOWN_OFF;
}

bool shutdown_needs_count(const struct shutdown *s)
{
        return shutdown_is_in_effect(s) && copy_tally_at_risk(&s->tally) != 0;
}

bool shutdown_holds_stops(const struct shutdown *s)
{
        return holds_stops(s->phase);
}
