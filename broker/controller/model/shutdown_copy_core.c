#include "controller/model/shutdown_copy_core.h"

void copy_tally_add(struct copy_tally *t, bool reported, int64_t uncopied)
{
        if (!reported)
                t->awaits_report = true;
        else if (uncopied < 0 || uncopied > INT64_MAX - t->uncopied)
                t->uncounted = true;
        else
                t->uncopied += uncopied;
}

bool copy_tally_holds_stops(const struct copy_tally *t, bool is_stored, int64_t waited_ms)
{
        /* A shutdown is also the way out of an outage, so it must not depend on a sick broker. */
        if (waited_ms >= SHUTDOWN_COPY_MS)
                return false;
        /* The controller may stop first, and the next one could not repeat the proof. */
        if (copy_tally_at_risk(t) == 0)
                return !is_stored;
        return t->awaits_report || t->uncopied > 0;
}

int64_t copy_tally_at_risk(const struct copy_tally *t)
{
        /* A partial sum would pass for the whole. */
        return t->awaits_report || t->uncounted ? -1 : t->uncopied;
}
