/* Reads a log for a consumer. Any thread.
 *
 * Compaction leaves batches without records: a producer's last one, and the last one of each segment. Some
 * clients take their next offset from the records of a response, so they repeat a fetch for ever if it
 * returns only such batches. Others fail at two in a row. Replicas need every batch, and do not read this
 * way.
 *
 * Likewise, a client may take just one entry from the list of aborted transactions per record. It then
 * returns aborted records, or drops committed ones, unless each entry begins at a record of the response. */
#pragma once

#include "log/partition_log.h"

/* As partition_log_read_or_lend(), but of the copied batches only the last can be empty, and it comes alone
 * only if nothing follows below @bound. It advances *@offset past the reads that it has discarded. */
int consumer_read(struct partition_log *l, int64_t *offset, int64_t bound, size_t max_bytes, bool min_one,
                  struct buf *out, size_t *ret_n, struct segment_loan *ret_loan, struct buf *aborted)
        must_check;
