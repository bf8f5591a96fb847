/* Synced records that a start cannot find again, because the newest segment is too short or is corrupt where
 * its end must be read. The log then ends earlier, so that it can catch up from a leader. There may be no
 * other copy, however, so the bytes are kept and the loss is remembered. */
#pragma once

#include "log/partition_log.h"

struct segment;

/* Before recovery truncates @s at @position: appends the rest to `<@offset>.cut` in the log's directory. A
 * failure is only logged, because a broker must start on a full disk. */
void log_save_cut(struct segment *s, int64_t position, int64_t offset);

/* The high watermark that was checkpointed before this start; 0 from the second call on. Control thread. */
int64_t partition_log_take_committed_end(struct partition_log *l);

/* Of two batches that overlap, recovery cuts the second, but the first may be the one with the wrong offset.
 * So may a batch that contradicts the index, or a last one that follows a gap (log/moved_batch.h). A suspect
 * batch stays until the partition has a leader, because only a follower can fetch it again.
 * Returns the end offset without it and its successors. Needs the partition's lock. */
int64_t partition_log_trusted_end(const struct partition_log *l);
/* The same, and from then on no batch is suspect. Call before the first append. */
int64_t partition_log_take_trusted_end(struct partition_log *l);
