/* The phases of a cluster shutdown: when its brokers may stop, and how many records that puts at risk. Pure.
 *
 *         declared            copied            stored
 *   OFF -----------> COPYING --------> STORING --------> PROVEN
 *                       |                 |                ^
 *                       '--- given up ----'--> UNPROVEN ---' stored
 *
 * Stops are held while it is COPYING or STORING. It can end in any phase. The drain slot stores OFF, COPYING
 * or PROVEN, and the controller's phase follows the stored one. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "zk/znode_slot.h"

/* Docker sends SIGKILL after ten seconds. */
#define SHUTDOWN_COPY_MS 8000

/* The sum over all brokers that lead replicated partitions. Zeroed at first. */
struct copy_tally {
        int64_t uncopied;
        bool awaits_report; /* a broker may still acknowledge writes without its followers */
        bool uncounted;     /* a leader has failed, or is Apache Kafka */
};

/* @uncopied counts only if the broker has @reported, and is negative if it cannot count. */
void copy_tally_add(struct copy_tally *t, bool reported, int64_t uncopied);
/* -1: unknown. */
int64_t copy_tally_at_risk(const struct copy_tally *t);

enum shutdown_event {
        SHUTDOWN_DECLARED,
        SHUTDOWN_COPIED,
        SHUTDOWN_STORED,
        SHUTDOWN_GIVEN_UP,
        SHUTDOWN_ENDED,
};

/* The only source of a new phase. An event that does not apply to @phase returns it. */
enum shutdown_phase shutdown_next(enum shutdown_phase phase, enum shutdown_event event);

/* What one controller knows of the shutdown. Zeroed, there is none. */
struct shutdown {
        enum shutdown_phase phase;
        int64_t since_ms;
        struct copy_tally tally; /* final once nothing is at risk */
        bool leader_failed;
};

/* Follows the phase that is @stored in the slot. True: a shutdown has begun or ended. */
bool shutdown_follow(struct shutdown *s, enum shutdown_phase stored, int64_t now_ms);
/* Takes the brokers' latest reports. Requires shutdown_needs_count(). */
void shutdown_count(struct shutdown *s, struct copy_tally tally);
/* A leader has been replaced without a transfer. */
void shutdown_note_failed_leader(struct shutdown *s);

bool shutdown_is_in_effect(const struct shutdown *s);
bool shutdown_needs_count(const struct shutdown *s);
bool shutdown_holds_stops(const struct shutdown *s);
