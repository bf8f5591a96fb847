/* How surely replication holds back the producers with acks=all. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define PRESSURE_AGE_MS    2000
#define PRESSURE_PERIOD_MS 1000

enum pressure { /* ascending */
                PRESSURE_NONE,
                /* A producer always has requests in flight. One with few of them can fill a link without
                 * reaching any limit, but a steady one that meets some latency looks the same. */
                PRESSURE_WAITS,
                PRESSURE_QUEUE, /* writes wait for room in a partition's window, at the broker's limit, or in
                                   a producer */
};

/* The queue in a producer's own buffer shows only in the age of its records. Timestamps may be those of old
 * events or of a wrong clock, so only a steady rise in the age of a connection's freshest records counts.
 * Zeroed, it has seen none. */
struct record_ages {
        _Atomic int64_t began_ms, least_ms; /* of the current period */
        _Atomic int64_t last_ms, usual_ms;  /* the least age in the period before, and without a queue */
        _Atomic bool has_usual;
};

static inline void record_ages_note(struct record_ages *a, int64_t age_ms, int64_t now_real_ms)
{
        int64_t length_ms = now_real_ms - a->began_ms;

        if (length_ms >= 0 && length_ms < PRESSURE_PERIOD_MS) {
                a->least_ms = age_ms < a->least_ms ? age_ms : a->least_ms;
                return;
        }
        /* No queue ages records faster than time passes, so such a rise means older events. */
        if (!a->has_usual || a->least_ms < a->usual_ms || a->least_ms - a->last_ms > 2 * length_ms)
                a->usual_ms = a->least_ms;
        a->has_usual = a->began_ms != 0;
        a->last_ms = a->least_ms;
        a->least_ms = age_ms;
        a->began_ms = now_real_ms;
}

/* A batch arrives whose newest record has @timestamp_ms. @waits: its connection always has requests in
 * flight. */
static inline enum pressure pressure_of_batch(struct record_ages *a, int64_t timestamp_ms,
                                              int64_t now_real_ms, bool waits)
{
        if (timestamp_ms > 0 && timestamp_ms < INT64_MAX / 4)
                record_ages_note(a, now_real_ms - timestamp_ms, now_real_ms);
        if (!waits)
                return PRESSURE_NONE;
        return a->last_ms - a->usual_ms > PRESSURE_AGE_MS ? PRESSURE_QUEUE : PRESSURE_WAITS;
}
