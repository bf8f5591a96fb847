/* Distinguishes offset gaps that Apache Kafka's compaction left between segments from lost data.
 *
 * Stepdown never leaves such a gap, so recovery truncates at one. Kafka's cleaner drops the last batches of a
 * segment, and its follower names a new segment after the next batch that it receives. A gap is accepted only
 * with evidence of one of the two, and only if no index shows that the missing offsets were stored.
 *
 * The cleaner checkpoint outlives recovery. The other evidence does not, so those gaps are closed with an
 * empty batch: a second crash must not turn them into lost data.
 *
 * Once Stepdown's cleaner has found no such gap in a log, it leaves a mark. After a crash, any gap in a log
 * with that mark is lost data. Kafka ignores the mark, so it is removed when Kafka turns out to have run. */
#include "log/log_damage_internal.h"

#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdckdint.h>
#include <string.h>
#include <sys/stat.h>

#include "log/file_cache.h"
#include "wire/record_batch.h"

/* Kafka preallocates 10 MiB for the active segment's index and trims it at a clean shutdown. */
#define PREALLOCATED_MIN_BYTES (INT64_C(4) << 20)

#define CONTIGUOUS_MARK "no-segment-gaps"

struct index_tail {
        int64_t file_bytes;
        int64_t offset; /* of the last entry; -1: the file is missing, empty or ends with zeros */
};

struct extent {
        int64_t end_offset;
        int32_t last_epoch;
        bool compacted; /* offsets are missing inside the segment */
};

static bool has_file(const struct partition_log *l, int64_t base_offset, const char *suffix)
{
        char path[PATH_MAX];

        return segment_path(l->dir, base_offset, suffix, path) == 0 && access(path, F_OK) == 0;
}

static int read_index_tail(const struct partition_log *l, const struct segment *s, bool by_time,
                           struct index_tail *ret)
{
        const off_t entry_bytes = by_time ? 12 : 8;
        cleanup_with(closep) int fd = -1;
        uint32_t entry[3] = {0};
        char path[PATH_MAX];
        struct stat st = {0};
        off_t entries;
        int r = segment_path(l->dir, s->base_offset,
                             by_time ? SEGMENT_SUFFIX_TIMEINDEX : SEGMENT_SUFFIX_INDEX, path);

        if (r < 0)
                return r;
        fd = file_cache_open(path, O_RDONLY);
        if (fd < 0 && fd != -ENOENT)
                return fd;
        if (fd >= 0 && fstat(fd, &st) < 0)
                return -errno;
        entries = st.st_size / entry_bytes;
        if (entries > 0 && pread(fd, entry, (size_t)entry_bytes, (entries - 1) * entry_bytes) < 0)
                return -errno;
        ret->file_bytes = st.st_size;
        if (!(entry[0] | entry[1] | entry[2]) ||
            ckd_add(&ret->offset, s->base_offset, be32toh(entry[by_time ? 2 : 0])))
                ret->offset = -1;
        return 0;
}

static int read_extent(struct segment *s, struct extent *ret)
{
        struct extent e = {.end_offset = s->base_offset, .last_epoch = -1};
        uint8_t window[SEGMENT_WINDOW];
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, 0, window, sizeof(window));

        if (r < 0)
                return r;
        while ((r = batch_cursor_next(&w.cursor, &b)) > 0) {
                e.compacted |= b.n_records <= b.last_offset - e.end_offset;
                e.end_offset = b.last_offset + 1;
                e.last_epoch = b.leader_epoch;
        }
        segment_walk_done(&w);
        if (r == 0)
                *ret = e;
        return r;
}

/* -ENODATA: a time index has no segment, and its base offset lies in the gap. Kafka creates one per segment.
 */
static int check_orphans(const struct partition_log *l, int64_t after, int64_t next)
{
        DIR *dir = opendir(l->dir);
        const struct dirent *e;
        int r = 0;

        if (!dir)
                return -errno;
        while (r == 0 && (e = readdir(dir))) {
                char *suffix;
                int64_t base_offset = strtoll(e->d_name, &suffix, 10);

                if (base_offset > after && base_offset < next &&
                    strcmp(suffix, SEGMENT_SUFFIX_TIMEINDEX) == 0)
                        r = -ENODATA;
        }
        (void)closedir(dir);
        return r;
}

/* -ENODATA: an index covers offsets between @end_offset and @next, so the tail of @s or the next segment is
 * lost. */
static int check_indexes(const struct partition_log *l, const struct segment *s, int64_t end_offset,
                         int64_t next)
{
        struct index_tail offsets = {0}, times = {0};
        int r = read_index_tail(l, s, false, &offsets);

        if (r == 0)
                r = read_index_tail(l, s, true, &times);
        if (r < 0)
                return r;
        if (MAX(offsets.offset, times.offset) >= end_offset)
                return -ENODATA;
        return check_orphans(l, MAX(s->base_offset, end_offset - 1), next);
}

