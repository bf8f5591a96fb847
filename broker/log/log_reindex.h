/* Completes the repair of a segment with transactions (log_repair.h). Which transactions an abort marker ends
 * depends on all batches before it, so the whole log is read and verified again, while it is in use.
 *
 *   begin  [the partition's lock]
 *   step   [no lock]               reads part of a segment
 *   commit [the partition's lock]  installs that segment's index; after the last one, the producer state
 *
 * One thread, the same as that of the log's repairs. */
#pragma once

#include "log/partition_log.h"

struct log_reindex;

/* Returns 1, 0 if no segment needs it, or -ENOMEM. */
int log_reindex_begin(struct partition_log *l, struct log_reindex **ret) must_check;
struct log_reindex *log_reindex_free(struct log_reindex *x); /* at any time, no lock */
DEFINE_FREEP(struct log_reindex, log_reindex_free)
/* 1: commit next. 0: step again. -ESTALE: the log has changed or is damaged elsewhere; begin again. */
int log_reindex_step(struct log_reindex *x) must_check;
/* 1: done. 0: step again. -ESTALE as above. */
int log_reindex_commit(struct log_reindex *x) must_check;
