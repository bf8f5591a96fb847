/* See cache_load.h. */
#include "log/cache_load.h"

#include <errno.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "log/dir_readers.h"
#include "log/page_cache.h"
#include "log/partition_log_internal.h"

#define MIB             (INT64_C(1) << 20)
#define AHEAD_MAX_BYTES (4 * MIB)
#define SCAN_MIN_BYTES  (MIB / 16)
#define SCAN_MAX_BYTES  (64 * MIB)
#define MAX_SCAN_LOADS  8
#define WANTED_MS       10000

METRIC_HISTOGRAM(wait_time, "stepdown_disk_read_wait_seconds",
                 "Time from a page cache miss until its data is loaded");
METRIC_GAUGE(waiting, "stepdown_disk_reads_waiting", "Page cache misses that are queued or being loaded");

struct load {
        struct disk_job job;
        struct cache_miss miss;
        int64_t queued_us;
        void (*done)(void *userdata);
        void *userdata;
};

/* Only an I/O error is passed on. Any other may come from a truncation or a rename, which the reader must
 * judge under the log's locks. */
static void note_failure(const struct cache_miss *miss, int error)
{
        struct segment_warmth *w = &miss->segment->warmth;

        if (error == -EIO) {
                w->failed_position = miss->position;
                w->failed_ms = clock_mono_ms();
        } else {
                w->unloadable_ms = clock_mono_ms();
        }
}

static int load_range(int fd, int64_t position, int64_t len, int64_t ahead)
{
        int r;

        page_cache_request(fd, position, len + ahead);
        r = page_cache_await(fd, position, len);
        /* Some file systems, such as ZFS, bypass the page cache. Their readers would miss forever. */
        if (r == 0 && len > 0 && page_cache_resident(fd, position + len - 1, 1) == 0)
                return -EOPNOTSUPP;
        return r;
}

static int load_stream(int fd, const struct cache_miss *miss)
{
        struct segment *s = miss->segment;
        int64_t end = miss->position + miss->len, ahead = MAX(MIN(miss->ahead, s->size - end), INT64_C(0));
        bool is_replay = page_cache_is_cold(fd, miss->position, miss->len);
        int r;

        if (is_replay)
                dir_readers_note_replay(miss->log->readers, clock_mono_ms());
        r = load_range(fd, miss->position, miss->len, ahead);
        if (r < 0 || ahead == 0)
                return r;
        if (is_replay)
                s->warmth.loaded_ms = clock_mono_ms();
        else /* Only holes: with no read left in flight, readers can return to the cheaper question. */
                (void)!page_cache_await(fd, end, ahead); /* an error there concerns the next reader */
        return 0;
}

/* Without a usable index, every attempt walks the headers from the same start. Doubling keeps the sum of the
 * walks linear. A very long one may not fit into memory at all. */
static int load_headers(int fd, const struct cache_miss *miss)
{
        struct segment_warmth *w = &miss->segment->warmth;
        int64_t beyond = miss->position + miss->len - w->scan_end;
        int64_t len =
                beyond > 0 && beyond <= 2 * MIB ? MAX(2 * w->scan_bytes, SCAN_MIN_BYTES) : SCAN_MIN_BYTES;

        w->scan_bytes = len > SCAN_MAX_BYTES ? 0 : len;
        if (len > SCAN_MAX_BYTES)
                return -E2BIG;
        len = MAX(MIN(len, miss->segment->size - miss->position), miss->len);
        w->scan_end = miss->position + len;
        return load_range(fd, miss->position, len, 0);
}

static int load_log(const struct cache_miss *miss, bool reads_ahead)
{
        int fd = segment_file_get(miss->segment, 0), r;

        if (fd < 0)
                return fd;
        miss->segment->warmth.n_loads++;
        if (miss->streams)
                miss->segment->warmth.scan_bytes = 0;
        if (!reads_ahead || miss->len == 0)
                r = load_range(fd, miss->position, miss->len, 0);
        else
                r = miss->streams ? load_stream(fd, miss) : load_headers(fd, miss);
        if (!reads_ahead) /* a scan releases these pages again */
                miss->segment->warmth.loaded_ms = clock_mono_ms();
        miss->segment->warmth.n_loads--;
        cached_file_put(&miss->segment->file);
        return r;
}

