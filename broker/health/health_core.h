/* Decides a broker's health state, and whether it steps down. Pure.
 *
 *                 hung, full or cut off             another broker can serve
 *   not sick  ------------------------->  sick  ----------------------------->  stepped down
 *       ^  <----------------------------                                             |
 *       |        the fault is gone                                                   |
 *       '------------------- no fault for the whole recovery period -----------------'
 *
 * Time is counted in ticks that the process has executed, so a paused process ages nothing. The reasons are
 * in docs/internals/replication.md#one-health-state-per-broker. */
#pragma once

#include "health/isolation_core.h"

#define HEALTH_TIMEOUT_TICKS 4 /* a probe without a result for so long has failed */

struct health_facts {
        int32_t disk_wait_ticks; /* of the longest outstanding disk probe */
        bool disk_slow;          /* the last probe of a directory was slow */
        bool disk_full, disk_failed;
        enum isolation isolation;
        int32_t damaged_replicas;
        /* The best state among the other registered brokers that respond; N_HEALTH_STATES: there is none. */
        enum health_state best_peer;
};

struct health { /* zeroed at the start */
        enum health_state state;
        bool stepped_down;
        bool recovering; /* stepped down, but the fault is gone */
        enum candidacy candidacy;
        int32_t link_ticks, cut_off_ticks, blamed_ticks, slowness, alone_ticks, clear_ticks;
        int32_t relapses, sound_ticks;
};

/* @tick: a tick has passed; otherwise only the facts have changed. */
void health_step(struct health *h, const struct health_facts *f, bool tick);

/* Whether the broker's threads may be blocked on a disk right now. */
static inline bool health_is_hung(const struct health *h)
{
        return h->state == HEALTH_DISK_HUNG && !h->recovering;
}
