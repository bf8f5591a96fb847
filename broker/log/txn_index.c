#include "log/txn_index.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "log/checked_file.h"
#include "log/log_damage_internal.h"
#include "wire/crc32c.h"
#include "wire/cursor.h"

#define ENTRY_BYTES   34
#define BLOCK_ENTRIES 120

enum { SUM_ENTRIES, SUM_CRC, N_SUM_VALUES };

struct reader { /* of the entries that were published when it was opened */
        struct segment *s;
        int fd;
        int64_t n;
        uint32_t crc;  /* of all @n */
        int64_t block; /* the verified one in @bytes; -1: none */
        uint8_t bytes[BLOCK_ENTRIES * ENTRY_BYTES];
};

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

/* --- checksums --- */

/* Of the first @n entries, which are all or whole blocks. */
static uint32_t crc_of(const struct segment *s, int64_t n)
{
        return n > 0 ? s->txns.crcs[(n - 1) / BLOCK_ENTRIES] : 0;
}

static int reserve_crcs(struct segment *s, int64_t n_entries)
{
        uint32_t *grown;

        pthread_mutex_lock(&s->lock);
        grown = realloc(s->txns.crcs,
                        (size_t)(MAX(n_entries, s->txns.n + 1) / BLOCK_ENTRIES + 1) * sizeof(*grown));
        if (grown)
                s->txns.crcs = grown;
        pthread_mutex_unlock(&s->lock);
        return grown ? 0 : -ENOMEM;
}

void txn_index_publish(struct segment *s, const struct aborted_txn *t)
{
        uint8_t bytes[ENTRY_BYTES];
        int64_t n = s->txns.n;

        encode(t, bytes);
        pthread_mutex_lock(&s->lock);
        s->txns.crcs[n / BLOCK_ENTRIES] = crc32c(crc_of(s, n), bytes, sizeof(bytes));
        atomic_store(&s->txns.last_offset, t->last_offset);
        atomic_store(&s->txns.n, n + 1);
        pthread_mutex_unlock(&s->lock);
}

static void keep_entries(struct segment *s, int64_t n, int64_t last_offset, uint32_t crc)
{
        pthread_mutex_lock(&s->lock);
        if (n > 0)
                s->txns.crcs[(n - 1) / BLOCK_ENTRIES] = crc;
        s->txns.n_summed = -1;
        atomic_store(&s->txns.last_offset, last_offset);
        atomic_store(&s->txns.n, n);
        pthread_mutex_unlock(&s->lock);
}

static int write_sum_locked(struct segment *s)
{
        const int64_t sum[N_SUM_VALUES] = {[SUM_ENTRIES] = s->txns.n, [SUM_CRC] = crc_of(s, s->txns.n)};
        char path[PATH_MAX];
        int r = segment_own_path(s, SEGMENT_SUFFIX_TXNSUM, path);

        if (r < 0)
                return r;
        if (sum[SUM_ENTRIES] > 0)
                return checked_file_write(path, sum, N_SUM_VALUES);
        return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
}

/* A failure costs a rebuild at the next start. */
static void write_sum(struct segment *s)
{
        pthread_mutex_lock(&s->lock);
        if (s->txns.n_summed != s->txns.n && !s->nameless && !atomic_load(s->file.gone) &&
            write_sum_locked(s) == 0)
                s->txns.n_summed = s->txns.n;
        pthread_mutex_unlock(&s->lock);
}

static void sync_sum(struct segment *s)
{
        char path[PATH_MAX];

        write_sum(s);
        if (segment_own_path(s, SEGMENT_SUFFIX_TXNSUM, path) == 0)
                (void)!checked_file_sync(path); /* as above */
}

/* --- reading --- */

static void reader_donep(struct reader *rd)
{
        closep(&rd->fd);
}

static int reader_open(struct reader *rd, struct segment *s)
{
        int r = s->txns.n > 0 ? segment_require_file(s, SEGMENT_FILE_TXN_INDEX) : 0;

        if (r < 0)
                return r;
        rd->s = s;
        rd->block = -1;
        pthread_mutex_lock(&s->lock); /* retention may be renaming it */
        rd->n = s->txns.n;
        rd->crc = crc_of(s, rd->n);
        rd->fd = rd->n > 0 ? open_index(s, O_RDONLY) : -1;
        pthread_mutex_unlock(&s->lock);
        return rd->n > 0 ? MIN(rd->fd, 0) : 0;
}

