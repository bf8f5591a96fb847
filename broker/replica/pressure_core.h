/* How surely replication holds back the producers with acks=all. Pure. */
#pragma once

enum pressure { /* ascending */
                PRESSURE_NONE,
                /* A producer always has requests in flight. One with few of them can fill a link without
                 * reaching any limit, but a steady one that meets some latency looks the same. */
                PRESSURE_WAITS,
                PRESSURE_QUEUE, /* writes wait for room in a partition's window, or at the broker's limit */
};
