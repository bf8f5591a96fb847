/* Repair of one damaged segment (log_damage.h). It is written again from the batches that are still sound and
 * from another replica's copy of the rest, and then takes the old file's place. Until then the log is
 * unchanged, so an abandoned or interrupted repair loses nothing.
 *
 *   begin  [the partition's lock]  chooses the segment
 *   step   [no lock]               copies local batches, and stops at offsets that it cannot read
 *   supply [no lock]               the caller has fetched those from another replica
 *   swap   [the partition's lock]  installs the result
 *
 * One thread per repair, and one repair per log. Appends and reads continue meanwhile. */
#pragma once

#include "log/partition_log.h"

struct log_repair;

struct log_missing {
        int64_t from, to;   /* offsets; @to is exclusive */
        bool is_lost_start; /* the log begins here, and no byte of this range is left */
};

enum log_repair_state {
        LOG_REPAIR_COPYING, /* step again */
        LOG_REPAIR_MISSING, /* supply or skip, then step again */
        LOG_REPAIR_WRITTEN, /* swap */
};

/* Begins with the first damaged segment whose base offset is at least @from; a damaged active segment is
 * sealed. Returns 1, 0 if there is none, or -errno. */
int log_repair_begin(struct partition_log *l, int64_t from, struct log_repair **ret) must_check;
struct log_repair *log_repair_free(struct log_repair *p); /* at any time, no lock */
DEFINE_FREEP(struct log_repair, log_repair_free)
/* The offset after the segment under repair. */
int64_t log_repair_end_offset(const struct log_repair *p);

/* Copies about a megabyte at most. Returns an enum log_repair_state, with *ret_missing for
 * LOG_REPAIR_MISSING, or -errno; -ESTALE: the log has changed, begin again. */
int log_repair_step(struct log_repair *p, struct log_missing *ret_missing) must_check;
/* Takes what another replica returned for a read at the first missing offset. Only batches of this log's own
 * history are accepted, and a gap only if the topic is compacted. Returns 1 if that was progress, 0 if the
 * replica has no sound copy either, or -errno. -EILSEQ: its batch equals the local one, so it is the leader
 * epoch checkpoint that is wrong. */
int log_repair_supply(struct log_repair *p, const uint8_t *data, size_t len) must_check;
/* Gives the missing records up: readers will continue behind them. */
void log_repair_skip(struct log_repair *p);
/* The segment's range may still be damaged afterwards, because a long hole is filled one segment at a time.
 * If the segment has transactions, log_reindex.h completes the repair. -ESTALE as above. */
int log_repair_swap(struct log_repair *p) must_check;

/* Replaces the leader epochs with what the batches say. Reads all batch headers under the partition's lock.
 */
int partition_log_rebuild_epochs(struct partition_log *l) must_check;
