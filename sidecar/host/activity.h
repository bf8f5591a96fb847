/* Whether a process still works, by the kernel's count of the bytes that it has read. A broker reads
 * requests, responses or heartbeats all the time, even if it accepts no new connection. Any thread. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The previous reading. Zero it. */
struct activity {
        int64_t pid, bytes_read;
};

/* Takes a reading. Returns whether the process @pid is known to have read nothing since the previous one. */
bool activity_has_paused(struct activity *last, int64_t pid);
