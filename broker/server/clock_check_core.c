/* See clock_check_core.h. Pure. */
#include "server/clock_check_core.h"

void reference_clock_on_reading(struct reference_clock *c, int64_t zookeeper_ms, int64_t boot_ms)
{
        int64_t origin_ms = zookeeper_ms - boot_ms;
        bool ahead = c->known && origin_ms - c->origin_ms > CLOCK_TOLERANCE_MS;

        if (ahead && !c->ahead)
                c->ahead_since_ms = boot_ms;
        /* ZooKeeper may run on this host and share its wrong clock, so a step forward has to last. A step
         * back only delays deletions. */
        c->ahead = ahead && boot_ms - c->ahead_since_ms < CLOCK_HOLD_MS;
        if (!c->ahead)
                c->origin_ms = origin_ms;
        c->known = true;
}
