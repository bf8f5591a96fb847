/* What is done to a segment's files besides appending and reading: loading, rebuilding, cutting, syncing,
 * removing. */
#include "log/segment.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "log/log_damage_internal.h"
#include "log/txn_index.h"

#define DIRECT_BLOCK 4096 /* a direct write begins and ends with one */

static const char *const SUFFIXES[] = {
        SEGMENT_SUFFIX_LOG,     SEGMENT_SUFFIX_INDEX, SEGMENT_SUFFIX_TIMEINDEX, SEGMENT_SUFFIX_TXNINDEX,
        SEGMENT_SUFFIX_DAMAGED, SEGMENT_SUFFIX_FIRST, SEGMENT_SUFFIX_TXNSUM};
#define N_SPARSE_INDEXES 2

/* Note the batches from @position on; *ret_end_offset: behind the last, or unchanged when there is none. */
static int note_from(struct segment *s, int64_t position, int64_t *ret_end_offset)
{
        uint8_t window[SEGMENT_WINDOW];
        struct segment_walk w;
        int64_t end_offset = *ret_end_offset;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, position, window, sizeof(window));

        if (r < 0)
                return r;
        while ((r = batch_cursor_next(&w.cursor, &b)) > 0) {
                if (b.base_offset < end_offset || b.last_offset - s->base_offset > INT32_MAX) {
                        r = -EBADMSG;
                        break;
                }
                segment_note_batch(s, &b);
                end_offset = b.last_offset + 1;
        }
        segment_walk_done(&w);
        *ret_end_offset = end_offset;
        return r;
}

static int read_first_timestamp(struct segment *s)
{
        uint8_t window[128];
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, 0, window, sizeof(window));

        if (r < 0)
                return r;
        r = batch_cursor_next(&w.cursor, &b);
        segment_walk_done(&w);
        if (r > 0) {
                pthread_mutex_lock(&s->lock);
                s->first_timestamp = b.max_timestamp;
                pthread_mutex_unlock(&s->lock);
        }
        /* Only a roll needs this time. Failing here would make recovery cut all the batches that follow. */
        return r == -EBADMSG || r == -ENODATA ? 0 : MIN(r, 0);
}

/* The last entries of both indexes into *ret_position and the maxima. */
static int load_index_tails(struct segment *s, int64_t *ret_position, int64_t *ret_last_offset)
{
        char offsets[PATH_MAX], times[PATH_MAX];
        int32_t offset = -1, position = 0, time_offset = -1;
        int64_t timestamp = -1;
        int r = segment_own_path(s, SEGMENT_SUFFIX_INDEX, offsets);

        if (r == 0)
                r = segment_own_path(s, SEGMENT_SUFFIX_TIMEINDEX, times);
        if (r < 0)
                return r;
        pthread_mutex_lock(&s->lock);
        r = offset_index_last(&s->offsets, offsets, &offset, &position);
        if (r == 0 || r == -ENOENT)
                r = time_index_last(&s->times, times, &timestamp, &time_offset);
        s->first_timestamp = -1;
        s->max_timestamp = time_offset < 0 ? -1 : timestamp;
        s->max_timestamp_last_offset = time_offset < 0 ? -1 : s->base_offset + time_offset;
        s->newest_position = s->newest_base_offset = -1;
        s->bytes_since_index = 0;
        pthread_mutex_unlock(&s->lock);
        if (r < 0 && r != -ENOENT)
                return r;
        /* An offset index without a time index: they are not of this log, or one was removed. */
        if (position < 0 || (position >= s->size && position > 0) || (offset >= 0 && time_offset < 0))
                return -EBADMSG;
        *ret_position = position;
        *ret_last_offset = offset < 0 ? -1 : s->base_offset + offset;
        return 0;
}

int segment_load_tail(struct segment *s, int64_t *ret_end_offset)
{
        int64_t position = 0, indexed = -1, end_offset = s->base_offset;
        struct batch_meta b;
        int r;

        if (s->size == 0) {
                r = segment_reset_indexes(s); /* an index without a log is stale */
                *ret_end_offset = s->base_offset;
                return r;
        }
        r = load_index_tails(s, &position, &indexed);
        if (r == 0)
                r = read_first_timestamp(s);
        if (r < 0)
                return r;
        if (indexed >= 0) {
                /* The entry must name the batch that stands there. */
                r = segment_locate(s, indexed, &b);
                if (r < 0)
                        return r == -ENXIO ? -EBADMSG : r;
                if (b.position != position || b.last_offset != indexed)
                        return -EBADMSG;
        }
        if (s->max_timestamp >= 0) {
                r = segment_check_time_entry(s, s->max_timestamp,
                                             (int32_t)(s->max_timestamp_last_offset - s->base_offset), &b);
                if (r < 0 && !segment_has_corrupt_header(s))
                        return r;
        }
        r = note_from(s, position, &end_offset);
        if (r < 0)
                return r;
        *ret_end_offset = end_offset;
        return 0;
}

