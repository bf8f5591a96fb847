/* What compaction has purged from a log. To purge is to remove an expired tombstone or transaction marker.
 * Unlike the rest of compaction, that changes the meaning of earlier records which another replica may still
 * hold, so replicas compare this state before they combine their records (replica/fresh_copy_core.h).
 *
 * It is stored in the log's `purge-state` (log/checked_file.h): offset, ID, and the offset up to which the
 * log was compacted then. The file is synced before a purge takes effect. All need the partition's lock. */
#pragma once

#include "log/partition_log.h"

struct log_purge {
        int64_t offset; /* nothing at or above it was purged; all below it was committed */
        int64_t id;     /* random, and new with every purge; a fresh copy takes over that of its source */
};

struct log_purge partition_log_purge(const struct partition_log *l);
/* Call before an empty log copies from one with @source. -errno as an append. */
int partition_log_adopt_purge(struct partition_log *l, struct log_purge source) must_check;
/* Call when the replica begins to lead. After an unclean election, its log may be an unfinished copy. */
void partition_log_limit_purge(struct partition_log *l);
/* The next compaction purges only below @offset. A log starts without such a limit. */
void partition_log_set_shared_offset(struct partition_log *l, int64_t offset);
/* delete.retention.ms. */
int64_t partition_log_purge_delay_ms(const struct partition_log *l);
