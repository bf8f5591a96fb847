/* From a directory to a log.
 *
 * After a clean shutdown only the end of the last segment is read. Otherwise everything from the recovery
 * point on is read: each batch must have its checksum, follow the one before, and not have a smaller leader
 * epoch. At the first that does not the file is cut, and all later segments go: what stands behind a hole
 * cannot be served. The recovery point does not move (KAFKA-10101): nothing was synced here. */
#include "log/log_damage_internal.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <zlib.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "log/checkpoint.h"
#include "log/log_cut.h"
#include "log/log_dir.h"
#include "log/log_repair.h"
#include "log/moved_batch.h"
#include "wire/record_batch.h"

#define SCAN_WINDOW 262144

struct scan {
        struct partition_log *l;
        int64_t position; /* where to begin in the first segment */
        uint8_t *window;
        int64_t end;             /* next offset */
        int64_t gaps_end;        /* gaps between segments up to this offset come from compaction */
        int64_t cut_bytes;       /* of the segment that was cut */
        int32_t last_epoch;      /* of the batches seen so far */
        struct epoch_cache said; /* by the checkpoint */
        bool in_synced; /* no batch has ended at the recovery point yet; a corrupt offset may pass it */
        bool cut;
};

/* --- the directory --- */

static int add_segment(struct partition_log *l, const struct log_dir_file *f)
{
        cleanup_with(segment_unrefp) struct segment *s = NULL;
        char path[PATH_MAX];
        struct stat st;
        int r = segment_path(l->dir, f->base_offset, SEGMENT_SUFFIX_LOG, path);

        if (r < 0)
                return r;
        if (stat(path, &st) < 0)
                return -errno;
        r = segment_new(l->dir, &l->gone, f->base_offset, st.st_size, l->config.index_interval_bytes, &s);
        if (r == 0)
                r = segment_list_push(&l->segments, s);
        if (r < 0)
                return r;
        s = NULL;
        return 0;
}

/* Its file comes with the first data: a broker may have thousands of partitions that never get any. */
static int add_first_segment(struct partition_log *l)
{
        cleanup_with(segment_unrefp) struct segment *s = NULL;
        int r = segment_new(l->dir, &l->gone, 0, 0, l->config.index_interval_bytes, &s);

        if (r == 0)
                r = segment_list_push(&l->segments, s);
        if (r < 0)
                return r;
        s = NULL;
        atomic_store(&l->dir_dirty, true);
        return 0;
}

/* Sealed segments that are not scanned, but whose indexes are gone. */
static int restore_indexes(struct partition_log *l, const struct log_dir_listing *files, size_t n)
{
        for (size_t i = 0; i < n; i++) {
                struct segment *s = l->segments.items[i];
                int64_t end;
                int r;

                if ((files->segments[i].has_index && files->segments[i].has_timeindex) ||
                    s->size <= l->config.index_interval_bytes)
                        continue;
                slog_notice("index-rebuilt", "rebuilding a missing segment index", SL_STR("dir", l->dir),
                            SL_INT("segment", s->base_offset));
                r = moved_batch_suspect(s, 0) ?: segment_rebuild_indexes(s, &end);
                if (r == 0 || r == -EBADMSG || r == -ENODATA) /* a damaged log is found by who reads it */
                        r = segment_seal(s);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* --- scanning --- */

static int check_batch(struct scan *sc, struct segment *s, struct batch_cursor *c, const struct batch_meta *b)
{
        sc->l->overlap_offset = b->base_offset < sc->end ? b->base_offset : 0;
        if (b->base_offset < sc->end || b->last_offset - s->base_offset > INT32_MAX)
                return -EBADMSG;
        /* Bytes of before a truncation, which was not on disk yet. */
        if (b->leader_epoch >= 0 && b->leader_epoch < sc->last_epoch)
                return -EBADMSG;
        return batch_cursor_check_crc(c, b);
}

static int enter_gap_epochs(struct scan *sc, int64_t next, int32_t max_epoch)
{
        struct epoch_cache *c = &sc->l->epochs;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < sc->said.n; i++) {
                const struct epoch_entry *e = &sc->said.entries[i];

                if (e->epoch > epoch_cache_latest(c) && e->epoch <= max_epoch && e->start_offset >= sc->end &&
                    e->start_offset < next)
                        r = epoch_cache_assign(c, e->epoch, e->start_offset);
        }
        return r;
}

/* @b begins an epoch; but where compaction has left a gap before it, an epoch may have begun in there. */
static int enter_epochs(struct scan *sc, const struct batch_meta *b)
{
        struct epoch_cache *c = &sc->l->epochs;
        int r = enter_gap_epochs(sc, b->base_offset, b->leader_epoch);

        if (r >= 0 && b->leader_epoch > epoch_cache_latest(c))
                r = epoch_cache_assign(c, b->leader_epoch, b->base_offset);
        return r;
}

static int accept_batch(struct scan *sc, struct segment *s, const struct batch_meta *b, int64_t now_ms)
{
        int r = 0;

        if (b->leader_epoch > epoch_cache_latest(&sc->l->epochs))
                r = enter_epochs(sc, b);
        if (r >= 0)
                r = log_index_marker(sc->l, s, b);
        if (r >= 0)
                r = log_producers_note(sc->l, b, now_ms);
        if (r < 0)
                return r;
        segment_note_batch(s, b);
        sc->last_epoch = MAX(sc->last_epoch, b->leader_epoch);
        sc->end = b->last_offset + 1;
        sc->in_synced &= sc->end != sc->l->synced_end;
        return 0;
}

/* Read @s from @position on. *ret_good: bytes of good batches, and of what is before it. */
static int scan_batches(struct scan *sc, struct segment *s, int64_t position, int64_t *ret_good)
{
        int64_t now_ms = clock_real_ms(), good = position;
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, position, sc->window, SCAN_WINDOW);

        if (r < 0)
                return r;
        while ((r = batch_cursor_next_with_marker(&w.cursor, &b)) > 0) {
                r = check_batch(sc, s, &w.cursor, &b);
                if (r == 0)
                        r = accept_batch(sc, s, &b, now_ms);
                if (r < 0)
                        break;
                good = b.position + b.size;
        }
        segment_walk_done(&w);
        *ret_good = good;
        return r;
}

