/* A second opinion on the time, so that one wrong clock deletes no data. Pure.
 *
 * The reference is the clock of ZooKeeper's leader, carried forward by this host's CLOCK_BOOTTIME, which
 * cannot be set. Data expires by the earlier of the reference and the broker's own clock (clock_expiry_ms()).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define CLOCK_TOLERANCE_MS INT64_C(60000)
#define CLOCK_HOLD_MS      INT64_C(3600000) /* how long a step forward must last before it is believed */

struct reference_clock { /* all zero at first */
        bool known;
        int64_t origin_ms; /* the reference time at CLOCK_BOOTTIME 0 */
        bool ahead;        /* every reading since @ahead_since_ms was too far ahead of it */
        int64_t ahead_since_ms;
};

/* ZooKeeper's clock showed @zookeeper_ms at or before @boot_ms. */
void reference_clock_on_reading(struct reference_clock *c, int64_t zookeeper_ms, int64_t boot_ms);