/* An index that cannot be read is the reader's to handle: two of the three are only hints. */
static void load_index(const struct cache_miss *miss)
{
        cleanup_with(closep) int fd = segment_open_file(miss->segment, miss->file);

        if (fd >= 0 && !miss->only_name)
                (void)load_range(fd, 0, lseek(fd, 0, SEEK_END), 0);
}

static void load(const struct cache_miss *miss, bool reads_ahead)
{
        int r = 0;

        if (miss->file == SEGMENT_FILE_LOG)
                r = load_log(miss, reads_ahead);
        else
                load_index(miss);
        if (r < 0)
                note_failure(miss, r);
        segment_note_loaded(miss->segment, miss->file, miss->only_name);
}

static void run_load(struct disk_job *job, bool cancelled)
{
        cleanup_with(freep) struct load *l = container_of(job, struct load, job);

        if (!cancelled)
                load(&l->miss, true);
        cache_miss_done(&l->miss);
        metric_observe_us(&wait_time, clock_mono_us() - l->queued_us);
        metric_add(&waiting, -1);
        l->done(l->userdata);
}

void cache_miss_widen(struct cache_miss *miss, int64_t bytes, bool reads_ahead)
{
        if (!miss->streams)
                return;
        miss->len = MAX(miss->len, MIN(bytes + SEGMENT_WINDOW, miss->segment->size - miss->position));
        miss->ahead = reads_ahead ? MIN(miss->len, AHEAD_MAX_BYTES) : 0;
}

struct dir_readers *cache_load_readers(const struct partition_log *l)
{
        return l->readers;
}

int64_t cache_load_most_bytes(const struct partition_log *l, int64_t offset)
{
        const struct segment *active = log_active(l);

        return offset >= active->base_offset ? active->size : INT32_MAX;
}

static enum read_lane lane_of(const struct cache_miss *miss)
{
        if (miss->only_name)
                return READ_LANE_NAMES;
        if (!miss->streams)
                return READ_LANE_SMALL;
        return miss->for_follower ? READ_LANE_FOLLOWERS : READ_LANE_CONSUMERS;
}

int cache_load_start(struct cache_miss *miss, void (*done)(void *userdata), void *userdata)
{
        struct load *l = malloc(sizeof(*l));
        int r = -ENOMEM;

        miss->segment->warmth.wanted_until_ms = clock_mono_ms() + WANTED_MS;
        metric_add(&waiting, 1);
        if (l) {
                *l = (struct load){.job.run = run_load,
                                   .miss = *miss,
                                   .queued_us = clock_mono_us(),
                                   .done = done,
                                   .userdata = userdata};
                r = dir_readers_submit(miss->log->readers, lane_of(miss), &l->job);
        }
        if (r < 0) {
                metric_add(&waiting, -1);
                cache_miss_done(miss);
                free(l);
        }
        return r;
}

/* The range's last, partial page stays: the scan continues there, and so may an append. */
static void unload(const struct cache_miss *miss)
{
        /* A client may have waited for the same pages, and be sending them now. */
        bool is_wanted = clock_mono_ms() < miss->segment->warmth.wanted_until_ms;
        int fd = miss->streams && !is_wanted ? cached_file_get(&miss->segment->file) : -1;
        int64_t page = getpagesize();

        if (fd < 0)
                return;
        page_cache_drop(fd, miss->position / page * page, (miss->position + miss->len) / page * page);
        cached_file_put(&miss->segment->file);
}

int cache_load_for_scan(int (*read)(void *userdata), void *userdata)
{
        struct cache_miss misses[MAX_SCAN_LOADS];
        size_t n;
        int r = 0;

        for (n = 0; n < MAX_SCAN_LOADS; n++) {
                read_attempt_begin();
                r = read(userdata);
                if (!read_attempt_end(&misses[n]))
                        break;
                load(&misses[n], false);
        }
        if (n == MAX_SCAN_LOADS)
                r = read(userdata);
        while (n-- > 0) {
                unload(&misses[n]);
                cache_miss_done(&misses[n]);
        }
        return r;
}

void cache_load_register_metrics(void)
{
        metrics_register(&wait_time);
        metrics_register(&waiting);
}
