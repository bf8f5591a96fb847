/* See segment.h for the rules, docs/internals/storage.md for the bytes. */
#include "log/segment.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "log/txn_index.h"
#include "wire/record_batch.h"

int segment_path(const char *dir, int64_t base_offset, const char *suffix, char out[4096])
{
        int n = snprintf(out, PATH_MAX, "%s/%020" PRId64 "%s", dir, base_offset, suffix);

        return n < 0 || n >= PATH_MAX ? -ENAMETOOLONG : 0;
}

int segment_own_path(const struct segment *s, const char *suffix, char out[4096])
{
        int n = snprintf(out, PATH_MAX, "%s/%020" PRId64 "%s%s", s->dir, s->base_offset, suffix,
                         atomic_load(&s->suffix));

        return n < 0 || n >= PATH_MAX ? -ENAMETOOLONG : 0;
}

/* --- the file --- */

/* Retention may have renamed it meanwhile. */
int segment_file_get(struct segment *s, int flags)
{
        const char *suffix = atomic_load(&s->suffix);
        int fd = cached_file_get(&s->file), r;
        char path[PATH_MAX];

        if (fd >= 0)
                return fd;
        r = segment_require_file(s, SEGMENT_FILE_LOG);
        if (r == 0)
                r = segment_own_path(s, SEGMENT_SUFFIX_LOG, path);
        if (r == 0)
                r = cached_file_open(&s->file, path, flags);
        if (r != -ENOENT || suffix[0] != '\0')
                return r;
        r = segment_path(s->dir, s->base_offset, SEGMENT_SUFFIX_LOG SEGMENT_SUFFIX_DELETED, path);
        return r < 0 ? r : cached_file_open(&s->file, path, 0);
}

static void file_put(struct segment *s)
{
        cached_file_put(&s->file);
}

/* --- life --- */

int segment_new(const char *dir, const atomic_bool *gone, int64_t base_offset, int64_t size,
                int64_t index_interval_bytes, struct segment **ret)
{
        struct segment *s = calloc(1, sizeof(*s));

        if (!s)
                return -ENOMEM;
        atomic_init(&s->refs, 1);
        atomic_init(&s->size, size);
        atomic_init(&s->sealed_max_timestamp, SEGMENT_UNKNOWN);
        s->dir = dir;
        atomic_init(&s->suffix, "");
        s->base_offset = base_offset;
        s->created_ms = clock_real_ms();
        s->index_interval_bytes = index_interval_bytes;
        s->first_timestamp = s->max_timestamp = s->max_timestamp_last_offset = -1;
        s->newest_position = s->newest_base_offset = -1;
        for (int file = 0; size == 0 && file < N_SEGMENT_FILES; file++)
                atomic_init(&s->warmth.seen_ms[file], clock_mono_ms());
        cached_file_init(&s->file, gone);
        (void)pthread_mutex_init(&s->lock, NULL); /* cannot fail with default attributes */
        sparse_index_init(&s->offsets, OFFSET_INDEX_ENTRY);
        sparse_index_init(&s->times, TIME_INDEX_ENTRY);
        *ret = s;
        return 0;
}

struct segment *segment_ref(struct segment *s)
{
        atomic_fetch_add(&s->refs, 1);
        return s;
}

struct segment *segment_unref(struct segment *s)
{
        if (!s || atomic_fetch_sub(&s->refs, 1) > 1)
                return NULL;
        cached_file_done(&s->file);
        sparse_index_done(&s->offsets);
        sparse_index_done(&s->times);
        (void)pthread_mutex_destroy(&s->lock);
        free(s->txns.crcs);
        free(s);
        return NULL;
}

int segment_create(const char *dir, const atomic_bool *gone, int64_t base_offset,
                   int64_t index_interval_bytes, struct segment **ret)
{
        cleanup_with(segment_unrefp) struct segment *s = NULL;
        off_t end;
        int r, fd;

        r = segment_new(dir, gone, base_offset, 0, index_interval_bytes, &s);
        if (r < 0)
                return r;
        fd = segment_file_get(s, O_CREAT);
        if (fd < 0)
                return fd;
        end = lseek(fd, 0, SEEK_END);
        file_put(s);
        if (end != 0)
                return end < 0 ? -errno : -EEXIST;
        r = segment_reset_indexes(s); /* left over from a segment of this name that was cut off */
        if (r == 0)
                r = txn_index_remove(s);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(s);
        return 0;
}

