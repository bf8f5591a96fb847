/* Taking bytes away from the end. KAFKA-12153: producers, epochs and recovery point follow before the new end
 * offset can be seen. Segments go newest first, so that a crash in between leaves a shorter log and no hole.
 *
 * What may fail for want of memory or descriptors comes first: who is told of such an error goes on with the
 * log, and finds it as it was. After an error once bytes are gone the log is to be opened again.
 *
 * Nothing is synced unless the cut is below the recovery point: what is above it is scanned after a crash,
 * and resurrected bytes betray themselves by an epoch or offset that goes back. */
#include "log/log_damage_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/vfs.h>

#include "base/fs.h"

/* Returns whether the cut is below what may be checkpointed as safely on disk. */
static bool lower_recovery_point(struct partition_log *l, int64_t offset)
{
        int64_t before;

        pthread_mutex_lock(&l->lock);
        l->generation++;
        atomic_store(&l->cut, true);
        before = atomic_load(&l->recovery_point);
        if (offset < before) {
                l->checkpointed_bound = MAX(l->checkpointed_bound, before);
                atomic_store(&l->recovery_point, offset);
        }
        pthread_mutex_unlock(&l->lock);
        return offset < before;
}

/* Drop the last segment from the list and the disk. */
static void drop_last(struct partition_log *l)
{
        struct segment *s;

        pthread_mutex_lock(&l->lock);
        s = l->segments.items[--l->segments.n];
        pthread_mutex_unlock(&l->lock);
        segment_unlink(s);
        segment_unref(s);
        atomic_store(&l->dir_dirty, true);
}

/* @s, which is empty, becomes the active segment. */
static void replace_active(struct partition_log *l, struct segment *s)
{
        struct segment *old = log_active(l);

        pthread_mutex_lock(&l->lock);
        l->segments.items[l->segments.n - 1] = s;
        pthread_mutex_unlock(&l->lock);
        segment_unref(old);
        atomic_store(&l->dir_dirty, true);
}

/* The active segment was emptied. If its file is lent another one takes its name: nothing is to be written
 * where consumers are still sent from. */
static int leave_lent_file(struct partition_log *l)
{
        struct segment *s, *old = log_active(l);
        int r;

        if (old->size > 0 || !segment_is_cut_short(old))
                return 0;
        r = segment_create_beside(old, SEGMENT_SUFFIX_CLEANED, &s);
        if (r < 0)
                return r;
        segment_leave_names(old);
        r = segment_rename(s, "");
        if (r < 0) {
                segment_unref(s);
                return r;
        }
        replace_active(l, s);
        return 0;
}

static bool is_in_memory(const char *dir)
{
        struct statfs s;

        return statfs(dir, &s) == 0 && (s.f_type == TMPFS_MAGIC || s.f_type == RAMFS_MAGIC);
}

/* The first @n bytes of @path, in a file of their own that has its name now. */
static int copy_head(const char *path, int64_t n)
{
        cleanup_with(closep) int from = file_cache_open(path, O_RDONLY), to = -1;
        char tmp[PATH_MAX];
        off_t at = 0;
        int r = 0;

        if (snprintf(tmp, sizeof(tmp), "%s.tmp", path) >= (int)sizeof(tmp))
                return -ENAMETOOLONG;
        to = from < 0 ? from : file_cache_open(tmp, O_WRONLY | O_CREAT | O_TRUNC);
        if (to < 0)
                return to;
        while (r == 0 && at < n)
                if (sendfile(to, from, &at, (size_t)(n - at)) <= 0)
                        r = -EIO;
        if (r == 0 && rename(tmp, path) < 0)
                r = -errno;
        if (r < 0)
                (void)unlink(tmp); /* the next start does it, else */
        return r;
}

/* Lent bytes may still wait in a socket: the file's own pages, and to cut one zeroes what is behind the cut.
 * Elsewhere a page can be exchanged before (segment_truncate()); in memory the file is, which is as quick
 * there. Where there is no room for that consumers get the zeros. */
