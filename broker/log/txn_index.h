/* A segment's `.txnindex`: the transactions that its abort markers ended, in Apache Kafka's format.
 *
 *   version i16 = 0, producer ID i64, first offset i64, offset of the marker i64, last stable offset i64
 *
 * Entries are ordered by the marker's offset. An index is trusted only if it is at least as new as its log
 * file, so Stepdown also writes empty ones. That tells its own complete indexes from those that
 * format version 1, which has no transactions, has left behind the log.
 *
 * Kafka's format has no checksum. An index with entries therefore has a `.txnsum` (log/checked_file.h) with
 * their number and CRC-32C. Loading checks the whole file, and every read checks the blocks that it uses.
 *
 * Changes need the partition's lock. txn_index_read() and txn_index_sync() may run beside an append. */
#pragma once

#include "log/segment.h"

struct aborted_txn {
        int64_t producer_id, first_offset, last_offset;
        int64_t stable_offset; /* every transaction that began below it had ended by then */
};

/* Entries at or above @recovery_point need no checksum, because recovery replaces them. -ENOENT: missing.
 * -EBADMSG: the checksum is wrong or missing. -ESTALE: its entries are loaded, but it has a torn tail or is
 * older than the log file. */
int txn_index_load(struct segment *s, int64_t recovery_point) must_check;
/* Gives @to, a new segment with the same files, what is loaded of @from. -ENOMEM. */
int txn_index_copy(const struct segment *from, struct segment *to) must_check;
/* Reads the whole file. -EBADMSG: damaged. -ENOENT: missing. */
int txn_index_verify(struct segment *s) must_check;
/* Writes an entry ahead of its marker. Readers see it after txn_index_publish(); if the marker's append
 * fails, txn_index_truncate() removes it. */
int txn_index_write(struct segment *s, const struct aborted_txn *t) must_check;
void txn_index_publish(struct segment *s, const struct aborted_txn *t);
/* Removes the entries of markers at or above @offset, and all that were not loaded or published. If the file
 * is damaged, it removes all and marks the segment. */
int txn_index_truncate(struct segment *s, int64_t offset) must_check;
int txn_index_remove(struct segment *s) must_check;
/* Replaces the file atomically with @n > 0 entries. */
int txn_index_replace(struct segment *s, const struct aborted_txn *entries, size_t n) must_check;
/* Marks the index as complete for the segment's present size. A failure costs a scan at the next start. */
void txn_index_stamp(struct segment *s);
int txn_index_sync(struct segment *s) must_check;

/* Appends to @out the struct aborted_txn that overlap [@from, @to). 1: later segments have none; 0: they may.
 * -EBADMSG: damaged. */
int txn_index_read(struct segment *s, int64_t from, int64_t to, struct buf *out) must_check;