int segment_create_beside(const struct segment *s, const char *suffix, struct segment **ret)
{
        cleanup_with(segment_unrefp) struct segment *new = NULL;
        int r, fd;

        r = segment_new(s->dir, s->file.gone, s->base_offset, 0, s->index_interval_bytes, &new);
        if (r < 0)
                return r;
        atomic_store(&new->suffix, suffix);
        fd = segment_file_get(new, O_CREAT | O_TRUNC);
        if (fd < 0)
                return fd;
        file_put(new);
        r = segment_reset_indexes(new);
        if (r == 0)
                r = txn_index_remove(new);
        if (r == 0)
                *ret = TAKE_PTR(new);
        return r;
}

/* --- indexes --- */

struct index_paths {
        char offsets[PATH_MAX], times[PATH_MAX];
};

static int index_paths(const struct segment *s, struct index_paths *ret)
{
        int r = segment_own_path(s, SEGMENT_SUFFIX_INDEX, ret->offsets);

        return r < 0 ? r : segment_own_path(s, SEGMENT_SUFFIX_TIMEINDEX, ret->times);
}

static void note_time_locked(struct segment *s, const struct index_paths *p)
{
        if (s->max_timestamp >= 0)
                time_index_append(&s->times, p->times, s->max_timestamp,
                                  (int32_t)(s->max_timestamp_last_offset - s->base_offset));
}

/* One large batch has no entry in the offset index. Its file is there all the same: without it the next start
 * would take the index for lost, and kafka-dump-log could not read the time index. */
static int make_empty_index(const struct segment *s, const char *path)
{
        int fd;

        if (s->offsets.n > 0 || s->size == 0)
                return 0;
        fd = file_cache_open(path, O_WRONLY | O_CREAT);
        if (fd < 0)
                return fd;
        (void)close(fd); /* nothing was written */
        return 0;
}

/* After a bit flip in a batch or in the time index, the largest timestamp may lie before the last entry. The
 * index would then reject it forever, and the segment could be neither rolled nor repaired. */
static int drop_contradicted_times(struct segment *s, const char *path)
{
        int32_t offset, largest_at = (int32_t)(s->max_timestamp_last_offset - s->base_offset);
        int64_t last;
        int r = time_index_last(&s->times, path, &last, &offset);

        /* A file that was cut or zeroed accepts no entry either. The largest timestamp alone is a valid
         * index. */
        if ((r == -EBADMSG || r == -ENODATA) && s->max_timestamp >= 0)
                return sparse_index_reset(&s->times, path);
        if (r < 0 || last >= s->max_timestamp || offset < largest_at)
                return 0;
        return sparse_index_truncate(&s->times, path, largest_at);
}

static int write_indexes_locked(struct segment *s)
{
        struct index_paths p;
        int64_t last;
        int32_t offset;
        int r = index_paths(s, &p);

        /* A log that was deleted may still be flushed, and another one have its name. */
        if (r < 0 || s->nameless || atomic_load(s->file.gone))
                return r;
        r = drop_contradicted_times(s, p.times);
        if (r < 0)
                return r;
        note_time_locked(s, &p);
        r = sparse_index_write(&s->offsets, p.offsets);
        if (r == 0)
                r = make_empty_index(s, p.offsets);
        if (r == 0)
                r = sparse_index_write(&s->times, p.times);
        if (r < 0 || s->max_timestamp < 0)
                return r;
        /* Retention trusts this entry: without it the segment would look older than it is. */
        r = time_index_last(&s->times, p.times, &last, &offset);
        return r == -ENOENT || (r == 0 && last < s->max_timestamp) ? -ENOSPC : r;
}

int segment_write_indexes(struct segment *s)
{
        int r;

        pthread_mutex_lock(&s->lock);
        r = write_indexes_locked(s);
        pthread_mutex_unlock(&s->lock);
        return r == -EDQUOT || r == -EFBIG ? -ENOSPC : r;
}