static int scan_segment(struct scan *sc, struct segment *s, int64_t position)
{
        int64_t good = position;
        int r = position == 0 ? moved_batch_suspect(s, 0) : 0;

        if (r == 0 && position == 0)
                r = segment_reset_indexes(s);
        if (r == 0)
                r = txn_index_truncate(s, sc->end);
        if (r == 0)
                r = scan_batches(sc, s, position, &good);
        if (r == 0)
                return 0;
        if (r != -EBADMSG && r != -ENODATA)
                return r;
        if (sc->in_synced)
                log_save_cut(s, good, sc->end);
        sc->cut = true;
        sc->cut_bytes = s->size - good;
        return segment_truncate(s, good, sc->end);
}

/* Remove the segments from index @keep on, newest first. Returns their bytes. */
static int64_t drop_from(struct partition_log *l, size_t keep)
{
        int64_t bytes = 0;

        while (l->segments.n > keep) {
                struct segment *s = l->segments.items[--l->segments.n];

                bytes += s->size;
                log_producers_drop_snapshot(l, s->base_offset);
                segment_unlink(s);
                segment_unref(s);
        }
        return bytes;
}

/* On a full disk its indexes stay in memory, and the next flush writes them: a broker that could not start
 * would never come to delete what is old. */
static int seal(struct partition_log *l, struct segment *s)
{
        int r = segment_write_indexes(s);

        txn_index_stamp(s);
        if (r == -ENOSPC) {
                atomic_store(&l->rolled, true);
                return 0;
        }
        return r < 0 ? r : segment_seal(s);
}

/* Only the checkpoint knows the leader epochs that began in a gap between segments. */
static int skip_gap(struct scan *sc, int64_t next)
{
        int r = enter_gap_epochs(sc, next, INT32_MAX);

        sc->end = next;
        return MIN(r, 0);
}

static int scan_segments(struct scan *sc, size_t first)
{
        struct partition_log *l = sc->l;
        size_t found = l->segments.n, i;
        int r = 0;

        for (i = first; i < l->segments.n && !sc->cut; i++) {
                struct segment *s = l->segments.items[i];

                if (s->base_offset > sc->end && s->base_offset <= sc->gaps_end)
                        r = skip_gap(sc, s->base_offset);
                if (r < 0)
                        return r;
                l->overlap_offset = i > first && s->base_offset < sc->end ? s->base_offset : 0;
                if (i > first && s->base_offset != sc->end)
                        break; /* what stood between is lost */
                if (i > first)
                        log_producers_renew_snapshot(l, s->base_offset);
                r = scan_segment(sc, s, i == first ? sc->position : 0);
                if (r == 0 && i + 1 < l->segments.n && !sc->cut)
                        r = seal(l, s);
                if (r < 0)
                        return r;
        }
        if (i < found)
                sc->cut_bytes += drop_from(l, i);
        if (i < found || sc->cut)
                slog_warning("log-cut", "truncated the log at a corrupt or incomplete batch",
                             SL_STR("dir", l->dir), SL_INT("end_offset", sc->end),
                             SL_INT("bytes_cut", sc->cut_bytes), SL_INT("segments_deleted", found - i));
        return 0;
}

