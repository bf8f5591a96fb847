/* See read_attempt.h. The kernel can evict a page at any time, so no check is final. What was written or seen
 * a moment ago is taken to be cached, which spares readers at the tail all system calls. */
#include "log/read_attempt.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>

#include "base/clock.h"
#include "log/dir_readers.h"
#include "log/page_cache.h"
#include "log/partition_log_internal.h"

#define PAGE_TRUST_MS     500
#define NAME_TRUST_MS     30000 /* there is no portable way to ask whether open() would wait */
#define READ_AHEAD_MS     10000
#define FAILURE_MS        5000                 /* for which the outcome of a failed load holds */
#define QUERY_EXTRA_BYTES (INT64_C(32) * 1024) /* so that one query covers the next few reads of a walk */

static _Thread_local struct attempt {
        bool active;
        struct cache_miss miss;
        const struct segment *checked; /* its bytes in [from, to) were found in the cache */
        int64_t from, to;
} attempt;

void read_attempt_begin(void)
{
        assert(!attempt.active);
        attempt.active = true;
}

bool read_attempt_end(struct cache_miss *ret)
{
        assert(attempt.active);
        *ret = attempt.miss;
        attempt = (struct attempt){0};
        return ret->log;
}

bool read_attempt_has_missed(void)
{
        return attempt.miss.log;
}

void cache_miss_done(struct cache_miss *miss)
{
        miss->segment = segment_unref(miss->segment);
        miss->log = partition_log_unref(miss->log);
}

static bool is_within(int64_t then_ms, int64_t span_ms)
{
        return then_ms > 0 && clock_mono_ms() - then_ms < span_ms;
}

/* A log outside a log manager has no threads to load for it. */
static bool may_wait(const struct segment *s)
{
        return !attempt.active || !log_of_segment(s)->readers;
}

static int note_miss(struct segment *s, struct cache_miss miss)
{
        /* Repeating a failed read can take a failing disk seconds. */
        if (miss.file == SEGMENT_FILE_LOG && is_within(s->warmth.failed_ms, FAILURE_MS) &&
            miss.position == s->warmth.failed_position)
                return -EIO;
        /* Waiting for the disk is better than never reading. */
        if (is_within(s->warmth.unloadable_ms, FAILURE_MS))
                return 0;
        miss.log = partition_log_ref(log_of_segment(s));
        miss.segment = segment_ref(s);
        attempt.miss = miss;
        return -EAGAIN;
}

int segment_open_file(const struct segment *s, enum segment_file file)
{
        static const char *const suffixes[N_SEGMENT_FILES] = {
                SEGMENT_SUFFIX_LOG, SEGMENT_SUFFIX_INDEX, SEGMENT_SUFFIX_TIMEINDEX, SEGMENT_SUFFIX_TXNINDEX};
        char path[PATH_MAX];
        int r = segment_own_path(s, suffixes[file], path);

        return r < 0 ? r : file_cache_open(path, O_RDONLY);
}

/* The caller finds out by itself if the file is missing. */
static bool index_is_cached(const struct segment *s, enum segment_file file)
{
        cleanup_with(closep) int fd = segment_open_file(s, file);
        int64_t size = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);

        return size <= 0 || page_cache_resident(fd, 0, size) == size;
}

int segment_require_file(struct segment *s, enum segment_file file)
{
        int64_t seen_ms = s->warmth.seen_ms[file];

        if (read_attempt_has_missed())
                return -EAGAIN;
        if (may_wait(s) || is_within(seen_ms, PAGE_TRUST_MS))
                return 0;
        if (!is_within(seen_ms, NAME_TRUST_MS))
                return note_miss(s, (struct cache_miss){.file = file, .only_name = true});
        if (file != SEGMENT_FILE_LOG && !index_is_cached(s, file))
                return note_miss(s, (struct cache_miss){.file = file});
        s->warmth.seen_ms[file] = clock_mono_ms();
        return 0;
}

bool segment_is_being_loaded(const struct segment *s)
{
        return s->warmth.n_loads > 0 || is_within(s->warmth.loaded_ms, READ_AHEAD_MS);
}

/* While no replay keeps the disk busy, a small hole costs one short read, so a sample is enough. */
static bool is_populated(const struct segment *s, int fd, int64_t position, int64_t len)
{
        if (dir_readers_is_replaying(log_of_segment(s)->readers, clock_mono_ms()))
                return page_cache_is_populated(fd, position, len);
        return page_cache_seems_populated(fd, position, len);
}

static int64_t cached_bytes(const struct segment *s, int fd, int64_t position, int64_t len)
{
        /* Pages that are still being read count as populated, and a load may begin during the query. */
        if (!segment_is_being_loaded(s) && is_populated(s, fd, position, len) && !segment_is_being_loaded(s))
                return len;
        return page_cache_resident(fd, position, len + QUERY_EXTRA_BYTES);
}

bool segment_is_fresh(const struct segment *s, int64_t position)
{
        return is_within(s->warmth.fresh_ms, PAGE_TRUST_MS) && position >= s->warmth.fresh_position;
}

static int require_range(struct segment *s, int64_t position, int64_t least, int64_t *wanted, bool streams)
{
        int64_t len = *wanted;
        bool is_checked = attempt.checked == s && position >= attempt.from && position + len <= attempt.to;
        int fd;

        if (read_attempt_has_missed())
                return -EAGAIN;
        if (may_wait(s) || is_checked)
                return 0;
        if (segment_is_fresh(s, position))
                return 0;
        fd = segment_file_get(s, 0);
        if (fd < 0)
                return fd;
        attempt.checked = s;
        attempt.from = position;
        attempt.to = position + cached_bytes(s, fd, position, len);
        cached_file_put(&s->file);
        if (position + least <= attempt.to) {
                *wanted = MIN(len, attempt.to - position);
                return 0;
        }
        return note_miss(
                s, (struct cache_miss){
                           .file = SEGMENT_FILE_LOG, .position = position, .len = least, .streams = streams});
}

int segment_require_headers(struct segment *s, int64_t position, int64_t len)
{
        return require_range(s, position, len, &len, false);
}

int segment_require_records(struct segment *s, int64_t position, int64_t len)
{
        return require_range(s, position, len, &len, true);
}

int segment_require_some_records(struct segment *s, int64_t position, int64_t least, int64_t *len)
{
        return require_range(s, position, MIN(least, *len), len, true);
}

void segment_note_loaded(struct segment *s, enum segment_file file, bool only_name)
{
        /* An earlier time vouches for the name, but no longer for the pages. */
        s->warmth.seen_ms[file] = clock_mono_ms() - (only_name ? PAGE_TRUST_MS : 0);
}

void segment_note_fresh(struct segment *s, int64_t position)
{
        if (is_within(s->warmth.fresh_ms, PAGE_TRUST_MS / 2))
                return;
        s->warmth.fresh_position = position; /* first, or the new time would vouch for older bytes */
        s->warmth.fresh_ms = s->warmth.seen_ms[SEGMENT_FILE_LOG] = clock_mono_ms();
}