int segment_seal(struct segment *s)
{
        int r;

        pthread_mutex_lock(&s->lock);
        r = write_indexes_locked(s);
        if (r == 0) {
                sparse_index_done(&s->offsets); /* found in the files from now on */
                sparse_index_done(&s->times);
        }
        pthread_mutex_unlock(&s->lock);
        return r;
}

int segment_reset_indexes(struct segment *s)
{
        struct index_paths p;
        int r = index_paths(s, &p);

        if (r < 0)
                return r;
        atomic_store(&s->sealed_max_timestamp, SEGMENT_UNKNOWN);
        pthread_mutex_lock(&s->lock);
        s->bytes_since_index = 0;
        s->first_timestamp = s->max_timestamp = s->max_timestamp_last_offset = -1;
        s->newest_position = s->newest_base_offset = -1;
        segment_forget_hints(s);
        r = sparse_index_reset(&s->offsets, p.offsets);
        if (r == 0)
                r = sparse_index_reset(&s->times, p.times);
        pthread_mutex_unlock(&s->lock);
        return r;
}

static void note_maxima(struct segment *s, const struct batch_meta *b)
{
        if (b->position == 0)
                s->first_timestamp = b->max_timestamp;
        if (b->max_timestamp <= s->max_timestamp)
                return;
        s->max_timestamp = b->max_timestamp;
        s->max_timestamp_last_offset = b->last_offset;
}

static void note_in_indexes(struct segment *s, const struct batch_meta *b)
{
        bool needs_paths =
                !sparse_index_appends_in_memory(&s->offsets) || !sparse_index_appends_in_memory(&s->times);
        struct index_paths p;

        p.offsets[0] = p.times[0] = '\0';
        if (needs_paths && index_paths(s, &p) < 0)
                return; /* a hint less */
        offset_index_append(&s->offsets, p.offsets, (int32_t)(b->last_offset - s->base_offset),
                            (int32_t)b->position);
        note_time_locked(s, &p);
        s->bytes_since_index = 0;
}

static void note_offset(struct segment *s, int64_t last_offset, int64_t position)
{
        char path[PATH_MAX];

        path[0] = '\0';
        if (sparse_index_appends_in_memory(&s->offsets) ||
            segment_own_path(s, SEGMENT_SUFFIX_INDEX, path) == 0)
                offset_index_append(&s->offsets, path, (int32_t)(last_offset - s->base_offset),
                                    (int32_t)position);
}

/* See log/moved_batch.h. The time index gets no such entries, which would more than double their cost. */
static void note_gap(struct segment *s, const struct batch_meta *b)
{
        if (b->position > 0)
                note_offset(s, s->newest_last_offset, s->newest_position);
        note_offset(s, b->last_offset, b->position);
}

static bool follows_gap(const struct segment *s, const struct batch_meta *b)
{
        if (b->position == 0)
                return b->base_offset > s->base_offset;
        return s->newest_position >= 0 && b->base_offset > s->newest_last_offset + 1;
}

static void note_locked(struct segment *s, const struct batch_meta *b)
{
        if (follows_gap(s, b))
                note_gap(s, b);
        note_maxima(s, b);
        if (b->attributes & RECORD_ATTR_TRANSACTIONAL)
                atomic_store_explicit(&s->txns.transactional, true, memory_order_relaxed);
        if (s->bytes_since_index > s->index_interval_bytes)
                note_in_indexes(s, b);
        s->bytes_since_index += b->size;
        s->newest_position = b->position;
        s->newest_base_offset = b->base_offset;
        s->newest_last_offset = b->last_offset;
}

void segment_note_batch(struct segment *s, const struct batch_meta *b)
{
        pthread_mutex_lock(&s->lock);
        note_locked(s, b);
        pthread_mutex_unlock(&s->lock);
}

/* --- appending --- */