static int read_block(struct reader *rd, int64_t block)
{
        int64_t first = block * BLOCK_ENTRIES, end = MIN(first + BLOCK_ENTRIES, rd->n);
        size_t len = (size_t)(end - first) * ENTRY_BYTES;
        uint32_t before, after;
        int r = fs_pread_full(rd->fd, rd->bytes, len, first * ENTRY_BYTES);

        if (r < 0)
                return r == -ENODATA ? -EBADMSG : r;
        pthread_mutex_lock(&rd->s->lock);
        before = crc_of(rd->s, first);
        after = end == rd->n ? rd->crc : crc_of(rd->s, end);
        pthread_mutex_unlock(&rd->s->lock);
        if (crc32c(before, rd->bytes, len) != after)
                return -EBADMSG;
        rd->block = block;
        return 0;
}

static int read_entry(struct reader *rd, int64_t at, struct aborted_txn *ret)
{
        int r = rd->block == at / BLOCK_ENTRIES ? 0 : read_block(rd, at / BLOCK_ENTRIES);

        return r < 0 ? r : decode(rd->bytes + at % BLOCK_ENTRIES * ENTRY_BYTES, ret);
}

/* Opens @rd. Returns the number of the first entry whose marker is at or above @offset, or -errno. */
static int64_t open_at(struct reader *rd, struct segment *s, int64_t offset)
{
        int r = reader_open(rd, s);
        int64_t low = 0, high = rd->n;

        while (r == 0 && low < high) {
                int64_t middle = low + (high - low) / 2;
                struct aborted_txn t = {0};

                r = read_entry(rd, middle, &t);
                if (t.last_offset < offset)
                        low = middle + 1;
                else
                        high = middle;
        }
        return r < 0 ? r : low;
}

int txn_index_read(struct segment *s, int64_t from, int64_t to, struct buf *out)
{
        cleanup_with(reader_donep) struct reader rd = {.fd = -1};
        int64_t at = s->txns.last_offset >= from ? open_at(&rd, s, from) : 0;

        if (at < 0)
                return (int)at;
        for (; at < rd.n; at++) {
                struct aborted_txn t;
                int r = read_entry(&rd, at, &t);

                if (r < 0)
                        return r;
                if (t.first_offset < to && buf_append(out, &t, sizeof(t)) < 0)
                        return -ENOMEM;
                if (t.stable_offset >= to)
                        return 1;
        }
        return 0;
}

int txn_index_verify(struct segment *s)
{
        cleanup_with(reader_donep) struct reader rd = {.fd = -1};
        int r = reader_open(&rd, s);

        for (int64_t block = 0; r == 0 && block * BLOCK_ENTRIES < rd.n; block++)
                r = read_block(&rd, block);
        return r;
}

/* --- loading --- */

/* Publishes the file's next entries until there are @n, or one is invalid or not below @end_offset. */
static int take_entries(struct segment *s, int64_t n, int64_t end_offset)
{
        cleanup_with(closep) int fd = -1;
        uint8_t bytes[BLOCK_ENTRIES * ENTRY_BYTES];
        int r;

        if (s->txns.n >= n)
                return 0;
        fd = open_index(s, O_RDONLY);
        r = fd < 0 ? fd : reserve_crcs(s, n);
        while (r == 0 && s->txns.n < n) {
                size_t count = (size_t)MIN(n - s->txns.n, (int64_t)BLOCK_ENTRIES);

                r = fs_pread_full(fd, bytes, count * ENTRY_BYTES, s->txns.n * ENTRY_BYTES);
                for (size_t i = 0; r == 0 && i < count; i++) {
                        int64_t previous = s->txns.n > 0 ? s->txns.last_offset : s->base_offset - 1;
                        struct aborted_txn t;

                        if (decode(bytes + i * ENTRY_BYTES, &t) < 0 || t.last_offset <= previous ||
                            t.last_offset >= end_offset)
                                return 0;
                        txn_index_publish(s, &t);
                }
        }
        return r;
}

