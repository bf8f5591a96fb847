#include "log/txn_index.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "wire/cursor.h"

#define ENTRY_BYTES     34
#define ENTRIES_AT_ONCE 120

static void encode(const struct aborted_txn *t, uint8_t out[ENTRY_BYTES])
{
        store_be16(out, 0);
        store_be64(out + 2, (uint64_t)t->producer_id);
        store_be64(out + 10, (uint64_t)t->first_offset);
        store_be64(out + 18, (uint64_t)t->last_offset);
        store_be64(out + 26, (uint64_t)t->stable_offset);
}

/* An entry of zeros, which a power loss may leave, fails the order of its offsets. */
static int decode(const uint8_t in[ENTRY_BYTES], struct aborted_txn *ret)
{
        *ret = (struct aborted_txn){(int64_t)load_be64(in + 2), (int64_t)load_be64(in + 10),
                                    (int64_t)load_be64(in + 18), (int64_t)load_be64(in + 26)};
        return load_be16(in) == 0 && ret->first_offset >= 0 && ret->first_offset < ret->last_offset
                       ? 0
                       : -EBADMSG;
}

static int open_index(const struct segment *s, int flags)
{
        char path[PATH_MAX];
        int r = segment_own_path(s, SEGMENT_SUFFIX_TXNINDEX, path);

        return r < 0 ? r : file_cache_open(path, flags);
}

/* Reads up to ENTRIES_AT_ONCE of the entries [@at, @end). Returns how many, up to the first damaged one. */
static int read_entries(int fd, int64_t at, int64_t end, struct aborted_txn *ret)
{
        uint8_t bytes[ENTRIES_AT_ONCE * ENTRY_BYTES];
        size_t n = (size_t)MIN(end - at, (int64_t)ENTRIES_AT_ONCE), good = 0;
        int r = fs_pread_full(fd, bytes, n * ENTRY_BYTES, at * ENTRY_BYTES);

        if (r < 0)
                return r == -ENODATA ? -EBADMSG : r;
        while (good < n && decode(bytes + good * ENTRY_BYTES, &ret[good]) == 0)
                good++;
        return good > 0 ? (int)good : -EBADMSG;
}

static void set_entries(struct segment *s, int64_t n, int64_t last_offset)
{
        atomic_store(&s->txns.last_offset, last_offset);
        atomic_store(&s->txns.n, n);
}

/* The valid entries of markers below @offset, among the first @n. */
static int take_valid(struct segment *s, int fd, int64_t n, int64_t offset)
{
        struct aborted_txn entries[ENTRIES_AT_ONCE];
        int64_t valid = 0, last = s->base_offset - 1;
        int got = 0, i = 0;

        while (valid < n && i == got && (got = read_entries(fd, valid, n, entries)) > 0)
                for (i = 0; i < got && entries[i].last_offset > last && entries[i].last_offset < offset;
                     i++) {
                        last = entries[i].last_offset;
                        valid++;
                }
        if (got < 0 && got != -EBADMSG)
                return got;
        set_entries(s, valid, last);
        return 0;
}

static int stat_file(const struct segment *s, const char *suffix, struct stat *ret)
{
        char path[PATH_MAX];
        int r = segment_own_path(s, suffix, path);

        return r == 0 && stat(path, ret) < 0 ? -errno : r;
}

static bool is_older(const struct stat *a, const struct stat *b)
{
        return a->st_mtim.tv_sec != b->st_mtim.tv_sec ? a->st_mtim.tv_sec < b->st_mtim.tv_sec
                                                      : a->st_mtim.tv_nsec < b->st_mtim.tv_nsec;
}

int txn_index_load(struct segment *s)
{
        cleanup_with(closep) int fd = -1;
        struct stat index = {0}, log = {0};
        int r = stat_file(s, SEGMENT_SUFFIX_TXNINDEX, &index);

        if (r == 0)
                r = stat_file(s, SEGMENT_SUFFIX_LOG, &log);
        if (r == 0 && index.st_size > 0) {
                fd = open_index(s, O_RDONLY);
                r = fd < 0 ? fd : take_valid(s, fd, index.st_size / ENTRY_BYTES, INT64_MAX);
        }
        if (r < 0)
                return r;
        atomic_store(&s->txns.exists, true);
        if (s->txns.n * ENTRY_BYTES != index.st_size || is_older(&index, &log))
                return -ESTALE;
        s->txns.stamped_size = s->size;
        return 0;
}

int txn_index_write(struct segment *s, const struct aborted_txn *t)
{
        cleanup_with(closep) int fd = open_index(s, O_WRONLY | O_CREAT);
        uint8_t bytes[ENTRY_BYTES];
        int r;

        if (fd < 0)
                return fd;
        atomic_store(&s->txns.exists, true);
        encode(t, bytes);
        r = fs_pwrite_full(fd, bytes, sizeof(bytes), s->txns.n * ENTRY_BYTES);
        return r < 0 && ftruncate(fd, s->txns.n * ENTRY_BYTES) < 0 ? -EIO : r;
}