static int write_at_end(struct segment *s, const void *data, size_t len, int64_t end)
{
        int fd = segment_file_get(s, end == 0 ? O_CREAT : 0), r;

        if (fd < 0)
                return fd;
        r = fs_pwrite_full(fd, data, len, end);
        /* Part of it may stand in the file: cut it off, or the next append would leave a hole of garbage
         * between two batches (KAFKA-10778). */
        if (r < 0 && ftruncate(fd, (off_t)end) < 0)
                r = -EIO;
        cached_file_wrote(&s->file);
        file_put(s);
        return r == -EDQUOT || r == -EFBIG ? -ENOSPC : r;
}

int segment_append(struct segment *s, const void *data, size_t len, struct batch_meta *metas, size_t n)
{
        int64_t end = atomic_load_explicit(&s->size, memory_order_relaxed), at = end;
        int r = write_at_end(s, data, len, end);

        if (r < 0)
                return r;
        if (end == 0)
                s->created_ms = clock_real_ms();
        segment_note_fresh(s, end);
        pthread_mutex_lock(&s->lock);
        for (size_t i = 0; i < n; i++) {
                metas[i].position = at;
                note_locked(s, &metas[i]);
                at += metas[i].size;
        }
        /* Before the lock is free: who hears of the newest batch finds it. */
        atomic_store_explicit(&s->size, end + (int64_t)len, memory_order_release);
        pthread_mutex_unlock(&s->lock);
        return 0;
}

int segment_sync(struct segment *s)
{
        int fd = segment_file_get(s, 0), r;

        if (fd < 0)
                return fd;
        r = cached_file_sync(&s->file, fd);
        file_put(s);
        return r < 0 ? r : txn_index_sync(s);
}

/* --- looking up --- */

int segment_walk_init(struct segment_walk *w, struct segment *s, int64_t position, uint8_t *window,
                      size_t window_size)
{
        int64_t end = atomic_load_explicit(&s->size, memory_order_acquire);
        int fd = position < end ? segment_file_get(s, 0) : -1;

        if (position < end && fd < 0)
                return fd;
        w->segment = fd < 0 ? NULL : s;
        batch_cursor_init(&w->cursor, fd, position, end, window, window_size);
        w->cursor.segment = s;
        return 0;
}

void segment_walk_done(struct segment_walk *w)
{
        if (w->segment)
                file_put(w->segment);
        w->segment = NULL;
}

/* Walk from @position to the first batch that ends at @offset or later. -EBADMSG also when that walk began
 * behind it. */
static int locate_from(struct segment *s, int64_t position, int64_t offset, struct batch_meta *ret)
{
        uint8_t window[SEGMENT_WINDOW];
        struct segment_walk w;
        int64_t previous = s->base_offset - 1;
        int r = segment_walk_init(&w, s, position, window, sizeof(window));

        if (r < 0)
                return r;
        if (position > 0 && position >= w.cursor.end)
                r = -EBADMSG;
        while (r == 0) {
                struct batch_meta b;

                r = batch_cursor_next(&w.cursor, &b);
                if (r <= 0)
                        break;
                if (b.base_offset <= previous ||
                    (b.position == position && position > 0 && b.base_offset > offset)) {
                        r = -EBADMSG;
                        break;
                }
                previous = b.last_offset;
                r = b.last_offset >= offset;
                if (r > 0)
                        *ret = b;
        }
        segment_walk_done(&w);
        return r == 0 ? -ENXIO : MIN(r, 0);
}

bool segment_has_corrupt_header(struct segment *s)
{
        struct batch_meta b;
        int r = locate_from(s, 0, INT64_MAX, &b);

        return r == -EBADMSG || r == -ENODATA;
}

int segment_lock_offsets(struct segment *s, int64_t offset, int64_t position)
{
        int r;

        pthread_mutex_lock(&s->lock);
        if (offset_index_has_in_memory(&s->offsets, offset - s->base_offset, position))
                return 0;
        pthread_mutex_unlock(&s->lock);
        r = segment_require_file(s, SEGMENT_FILE_OFFSET_INDEX);
        pthread_mutex_lock(&s->lock);
        return r;
}