int segment_rebuild_indexes(struct segment *s, int64_t *ret_end_offset)
{
        int64_t end_offset = s->base_offset;
        int r = segment_reset_indexes(s), bad = 0;

        if (r == 0)
                r = note_from(s, 0, &end_offset);
        if (r == -EBADMSG || r == -ENODATA) {
                bad = r;
                r = 0;
        }
        if (r == 0)
                r = segment_write_indexes(s);
        if (r < 0)
                return r;
        *ret_end_offset = end_offset;
        return bad;
}

/* After a kill one index may have been written further than the other, and a gap has entries only in the
 * offset index: the time index says nothing of what follows the batch of its last entry. */
static void begin_at_time_entry(struct segment *s, int64_t *position)
{
        struct batch_meta b;

        if (s->max_timestamp < 0)
                *position = 0;
        else if (segment_locate(s, s->max_timestamp_last_offset, &b) == 0)
                *position = MIN(*position, b.position);
}

/* After a cut: the largest timestamp is what the time index says, or one of the batches behind its last
 * entry. */
static int reload_maxima(struct segment *s)
{
        int64_t end_offset = s->base_offset, position = 0, indexed;
        int r = load_index_tails(s, &position, &indexed);

        if (r == 0)
                r = read_first_timestamp(s);
        if (r == 0 && atomic_load(&log_of_segment(s)->has_gaps))
                begin_at_time_entry(s, &position);
        if (r == 0)
                r = note_from(s, position, &end_offset);
        return r == -EBADMSG || r == -ENODATA ? segment_rebuild_indexes(s, &end_offset) : r;
}

/* Drop the entries of @offset and behind. */
static int truncate_indexes(struct segment *s, int64_t offset)
{
        int32_t relative = (int32_t)MIN(offset - s->base_offset, INT32_MAX);
        char path[PATH_MAX];
        int r;

        pthread_mutex_lock(&s->lock);
        segment_forget_hints(s);
        /* Not known until reload_maxima(): a flush in between would enter a time that was cut. */
        s->max_timestamp = s->max_timestamp_last_offset = -1;
        r = segment_own_path(s, SEGMENT_SUFFIX_INDEX, path);
        if (r == 0)
                r = sparse_index_truncate(&s->offsets, path, relative);
        if (r == 0)
                r = segment_own_path(s, SEGMENT_SUFFIX_TIMEINDEX, path);
        if (r == 0)
                r = sparse_index_truncate(&s->times, path, relative);
        pthread_mutex_unlock(&s->lock);
        return r;
}

static int check_indexes(struct segment *s)
{
        char path[PATH_MAX];
        int r;

        pthread_mutex_lock(&s->lock);
        r = segment_own_path(s, SEGMENT_SUFFIX_INDEX, path);
        if (r == 0)
                r = sparse_index_check(&s->offsets, path);
        if (r == 0)
                r = segment_own_path(s, SEGMENT_SUFFIX_TIMEINDEX, path);
        if (r == 0)
                r = sparse_index_check(&s->times, path);
        pthread_mutex_unlock(&s->lock);
        return r;
}

int segment_keep_indexes(struct segment *s, int64_t position, int64_t offset)
{
        int64_t size = s->size, end_offset = s->base_offset, from, indexed;
        int r = check_indexes(s);

        if (r == 0)
                r = truncate_indexes(s, offset);
        if (r == 0)
                r = load_index_tails(s, &from, &indexed);
        if (r == 0)
                r = read_first_timestamp(s);
        if (r < 0)
                return r == -ENOENT ? -EBADMSG : r;
        int64_t last_entry = from;

        begin_at_time_entry(s, &from);
        s->size = position; /* for the walk over the headers between the last entry and there */
        r = note_from(s, from, &end_offset);
        if (r < 0 && segment_has_corrupt_header(s)) {
                end_offset = s->base_offset;
                r = note_from(s, last_entry, &end_offset);
        }
        s->size = size;
        return r == 0 && end_offset != offset ? -EBADMSG : r;
}

/* Lent bytes may still wait in a socket: sendfile() queues the file's own pages, and truncate() zeroes what
 * is behind the cut in the page that it cuts. A direct write has the cache forget that page first; it writes
 * what stands there already, so that a kill at any moment takes nothing away. Where the file system has no
 * direct writes, or that page is being sent at this very moment, consumers get the zeros: no batch. In memory
 * the log has exchanged the file before (log_truncate.c). */