void txn_index_publish(struct segment *s, const struct aborted_txn *t)
{
        set_entries(s, s->txns.n + 1, t->last_offset);
}

int txn_index_truncate(struct segment *s, int64_t offset)
{
        cleanup_with(closep) int fd = open_index(s, O_RDWR);
        struct stat st;
        int r;

        s->txns.stamped_size = 0;
        atomic_store(&s->txns.n_synced, 0);
        if (fd < 0)
                return fd == -ENOENT ? 0 : fd;
        atomic_store(&s->txns.exists, true);
        r = fstat(fd, &st) < 0 ? -errno : take_valid(s, fd, st.st_size / ENTRY_BYTES, offset);
        if (r < 0 || s->txns.n * ENTRY_BYTES == st.st_size)
                return r;
        return ftruncate(fd, s->txns.n * ENTRY_BYTES) < 0 ? -errno : file_sync(fd);
}

int txn_index_remove(struct segment *s)
{
        char path[PATH_MAX];
        int r = segment_own_path(s, SEGMENT_SUFFIX_TXNINDEX, path);

        if (r == 0 && unlink(path) < 0 && errno != ENOENT)
                r = -errno;
        set_entries(s, 0, -1);
        atomic_store(&s->txns.n_synced, 0);
        atomic_store(&s->txns.exists, false);
        s->txns.stamped_size = 0;
        return r;
}

int txn_index_replace(struct segment *s, const struct aborted_txn *entries, size_t n)
{
        cleanup_with(freep) uint8_t *bytes = calloc(n, ENTRY_BYTES);
        char path[PATH_MAX];
        int r = bytes ? segment_own_path(s, SEGMENT_SUFFIX_TXNINDEX, path) : -ENOMEM;

        for (size_t i = 0; r == 0 && i < n; i++)
                encode(&entries[i], bytes + i * ENTRY_BYTES);
        if (r == 0)
                r = fs_write_atomic(path, bytes, n * ENTRY_BYTES);
        if (r < 0)
                return r;
        atomic_store(&s->txns.exists, true);
        set_entries(s, (int64_t)n, entries[n - 1].last_offset);
        return 0;
}

/* A small segment without transactions needs no file: one read at the next start confirms that. */
static int open_if_needed(struct segment *s)
{
        int fd = -ENOENT;

        pthread_mutex_lock(&s->lock);
        if (!s->nameless && !atomic_load(s->file.gone) &&
            (s->txns.exists || s->txns.transactional || s->size > SEGMENT_WINDOW))
                fd = open_index(s, O_WRONLY | O_CREAT);
        pthread_mutex_unlock(&s->lock);
        if (fd >= 0)
                atomic_store(&s->txns.exists, true);
        return fd;
}

void txn_index_stamp(struct segment *s)
{
        cleanup_with(closep) int fd = s->txns.stamped_size == s->size ? -1 : open_if_needed(s);

        if (fd >= 0 && futimens(fd, NULL) == 0)
                s->txns.stamped_size = s->size;
}

int txn_index_sync(struct segment *s)
{
        cleanup_with(closep) int fd = -1;
        int64_t n = s->txns.n;
        int r;

        if (n == s->txns.n_synced && s->txns.exists)
                return 0;
        fd = open_if_needed(s);
        if (n == s->txns.n_synced) /* a missing empty index only costs a scan */
                return 0;
        r = fd < 0 ? fd : file_sync(fd);
        if (r == 0)
                atomic_store(&s->txns.n_synced, n);
        return r;
}

/* The first of @n entries whose marker is at or above @offset. */
static int64_t lower_bound(int fd, int64_t n, int64_t offset)
{
        int64_t low = 0;

        while (low < n) {
                int64_t middle = low + (n - low) / 2;
                struct aborted_txn t;
                int r = read_entries(fd, middle, middle + 1, &t);

                if (r < 0)
                        return r;
                if (t.last_offset < offset)
                        low = middle + 1;
                else
                        n = middle;
        }
        return low;
}

int txn_index_read(struct segment *s, int64_t from, int64_t to, struct buf *out)
{
        struct aborted_txn entries[ENTRIES_AT_ONCE];
        cleanup_with(closep) int fd = -1;
        int64_t n, at;

        pthread_mutex_lock(&s->lock); /* retention may be renaming it */
        n = s->txns.last_offset >= from ? s->txns.n : 0;
        if (n > 0)
                fd = open_index(s, O_RDONLY);
        pthread_mutex_unlock(&s->lock);
        if (n == 0)
                return 0;
        at = fd < 0 ? fd : lower_bound(fd, n, from);
        while (at >= 0 && at < n) {
                int got = read_entries(fd, at, n, entries);

                for (int i = 0; i < got; i++) {
                        if (entries[i].first_offset < to &&
                            buf_append(out, &entries[i], sizeof(*entries)) < 0)
                                return -ENOMEM;
                        if (entries[i].stable_offset >= to)
                                return 1;
                }
                at = got < 0 ? got : at + got;
        }
        return (int)MIN(at, INT64_C(0));
}
