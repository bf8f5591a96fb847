/* clock_gettime() with these ids cannot fail on a kernel that runs this program. */
#include "base/clock.h"

#include <stdatomic.h>
#include <time.h>

static int64_t read_us(clockid_t id)
{
        struct timespec t = {0};

        (void)clock_gettime(id, &t);
        return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

int64_t clock_mono_ms(void)
{
        return read_us(CLOCK_MONOTONIC) / 1000;
}

int64_t clock_mono_us(void)
{
        return read_us(CLOCK_MONOTONIC);
}

int64_t clock_boot_ms(void)
{
        return read_us(CLOCK_BOOTTIME) / 1000;
}

int64_t clock_real_ms(void)
{
        return read_us(CLOCK_REALTIME) / 1000;
}

#define NO_LIMIT (INT64_MAX / 2)

static _Atomic int64_t expiry_origin_ms = NO_LIMIT;

int64_t clock_expiry_ms(void)
{
        int64_t origin_ms = atomic_load(&expiry_origin_ms), real_ms = clock_real_ms(), limit_ms;

        if (origin_ms == CLOCK_ORIGIN_UNKNOWN)
                return 0;
        limit_ms = origin_ms + clock_boot_ms();
        return real_ms < limit_ms ? real_ms : limit_ms;
}

int64_t clock_later_ms(int64_t real_ms)
{
        int64_t origin_ms = atomic_load(&expiry_origin_ms), second_ms;

        if (origin_ms == CLOCK_ORIGIN_UNKNOWN || origin_ms == NO_LIMIT)
                return real_ms;
        second_ms = origin_ms + clock_boot_ms();
        return real_ms > second_ms ? real_ms : second_ms;
}

int64_t clock_retention_start_ms(void)
{
        return clock_later_ms(clock_real_ms());
}

void clock_limit_expiry(int64_t origin_ms)
{
        atomic_store(&expiry_origin_ms, origin_ms);
}
