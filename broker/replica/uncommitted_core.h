/* What a partition's followers still have to copy, by the acks of its producers. Pure; the caller holds the
 * partition's lock.
 *
 * The appends are summed in two spans. The older one is forgotten when the high watermark has passed it, so
 * each sum is an upper bound that covers at most twice the lag of the slowest member of the ISR. */
#pragma once

#include "stop/copying_core.h"

/* Zeroed when leadership begins. The records of earlier leaders do not count. */
struct uncommitted {
        struct uncommitted_span {
                int64_t end_offset;
                struct copying_backlog bytes;
        } older, newer;
};

/* A write of @bytes has extended the log to @end_offset. */
void uncommitted_on_append(struct uncommitted *u, int64_t hw, int64_t end_offset, int64_t bytes,
                           bool is_acks_all);
/* Adds to @sum what a member of the ISR lacks whose log ends at @follower_end. */
void uncommitted_add_to(const struct uncommitted *u, int64_t follower_end, struct copying_backlog *sum);
/* Whether most of that was written with acks=0 or acks=1, which nothing holds back. */
bool uncommitted_is_unbounded(const struct uncommitted *u, int64_t follower_end);
