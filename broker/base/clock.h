/* The only door to the system's clocks. Any thread. */
#pragma once

#include <stdint.h>

int64_t clock_mono_ms(void); /* CLOCK_MONOTONIC: intervals */
int64_t clock_mono_us(void);
int64_t clock_boot_ms(void); /* CLOCK_BOOTTIME: leases; goes on during suspend (F2) */
int64_t clock_real_ms(void); /* CLOCK_REALTIME: record timestamps */

#define CLOCK_ORIGIN_UNKNOWN INT64_MIN
/* The time by which data may expire: CLOCK_REALTIME, but no later than the limit below; 0 while that is
 * unknown. */
int64_t clock_expiry_ms(void);
/* The time to store with what expires by it: the later of CLOCK_REALTIME and that second clock. */
int64_t clock_retention_start_ms(void);
/* The same for a caller that has already read CLOCK_REALTIME. */
int64_t clock_later_ms(int64_t real_ms);
/* A second clock showed @origin_ms at CLOCK_BOOTTIME 0. Before the first call there is no limit. */
void clock_limit_expiry(int64_t origin_ms);
