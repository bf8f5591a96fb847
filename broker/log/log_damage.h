/* Finding damage in a log: records that are missing or corrupt although the log stored them.
 *
 * Damage is recorded per segment, in memory and as an empty file `<base offset>.damaged`, and stays until
 * log_repair.h has rewritten the segment or the segment is deleted. Nothing here removes data. A read never
 * skips damage: it fails with -EBADMSG and records it. Lost segments at the start of a log are represented by
 * a damaged segment without a file, so that the log start offset, which followers obey, does not move. */
#pragma once

#include "log/partition_log.h"

/* Whether a repair is outstanding. Takes time in proportion to the number of segments. Any thread. */
bool partition_log_is_damaged(struct partition_log *l);
/* Whether a repair has left the indexes of aborted transactions incomplete. Any thread. */
bool partition_log_is_unindexed(struct partition_log *l);
/* Whether those indexes decide the outcome of every transaction from @offset on. They do not if a marker may
 * lie in a segment that awaits its repair. Any thread. */
bool partition_log_knows_outcomes(struct partition_log *l, int64_t offset);

/* Checks the CRCs and leader epochs of the batches that a read at @offset returned, which the read itself
 * does not. Returns the bytes before the first bad batch, and records that one as damage. Needs the
 * partition's lock. */
size_t partition_log_check_batches(struct partition_log *l, int64_t offset, const uint8_t *data, size_t len);

/* Records that the disk returned an I/O error for the records at @offset. Any thread. */
void partition_log_note_unreadable(struct partition_log *l, int64_t offset);

/* Checks that the segment that holds @offset has its file, of the right size, and a sound transaction index,
 * and ends where the next one begins. Stores the next one's base offset, or INT64_MAX, in *ret_next. Returns
 * 0 also if it recorded damage, and -errno if it could not check. Any thread. */
int partition_log_check_segment(struct partition_log *l, int64_t offset, int64_t *ret_next) must_check;

/* Checks that every segment ends where the next one begins. @shrank: the log is known to have lost bytes, so
 * no gap is attributed to Apache Kafka's compaction. Only before the log is used. -errno. */
int partition_log_find_holes(struct partition_log *l, bool shrank) must_check;