/* Where the indexes say to begin; 0 when they say nothing. *ret_last: the last offset of the batch there. */
static int64_t floor_batch(struct segment *s, int64_t offset, int64_t *ret_last)
{
        char path[PATH_MAX];
        struct offset_entry e = {0};
        int r = segment_lock_offsets(s, offset, INT64_MAX);

        if (s->newest_base_offset >= 0 && offset >= s->newest_base_offset) {
                e = (struct offset_entry){(int32_t)(s->newest_last_offset - s->base_offset),
                                          (int32_t)s->newest_position};
                r = 0;
        } else if (r == 0) {
                r = segment_own_path(s, SEGMENT_SUFFIX_INDEX, path)
                            ?: offset_index_floor(&s->offsets, path,
                                                  (int32_t)MIN(offset - s->base_offset, INT32_MAX), &e);
        }
        pthread_mutex_unlock(&s->lock);
        *ret_last = s->base_offset + e.offset;
        return r < 0 || e.position < 0 ? 0 : e.position;
}

static int64_t floor_position(struct segment *s, int64_t offset)
{
        return floor_batch(s, offset, &(int64_t){0});
}

static bool batch_ends_at(struct segment *s, int64_t position, int64_t last_offset)
{
        struct batch_meta b;

        return locate_from(s, position, last_offset, &b) == 0 && b.position == position &&
               b.last_offset == last_offset;
}

int segment_locate(struct segment *s, int64_t offset, struct batch_meta *ret)
{
        int64_t position = segment_known_position(s, offset), last;
        int r;

        if (position >= 0 && locate_from(s, position, offset, ret) == 0 && ret->position == position)
                return 0;
        position = floor_batch(s, MAX(offset, s->base_offset), &last);
        r = locate_from(s, position, offset, ret);

        /* A flipped bit may have lowered the batch at which the walk began, which then leaves a gap. Only a
         * walk that includes its predecessor sees the overlap. */
        if (position > 0 && (r == -ENXIO || (r == 0 && ret->base_offset > offset)) &&
            !batch_ends_at(s, position, last))
                r = -EBADMSG;
        /* The index is a hint only: what it points at may be no batch, or one behind @offset. */
        if (position > 0 && (r == -EBADMSG || r == -ENODATA))
                r = locate_from(s, 0, offset, ret);
        return r == -ENODATA ? -EBADMSG : r;
}

int64_t segment_indexed_after(struct segment *s, int64_t offset, int64_t position)
{
        char path[PATH_MAX];
        int32_t found = 0;
        int r = segment_own_path(s, SEGMENT_SUFFIX_INDEX, path);

        pthread_mutex_lock(&s->lock);
        if (r == 0)
                r = offset_index_after(&s->offsets, path, (int32_t)MIN(offset - s->base_offset, INT32_MAX),
                                       (int32_t)position, &found);
        pthread_mutex_unlock(&s->lock);
        return r == 0 && found > position ? found : 0;
}

static int walk_end(struct segment *s, int64_t from, int64_t position, int64_t *ret)
{
        uint8_t window[SEGMENT_WINDOW];
        int64_t end = s->base_offset;
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, from, window, sizeof(window));

        if (r < 0)
                return r;
        while (w.cursor.position < position && (r = batch_cursor_next(&w.cursor, &b)) > 0)
                end = b.last_offset + 1;
        if (r >= 0 && w.cursor.position != position)
                r = -EBADMSG;
        segment_walk_done(&w);
        if (r >= 0)
                *ret = end;
        return MIN(r, 0);
}

int segment_end_before(struct segment *s, int64_t position, int64_t offset, int64_t *ret)
{
        int64_t from = floor_position(s, MAX(offset - 1, s->base_offset));
        int r = from < position ? walk_end(s, from, position, ret) : -EBADMSG;

        if (r == -EBADMSG || r == -ENODATA) /* the index is a hint only */
                r = walk_end(s, 0, position, ret);
        return r;
}

int segment_read(struct segment *s, int64_t position, size_t n, struct buf *out)
{
        int r = segment_require_records(s, position, (int64_t)n), fd;

        if (r == 0)
                r = buf_reserve(out, n);
        if (r < 0)
                return r;
        fd = segment_file_get(s, 0);
        if (fd < 0)
                return fd;
        r = fs_pread_full(fd, out->data + out->len, n, position);
        file_put(s);
        if (r < 0)
                return r;
        out->len += n;
        return 0;
}

