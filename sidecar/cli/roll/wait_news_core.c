#include "cli/roll/wait_news_core.h"

#define TROUBLE_MS 2000  /* a controller's failover is over by then */
#define SLOW_MS    10000 /* for a drain without any trouble */
#define CHANGE_MS  5000
#define REPEAT_MS  60000

static bool is_delayed(const struct stop_status *s)
{
        if (!drain_phase_is_active(s->state) || s->state == DRAIN_UNDOING)
                return false;
        return drain_phase_is_waiting(s->state) ||
               s->elapsed_ms >= (s->why != DRAIN_WHY_NONE ? TROUBLE_MS : SLOW_MS);
}

static bool differs(const struct wait_news *a, const struct wait_news *b)
{
        return a->cause != b->cause || a->why != b->why || a->forecast != b->forecast ||
               a->holder != b->holder || a->position != b->position || a->has_estimate != b->has_estimate;
}

bool wait_news_is_due(struct wait_news *told, const struct stop_status *s)
{
        const struct wait_news now = {.at_ms = s->elapsed_ms,
                                      .is_told = true,
                                      .cause = s->ruling.cause,
                                      .why = s->why,
                                      .forecast = s->forecast.phase,
                                      .holder = s->slot.held ? s->slot.broker : -1,
                                      .position = s->queue.position,
                                      .has_estimate = s->queue.known && s->queue.wait_ms != QUEUE_UNKNOWN};
        /* The time runs from zero again when the drain is repeated. */
        bool is_first = !told->is_told || now.at_ms < told->at_ms;

        if (!is_delayed(s))
                return false;
        if (!is_first && now.at_ms - told->at_ms < (differs(told, &now) ? CHANGE_MS : REPEAT_MS))
                return false;
        *told = now;
        return true;
}
