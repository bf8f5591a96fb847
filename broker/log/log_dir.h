/* What lies in a partition's directory. Any thread. */
#pragma once

#include <stdint.h>

#include "base/util.h"

#define LOG_SUFFIX_SNAPSHOT ".snapshot"
#define LOG_SUFFIX_DELETED  "-delete"
#define LOG_DELETED_TAIL    (1 + 32 + sizeof(LOG_SUFFIX_DELETED) - 1) /* what a deleted log's name ends with */

struct log_dir_file { /* one segment */
        int64_t base_offset;
        bool has_index, has_timeindex;
};

struct log_dir_listing { /* all ascending */
        struct log_dir_file *segments;
        int64_t *snapshots, *swaps; /* segments of a compaction that had not taken their places yet */
        int64_t *damaged;           /* base offsets that have a damage mark, in no order */
        size_t n_segments, n_snapshots, n_swaps, n_damaged;
        bool has_first_mark; /* of a segment that is there */
        size_t n_orphans;    /* indexes without a log; they are leftovers, too */
        size_t n_leftovers;  /* *.deleted, *.cleaned, *.tmp, indexes without a log: what an interrupted
                                operation left */
};

int log_dir_list(const char *dir, struct log_dir_listing *ret) must_check;
void log_dir_listing_done(struct log_dir_listing *l);
static inline void log_dir_listing_donep(struct log_dir_listing *l)
{
        log_dir_listing_done(l);
}
/* Unlink the leftovers. */
int log_dir_clean(const char *dir) must_check;
/* Remove the files in it (there are no directories). */
int log_dir_empty(const char *dir) must_check;
/* The same, and the directory. */
int log_dir_remove(const char *dir) must_check;
