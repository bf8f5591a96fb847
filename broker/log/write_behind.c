/* See write_behind.h. */
#include "log/write_behind.h"

#include <fcntl.h>

#include "log/page_cache.h"
#include "log/partition_log_internal.h"

#define STEP_BYTES (INT64_C(2) << 20) /* aligned, so that no append touches a folio that is being written */
#define TURN_BYTES (4 * STEP_BYTES)
/* For the consumers that arrive when this replica becomes the leader. */
#define KEEP_BYTES (INT64_C(4) << 20)

static int64_t due_bytes(const struct segment *s)
{
        return s->size / STEP_BYTES * STEP_BYTES - s->behind.written;
}

/* Waiting keeps the device's queue short for readers. It also reports a write error, which the kernel does
 * once per open file: with a descriptor of its own, the error still reaches the log's next sync. */
static void write_turn(struct segment *s)
{
        const unsigned flags = SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
        cleanup_with(closep) int fd = segment_open_file(s, SEGMENT_FILE_LOG);
        struct write_behind *w = &s->behind;
        int64_t len = MIN(due_bytes(s), TURN_BYTES), kept;
        bool is_written = fd >= 0 && len > 0 && sync_file_range(fd, w->written, len, flags) == 0;

        w->written += len;
        kept = MAX(w->written - KEEP_BYTES, w->released);
        if (is_written && w->releases)
                page_cache_drop(fd, w->released, kept);
        w->released = kept;
}

static void finish(struct segment *s)
{
        struct partition_log *l = log_of_segment(s);

        atomic_store(&s->behind.queued, false);
        (void)segment_unref(s);
        (void)partition_log_unref(l);
}

static void run(struct disk_job *job, bool cancelled)
{
        struct segment *s = container_of(job, struct segment, behind.job);

        if (!cancelled)
                write_turn(s);
        if (cancelled || due_bytes(s) <= 0 || disk_queue_submit(log_of_segment(s)->writer, job) < 0)
                finish(s);
}

void partition_log_write_behind(struct partition_log *l, bool unread)
{
        struct segment *s = log_active(l);

        if (!l->writer || atomic_load(&s->behind.queued))
                return;
        if (due_bytes(s) < 0) { /* the segment was truncated */
                s->behind.written += due_bytes(s);
                s->behind.released = MIN(s->behind.released, s->behind.written);
        }
        if (due_bytes(s) == 0)
                return;
        atomic_store(&s->behind.queued, true);
        /* The cleaner reads a compacted log on every replica, and a new coordinator reads all of its log. */
        s->behind.releases = unread && !(l->config.cleanup & CLEANUP_COMPACT);
        s->behind.job.run = run;
        (void)partition_log_ref(l);
        if (disk_queue_submit(l->writer, &segment_ref(s)->behind.job) < 0)
                finish(s);
}
