/* Writing appended records to the disk early and steadily, on a thread of their log directory, so that a sync
 * or a stop finds little dirty data. It is no sync, and promises nothing about durability. */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "log/disk_queue.h"

struct partition_log;

struct write_behind {       /* of one segment */
        atomic_bool queued; /* the job owns the rest meanwhile, and the partition's lock otherwise */
        struct disk_job job;
        int64_t written, released; /* positions */
        bool releases;
};

/* Call after an append, under the partition's lock. @unread: no reader is expected on this replica, so all
 * but its newest records may leave the page cache once they are written. */
void partition_log_write_behind(struct partition_log *l, bool unread);