static int load_entries(struct segment *s, int64_t n_stored, int64_t recovery_point)
{
        int64_t sum[N_SUM_VALUES] = {0};
        char path[PATH_MAX];
        int r = segment_own_path(s, SEGMENT_SUFFIX_TXNSUM, path);

        if (r == 0)
                r = checked_file_read(path, N_SUM_VALUES, sum);
        if (r == 0 || r == -ENOENT)
                r = take_entries(s, MIN(sum[SUM_ENTRIES], n_stored), INT64_MAX);
        if (r == 0) /* any that this adds lack a checksum */
                r = take_entries(s, n_stored, recovery_point);
        if (r < 0)
                return r;
        s->txns.n_summed = sum[SUM_ENTRIES];
        return s->txns.n == sum[SUM_ENTRIES] && crc_of(s, s->txns.n) == sum[SUM_CRC] ? 0 : -EBADMSG;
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

int txn_index_load(struct segment *s, int64_t recovery_point)
{
        struct stat index = {0}, log = {0};
        int r = stat_file(s, SEGMENT_SUFFIX_TXNINDEX, &index);

        if (r == 0)
                r = stat_file(s, SEGMENT_SUFFIX_LOG, &log);
        if (r == 0)
                r = load_entries(s, index.st_size / ENTRY_BYTES, recovery_point);
        if (r < 0)
                return r;
        atomic_store(&s->txns.exists, true);
        if (s->txns.n * ENTRY_BYTES != index.st_size || is_older(&index, &log))
                return -ESTALE;
        s->txns.stamped_size = s->size;
        return 0;
}

int txn_index_copy(const struct segment *from, struct segment *to)
{
        int64_t n = from->txns.n;
        int r = reserve_crcs(to, n);

        if (r < 0 || n == 0)
                return r;
        memcpy(to->txns.crcs, from->txns.crcs, (size_t)(n / BLOCK_ENTRIES) * sizeof(uint32_t));
        keep_entries(to, n, from->txns.last_offset, crc_of(from, n));
        return 0;
}

/* --- writing --- */

int txn_index_write(struct segment *s, const struct aborted_txn *t)
{
        cleanup_with(closep) int fd = open_index(s, O_WRONLY | O_CREAT);
        uint8_t bytes[ENTRY_BYTES];
        int r;

        if (fd < 0)
                return fd;
        atomic_store(&s->txns.exists, true);
        r = reserve_crcs(s, s->txns.n + 1);
        if (r < 0)
                return r;
        encode(t, bytes);
        r = fs_pwrite_full(fd, bytes, sizeof(bytes), s->txns.n * ENTRY_BYTES);
        return r < 0 && ftruncate(fd, s->txns.n * ENTRY_BYTES) < 0 ? -EIO : r;
}

/* The new checksum comes from verified bytes, so that it cannot vouch for damage. */
static int keep_entries_below(struct segment *s, int64_t offset)
{
        cleanup_with(reader_donep) struct reader rd = {.fd = -1};
        int64_t n = open_at(&rd, s, offset), first;
        struct aborted_txn last;
        int r;

        if (n == 0)
                keep_entries(s, 0, -1, 0);
        if (n <= 0)
                return (int)n;
        r = read_entry(&rd, n - 1, &last);
        if (r < 0)
                return r;
        first = rd.block * BLOCK_ENTRIES;
        keep_entries(s, n, last.last_offset,
                     crc32c(crc_of(s, first), rd.bytes, (size_t)(n - first) * ENTRY_BYTES));
        return 0;
}

int txn_index_truncate(struct segment *s, int64_t offset)
{
        cleanup_with(closep) int fd = -1;
        struct stat st = {0};
        int r = keep_entries_below(s, offset);

        if (log_error_is_damage(r)) {
                log_note_index_error(s, r);
                return txn_index_remove(s);
        }
        if (r < 0)
                return r;
        write_sum(s);
        s->txns.stamped_size = 0;
        atomic_store(&s->txns.n_synced, 0);
        fd = open_index(s, O_RDWR);
        if (fd < 0)
                return fd == -ENOENT ? 0 : fd;
        atomic_store(&s->txns.exists, true);
        r = fstat(fd, &st) < 0 ? -errno : 0;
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
        keep_entries(s, 0, -1, 0);
        write_sum(s);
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
                r = reserve_crcs(s, (int64_t)n);
        if (r == 0)
                r = fs_write_atomic(path, bytes, n * ENTRY_BYTES);
        if (r < 0)
                return r;
        atomic_store(&s->txns.exists, true);
        keep_entries(s, 0, -1, 0);
        for (size_t i = 0; i < n; i++)
                txn_index_publish(s, &entries[i]);
        sync_sum(s);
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

        write_sum(s);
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
        if (r < 0)
                return r;
        sync_sum(s);
        atomic_store(&s->txns.n_synced, n);
        return 0;
}
