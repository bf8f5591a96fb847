/* How surely replication holds back the producers with acks=all. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define PRESSURE_AGE_MS 2000

enum pressure { /* ascending */
                PRESSURE_NONE,
                /* A producer always has requests in flight. One with few of them can fill a link without
                 * reaching any limit, but a steady one that meets some latency looks the same. */
                PRESSURE_WAITS,
                PRESSURE_QUEUE, /* writes wait for room in a partition's window, at the broker's limit, or in
                                   a producer */
};

/* The queue in a producer's own buffer shows only in the age of its records. Their timestamps may be those of
 * old events or of a wrong clock, so the age counts beyond the least on that connection. Zeroed, it has seen
 * none. */
struct record_ages {
        _Atomic int64_t best_lead_ms; /* RECORD_AGE_BIAS less the least age, which makes it positive */
};

#define RECORD_AGE_BIAS (INT64_MAX / 2)

/* A batch arrives whose newest record has @timestamp_ms. @waits: its connection always has requests in
 * flight. */
static inline enum pressure pressure_of_batch(struct record_ages *a, int64_t timestamp_ms,
                                              int64_t now_real_ms, bool waits)
{
        bool is_time = timestamp_ms > 0 && timestamp_ms < RECORD_AGE_BIAS;
        int64_t lead_ms = is_time ? RECORD_AGE_BIAS + timestamp_ms - now_real_ms : 0;

        if (lead_ms > a->best_lead_ms)
                a->best_lead_ms = lead_ms;
        if (!waits)
                return PRESSURE_NONE;
        return is_time && a->best_lead_ms - lead_ms > PRESSURE_AGE_MS ? PRESSURE_QUEUE : PRESSURE_WAITS;
}
