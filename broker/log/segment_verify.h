/* Reading a segment's batch headers only after their checksums have been verified, for decisions that cannot
 * be taken back and for state that outlives the read. */
#pragma once

#include "log/segment.h"

/* As batch_cursor_next_with_marker(), but -EBADMSG also if the batch has the wrong CRC or does not lie within
 * the offsets [@from, @to). The CRC does not cover a batch's base offset. */
int segment_walk_verified(struct segment_walk *w, int64_t from, int64_t to, struct batch_meta *ret)
        must_check;