/* State of producers at the first offset to be scanned. */
static int load_producers_before(struct partition_log *l, int64_t offset)
{
        int64_t from;
        int r = log_producers_load_for_scan(l, offset, &from);

        return r < 0 ? r : log_producers_replay(l, from, offset);
}

/* What is before the recovery point was synced. Only when the indexes know that part, and a batch ends there,
 * is it passed over: *ret_position is where reading begins then, and *ret_offset that batch's offset. */
static int skip_synced(struct segment *s, int64_t recovery_point, int64_t *ret_position, int64_t *ret_offset)
{
        struct batch_meta before;
        int r;

        *ret_position = 0;
        *ret_offset = s->base_offset;
        if (recovery_point <= s->base_offset || segment_locate(s, recovery_point - 1, &before) < 0 ||
            before.last_offset != recovery_point - 1)
                return 0;
        r = moved_batch_suspect(s, before.position);
        if (r == 0)
                r = segment_keep_indexes(s, before.position + before.size, recovery_point);
        if (r == 0) {
                *ret_position = before.position + before.size;
                *ret_offset = recovery_point;
        }
        return r == -EBADMSG || r == -ENODATA ? 0 : r;
}

/* The leader epoch of the record before @offset, by its batch: the checkpoint has no checksum, and one that
 * says too much would have good batches cut. -1: there is none. */
static int32_t epoch_before(struct partition_log *l, int64_t offset)
{
        struct segment *s = l->segments.items[segment_list_floor(&l->segments, offset - 1)];
        struct batch_meta b;

        return offset > s->base_offset && segment_locate(s, offset - 1, &b) == 0 ? b.leader_epoch : -1;
}

static int recover(struct partition_log *l, int64_t recovery_point, int64_t gaps_end, int64_t *ret_end)
{
        size_t first = segment_list_floor(&l->segments, recovery_point);
        struct scan sc = {.l = l, .gaps_end = gaps_end};
        int r = skip_synced(l->segments.items[first], recovery_point, &sc.position, &sc.end);

        if (r == 0)
                r = load_producers_before(l, sc.end);
        if (r == 0)
                r = epoch_cache_copy(&l->epochs, &sc.said);
        if (r < 0)
                return r;
        /* The batches say which epochs there are from here on. */
        (void)epoch_cache_truncate_from_end(&l->epochs, sc.end);
        sc.last_epoch = epoch_before(l, sc.end);
        sc.in_synced = sc.end < l->synced_end;
        sc.window = malloc(SCAN_WINDOW);
        r = sc.window ? scan_segments(&sc, first) : -ENOMEM;
        free(sc.window);
        epoch_cache_done(&sc.said);
        *ret_end = sc.end;
        return r;
}

/* --- a clean start --- */

static int load_clean(struct partition_log *l, int64_t *ret_end)
{
        struct segment *s = log_active(l);
        int64_t end, from;
        int r = segment_load_tail(s, &end);

        if (r == -EBADMSG || r == -ENODATA || r == -ENOENT) /* of the log, or only of its indexes? */
                r = moved_batch_suspect(s, 0) ?: segment_rebuild_indexes(s, &end);
        if (r == 0)
                r = log_producers_load(l, end, &from);
        /* The one of the clean close may have been damaged since, and have been the only one. */
        if (r == 0)
                r = log_producers_replay(l, from, end);
        if (r == 0)
                *ret_end = end;
        return r;
}

/* --- messages of before Apache Kafka 0.11 ---
 *
 *   offset i64, size i32, CRC-32 u32 of what follows, magic i8 (0 or 1), attributes i8, … */

#define OLD_HEAD      12 /* what the size does not count */
#define OLD_CRC_START 16
#define OLD_SHORTEST  26

