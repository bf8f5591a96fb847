/* Reading a segment's batch headers only after their checksums have been verified, for decisions that cannot
 * be taken back and for state that outlives the read. */
#pragma once

#include "log/segment.h"

/* As batch_cursor_next_with_marker(), but -EBADMSG also if the batch has the wrong CRC or does not lie within
 * the offsets [@from, @to). The CRC does not cover a batch's base offset. */
int segment_walk_verified(struct segment_walk *w, int64_t from, int64_t to, struct batch_meta *ret)
        must_check;

/* Finds the largest timestamp of the segment's verified batches, or -1. Reads a few megabytes at most, and
 * nothing that this process has appended or verified before. Returns 1 with *ret, 0 if it must be called
 * again, or -errno as a read does. Needs the partition's lock or the log's content lock. */
int segment_verify_max_timestamp(struct segment *s, int64_t *ret) must_check;
/* The CRC of @b has been checked. Needs the segment's lock. */
void segment_note_verified(struct segment *s, const struct batch_meta *b);
/* Call after a truncation. */
void segment_forget_verified(struct segment *s);
