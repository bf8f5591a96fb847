/* Compaction of one log (cleanup.policy=compact): of each key the newest record stays, at its offset.
 *
 *   begin  [the partition's lock]  is it worth it? which segments?
 *   step   [no lock; long]         reads them and writes what is left of some of them beside them
 *   swap   [the partition's lock]  what step() wrote takes their place; then step() again
 *
 * Only sealed segments that are on disk and below the last stable offset are touched. Appends, reads,
 * retention and truncation go on meanwhile; what they did to the segments in hand ends the compaction, which
 * loses nothing. */
#pragma once

#include <stdatomic.h>

#include "log/partition_log.h"

struct log_compaction;

/* What compactions may read and write together, so that the disk has room for clients. One thread. */
struct compaction_pace {
        int64_t bytes_per_s; /* INT64_MAX: no limit */
        int64_t since_ms, bytes;
};

/* @map_bytes: memory for keys; what does not fit is compacted next time. 1: *ret is to be run. 0: there is
 * nothing to do. -errno. */
int log_compaction_begin(struct partition_log *l, int64_t hw, int64_t now_ms, size_t map_bytes,
                         struct log_compaction **ret) must_check;
/* End soon with -ECANCELED when @stop becomes true. */
void log_compaction_stop_on(struct log_compaction *c, const atomic_bool *stop);
/* Keep to @pace, which outlives @c: log_compaction_step() then waits between reads and writes. */
void log_compaction_pace(struct log_compaction *c, struct compaction_pace *pace);
/* 1: log_compaction_swap(), then again. 0: done. -EBADMSG: the log is damaged. -ENOSPC, … */
int log_compaction_step(struct log_compaction *c) must_check;
/* -ESTALE: the log has changed, give up. */
int log_compaction_swap(struct log_compaction *c) must_check;
struct log_compaction *log_compaction_free(struct log_compaction *c); /* at any time, no lock */
DEFINE_FREEP(struct log_compaction, log_compaction_free)

struct log_compaction_result {
        int64_t bytes_before, bytes_after, records_dropped;
};
struct log_compaction_result log_compaction_result(const struct log_compaction *c);
