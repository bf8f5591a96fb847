/* Entry i is in memory when i >= tail_first, else in the file. The tail holds at most TAIL_MAX entries; a
 * full one is written out and its older half dropped, so that readers near the end do not touch the file. */
#include "log/sparse_index.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "log/file_cache.h"

#define TAIL_MAX  128
#define TAIL_KEEP 64

struct entry { /* of either kind; @key: what the index is searched by */
        int64_t key;
        int32_t offset, position;
};

static struct entry entry_decode(const struct sparse_index *x, const uint8_t *p)
{
        struct entry e = {0};
        uint64_t timestamp;
        uint32_t v[2];

        if (x->entry_size == OFFSET_INDEX_ENTRY) {
                memcpy(v, p, 8);
                e.offset = (int32_t)be32toh(v[0]);
                e.position = (int32_t)be32toh(v[1]);
                e.key = e.offset;
                return e;
        }
        memcpy(&timestamp, p, 8);
        memcpy(v, p + 8, 4);
        e.key = (int64_t)be64toh(timestamp);
        e.offset = (int32_t)be32toh(v[0]);
        return e;
}

static void entry_encode(const struct sparse_index *x, const struct entry *e, uint8_t *p)
{
        uint32_t offset = htobe32((uint32_t)e->offset), position = htobe32((uint32_t)e->position);
        uint64_t timestamp = htobe64((uint64_t)e->key);

        if (x->entry_size == OFFSET_INDEX_ENTRY) {
                memcpy(p, &offset, 4);
                memcpy(p + 4, &position, 4);
        } else {
                memcpy(p, &timestamp, 8);
                memcpy(p + 8, &offset, 4);
        }
}

static uint8_t *tail_at(const struct sparse_index *x, uint32_t i)
{
        return x->tail + (size_t)(i - x->tail_first) * x->entry_size;
}

/* Entry @i; @fd is opened on the first entry that is not in memory and left to the caller to close. */
static int entry_at(const struct sparse_index *x, const char *path, int *fd, uint32_t i, struct entry *ret)
{
        uint8_t raw[TIME_INDEX_ENTRY];
        int r;

        assert(i < x->n);
        if (i >= x->tail_first) {
                *ret = entry_decode(x, tail_at(x, i));
                return 0;
        }
        if (*fd < 0)
                *fd = file_cache_open(path, O_RDONLY);
        if (*fd < 0)
                return *fd;
        r = fs_pread_full(*fd, raw, x->entry_size, (int64_t)i * x->entry_size);
        if (r < 0)
                return r;
        *ret = entry_decode(x, raw);
        return 0;
}

void sparse_index_init(struct sparse_index *x, uint8_t entry_size)
{
        *x = (struct sparse_index){.entry_size = entry_size};
}

void sparse_index_done(struct sparse_index *x)
{
        free(TAKE_PTR(x->tail));
        x->n = x->n_written = x->tail_first = 0; /* assigning the whole struct would not be atomic */
        x->loaded = false;
}

static int last_entry(struct sparse_index *x, const char *path, struct entry *ret)
{
        cleanup_with(closep) int fd = -1;
        int r = sparse_index_load(x, path);

        if (r < 0)
                return r;
        return x->n == 0 ? -ENOENT : entry_at(x, path, &fd, x->n - 1, ret);
}

int sparse_index_load(struct sparse_index *x, const char *path)
{
        struct entry last = {0};
        struct stat st;
        int r;

        if (x->loaded)
                return 0;
        if (stat(path, &st) < 0)
                return -errno;
        if (st.st_size % x->entry_size != 0 || st.st_size / x->entry_size > INT32_MAX)
                return -EBADMSG;
        x->n = x->n_written = x->tail_first = (uint32_t)(st.st_size / x->entry_size);
        x->loaded = true;
        r = x->n == 0 ? 0 : last_entry(x, path, &last);
        if (r == 0 && (last.offset < 0 || last.position < 0 || (x->n > 1 && last.key == 0)))
                r = -EBADMSG; /* zeros at the end: the size reached the disk and the bytes did not */
        if (r < 0)
                sparse_index_done(x);
        return r;
}

int sparse_index_check(struct sparse_index *x, const char *path)
{
        cleanup_with(buf_donep) struct buf bytes = {0};
        struct entry last = {.key = -1, .offset = -1};
        int r = sparse_index_load(x, path);

        buf_init(&bytes, 0);
        if (r == 0)
                r = fs_read_file(path, SIZE_MAX / 4, &bytes);
        for (size_t at = 0; r == 0 && at + x->entry_size <= bytes.len; at += x->entry_size) {
                struct entry e = entry_decode(x, bytes.data + at);

                if (e.key <= last.key || e.offset <= last.offset || e.position < 0)
                        r = -EBADMSG;
                last = e;
        }
        return r;
}

