/* How surely replication holds back the producers with acks=all. Pure. */
#pragma once

#include <stdint.h>

#define PRESSURE_AGE_MS 5000

enum pressure { /* ascending */
                PRESSURE_NONE,
                /* A producer always has requests in flight. One with few of them can fill a link without
                 * reaching any limit, but a steady one that meets some latency looks the same. */
                PRESSURE_WAITS,
                PRESSURE_QUEUE, /* writes wait for room in a partition's window, at the broker's limit, or in
                                   a producer */
};

/* A producer that always waits, and sends a batch whose newest record has @timestamp_ms. The queue in its own
 * buffer shows only in the age of its records. */
static inline enum pressure pressure_of_waiting_producer(int64_t timestamp_ms, int64_t now_real_ms)
{
        return timestamp_ms > 0 && timestamp_ms < now_real_ms - PRESSURE_AGE_MS ? PRESSURE_QUEUE
                                                                                : PRESSURE_WAITS;
}