/* A directory of Apache Kafka's may hold them still. They are no batches, and no damage that is to be cut. */
static int begins_with_old_message(struct segment *s, bool *ret)
{
        cleanup_with(buf_donep) struct buf b = {0};
        uint32_t size, crc;
        int r = 0;

        *ret = false;
        buf_init(&b, 0);
        if (s->size >= OLD_SHORTEST)
                r = segment_read(s, 0, OLD_SHORTEST, &b);
        if (r < 0 || b.len == 0 || b.data[OLD_CRC_START] > 1)
                return r;
        memcpy(&size, b.data + 8, sizeof(size));
        memcpy(&crc, b.data + 12, sizeof(crc));
        size = be32toh(size);
        if (size < OLD_SHORTEST - OLD_HEAD || size > s->size - OLD_HEAD)
                return 0;
        b.len = 0;
        r = segment_read(s, 0, OLD_HEAD + (size_t)size, &b);
        if (r == 0)
                *ret = crc32(0, b.data + OLD_CRC_START, size - (OLD_CRC_START - OLD_HEAD)) == be32toh(crc);
        return r;
}

static int refuse_old_messages(struct partition_log *l, size_t first)
{
        bool old = false;
        int r = 0;

        for (size_t i = first; r == 0 && !old && i < l->segments.n; i++)
                r = begins_with_old_message(l->segments.items[i], &old);
        return old ? -EPROTO : r;
}

/* --- epochs --- */

/* Make the cache again from all batches: the file is missing or damaged. */
static int rebuild_epochs(struct partition_log *l, int64_t to)
{
        uint8_t window[SEGMENT_WINDOW];
        int r = 0;

        for (size_t i = 0; r == 0 && i < l->segments.n && l->segments.items[i]->base_offset < to; i++) {
                struct segment_walk w;
                struct batch_meta b;

                r = segment_walk_init(&w, l->segments.items[i], 0, window, sizeof(window));
                if (r < 0)
                        return r;
                while ((r = batch_cursor_next(&w.cursor, &b)) > 0) {
                        if (b.leader_epoch > epoch_cache_latest(&l->epochs))
                                r = epoch_cache_assign(&l->epochs, b.leader_epoch, b.base_offset);
                        if (r < 0)
                                break;
                }
                segment_walk_done(&w);
                if (r == -EBADMSG || r == -ENODATA)
                        r = 0; /* recovery of this part finds it and cuts */
        }
        return r;
}

int partition_log_rebuild_epochs(struct partition_log *l)
{
        cleanup_with(epoch_cache_donep) struct epoch_cache old = l->epochs;
        int64_t end = atomic_load(&l->end_offset);
        int r;

        slog_warning("epochs-rebuilt", "leader-epoch-checkpoint contradicts the log; rebuilding it",
                     SL_STR("dir", l->dir));
        l->epochs = (struct epoch_cache){0};
        r = rebuild_epochs(l, INT64_MAX);
        /* A leader's epoch has no batch at first. */
        if (r == 0 && old.n > 0 && old.entries[old.n - 1].start_offset == end)
                r = MIN(epoch_cache_assign(&l->epochs, epoch_cache_latest(&old), end), 0);
        if (r < 0) {
                epoch_cache_done(&l->epochs);
                l->epochs = old;
                old = (struct epoch_cache){0};
                return r;
        }
        (void)epoch_cache_truncate_from_start(&l->epochs, atomic_load(&l->start_offset));
        return log_write_fewer_epochs(l);
}

/* The first epoch begins where the log began when it was last used: *ret_start. Without the file, whatever
 * removed it may have removed segments, too. */
static int load_epochs(struct partition_log *l, int64_t *ret_start)
{
        char path[PATH_MAX];
        int r = log_path(l, EPOCH_CHECKPOINT, path);

        if (r == 0)
                r = checkpoint_read_epochs(path, &l->epochs);
        *ret_start = r == 0 && l->epochs.n > 0 ? l->epochs.entries[0].start_offset : INT64_MAX;
        l->stored_epochs_start = *ret_start;
        if (r != -ENOENT && r != -EBADMSG && r != -EFBIG)
                return r;
        if (l->segments.items[0]->size > 0)
                *ret_start = 0;
        if (r != -ENOENT)
                slog_warning("epochs-rebuilt",
                             "leader-epoch-checkpoint is corrupt; rebuilding it from the log",
                             SL_STR("file", path), SL_ERR(r));
        l->epochs_unwritten = true;
        return rebuild_epochs(l, INT64_MAX);
}

static bool same_epochs(const struct epoch_cache *a, const struct epoch_cache *b)
{
        if (a->n != b->n)
                return false;
        for (size_t i = 0; i < a->n; i++)
                if (a->entries[i].epoch != b->entries[i].epoch ||
                    a->entries[i].start_offset != b->entries[i].start_offset)
                        return false;
        return true;
}

