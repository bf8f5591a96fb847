/* The cold ranges that readers have loaded in one log directory, oldest first. Beyond a limit, the oldest are
 * released from the page cache. Left to the kernel, they would look busier than the logs' tails, and appends
 * would wait for memory and for their last page (docs/internals/disk-io.md).
 *
 * A range names its file by path, so it keeps no deleted file open. If another file has that path by then,
 * some of its clean pages go, which is harmless. Any thread that may wait for the disk. */
#pragma once

#include <pthread.h>
#include <stdint.h>

#include "base/list.h"

struct replayed_ranges {
        pthread_mutex_t lock;
        struct list ranges;
        int64_t bytes;
};

void replayed_ranges_init(struct replayed_ranges *r);
void replayed_ranges_done(struct replayed_ranges *r);
/* Adds the whole pages of [@from, @to), with the page that holds @from, and releases the oldest ranges until
 * at most @limit bytes or only one range remains. Without memory, the range is left to the kernel. */
void replayed_ranges_add(struct replayed_ranges *r, const char *path, int64_t from, int64_t to,
                         int64_t limit);
