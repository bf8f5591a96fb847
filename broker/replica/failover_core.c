#include "replica/failover_core.h"

#include <assert.h>

static_assert(FAILOVER_HOLD_MS < FAILOVER_ALARM_MS, "another break must not prolong a hold");

bool failover_note_break(struct failover *f, int32_t id, int64_t now_ms)
{
        /* A flapping link must not keep delaying clients. */
        if (now_ms < f->alarm_until_ms || now_ms < f->hold_until_ms)
                return false;
        *f = (struct failover){.suspect_id = id,
                               .hold_until_ms = now_ms + FAILOVER_HOLD_MS,
                               .listed_until_ms = now_ms + FAILOVER_LISTED_MS,
                               .alarm_until_ms = now_ms + FAILOVER_ALARM_MS};
        return true;
}

void failover_note_recovery(struct failover *f, int32_t id)
{
        /* The false alarm still suppresses further ones. */
        if (id == f->suspect_id)
                *f = (struct failover){.suspect_id = -1, .alarm_until_ms = f->alarm_until_ms};
}

void failover_note_replaced(struct failover *f)
{
        f->hold_until_ms = 0;
}

void failover_note_departure(struct failover *f)
{
        /* The alarm was true, so the next one counts again. */
        if (f->suspect_id >= 0)
                f->alarm_until_ms = 0;
}
