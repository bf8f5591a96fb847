/* When the brokers of a cluster shutdown may stop, and how many records that puts at risk. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Docker sends SIGKILL after ten seconds. */
#define SHUTDOWN_COPY_MS 8000

/* The sum over all brokers that lead replicated partitions. Zeroed at first. */
struct copy_tally {
        int64_t uncopied;
        bool awaits_report; /* a broker may still acknowledge writes without its followers */
        bool uncounted;     /* a leader has failed, or is Apache Kafka or an earlier release */
};

/* @uncopied counts only if the broker has @reported, and is negative if it cannot count. */
void copy_tally_add(struct copy_tally *t, bool reported, int64_t uncopied);
bool copy_tally_holds_stops(const struct copy_tally *t, bool is_stored, int64_t waited_ms);
/* -1: unknown. */
int64_t copy_tally_at_risk(const struct copy_tally *t);