/* Cut the cache to the log (Kafka does the same: an epoch without data was another start's leader) and store
 * it if it is not what the file says. */
static int settle_epochs(struct partition_log *l, const struct epoch_cache *stored)
{
        int r;

        (void)epoch_cache_truncate_from_end(&l->epochs, atomic_load(&l->end_offset));
        (void)epoch_cache_truncate_from_start(&l->epochs, atomic_load(&l->start_offset));
        if (same_epochs(&l->epochs, stored) && !(l->epochs_unwritten && l->epochs.n > 0)) {
                l->epochs_unwritten = false;
                return 0;
        }
        r = log_write_epochs(l);
        return fs_is_full(r) ? 0 : r; /* the next append does it */
}

/* --- all together --- */

static int load_segments(struct partition_log *l, const struct log_dir_listing *files, int64_t recovery_point,
                         int64_t gaps_end, bool clean)
{
        size_t last = l->segments.n - 1;
        int64_t end = 0;
        int r = refuse_old_messages(l, clean ? last : segment_list_floor(&l->segments, recovery_point));

        if (r == 0)
                r = log_load_txn_indexes(l, clean ? INT64_MAX : recovery_point);
        if (r < 0)
                return r;
        if (clean) {
                r = restore_indexes(l, files, last);
                if (r == 0)
                        r = load_clean(l, &end);
                if (r == -EBADMSG || r == -ENODATA) {
                        slog_warning("log-not-clean",
                                     "the last segment is damaged although the shutdown was clean",
                                     SL_STR("dir", l->dir));
                        clean = false;
                        recovery_point = l->segments.items[last]->base_offset;
                }
        } else {
                r = restore_indexes(l, files, segment_list_floor(&l->segments, recovery_point));
        }
        if (!clean && (r == 0 || r == -EBADMSG || r == -ENODATA))
                r = recover(l, recovery_point, gaps_end, &end);
        if (r < 0)
                return r;
        atomic_store(&l->end_offset, end);
        atomic_store(&l->recovery_point, clean ? end : MIN(MAX(recovery_point, 0), end));
        return 0;
}

int log_load_new(struct partition_log *l)
{
        return add_first_segment(l);
}

int log_load(struct partition_log *l, int64_t recovery_point, bool clean)
{
        cleanup_with(log_dir_listing_donep) struct log_dir_listing files = {0};
        cleanup_with(epoch_cache_donep) struct epoch_cache stored = {0};
        int64_t swapped = -1, gaps_end = 0, known_start = INT64_MAX;
        int r = log_dir_list(l->dir, &files);

        if (r == 0 && files.n_swaps > 0) {
                swapped = files.swaps[files.n_swaps - 1];
                r = log_finish_swaps(l, &files);
                log_dir_listing_done(&files);
                if (r == 0)
                        r = log_dir_list(l->dir, &files);
        }
        for (size_t i = 0; r == 0 && i < files.n_segments; i++)
                r = add_segment(l, &files.segments[i]);
        if (r == 0 && files.n_segments == 0)
                r = add_first_segment(l);
        if (r < 0)
                return r;
        atomic_store(&l->start_offset, l->segments.items[0]->base_offset);
        l->synced_end = recovery_point;
        atomic_store(&l->has_gaps, log_has_gaps_mark(l));
        r = load_epochs(l, &known_start);
        if (r == 0 && !clean)
                r = log_accept_gaps(l, recovery_point, swapped, &gaps_end);
        if (r == 0 && files.n_leftovers > 0)
                r = log_dir_clean(l->dir);
        if (r == 0)
                r = epoch_cache_copy(&l->epochs, &stored);
        if (r == 0 && files.n_segments > 0)
                r = load_segments(l, &files, recovery_point, gaps_end, clean);
        /* A clean shutdown's snapshot vouches for the end offset, and its epochs were not taken from the
         * batches. After an overlap, however, a raised batch may end at just that offset. */
        if (r == 0 && files.n_segments > 0 &&
            (l->overlap_offset > 0 || !(clean && l->snapshot_offset == atomic_load(&l->end_offset))))
                r = log_drop_flipped_tail(l, &stored, clean);
        if (r == 0)
                r = log_load_damage(l, &files, known_start, clean);
        if (r == 0 && files.n_segments == 0 && files.n_snapshots > 0)
                log_producers_reset(l);
        if (r == 0 && files.n_snapshots > l->segments.n + 1)
                log_producers_sweep(l);
        if (r == 0)
                r = settle_epochs(l, &stored);
        if (r == 0)
                log_check_last_epoch(l);
        return r;
}
