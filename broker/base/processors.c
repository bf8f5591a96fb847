#include "base/processors.h"

#include <inttypes.h>
#include <sched.h>
#include <stdio.h>

#include "base/cgroup_limit.h"
#include "base/util.h"

static int allowed(void)
{
        cpu_set_t set;

        /* It fails where there are more processors than the set has places for. */
        return sched_getaffinity(0, sizeof(set), &set) < 0 ? CPU_SETSIZE : CPU_COUNT(&set);
}

/* "QUOTA PERIOD" in microseconds, or "max PERIOD". */
static int64_t parse_quota(const char *text)
{
        int64_t quota, period;

        if (sscanf(text, "%" SCNd64 " %" SCNd64, &quota, &period) != 2 || quota <= 0 || period <= 0)
                return INT64_MAX;
        return quota / period + (quota % period > 0);
}

int processors_usable(const char *root)
{
        int64_t granted = cgroup_limit(root, "", "cpu.max", parse_quota);

        return (int)MAX(MIN((int64_t)allowed(), granted), INT64_C(1));
}
