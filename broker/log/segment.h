/* One segment of a partition's log: `<base offset, 20 digits>.log` and its indexes.
 *
 * Reference-counted: readers and the flusher hold a reference, so that retention may unlink under them.
 * Appending, sealing and truncating need the partition's lock; all else may run at the same time as an
 * append. The file is open while there are descriptors for it (log/file_cache.h). */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#include "base/buf.h"
#include "log/batch_cursor.h"
#include "log/file_cache.h"
#include "log/last_page.h"
#include "log/read_attempt.h"
#include "log/sparse_index.h"
#include "log/write_behind.h"

#define SEGMENT_SUFFIX_LOG       ".log"
#define SEGMENT_SUFFIX_INDEX     ".index"
#define SEGMENT_SUFFIX_TIMEINDEX ".timeindex"
#define SEGMENT_SUFFIX_TXNINDEX  ".txnindex"
#define SEGMENT_SUFFIX_TXNSUM    ".txnsum"  /* see log/txn_index.h */
#define SEGMENT_SUFFIX_DAMAGED   ".damaged" /* empty; see log/log_damage.h */
#define SEGMENT_SUFFIX_FIRST     ".first"   /* empty: the segments before this one were deleted on purpose */
/* After the other suffix: */
#define SEGMENT_SUFFIX_REPAIRED ".repair.tmp" /* being written by a repair */
#define SEGMENT_SUFFIX_DELETED  ".deleted"    /* unlinked at the next occasion */
#define SEGMENT_SUFFIX_CLEANED  ".cleaned"    /* being written by a compaction */
#define SEGMENT_SUFFIX_SWAP     ".swap"       /* complete: takes the place of those whose offsets it covers */
#define SEGMENT_WINDOW          4096          /* read at once while looking for a batch: one index interval */

#define SEGMENT_UNKNOWN INT64_MIN
#define SEGMENT_HINTS   4 /* readers that go on where they stopped without searching */

struct txn_index {                   /* see log/txn_index.h */
        _Atomic int64_t n, n_synced; /* entries */
        _Atomic int64_t last_offset; /* of the newest entry's marker */
        int64_t stamped_size;        /* of the segment */
        /* Guarded by the segment's lock. */
        uint32_t *crcs;   /* per block of entries: the checksum from the file's start to the block's end */
        int64_t n_summed; /* entries that the .txnsum file covers */
        atomic_bool exists;
        atomic_bool transactional; /* a transactional batch was noted */
};

enum segment_condition {
        SEGMENT_SOUND,     /* as far as is known */
        SEGMENT_DAMAGED,   /* records between its base offset and the next segment's are missing or corrupt */
        SEGMENT_UNINDEXED, /* repaired, but its transaction index is still missing; it keeps its mark */
};

struct segment {
        atomic_int refs;
        const char *dir; /* the log's, which outlives its segments */
        int64_t base_offset;
        int64_t created_ms; /* of its first append, or when this process loaded it; the partition's lock */
        const char *_Atomic suffix; /* of its files' names; mostly "" */
        _Atomic int64_t size;       /* bytes of whole batches; grows after they are written */
        _Atomic int64_t lent_end;   /* bytes before it were lent, and may be on their way for long */
        _Atomic int64_t
                sealed_max_timestamp; /* what segment_read_max_timestamp() found, or SEGMENT_UNKNOWN */
        atomic_bool times_disputed;   /* the batches that it has read contradict the time index */
        _Atomic enum segment_condition condition;
        bool blocks_retention; /* by times in the future; the partition's lock */
        struct cached_file file;
        struct segment_warmth warmth;
        struct write_behind behind;
        struct last_page last_page;
        struct txn_index txns;
        pthread_mutex_t lock; /* guards what follows; the partition's lock is enough to read it */
        struct sparse_index offsets, times; /* need this lock, except .n: any reader may load them */
        bool nameless; /* its files were unlinked, and another segment's may have their names */
        int64_t index_interval_bytes, bytes_since_index;
        int64_t first_timestamp;           /* the first batch's largest; -1: unknown or empty */
        int64_t max_timestamp;             /* -1: none. Of a sealed segment: segment_read_max_timestamp() */
        int64_t max_timestamp_last_offset; /* of the batch that has it */
        int64_t newest_position, newest_base_offset; /* the batch appended last; -1: unknown */
        int64_t newest_last_offset;                  /* only if that is known */
        struct {
                int32_t offset, position; /* of batches that readers want next; position 0: none */
        } hints[SEGMENT_HINTS];
        unsigned next_hint;
};