bool log_is_contiguous(const struct partition_log *l)
{
        char path[PATH_MAX];

        return log_path(l, CONTIGUOUS_MARK, path) == 0 && access(path, F_OK) == 0;
}

static void forget_contiguous(const struct partition_log *l)
{
        char path[PATH_MAX];

        if (log_path(l, CONTIGUOUS_MARK, path) == 0)
                (void)unlink(path);
}

void log_note_contiguous(struct partition_log *l)
{
        char path[PATH_MAX];
        bool contiguous = true;

        if (log_is_contiguous(l) || log_path(l, CONTIGUOUS_MARK, path) < 0)
                return;
        pthread_rwlock_rdlock(&l->content);
        for (int64_t next = atomic_load(&l->start_offset); contiguous && next < INT64_MAX;) {
                struct segment *s = log_segment_for(l, next, &next);
                struct batch_meta last;

                contiguous = next == INT64_MAX ||
                             (segment_locate(s, next - 1, &last) == 0 && last.last_offset == next - 1);
                segment_unref(s);
        }
        pthread_rwlock_unlock(&l->content);
        if (contiguous)
                log_create_empty_file(path);
}

int log_explain_gap(const struct partition_log *l, struct segment *s, int64_t next)
{
        struct extent e = {0};
        int r = read_extent(s, &e);

        if (r < 0)
                return r;
        if (next > atomic_load(&l->clean_offset) && !e.compacted)
                return -ENODATA;
        r = check_indexes(l, s, e.end_offset, next);
        if (r == 0)
                forget_contiguous(l);
        return r;
}

/* The batch takes only the gap's last offset: a follower whose log ends inside the gap can still append it.
 */
static int close_gap(const struct partition_log *l, struct segment *s, int64_t offset, int32_t epoch)
{
        cleanup_with(buf_donep) struct buf batch = {0};
        cleanup_with(closep) int fd = -1;
        char path[PATH_MAX];
        ssize_t n;
        int r = segment_path(l->dir, s->base_offset, SEGMENT_SUFFIX_LOG, path);

        for (size_t i = 0; i < l->epochs.n && l->epochs.entries[i].start_offset <= offset; i++)
                epoch = MAX(epoch, l->epochs.entries[i].epoch);
        if (r == 0)
                r = record_batch_append_empty(offset, 0, epoch, &batch);
        fd = r < 0 ? r : file_cache_open(path, O_WRONLY);
        if (fd < 0)
                return fd;
        n = pwrite(fd, batch.data, batch.len, s->size);
        if (n < 0)
                return -errno;
        if ((size_t)n < batch.len)
                return ftruncate(fd, s->size) < 0 ? -errno : -ENOSPC;
        s->size += n;
        return fdatasync(fd) < 0 ? -errno : 0;
}

/* Base offset of the last segment that an unfinished cleaner pass replaced; -1: none. A pass starts at the
 * first segment and writes its checkpoint only at the end. */
static int64_t last_replaced(const struct partition_log *l, size_t first, int64_t swapped)
{
        for (size_t i = l->segments.n - 1; i-- > first;)
                if (has_file(l, l->segments.items[i]->base_offset, SEGMENT_SUFFIX_LOG SEGMENT_SUFFIX_DELETED))
                        return MAX(swapped, l->segments.items[i]->base_offset);
        return swapped;
}

int log_accept_gaps(struct partition_log *l, int64_t recovery_point, int64_t swapped, int64_t *ret_offset)
{
        size_t first = segment_list_floor(&l->segments, recovery_point);
        int64_t replaced = last_replaced(l, first, swapped), accepted = 0;
        struct index_tail active = {0};
        int r = l->segments.n > 1 ? read_index_tail(l, log_active(l), false, &active) : 0;
        bool kafka_crashed = active.file_bytes >= PREALLOCATED_MIN_BYTES && active.offset < 0;

        if (kafka_crashed)
                forget_contiguous(l);
        for (size_t i = first; r == 0 && i + 1 < l->segments.n; i++) {
                struct segment *s = l->segments.items[i];
                int64_t next = l->segments.items[i + 1]->base_offset;
                bool checkpointed = next <= atomic_load(&l->clean_offset);
                bool cleaned = checkpointed || s->base_offset <= replaced;
                struct extent e = {0};

                if (!cleaned && !kafka_crashed)
                        break;
                r = read_extent(s, &e);
                if (r < 0 || e.end_offset >= next)
                        continue;
                if (!cleaned && !e.compacted)
                        break;
                if (s->base_offset != swapped) /* an interrupted swap may leave the old indexes behind */
                        r = check_indexes(l, s, e.end_offset, next);
                if (r == 0 && !checkpointed && next - 1 - s->base_offset <= INT32_MAX)
                        r = close_gap(l, s, next - 1, e.last_epoch);
                if (r == 0)
                        accepted = next;
        }
        if (r < 0 && r != -EBADMSG && r != -ENODATA) /* recovery finds the damage again and truncates there */
                return r;
        *ret_offset = accepted;
        return 0;
}
