/* How long one kind of evidence has been seen without interruption. Pure; any thread. Times are monotonic.
 *
 * The age is the time between the first and the last sighting, so a single observation never becomes old
 * enough, however long its query took. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Evidence that was not observed for this long begins again. A query can take most of a minute while
 * brokers hang. */
#define EVIDENCE_GAP_MS 120000

/* A zeroed value means that there is no evidence. */
struct evidence {
        int kind; /* defined by the caller; 0: no evidence */
        int64_t since_ms, seen_ms;
};

/* Records one observation. Another @kind starts the time again, and 0 ends the evidence. */
void evidence_note(struct evidence *e, int kind, int64_t now_ms);
bool evidence_has_lasted(const struct evidence *e, int64_t needed_ms, int64_t now_ms);