static void leave_lent_pages(struct partition_log *l, int64_t position)
{
        struct segment *s = NULL, *old = log_active(l);
        char path[PATH_MAX];

        if (position == 0 || position == old->size || position >= atomic_load(&old->lent_end) ||
            !is_in_memory(l->dir))
                return;
        if (segment_write_indexes(old) < 0 || segment_own_path(old, SEGMENT_SUFFIX_LOG, path) < 0 ||
            segment_new(l->dir, &l->gone, old->base_offset, position, l->config.index_interval_bytes, &s) < 0)
                return;
        if (txn_index_copy(old, s) < 0 || copy_head(path, position) < 0) {
                segment_unref(s);
                return;
        }
        segment_leave_names(old);
        replace_active(l, s);
}

struct cut {
        size_t keep;      /* segments */
        int64_t position; /* in the last of them */
        int64_t end;      /* the log's new end */
};

/* The cut lies in damage, perhaps of records that no other replica has. Keeps the batches before it;
 * replication restores the rest. */
static int cut_before_damage(struct segment *s, int64_t offset, struct cut *cut)
{
        uint8_t window[RECORD_BATCH_HEADER_BYTES]; /* a larger one could reach past a truncated file's end */
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, 0, window, sizeof(window));

        if (r < 0)
                return r;
        cut->position = 0;
        cut->end = s->base_offset;
        while ((r = batch_cursor_next(&w.cursor, &b)) > 0 && b.base_offset >= cut->end &&
               b.last_offset < offset) {
                cut->position = b.position + b.size;
                cut->end = b.last_offset + 1;
        }
        segment_walk_done(&w);
        return r > 0 || log_error_is_damage(r) ? 0 : r;
}

/* Before the batch that holds @offset. The log ends where the last batch does that stays, also where
 * compaction left a gap behind it: a start would find no other end, and a hole if there was another segment
 * by then. */
static int find_cut(const struct partition_log *l, int64_t offset, struct cut *ret)
{
        struct cut cut = {.keep = l->segments.n};
        struct segment *s;
        struct batch_meta b;
        int r;

        while (cut.keep > 1 && l->segments.items[cut.keep - 1]->base_offset >= offset)
                cut.keep--;
        s = l->segments.items[cut.keep - 1];
        r = segment_locate(s, offset, &b);
        if (r == 0 || r == -ENXIO) {
                cut.position = r == 0 ? b.position : s->size;
                r = segment_end_before(s, cut.position, r == 0 ? b.base_offset : offset, &cut.end);
        }
        if (log_error_is_damage(r)) {
                log_note_read_error(s, offset, r);
                r = cut_before_damage(s, offset, &cut);
        }
        if (r < 0)
                return r;
        *ret = cut;
        return 0;
}

static int restore_producers(struct partition_log *l, int64_t end)
{
        struct producer_state *before = l->producers;
        int64_t from;
        int r;

        if (!before && l->snapshot_offset <= end)
                return 0; /* there was nothing to forget */
        l->producers = NULL;
        r = log_producers_load(l, end, &from);
        if (r == 0)
                r = log_producers_replay(l, from, end);
        if (r == 0) {
                (void)producer_state_free(before);
                return 0;
        }
        (void)producer_state_free(l->producers);
        l->producers = before;
        return r;
}

static int sync_cut(struct partition_log *l, bool below)
{
        int r = below ? segment_sync(log_active(l)) : 0;

        if (r < 0 || !below)
                return r;
        atomic_store(&l->dir_dirty, true);
        return log_sync_names(l);
}

/* Returns what lower_recovery_point() does: a flush that began since it was lowered took the old end for the
 * log's, and may have raised it again. */
static bool set_offsets(struct partition_log *l, int64_t start, int64_t clean, int64_t end)
{
        log_lower_stored_start(l, start);
        atomic_store(&l->start_offset, start);
        atomic_store(&l->clean_offset, clean);
        atomic_store(&l->end_offset, end);
        log_forget_markers(l, start == end ? 0 : end);
        return lower_recovery_point(l, end);
}

static int take_away(struct partition_log *l, const struct cut *cut)
{
        bool below;
        int r;

        while (l->segments.n > cut->keep)
                drop_last(l);
        leave_lent_pages(l, cut->position);
        /* Also where nothing is cut: it may have been sealed, and goes on. */
        r = segment_truncate(log_active(l), cut->position, cut->end);
        if (r == 0)
                r = leave_lent_file(l);
        below = lower_recovery_point(l, cut->end);
        /* It may lie in the batch that was cut. */
        below |= set_offsets(l, MIN(atomic_load(&l->start_offset), cut->end),
                             MIN(atomic_load(&l->clean_offset), cut->end), cut->end);
        if (r == 0 && epoch_cache_truncate_from_end(&l->epochs, cut->end))
                r = log_write_fewer_epochs(l);
        return r < 0 ? r : sync_cut(l, below);
}

