/* Finding a batch that a flipped bit has moved to another offset in a compacted log.
 *
 * The CRC does not cover a batch's base offset. In a log without gaps, the neighbours of a batch confirm it.
 * Where compaction has left a gap, a batch can move into that unnoticed. So the offset index has an entry for
 * the batches on both sides of every gap, and that second copy of their offsets is compared here.
 *
 * The index has no checksum either. An entry therefore counts against its batch only if it gives the batch a
 * base offset that is one bit away, and that fits between the neighbours. Which of the two is wrong is then
 * unknown, and another replica must tell. Any other disagreement is a damaged index, and is ignored.
 *
 * Any thread, without the segment's lock. */
#pragma once

#include "log/segment.h"

/* Checks the *@len bytes at @data, which were read at @position for a reader that wants @offset, and lowers
 * *@len to the bytes before the first moved batch.
 *   -EBADMSG  the first batch has moved, or the reader would miss the preceding one, which was lowered below
 *             @offset. With INT64_MAX for @offset, only the batches at @data count.
 *   -EAGAIN   see log/read_attempt.h */
int moved_batch_check(struct segment *s, int64_t offset, int64_t position, const uint8_t *data, size_t *len)
        must_check;

/* Call while loading the log, before discarding the index entries from @position on. If a batch there has
 * moved, the log is suspect from that batch on (log/log_cut.h). -errno. */
int moved_batch_suspect(struct segment *s, int64_t position) must_check;

/* Call after appending a gap to the active segment, so that its entries survive a crash of the process. */
void moved_batch_store_evidence(struct segment *s);

/* For two sealed segments with the same batches: whether @a has entries that @b lacks, as after a compaction
 * by Apache Kafka. */
bool moved_batch_has_more_evidence(const struct segment *a, const struct segment *b);