/* "<dir>/<offset, 20 digits><suffix>" into @out. -ENAMETOOLONG. */
int segment_path(const char *dir, int64_t base_offset, const char *suffix, char out[4096]) must_check;

/* The path of the file with @suffix, and with the segment's own behind it. -ENAMETOOLONG. */
int segment_own_path(const struct segment *s, const char *suffix, char out[4096]) must_check;

/* One of @size bytes. Touches no file: an empty one's is made by the first append, if it is not there.
 * *@gone: the log was deleted, and what has its name now is another's. */
int segment_new(const char *dir, const atomic_bool *gone, int64_t base_offset, int64_t size,
                int64_t index_interval_bytes, struct segment **ret) must_check;
/* A new empty one whose file is there. -EEXIST when it is not empty. */
int segment_create(const char *dir, const atomic_bool *gone, int64_t base_offset,
                   int64_t index_interval_bytes, struct segment **ret) must_check;
/* The same with names that end in @suffix, over whatever has them. */
int segment_create_beside(const struct segment *s, const char *suffix, struct segment **ret) must_check;
struct segment *segment_ref(struct segment *s);
struct segment *segment_unref(struct segment *s); /* returns NULL; accepts NULL. Writes nothing */
DEFINE_FREEP(struct segment, segment_unref)

/* The descriptor of the log file, opened with @flags if it is closed; until cached_file_put(&s->file).
 * -ENOENT: it, or the whole log, is gone. */
int segment_file_get(struct segment *s, int flags) must_check;
/* No more appends: last time index entry, indexes written out. */
int segment_seal(struct segment *s) must_check;
/* Write out the indexes, with the entry that time lookups need to skip this segment. */
int segment_write_indexes(struct segment *s) must_check;

/* Write @len bytes, the @n batches of @metas (whose positions are set here), at the end. On an error nothing
 * is appended; when even that cannot be had (the file could not be cut back) the result is -EIO. -ENOSPC also
 * stands for a quota or file size limit. */
int segment_append(struct segment *s, const void *data, size_t len, struct batch_meta *metas, size_t n)
        must_check;
/* Note @b, at b->position, in the indexes and the maxima, as an append does: for recovery. */
void segment_note_batch(struct segment *s, const struct batch_meta *b);
int segment_reset_indexes(struct segment *s) must_check;

/* The first batch whose last offset is >= @offset. -ENXIO: all are smaller. -EBADMSG: the log is damaged
 * there. -ENOENT: the file is gone. */
int segment_locate(struct segment *s, int64_t offset, struct batch_meta *ret) must_check;
/* Takes the segment's lock, also on an error, for a search of its offset index for @offset and @position.
 * Returns the errors of segment_require_file(). */
int segment_lock_offsets(struct segment *s, int64_t offset, int64_t position) must_check;
/* The position of the first index entry that lies behind both @offset and @position; 0: none. */
int64_t segment_indexed_after(struct segment *s, int64_t offset, int64_t position);
/* Reads all batch headers. If one is corrupt, only the present indexes lead to the batches behind it. */
bool segment_has_corrupt_header(struct segment *s);
/* The offset behind the last batch that begins before @position; @offset: one behind which none of them ends.
 * The segment's base offset when there is none. */
int segment_end_before(struct segment *s, int64_t position, int64_t offset, int64_t *ret) must_check;
/* The batch that begins with @offset, if it is the newest or one where a reader stopped: known without
 * looking. -1: not known. */
int64_t segment_known_position(struct segment *s, int64_t offset);
/* A reader stopped at @position, and will ask for @offset next. */
void segment_note_next(struct segment *s, int64_t offset, int64_t position);
void segment_forget_hints(struct segment *s); /* under the lock */
/* Where the last batch ends that ends at @limit or before; @from: a batch before it, where the search begins
 * at the latest. Whoever reads up to there goes on without a search. -EBADMSG: the log is damaged. */
