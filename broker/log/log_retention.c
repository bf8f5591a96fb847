/* Deleting old segments. Whole ones from the start, only below the high watermark: a leader must keep what a
 * follower may still have to fetch (KAFKA-5634). Files are renamed first and unlinked later, outside the
 * partition's lock, for to unlink a gigabyte takes a file system long. */
#include "log/log_damage_internal.h"

#include <errno.h>

#include "base/slog.h"
#include "log/checkpoint.h"
#include "log/log_dir.h"
#include "log/segment_age.h"

static void note_blocked(const struct partition_log *l, struct segment *s, bool blocks)
{
        if (blocks && !s->blocks_retention)
                slog_warning("retention-blocked",
                             "a segment was written while the clock was ahead, which keeps it and all later "
                             "segments; touch its .log file, or use DeleteRecords",
                             SL_STR("dir", l->dir), SL_INT("segment", s->base_offset));
        s->blocks_retention = blocks;
}

/* 1: the first segment's time is over. The newest records of a damaged segment may be the missing ones, so
 * the next sound segment, which is normally newer, decides for it, and its file must be as old. */
static int first_expired(const struct partition_log *l, int64_t now_ms)
{
        for (size_t i = 0; l->config.retention_ms >= 0 && i < l->segments.n; i++) {
                struct segment *s = l->segments.items[i];
                enum age age = AGE_YOUNG;
                int64_t written = 0;
                int r;

                r = atomic_load(&s->condition) == SEGMENT_DAMAGED
                            ? -EBADMSG
                            : segment_age(s, i + 1 == l->segments.n, now_ms, l->config.retention_ms, &age);
                log_note_read_error(s, s->base_offset, r);
                if (log_error_is_damage(r) && segment_written_ms(s, &written) == 0 &&
                    written >= now_ms - l->config.retention_ms)
                        return 0;
                if (log_error_is_damage(r))
                        continue;
                if (r < 0)
                        return r;
                note_blocked(l, s, age == AGE_UNKNOWN);
                return age == AGE_OLD;
        }
        return 0;
}

bool partition_log_retention_is_blocked(const struct partition_log *l)
{
        return l->config.retention_ms >= 0 && l->config.cleanup & CLEANUP_DELETE &&
               l->segments.items[0]->blocks_retention;
}

/* Take the first segment from the list, then rename its files: whoever misses a file finds its segment gone.
 */
static int retire_first(struct partition_log *l)
{
        struct segment *s = segment_ref(l->segments.items[0]);
        int r, listed;

        log_mark_first(l, l->segments.items[1]->base_offset);
        pthread_mutex_lock(&l->lock);
        listed = segment_list_push(&l->retired, s);
        l->segments.n--;
        for (size_t i = 0; i < l->segments.n; i++)
                l->segments.items[i] = l->segments.items[i + 1];
        atomic_store(&l->start_offset, MAX(atomic_load(&l->start_offset), l->segments.items[0]->base_offset));
        pthread_mutex_unlock(&l->lock);
        atomic_store(&l->dir_dirty, true);
        r = log_storage_error(l, segment_rename(s, SEGMENT_SUFFIX_DELETED));
        log_producers_drop_snapshot(l, s->base_offset);
        /* No memory to remember it, or no room for a longer name. Under its own name the next start would
         * take it for the log's beginning, and what follows for what is behind a hole. */
        if (listed < 0 || r < 0)
                segment_unlink(s);
        if (listed < 0)
                segment_unref(s);
        segment_unref(s);
        return r == -EIO ? r : 0;
}

/* Retire the segments that lie before the log's start. */
static int retire_before_start(struct partition_log *l, int *n)
{
        while (l->segments.n > 1 && l->segments.items[1]->base_offset <= atomic_load(&l->start_offset)) {
                int r = retire_first(l);

                if (r < 0)
                        return r;
                (*n)++;
        }
        return 0;
}

int log_leave_deleted(struct partition_log *l)
{
        int n = 0, r = log_begin_segment(l);

        return r < 0 ? r : retire_before_start(l, &n);
}

static bool below(const struct partition_log *l, int64_t hw)
{
        return l->segments.n > 1 && l->segments.items[1]->base_offset <= hw;
}