static int leave_page(const char *path, int64_t position)
{
        _Alignas(DIRECT_BLOCK) uint8_t block[DIRECT_BLOCK] = {0};
        int64_t at = position / DIRECT_BLOCK * DIRECT_BLOCK;
        cleanup_with(closep) int fd = file_cache_open(path, O_RDWR | O_DIRECT);

        if (fd < 0 || pread(fd, block, sizeof(block), at) < position - at)
                return 0;
        return pwrite(fd, block, sizeof(block), at) < 0 && errno == EIO ? -EIO : 0;
}

static int cut_file(const struct segment *s, const char *path, int64_t position)
{
        int r = 0;

        if (s->size == position) /* an empty one may have no file */
                return 0;
        if (position > 0 && position < atomic_load(&s->lent_end))
                r = leave_page(path, position);
        return r == 0 && truncate(path, (off_t)position) < 0 ? -errno : r;
}

int segment_truncate(struct segment *s, int64_t position, int64_t offset)
{
        char path[PATH_MAX];
        int64_t end_offset;
        int r = segment_own_path(s, SEGMENT_SUFFIX_LOG, path);

        if (r == 0)
                r = cut_file(s, path, position);
        if (r < 0)
                return r;
        s->size = position;
        atomic_store(&s->sealed_max_timestamp, SEGMENT_UNKNOWN);
        r = txn_index_truncate(s, offset);
        if (r < 0)
                return r;
        if (position == 0)
                return segment_reset_indexes(s); /* KAFKA-6492: an emptied segment has empty indexes */
        r = truncate_indexes(s, offset);
        r = r < 0 ? segment_rebuild_indexes(s, &end_offset) : reload_maxima(s);
        /* The cut has succeeded. Damage before it can be repaired, but only while the log stays online. */
        if (r == -EBADMSG || r == -ENODATA) {
                log_note_read_error(s, s->base_offset, r);
                return 0;
        }
        return r == -ENOSPC ? 0 : r; /* they are in memory, and written when there is room */
}

static int sync_path(const char *path)
{
        cleanup_with(closep) int fd = file_cache_open(path, O_RDONLY);

        if (fd < 0)
                return fd;
        return file_sync(fd);
}

int segment_sync_indexes(struct segment *s)
{
        char path[PATH_MAX];

        for (size_t i = 1; i <= N_SPARSE_INDEXES; i++) {
                int r = segment_own_path(s, SUFFIXES[i], path);

                if (r == 0)
                        r = sync_path(path);
                if (r < 0 && r != -ENOENT) /* few bytes: no index file */
                        return r;
        }
        return 0;
}

static int rename_locked(struct segment *s, const char *suffix)
{
        char from[PATH_MAX], to[PATH_MAX];

        for (size_t i = ARRAY_SIZE(SUFFIXES); i-- > 0;) {
                int r = segment_own_path(s, SUFFIXES[i], from);

                if (r == 0)
                        r = segment_path(s->dir, s->base_offset, SUFFIXES[i], to);
                if (r == 0 && strlen(to) + strlen(suffix) >= sizeof(to))
                        r = -ENAMETOOLONG;
                if (r < 0)
                        return r;
                memcpy(to + strlen(to), suffix, strlen(suffix) + 1);
                if (rename(from, to) < 0 && errno != ENOENT) /* few bytes: no index file */
                        return -errno;
        }
        atomic_store(&s->suffix, suffix);
        return 0;
}

int segment_rename(struct segment *s, const char *suffix)
{
        int r;

        pthread_mutex_lock(&s->lock); /* a flush may be writing the indexes, by their names */
        r = rename_locked(s, suffix);
        pthread_mutex_unlock(&s->lock);
        return r;
}

/* Were they its own until now? */
static bool take_names(struct segment *s)
{
        bool had;

        pthread_mutex_lock(&s->lock);
        had = !s->nameless;
        s->nameless = true;
        pthread_mutex_unlock(&s->lock);
        return had;
}

void segment_leave_names(struct segment *s)
{
        (void)take_names(s); /* whoever had them before */
}

void segment_unlink(struct segment *s)
{
        char path[PATH_MAX];

        if (!take_names(s))
                return;
        for (size_t i = 0; i < ARRAY_SIZE(SUFFIXES); i++)
                if (segment_own_path(s, SUFFIXES[i], path) == 0)
                        (void)unlink(path); /* what stays is found and removed at the next start */
}
