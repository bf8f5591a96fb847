/* Copies of the small batches that a thread has appended last. The same thread usually completes the
 * followers' waiting fetches next, and then need not read the batch back from its file.
 * The caller holds the partition's lock. */
#pragma once

#include <stdint.h>

#include "base/buf.h"

struct partition_log;

/* The batch at @data has just been appended at @base_offset. */
void log_keep_newest(struct partition_log *l, int64_t base_offset, const uint8_t *data, size_t len);
/* Appends the log's last batch to @out if it begins at @offset, fits @max_bytes and this thread has a copy.
 * Returns its size, or 0 if the caller must read the log. */
size_t partition_log_copy_newest(struct partition_log *l, int64_t offset, size_t max_bytes, struct buf *out);
