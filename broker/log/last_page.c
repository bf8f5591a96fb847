#include "log/last_page.h"

#include "log/dir_readers.h"
#include "log/page_cache.h"
#include "log/partition_log_internal.h"

#define PAUSE_MS     1000
#define ABANDONED_MS (INT64_C(3600) * 1000)
#define RENEW_MS     30000

/* Linux protects a page from streaming writes once it has been read twice. Consecutive reads through one
 * descriptor count as one. */
static void touch(const struct segment *s)
{
        for (int i = 0; i < 2; i++) {
                cleanup_with(closep) int fd = segment_open_file(s, SEGMENT_FILE_LOG);

                if (fd < 0 || page_cache_await(fd, s->last_page.position, 1) < 0)
                        return;
        }
}

static void run(struct disk_job *job, bool cancelled)
{
        struct segment *s = container_of(job, struct segment, last_page.job);
        struct partition_log *l = log_of_segment(s);

        if (!cancelled)
                touch(s);
        s->last_page.queued = false;
        (void)segment_unref(s);
        (void)partition_log_unref(l);
}

static bool is_due(const struct segment *s, int64_t position, int64_t now_ms)
{
        int64_t appended_ms = s->warmth.fresh_ms;
        bool has_paused = now_ms - appended_ms >= PAUSE_MS;
        bool is_abandoned = appended_ms == 0 || now_ms - appended_ms >= ABANDONED_MS;
        bool is_kept;

        if (!has_paused || is_abandoned || s->last_page.queued)
                return false;
        is_kept = s->last_page.touched_ms > 0 && s->last_page.position == position &&
                  now_ms - s->last_page.touched_ms < RENEW_MS;
        return !is_kept && position < s->size;
}

void partition_log_keep_last_page(struct partition_log *l, int64_t now_ms)
{
        struct segment *s = log_active(l);
        int64_t position = s->size - s->size % getpagesize();

        if (!l->readers || !is_due(s, position, now_ms))
                return;
        s->last_page.queued = true;
        s->last_page.position = position;
        s->last_page.touched_ms = now_ms;
        s->last_page.job.run = run;
        (void)partition_log_ref(l);
        if (dir_readers_submit(l->readers, READ_LANE_LAST_PAGES, &segment_ref(s)->last_page.job) < 0)
                run(&s->last_page.job, true);
}
