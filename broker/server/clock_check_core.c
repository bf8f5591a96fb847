/* See clock_check_core.h. Pure. */
#include "server/clock_check_core.h"

#include <assert.h>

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

void reference_clock_begin_survey(struct reference_clock *c)
{
        c->has_other_host = false;
}

void reference_clock_on_witness(struct reference_clock *c, int64_t witness_ms, int64_t boot_ms,
                                bool is_member)
{
        /* A published time may be old, so the latest one is the best. */
        if (!c->has_witness || witness_ms - boot_ms > c->witness_origin_ms)
                c->witness_origin_ms = witness_ms - boot_ms;
        c->has_witness = true;
        c->has_other_host |= is_member;
}

bool reference_clock_is_confirmed(const struct reference_clock *c, int64_t own_origin_ms)
{
        int64_t earlier_ms = own_origin_ms < c->origin_ms ? own_origin_ms : c->origin_ms;

        return c->has_witness && earlier_ms <= c->witness_origin_ms + CLOCK_WITNESS_MS;
}

int64_t reference_clock_limit(const struct reference_clock *c, int64_t own_origin_ms)
{
        int64_t witnessed_ms = c->witness_origin_ms + CLOCK_WITNESS_MS;

        assert(c->known);
        /* A cluster on a single host has no second clock to wait for, and must not fill its disk. */
        if (!c->has_other_host && !reference_clock_is_confirmed(c, own_origin_ms))
                return c->origin_ms;
        /* The limit also holds if the broker's own clock is set forward before the next reading. */
        return witnessed_ms < c->origin_ms ? witnessed_ms : c->origin_ms;
}