int segment_floor_end(struct segment *s, int64_t from, int64_t limit, int64_t *ret) must_check;

/* Batches that are sent from the file. */
struct segment_loan {
        struct segment *segment; /* a reference; NULL: nothing */
        int fd;                  /* open until segment_loan_done() */
        int64_t position;
        size_t len;
        int64_t offset;     /* that was asked for; the first batch holds it */
        int64_t checked_ms; /* when its bytes were last found in the page cache */
        int64_t intact_ms;  /* when they were last known to be intact; 0: they have been evicted since */
};
/* Lends the batches from the one that holds @offset, and verifies those that may have come from the disk.
 * -EBADMSG: they are corrupt, have a gap or cannot be examined; a copy tells which. -EBUSY: so many are lent
 * that others may lack descriptors. */
int segment_lend(struct segment *s, int64_t offset, int64_t position, size_t len, struct segment_loan *ret)
        must_check;
void segment_loan_done(struct segment_loan *l); /* [any thread] accepts nothing */
/* Call before sending the rest of @l from @position. 0: send it. 1: that would wait for the disk; the caller
 * owns *ret, and calls again after loading it. -EBADMSG: its bytes are no longer intact. */
int segment_loan_prepare(struct segment_loan *l, int64_t position, struct cache_miss *ret) must_check;
/* Were bytes cut off that had been lent? Then nothing may be appended in their place. */
bool segment_is_cut_short(const struct segment *s);

/* Append bytes [@position, @position + @n) to @out; -ENODATA if they are not there. */
int segment_read(struct segment *s, int64_t position, size_t n, struct buf *out) must_check;
/* Does the log bear out the time index's entry {@timestamp, @offset}? Then *ret is that batch; else -EBADMSG.
 */
int segment_check_time_entry(struct segment *s, int64_t timestamp, int32_t offset, struct batch_meta *ret)
        must_check;
/* Where to begin looking for a record of @timestamp or later: position of a batch with none before it. */
int segment_floor_timestamp(struct segment *s, int64_t timestamp, int64_t *ret_position) must_check;
/* The largest timestamp of a sealed segment, -1 when no batch has any. */
int segment_read_max_timestamp(struct segment *s, int64_t *ret) must_check;

/* What a log needs to know of its last segment when there is nothing to recover: reads what the index does
 * not cover. *ret_end_offset: the next offset. -EBADMSG/-ENODATA: there is something to recover, or the
 * indexes are damaged. */
int segment_load_tail(struct segment *s, int64_t *ret_end_offset) must_check;
/* Make the indexes again from the batch headers. -EBADMSG/-ENODATA: only up to the first bad one, which is at
 * *ret_end_offset; else that is the next offset. */
int segment_rebuild_indexes(struct segment *s, int64_t *ret_end_offset) must_check;

/* Forget what the indexes say of @position, where the batch with base offset @offset begins, and of all
 * behind it: it is read again. What they say of the rest is checked for order only. -EBADMSG: make them again
 * from the start. */
int segment_keep_indexes(struct segment *s, int64_t position, int64_t offset) must_check;
/* Cut at @position, where the batch with base offset @offset began. */
int segment_truncate(struct segment *s, int64_t position, int64_t offset) must_check;
/* fdatasync, with the transaction index. */
int segment_sync(struct segment *s) must_check;
/* A sealed one's indexes, too, for they are never rebuilt after this. */
int segment_sync_indexes(struct segment *s) must_check;
/* Give its files @suffix (a literal) instead of the one they have; the .log last: where it is, the
 * others are. SEGMENT_SUFFIX_DELETED: gone after a crash, too. */
int segment_rename(struct segment *s, const char *suffix) must_check;
/* From now on nothing is written to files by its names: whoever holds a reference may still want to. */
void segment_leave_names(struct segment *s);
/* The same, and unlink the files, once. */
void segment_unlink(struct segment *s);

/* A cursor over the segment from @position to its present end. Release with segment_walk_done(). */
struct segment_walk {
        struct batch_cursor cursor;
        struct segment *segment; /* whose file is in use; NULL: there was nothing to look at */
};
int segment_walk_init(struct segment_walk *w, struct segment *s, int64_t position, uint8_t *window,
                      size_t window_size) must_check;
void segment_walk_done(struct segment_walk *w);
