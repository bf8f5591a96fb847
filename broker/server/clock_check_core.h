/* A second opinion on the time, so that one wrong clock deletes no data. Pure.
 *
 * The reference is the clock of ZooKeeper's leader, carried forward by this host's CLOCK_BOOTTIME, which
 * cannot be set. Data expires by the earlier of the reference and the broker's own clock (clock_expiry_ms()).
 *
 * ZooKeeper's leader may share this broker's host, and its wrong clock. So if the cluster has brokers on
 * other hosts, the reference is at most CLOCK_WITNESS_MS ahead of the latest time that one of them, a
 * *witness*, has published. That time is carried forward too, so a witness that is down delays expiry but
 * does not stop it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define CLOCK_TOLERANCE_MS INT64_C(60000)
#define CLOCK_HOLD_MS      INT64_C(3600000) /* how long a step forward must last before it is believed */
#define CLOCK_WITNESS_MS   INT64_C(180000)  /* a published time is up to a minute old */

struct reference_clock { /* all zero at first */
        bool known;
        int64_t origin_ms; /* the reference time at CLOCK_BOOTTIME 0 */
        bool ahead;        /* every reading since @ahead_since_ms was too far ahead of it */
        int64_t ahead_since_ms;
        bool has_witness;
        int64_t witness_origin_ms; /* the latest of the witnesses' times at CLOCK_BOOTTIME 0 */
        bool has_other_host; /* among the cluster's present brokers, since reference_clock_begin_survey() */
};

/* ZooKeeper's clock showed @zookeeper_ms at or before @boot_ms. */
void reference_clock_on_reading(struct reference_clock *c, int64_t zookeeper_ms, int64_t boot_ms);
/* The other brokers' times are about to be read, until one confirms the reference. */
void reference_clock_begin_survey(struct reference_clock *c);
/* A clock on another host showed @witness_ms at or before @boot_ms. @is_member: its broker has not been
 * retired. */
void reference_clock_on_witness(struct reference_clock *c, int64_t witness_ms, int64_t boot_ms,
                                bool is_member);
/* Whether a witness confirms the earlier of ZooKeeper's clock and the broker's own, which showed
 * @own_origin_ms at CLOCK_BOOTTIME 0. */
bool reference_clock_is_confirmed(const struct reference_clock *c, int64_t own_origin_ms);
/* The time at CLOCK_BOOTTIME 0 of the clock that limits expiry. Only after a reading, and not during a
 * survey. */
int64_t reference_clock_limit(const struct reference_clock *c, int64_t own_origin_ms);
