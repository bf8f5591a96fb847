/* What a partition's followers still have to copy, by the acks of its producers. Pure; the caller holds the
 * partition's lock.
 *
 * The appends are summed in spans, and a span is forgotten when the high watermark has passed it. One that is
 * partly copied counts in full, so each sum is an upper bound that covers at most twice the lag of the
 * slowest member of the ISR. */
#pragma once

#include "stop/copying_core.h"

#define UNCOMMITTED_SPANS 8

/* Zeroed when leadership begins. The records of earlier leaders do not count. */
struct uncommitted {
        struct uncommitted_span {
                int64_t end_offset;
                struct copying_backlog bytes;
        } spans[UNCOMMITTED_SPANS]; /* in the order of the log */
        int n_spans;
};

/* A write of @bytes has extended the log to @end_offset. A backlog of up to @usual_bytes is divided evenly
 * among the spans. */
void uncommitted_on_append(struct uncommitted *u, int64_t hw, int64_t end_offset, int64_t bytes,
                           bool is_acks_all, int64_t usual_bytes);
/* Adds to @sum what a member of the ISR lacks whose log ends at @follower_end. */
void uncommitted_add_to(const struct uncommitted *u, int64_t follower_end, struct copying_backlog *sum);
/* Whether most of that was written with acks=0 or acks=1, which nothing holds back. */
bool uncommitted_is_unbounded(const struct uncommitted *u, int64_t follower_end);
