/* The batches that a thread has appended last. The same thread usually completes the followers' waiting
 * fetches next, and then need not read them back from their files. It copies a small batch, and can only
 * borrow a larger one from its request. Whoever passes a log holds the partition's lock. */
#pragma once

#include <stdint.h>

#include "base/buf.h"

struct partition_log;

/* From the first call to the second, the requests whose batches this thread appends stay in memory. */
void log_begin_borrowing(void);
void log_end_borrowing(void);

/* The batch at @data has just been appended at @base_offset. @is_in_request: @data is a client's. */
void log_keep_newest(struct partition_log *l, int64_t base_offset, const uint8_t *data, size_t len,
                     bool is_in_request);
/* The size of the log's last batch if it begins at @offset and this thread has it; otherwise 0. */
size_t partition_log_newest_bytes(const struct partition_log *l, int64_t offset);
/* Appends that batch to @out if it fits @max_bytes. Returns its size, or 0 if the caller must read the log.
 */
size_t partition_log_copy_newest(struct partition_log *l, int64_t offset, size_t max_bytes, struct buf *out);