int sparse_index_reset(struct sparse_index *x, const char *path)
{
        sparse_index_done(x);
        x->loaded = true;
        return truncate(path, 0) < 0 && errno != ENOENT ? -errno : 0;
}

int sparse_index_write(struct sparse_index *x, const char *path)
{
        cleanup_with(closep) int fd = -1;
        int r;

        if (!x->loaded || x->n_written == x->n)
                return 0;
        fd = file_cache_open(path, O_WRONLY | O_CREAT);
        if (fd < 0)
                return fd;
        r = fs_pwrite_full(fd, tail_at(x, x->n_written), (size_t)(x->n - x->n_written) * x->entry_size,
                           (int64_t)x->n_written * x->entry_size);
        if (r < 0)
                return r;
        if (ftruncate(fd, (off_t)x->n * x->entry_size) < 0)
                return -errno;
        x->n_written = x->n;
        return 0;
}

/* Make room for one more entry in the tail. False: the entry has to be dropped. */
static bool make_room(struct sparse_index *x, const char *path)
{
        uint32_t drop;

        if (!x->tail)
                x->tail = malloc((size_t)TAIL_MAX * x->entry_size);
        if (!x->tail)
                return false;
        if (x->n - x->tail_first < TAIL_MAX)
                return true;
        if (sparse_index_write(x, path) < 0)
                return false;
        drop = TAIL_MAX - TAIL_KEEP;
        memmove(x->tail, x->tail + (size_t)drop * x->entry_size, (size_t)TAIL_KEEP * x->entry_size);
        x->tail_first += drop;
        return true;
}

bool sparse_index_appends_in_memory(const struct sparse_index *x)
{
        return x->loaded && x->n > x->tail_first && x->n - x->tail_first < TAIL_MAX;
}

static void append(struct sparse_index *x, const char *path, const struct entry *e)
{
        struct entry last = {0};
        int r = last_entry(x, path, &last);

        if (r == -ENOENT && !x->loaded)
                x->loaded = true; /* no file yet */
        else if (r < 0 && r != -ENOENT)
                return;
        else if (r == 0 && (e->key <= last.key || e->offset <= last.offset))
                return;
        if (!make_room(x, path))
                return;
        entry_encode(x, e, tail_at(x, x->n));
        x->n++;
}

void offset_index_append(struct sparse_index *x, const char *path, int32_t offset, int32_t position)
{
        append(x, path, &(struct entry){.key = offset, .offset = offset, .position = position});
}

void time_index_append(struct sparse_index *x, const char *path, int64_t timestamp, int32_t offset)
{
        append(x, path, &(struct entry){.key = timestamp, .offset = offset});
}

enum column { BY_KEY, BY_OFFSET, BY_POSITION };

static int64_t column_of(const struct entry *e, enum column by)
{
        return by == BY_KEY ? e->key : by == BY_OFFSET ? e->offset : e->position;
}

#define WINDOW_ENTRIES 256

struct window { /* entries of the file that one search has read together */
        uint32_t first, n;
        uint8_t bytes[WINDOW_ENTRIES * TIME_INDEX_ENTRY];
};

/* Once few entries are left to search, one read takes them all. */
static void fill_window(const struct sparse_index *x, int fd, uint32_t low, uint32_t high, struct window *w)
{
        if (w->n > 0 || fd < 0 || high > x->tail_first || high - low > WINDOW_ENTRIES)
                return;
        w->first = low;
        if (fs_pread_full(fd, w->bytes, (size_t)(high - low) * x->entry_size, (int64_t)low * x->entry_size) ==
            0)
                w->n = high - low;
}

/* Number of entries whose @by is <= @target. */
static int count_upto(struct sparse_index *x, const char *path, enum column by, int64_t target, uint32_t *ret,
                      struct entry *ret_floor)
{
        cleanup_with(closep) int fd = -1;
        struct window w = {0};
        uint32_t low = 0, high;
        int r = sparse_index_load(x, path);

        if (r < 0)
                return r;
        high = x->n;
        while (low < high) {
                /* The first probe is the oldest entry in memory, so a search among those never opens the
                 * file. */
                uint32_t middle =
                        low < x->tail_first && x->tail_first < high ? x->tail_first : low + (high - low) / 2;
                struct entry e = {0};

                fill_window(x, fd, low, high, &w);
                if (w.n > 0)
                        e = entry_decode(x, w.bytes + (size_t)(middle - w.first) * x->entry_size);
                else
                        r = entry_at(x, path, &fd, middle, &e);
                if (r < 0)
                        return r;
                if (column_of(&e, by) <= target) {
                        *ret_floor = e;
                        low = middle + 1;
                } else {
                        high = middle;
                }
        }
        *ret = low;
        return 0;
}