static int retain_by_time(struct partition_log *l, int64_t now_ms, int64_t hw, int *n)
{
        int r = 0;

        while (below(l, hw) && (r = first_expired(l, now_ms)) > 0) {
                r = retire_first(l);
                if (r < 0)
                        return r;
                (*n)++;
        }
        if (r < 0 || l->segments.n > 1)
                return MIN(r, 0);
        /* Only the active one is left. If its time is over too, an empty one takes its place. */
        if (log_active(l)->size == 0 || atomic_load(&l->end_offset) > hw)
                return 0;
        r = first_expired(l, now_ms);
        if (r <= 0)
                return r;
        r = log_begin_segment(l);
        if (r == 0)
                r = retire_first(l);
        if (r == 0)
                (*n)++;
        return r;
}

static int retain_by_size(struct partition_log *l, int64_t hw, int *n)
{
        int64_t excess = partition_log_size_bytes(l) - l->config.retention_bytes;

        while (l->config.retention_bytes >= 0 && below(l, hw) && excess >= l->segments.items[0]->size) {
                int r;

                excess -= l->segments.items[0]->size;
                r = retire_first(l);
                if (r < 0)
                        return r;
                (*n)++;
        }
        return 0;
}

int partition_log_advance_start(struct partition_log *l, int64_t offset, int64_t hw)
{
        int n = 0, r;

        if (offset > MIN(hw, atomic_load(&l->end_offset)))
                return -ERANGE;
        if (offset <= atomic_load(&l->start_offset))
                return 0;
        if (atomic_load(&l->failed))
                return -EIO;
        atomic_store(&l->start_offset, offset);
        r = retire_before_start(l, &n);
        if (epoch_cache_truncate_from_start(&l->epochs, offset) && r == 0)
                r = log_write_fewer_epochs(l);
        return log_storage_error(l, r);
}

int partition_log_retain(struct partition_log *l, int64_t now_ms, int64_t hw)
{
        int n = 0, r;

        if (atomic_load(&l->failed))
                return -EIO;
        (void)partition_log_reap(l); /* what the last call left, if nobody came for it */
        if (l->producers)
                (void)producer_state_expire(l->producers, now_ms, l->config.producer_id_expiration_ms);
        r = retire_before_start(l, &n);
        if (r == 0 && l->config.cleanup & CLEANUP_DELETE)
                r = retain_by_time(l, now_ms, hw, &n);
        if (r == 0 && l->config.cleanup & CLEANUP_DELETE)
                r = retain_by_size(l, hw, &n);
        if (n > 0 && epoch_cache_truncate_from_start(&l->epochs, atomic_load(&l->start_offset)) && r == 0)
                r = log_write_fewer_epochs(l);
        return r < 0 ? log_storage_error(l, r) : n;
}

bool log_has_retired(struct partition_log *l)
{
        bool any;

        pthread_mutex_lock(&l->lock);
        any = l->retired.n > 0;
        pthread_mutex_unlock(&l->lock);
        return any;
}

/* One by one, and the list stays: a compaction may have made room in it for what it is about to retire. */
static struct segment *take_retired(struct partition_log *l)
{
        struct segment *s = NULL;

        pthread_mutex_lock(&l->lock);
        if (l->retired.n > 0)
                s = l->retired.items[--l->retired.n];
        pthread_mutex_unlock(&l->lock);
        return s;
}

size_t partition_log_reap(struct partition_log *l)
{
        struct segment *s;
        size_t n = 0;

        for (; (s = take_retired(l)); n++) {
                segment_unlink(s);
                segment_unref(s);
        }
        return n;
}

int partition_log_segment_starts(struct partition_log *l, int64_t timestamp, int64_t bound, int32_t max,
                                 struct buf *out)
{
        int r = 0;

        pthread_rwlock_rdlock(&l->content);
        while (r == 0 && max > 0) {
                int64_t next, written = 0;
                struct segment *s = log_segment_for(l, bound - 1, &next);
                int64_t start = MAX(s->base_offset, atomic_load(&l->start_offset));

                r = timestamp == INT64_MAX ? 0 : segment_written_ms(s, &written);
                segment_unref(s);
                if (start >= bound)
                        break;
                bound = start;
                if (r == 0 && written <= timestamp) {
                        r = buf_append(out, &start, sizeof(start));
                        max--;
                }
        }
        pthread_rwlock_unlock(&l->content);
        return r == -ENOENT ? 0 : r; /* retention has deleted this and all older segments */
}