int segment_check_time_entry(struct segment *s, int64_t timestamp, int32_t offset, struct batch_meta *ret)
{
        struct batch_meta b;
        int r = offset < 0 ? -EBADMSG : segment_locate(s, s->base_offset + offset, &b);

        if (r == -ENXIO)
                return -EBADMSG;
        if (r < 0)
                return r;
        if (b.last_offset != s->base_offset + offset || b.max_timestamp != timestamp)
                return -EBADMSG;
        *ret = b;
        return 0;
}

int segment_floor_timestamp(struct segment *s, int64_t timestamp, int64_t *ret_position)
{
        struct batch_meta b;
        char path[PATH_MAX];
        int64_t found = -1;
        int32_t offset = -1;
        int r = segment_own_path(s, SEGMENT_SUFFIX_TIMEINDEX, path);

        if (r == 0)
                r = segment_require_file(s, SEGMENT_FILE_TIME_INDEX);
        if (r < 0)
                return r;
        *ret_position = 0;
        pthread_mutex_lock(&s->lock);
        /* Strictly smaller: of equal timestamps the first is wanted. */
        r = timestamp > 0 ? time_index_floor(&s->times, path, timestamp - 1, &found, &offset) : -ENOENT;
        pthread_mutex_unlock(&s->lock);
        if (r < 0)
                return 0; /* from the beginning */
        r = segment_check_time_entry(s, found, offset, &b);
        if (r == 0)
                *ret_position = b.position;
        return r == -EBADMSG ? 0 : r;
}

/* The larger of *max and those of the batches from @position on. */
static int scan_max_timestamp(struct segment *s, int64_t position, int64_t *max)
{
        uint8_t window[SEGMENT_WINDOW];
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, position, window, sizeof(window));

        if (r < 0)
                return r;
        while ((r = batch_cursor_next(&w.cursor, &b)) > 0)
                *max = MAX(*max, b.max_timestamp);
        segment_walk_done(&w);
        return r;
}

/* What the time index says, and where the batch begins that it says it of. */
static int indexed_max_timestamp(struct segment *s, int64_t *ret, int64_t *ret_position)
{
        struct batch_meta b;
        char path[PATH_MAX];
        int64_t timestamp;
        int32_t offset;
        int r = segment_own_path(s, SEGMENT_SUFFIX_TIMEINDEX, path);

        if (r == 0)
                r = segment_require_file(s, SEGMENT_FILE_TIME_INDEX);
        if (r < 0)
                return r;
        pthread_mutex_lock(&s->lock);
        r = time_index_last(&s->times, path, &timestamp, &offset);
        pthread_mutex_unlock(&s->lock);
        if (r == 0)
                r = segment_check_time_entry(s, timestamp, offset, &b);
        if (r < 0)
                return r;
        *ret = timestamp;
        *ret_position = b.position;
        return 0;
}

/* A time index that was cut between two entries looks whole, and retention would take the segment for older
 * than it is. The last batches tell, unless their timestamps go back; then they are no reason to keep it. */
static bool is_borne_out(struct segment *s, int64_t timestamp, int64_t position)
{
        int64_t newest = timestamp;

        return scan_max_timestamp(s, MAX(position, floor_position(s, INT64_MAX)), &newest) == 0 &&
               newest == timestamp;
}

int segment_read_max_timestamp(struct segment *s, int64_t *ret)
{
        int64_t newest = atomic_load(&s->sealed_max_timestamp), position;
        int r = 0;

        if (newest != SEGMENT_UNKNOWN) {
                *ret = newest;
                return 0;
        }
        r = indexed_max_timestamp(s, &newest, &position);
        atomic_store(&s->times_disputed, r == -EBADMSG);
        if (r < 0 || !is_borne_out(s, newest, position)) {
                newest = -1;
                r = scan_max_timestamp(s, 0, &newest);
        }
        if (r < 0)
                return r;
        atomic_store(&s->sealed_max_timestamp, newest);
        *ret = newest;
        return 0;
}