bool offset_index_has_in_memory(const struct sparse_index *x, int64_t offset, int64_t position)
{
        struct entry oldest;

        if (!x->loaded || x->tail_first == 0)
                return x->loaded;
        if (x->tail_first == x->n)
                return false;
        oldest = entry_decode(x, x->tail);
        return oldest.offset <= offset && oldest.position <= position;
}

int offset_index_floor(struct sparse_index *x, const char *path, int32_t offset, struct offset_entry *ret)
{
        struct entry e = {0};
        uint32_t n;
        int r = count_upto(x, path, BY_OFFSET, offset, &n, &e);

        if (r == 0)
                *ret = (struct offset_entry){e.offset, e.position};
        return r;
}

int offset_index_floor_position(struct sparse_index *x, const char *path, int32_t position,
                                int32_t *ret_position)
{
        struct entry e = {0};
        uint32_t n;
        int r = count_upto(x, path, BY_POSITION, position, &n, &e);

        if (r == 0)
                *ret_position = e.position;
        return r;
}

int offset_index_after(struct sparse_index *x, const char *path, int32_t offset, int32_t position,
                       int32_t *ret_position)
{
        cleanup_with(closep) int fd = -1;
        uint32_t by_offset = 0, by_position = 0;
        struct entry e = {0};
        int r = count_upto(x, path, BY_OFFSET, offset, &by_offset, &e);

        if (r == 0)
                r = count_upto(x, path, BY_POSITION, position, &by_position, &e);
        e.position = 0;
        if (r == 0 && MAX(by_offset, by_position) < x->n)
                r = entry_at(x, path, &fd, MAX(by_offset, by_position), &e);
        if (r == 0)
                *ret_position = e.position;
        return r;
}

int offset_index_count_before(struct sparse_index *x, const char *path, int32_t position, uint32_t *ret)
{
        struct entry e;

        return count_upto(x, path, BY_POSITION, (int64_t)position - 1, ret, &e);
}

int offset_index_copy(struct sparse_index *x, const char *path, uint32_t first, struct offset_entry *out,
                      uint32_t max)
{
        static_assert(sizeof(*out) == OFFSET_INDEX_ENTRY);
        cleanup_with(closep) int fd = -1;
        uint32_t n;
        int r = sparse_index_load(x, path);

        if (r < 0 || first >= x->n)
                return r;
        n = MIN(max, (first < x->tail_first ? x->tail_first : x->n) - first);
        if (first >= x->tail_first) {
                memcpy(out, tail_at(x, first), n * sizeof(*out));
        } else {
                fd = file_cache_open(path, O_RDONLY);
                r = fd < 0 ? fd
                           : fs_pread_full(fd, out, n * sizeof(*out), (int64_t)first * OFFSET_INDEX_ENTRY);
                if (r < 0)
                        return r;
        }
        for (uint32_t i = 0; i < n; i++) {
                struct entry e = entry_decode(x, (const uint8_t *)&out[i]);

                out[i] = (struct offset_entry){e.offset, e.position};
        }
        return (int)n;
}

int time_index_floor(struct sparse_index *x, const char *path, int64_t timestamp, int64_t *ret_timestamp,
                     int32_t *ret_offset)
{
        struct entry e = {0};
        uint32_t n;
        int r = count_upto(x, path, BY_KEY, timestamp, &n, &e);

        if (r < 0)
                return r;
        if (n == 0)
                return -ENOENT;
        *ret_timestamp = e.key;
        *ret_offset = e.offset;
        return 0;
}

int offset_index_last(struct sparse_index *x, const char *path, int32_t *ret_offset, int32_t *ret_position)
{
        struct entry e = {0};
        int r = last_entry(x, path, &e);

        if (r < 0)
                return r;
        *ret_offset = e.offset;
        *ret_position = e.position;
        return 0;
}

int time_index_last(struct sparse_index *x, const char *path, int64_t *ret_timestamp, int32_t *ret_offset)
{
        struct entry e = {0};
        int r = last_entry(x, path, &e);

        if (r < 0)
                return r;
        *ret_timestamp = e.key;
        *ret_offset = e.offset;
        return 0;
}

int sparse_index_truncate(struct sparse_index *x, const char *path, int32_t offset)
{
        struct entry e = {0};
        uint32_t n;
        int r = count_upto(x, path, BY_OFFSET, (int64_t)offset - 1, &n, &e);

        if (r < 0)
                return r;
        x->n = n;
        if (x->n_written > n) {
                x->n_written = n;
                if (truncate(path, (off_t)n * x->entry_size) < 0)
                        return -errno;
        }
        x->tail_first = MIN(x->tail_first, n);
        return 0;
}
