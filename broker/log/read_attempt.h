/* Reading a log without waiting for the disk (docs/internals/storage.md).
 *
 * Between read_attempt_begin() and read_attempt_end(), the calling thread's reads of segment files fail with
 * -EAGAIN where they would wait. The attempt records the first such miss, and all later reads fail too.
 * Look-ups treat some errors as a missing hint, so after a miss the caller must discard every result. It
 * then has the miss loaded (log/cache_load.h), holding no lock meanwhile, and makes another attempt.
 *
 * Outside an attempt, reads wait as usual. Attempts do not nest. */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "base/util.h"

struct partition_log;
struct segment;

enum segment_file {
        SEGMENT_FILE_LOG,
        SEGMENT_FILE_OFFSET_INDEX,
        SEGMENT_FILE_TIME_INDEX,
        SEGMENT_FILE_TXN_INDEX,
        N_SEGMENT_FILES
};

struct segment_warmth { /* what is known about a segment's pages; times are clock_mono_ms(), 0: never */
        _Atomic int64_t
                seen_ms[N_SEGMENT_FILES]; /* the file's name was cached then, and so was all of an index */
        _Atomic int64_t fresh_position, fresh_ms; /* the bytes from there on were written after that time */
        _Atomic int64_t scan_end, scan_bytes;     /* the last load of batch headers */
        atomic_int n_loads;                       /* under way */
        _Atomic int64_t loaded_ms; /* the end of the last one that may have left reads or releases to come */
        _Atomic int64_t wanted_until_ms;            /* a client is reading cold parts of it until then */
        _Atomic int64_t unloadable_ms;              /* a load did not help then */
        _Atomic int64_t failed_position, failed_ms; /* a load from there ended with an I/O error then */
};

struct cache_miss {
        struct partition_log *log; /* a reference; NULL: there was no miss */
        struct segment *segment;   /* a reference */
        int64_t position, len;     /* in the log file; an index is loaded whole */
        int64_t ahead;             /* bytes behind the range that are read too, but not awaited */
        enum segment_file file;
        bool only_name; /* opening the file might wait; nothing is known about its contents */
        bool for_follower;
        bool streams; /* the range holds records for a reader that will continue behind them */
};

void read_attempt_begin(void);
/* true: it missed, and the caller owns *ret. Otherwise *ret is empty. */
bool read_attempt_end(struct cache_miss *ret) must_check;
bool read_attempt_has_missed(void);
void cache_miss_done(struct cache_miss *miss); /* accepts an empty one */

/* --- for the readers of segment files. Each returns 0, -EAGAIN, or the error of a recent load. --- */
/* Call before opening the log file, or before reading an index file. The segment's lock is not held. */
int segment_require_file(struct segment *s, enum segment_file file) must_check;
/* Call before reading batch headers, and before reading or lending records. */
int segment_require_headers(struct segment *s, int64_t position, int64_t len) must_check;
int segment_require_records(struct segment *s, int64_t position, int64_t len) must_check;
/* The same for a reader that can do with the first @least of *@len bytes. It lowers *@len to what is cached,
 * and a miss covers only @least. */
int segment_require_some_records(struct segment *s, int64_t position, int64_t least, int64_t *len) must_check;

/* Whether loads have been bringing in and releasing its pages lately, so that no earlier check holds. */
bool segment_is_being_loaded(const struct segment *s);
/* A load has opened @file, and unless it wanted @only_name, has read all of an index. */
void segment_note_loaded(struct segment *s, enum segment_file file, bool only_name);
/* Whether this process has written the bytes from @position on within the last half second. They are then
 * taken to be cached, and not to have come from the disk. */
bool segment_is_fresh(const struct segment *s, int64_t position);
/* Call when appending at @position. */
void segment_note_fresh(struct segment *s, int64_t position);
/* A descriptor of its own, for reading, or -errno. It may wait for the disk. */
int segment_open_file(const struct segment *s, enum segment_file file) must_check;