static int truncate_locked(struct partition_log *l, int64_t offset)
{
        struct cut cut = {0};
        int r = find_cut(l, offset, &cut);

        if (r == 0)
                r = restore_producers(l, cut.end);
        if (r < 0)
                return log_storage_error(l, r);
        r = take_away(l, &cut);
        return r < 0 ? log_fail(l, r) : 0;
}

int partition_log_truncate_to(struct partition_log *l, int64_t offset)
{
        int r = 0;

        if (atomic_load(&l->failed))
                return -EIO;
        if (offset < 0)
                return -EINVAL;
        if (offset >= atomic_load(&l->end_offset)) {
                /* KAFKA-10706: an epoch without data that contradicts the leader would be asked about for
                 * ever. */
                if (epoch_cache_truncate_from_end(&l->epochs, offset))
                        r = log_write_epochs(l);
                return log_storage_error(l, r);
        }
        if (offset < atomic_load(&l->start_offset))
                return partition_log_truncate_fully_and_start_at(l, offset);
        pthread_rwlock_wrlock(&l->content);
        r = truncate_locked(l, offset);
        pthread_rwlock_unlock(&l->content);
        return r;
}

/* The active segment was emptied, and the log goes on at @offset. The old one goes first: after a kill two
 * segments would have a hole between them, and none is an empty log. */
static int move_active(struct partition_log *l, int64_t offset)
{
        struct segment *s;
        int r;

        if (log_active(l)->base_offset == offset)
                return leave_lent_file(l);
        segment_unlink(log_active(l));
        log_mark_first(l, offset);
        r = segment_create(l->dir, &l->gone, offset, l->config.index_interval_bytes, &s);
        if (r == 0)
                replace_active(l, s);
        return r;
}

static int start_afresh(struct partition_log *l, int64_t offset)
{
        bool below = lower_recovery_point(l, offset);
        int r;

        while (l->segments.n > 1)
                drop_last(l);
        r = segment_truncate(log_active(l), 0, log_active(l)->base_offset);
        if (r == 0)
                r = move_active(l, offset);
        if (r < 0)
                return r;
        log_producers_reset(l);
        atomic_store(&l->dir_dirty, true);
        below |= set_offsets(l, offset, offset, offset);
        if (l->epochs.n > 0) {
                epoch_cache_done(&l->epochs);
                r = log_write_fewer_epochs(l);
        }
        return r < 0 ? r : sync_cut(l, below);
}

int partition_log_restore_start(struct partition_log *l, int64_t offset)
{
        int64_t end = atomic_load(&l->end_offset);

        /* The end was lost with a crash: what was deleted must not be written over as if it had never been.
         */
        return offset > end ? partition_log_truncate_fully_and_start_at(l, offset)
                            : partition_log_advance_start(l, offset, end);
}

int partition_log_truncate_fully_and_start_at(struct partition_log *l, int64_t offset)
{
        int r;

        if (atomic_load(&l->failed))
                return -EIO;
        if (offset < 0)
                return -EINVAL;
        pthread_rwlock_wrlock(&l->content);
        r = start_afresh(l, offset);
        pthread_rwlock_unlock(&l->content);
        return r < 0 ? log_fail(l, r) : 0;
}

static int unlink_segments(struct partition_log *l)
{
        struct segment *s;
        int r;

        (void)lower_recovery_point(l, 0); /* the caller syncs in any case */
        while (l->segments.n > 1)
                drop_last(l);
        segment_unlink(log_active(l));
        r = segment_create(l->dir, &l->gone, 0, l->config.index_interval_bytes, &s);
        if (r == 0)
                replace_active(l, s);
        return r;
}

int log_unlink_all(struct partition_log *l)
{
        int r;

        pthread_rwlock_wrlock(&l->content);
        r = unlink_segments(l);
        if (r == 0)
                r = start_afresh(l, 0);
        if (r == 0)
                r = sync_cut(l, true);
        pthread_rwlock_unlock(&l->content);
        return r < 0 ? log_fail(l, r) : 0;
}
