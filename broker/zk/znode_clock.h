/* /stepdown/clock/N: the time by broker N's own clock, which it writes every minute. Pure.
 *
 *   HOST MILLISECONDS
 *
 * HOST is the kernel's boot ID, which all processes and containers that share a clock have in common. A
 * reader ignores a second space and whatever follows it. The znode is persistent, so that a broker that
 * starts alone knows of the other hosts. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/util.h"

#define ZNODE_CLOCK           "/stepdown/clock"
#define ZNODE_CLOCK_HOST_SIZE 37
#define ZNODE_CLOCK_SIZE      64

struct znode_clock {
        char host[ZNODE_CLOCK_HOST_SIZE]; /* not empty, and without spaces */
        int64_t time_ms;
};

void znode_clock_encode(const struct znode_clock *c, char out[ZNODE_CLOCK_SIZE]);
/* -EBADMSG. */
int znode_clock_decode(const char *s, size_t len, struct znode_clock *ret) must_check;
