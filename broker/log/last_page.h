/* Keeps the last page of a log in the page cache while its producers pause. An append to an evicted page must
 * read it first, and on a busy disk that stalls the thread for all of its partitions.
 *
 * This is a hint to the kernel and no guarantee. Its errors are ignored, because the next append reports
 * them. */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "log/disk_queue.h"

struct partition_log;

struct last_page {          /* of one segment; the partition's lock */
        atomic_bool queued; /* the job owns the rest meanwhile */
        struct disk_job job;
        int64_t position, touched_ms;
};

/* Call about once per second, under the partition's lock. It does not wait for the disk. */
void partition_log_keep_last_page(struct partition_log *l, int64_t now_ms);
