/* Producer state on disk: snapshots and replaying the log behind one.
 *
 * A snapshot `<offset, 20 digits>.snapshot` is the state before the record at that offset. One is taken at
 * every roll and at a clean close. They are not synced: one that a power loss damaged fails its CRC, and an
 * older one and a longer replay do. */
#include "log/log_damage_internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "log/checkpoint.h"
#include "log/log_dir.h"
#include "log/log_producers.h"
#include "wire/record_batch.h"

#define SNAPSHOT_MAX (256u << 20)

static struct producer_budget budget;

struct producer_budget *log_producer_budget(void)
{
        return &budget;
}

size_t partition_log_evict_producers(struct partition_log *l, size_t keep, int64_t idle_since_ms)
{
        return l->producers ? producer_state_evict(l->producers, keep, idle_since_ms) : 0;
}

int log_producers_note_in(struct producer_state **producers, const struct batch_meta *b, int64_t now_ms)
{
        struct producer_batch pb = {
                .first_sequence = b->base_sequence,
                .offset_delta = (int32_t)(b->last_offset - b->base_offset),
                .last_offset = b->last_offset,
        };
        bool control = b->attributes & RECORD_ATTR_CONTROL;
        int64_t active_ms;
        int r;

        if (b->producer_id < 0 || b->producer_epoch < 0)
                return 0;
        if (!*producers)
                *producers = producer_state_new();
        if (!*producers)
                return -ENOMEM;
        /* Dated by a clock that is behind, the producer would expire as soon as that clock is corrected. */
        active_ms = clock_later_ms(now_ms);
        if (control || b->base_sequence < 0) {
                if (!control && !(b->attributes & RECORD_ATTR_TRANSACTIONAL))
                        return 0;
                r = producer_state_marker(*producers, b->producer_id, b->producer_epoch, active_ms);
        } else {
                pb.last_sequence = producer_sequence_add(pb.first_sequence, pb.offset_delta);
                /* Snapshots keep only the batch's time, but the response to a retry must repeat a
                 * LogAppendTime. */
                pb.timestamp_ms = b->attributes & RECORD_ATTR_LOG_APPEND_TIME ? now_ms : active_ms;
                r = producer_state_update(*producers, b->producer_id, b->producer_epoch, &pb);
                if (r == 0 && pb.timestamp_ms != active_ms)
                        producer_state_set_last_append(*producers, b->producer_id, active_ms);
        }
        if (r == 0 && b->marker != MARKER_NONE)
                producer_state_end_txn(*producers, b->producer_id, b->coordinator_epoch, b->last_offset);
        else if (r == 0 && !control && b->attributes & RECORD_ATTR_TRANSACTIONAL)
                producer_state_begin_txn(*producers, b->producer_id, b->base_offset);
        return r;
}

int log_producers_note(struct partition_log *l, const struct batch_meta *b, int64_t now_ms)
{
        int r = log_producers_note_in(&l->producers, b, now_ms);

        producer_state_charge(l->producers, &budget);
        return r;
}

int log_producers_reserve(struct partition_log *l, const struct batch_meta *b)
{
        if (b->producer_id < 0)
                return 0;
        if (!l->producers)
                l->producers = producer_state_new();
        return l->producers ? producer_state_reserve(l->producers, b->producer_id) : -ENOMEM;
}

/* A torn snapshot fails its CRC. */
static int overwrite(const char *path, const void *data, size_t len)
{
        cleanup_with(closep) int fd = file_cache_open(path, O_WRONLY | O_CREAT);
        int r = fd < 0 ? fd : fs_pwrite_full(fd, data, len, 0);

        return r == 0 && ftruncate(fd, (off_t)len) < 0 ? -errno : r;
}

static int write_snapshot(struct partition_log *l, int64_t offset,
                          int (*store)(const char *path, const void *data, size_t len))
{
        cleanup_with(producer_state_freep) struct producer_state *none = NULL;
        cleanup_with(buf_donep) struct buf bytes = {0};
        char path[PATH_MAX];
        int r;

        buf_init(&bytes, 0);
        if (!l->producers) {
                none = producer_state_new();
                if (!none)
                        return -ENOMEM;
        }
        r = producer_state_encode(l->producers ? l->producers : none, &bytes);
        if (r == 0)
                r = segment_path(l->dir, offset, LOG_SUFFIX_SNAPSHOT, path);
        if (r == 0)
                r = store(path, bytes.data, bytes.len);
        if (r < 0)
                return r;
        l->snapshot_offset = offset;
        l->snapshot_unsynced = true;
        atomic_store(&l->dir_dirty, true);
        return 0;
}

int log_producers_snapshot(struct partition_log *l, int64_t offset)
{
        return write_snapshot(l, offset, checkpoint_replace_unsynced);
}

/* In place, because some file systems take ever longer to allocate inodes while thousands have just been
 * freed. */
void log_producers_renew_snapshot(struct partition_log *l, int64_t offset)
{
        if (write_snapshot(l, offset, overwrite) < 0)
                log_producers_drop_snapshot(l, offset);
}

void log_producers_try_snapshot(struct partition_log *l, int64_t offset)
{
        int r = log_producers_snapshot(l, offset);

        if (r < 0)
                slog_warning("producer-snapshot-failed",
                             "no producer snapshot: the next start reads more of the log",
                             SL_STR("dir", l->dir), SL_ERR(r));
}

void log_producers_drop_snapshot(struct partition_log *l, int64_t offset)
{
        char path[PATH_MAX];

        if (l->snapshot_offset == offset)
                l->snapshot_offset = -1; /* there was no room for a newer one */
        if (segment_path(l->dir, offset, LOG_SUFFIX_SNAPSHOT, path) == 0)
                (void)unlink(path); /* a stray one is removed at the next start */
}

static int load_snapshot(struct partition_log *l, int64_t offset)
{
        cleanup_with(producer_state_freep) struct producer_state *s = NULL;
        cleanup_with(buf_donep) struct buf bytes = {0};
        char path[PATH_MAX];
        int r = segment_path(l->dir, offset, LOG_SUFFIX_SNAPSHOT, path);

        buf_init(&bytes, 0);
        if (r == 0)
                r = fs_read_file(path, SNAPSHOT_MAX, &bytes);
        if (r < 0)
                return r;
        s = producer_state_new();
        if (!s)
                return -ENOMEM;
        r = producer_state_decode(s, bytes.data, bytes.len);
        if (r < 0)
                return r;
        l->producers = producer_state_free(l->producers);
        if (producer_state_count(s) > 0)
                l->producers = TAKE_PTR(s);
        producer_state_charge(l->producers, &budget);
        l->snapshot_offset = offset;
        return 0;
}

static bool is_segment_base(const struct partition_log *l, int64_t offset)
{
        return l->segments.items[segment_list_floor(&l->segments, offset)]->base_offset == offset;
}

static int load_newest(struct partition_log *l, int64_t offset, bool keep_at_segments, int64_t *ret_offset)
{
        cleanup_with(log_dir_listing_donep) struct log_dir_listing files = {0};
        int64_t first = l->segments.items[0]->base_offset; /* deleted records count: they may be sent again */
        int r = log_dir_list(l->dir, &files);

        if (r < 0)
                return r;
        l->producers = producer_state_free(l->producers);
        l->snapshot_offset = -1;
        for (size_t i = files.n_snapshots; i > 0; i--) {
                int64_t at = files.snapshots[i - 1];

                if (keep_at_segments && at > offset && is_segment_base(l, at))
                        continue;
                r = at > offset || at < first ? -ESTALE : load_snapshot(l, at);
                if (r == 0) {
                        *ret_offset = at;
                        return 0;
                }
                if (r != -ESTALE && r != -EBADMSG && r != -EFBIG)
                        return r;
                if (r != -ESTALE)
                        slog_warning("producer-snapshot-dropped",
                                     "producer snapshot is damaged, using an older one",
                                     SL_STR("dir", l->dir), SL_INT("offset", at));
                log_producers_drop_snapshot(l, at);
        }
        *ret_offset = first;
        return 0;
}

int log_producers_load(struct partition_log *l, int64_t offset, int64_t *ret_offset)
{
        return load_newest(l, offset, false, ret_offset);
}

int log_producers_load_for_scan(struct partition_log *l, int64_t offset, int64_t *ret_offset)
{
        return load_newest(l, offset, true, ret_offset);
}

static int replay_segment(struct partition_log *l, struct segment *s, int64_t from, int64_t to,
                          int64_t now_ms)
{
        cleanup_with(freep) uint8_t *window = NULL;
        const size_t window_size = 65536;
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_locate(s, from, &b);

        if (r < 0)
                return r == -ENXIO ? 0 : r;
        window = malloc(window_size);
        if (!window)
                return -ENOMEM;
        r = segment_walk_init(&w, s, b.position, window, window_size);
        if (r < 0)
                return r;
        /* Not a look further: what follows @to may be torn. */
        while (from < to && (r = batch_cursor_next_with_marker(&w.cursor, &b)) > 0 && b.base_offset < to) {
                /* A corrupt header could open a transaction that never ends, or end one wrongly. */
                r = b.attributes & RECORD_ATTR_TRANSACTIONAL || b.size <= (int64_t)window_size
                            ? batch_cursor_check_crc(&w.cursor, &b)
                            : 0;
                if (r == 0)
                        r = log_producers_note(l, &b, now_ms);
                if (r < 0)
                        break;
                from = b.last_offset + 1;
        }
        segment_walk_done(&w);
        return MIN(r, 0);
}

int log_producers_replay(struct partition_log *l, int64_t from, int64_t to)
{
        /* When the batches came is not known any more: the time of loading keeps them longest. */
        int64_t now_ms = clock_real_ms();
        int r = 0;

        for (size_t i = segment_list_floor(&l->segments, from); r == 0 && i < l->segments.n; i++) {
                struct segment *s = l->segments.items[i];

                if (from < to && s->base_offset < to)
                        r = replay_segment(l, s, from, to, now_ms);
                /* Damage must not keep the log, and with it the broker, from opening. */
                log_note_read_error(s, MAX(from, s->base_offset), r);
                if (log_error_is_damage(r))
                        r = 0;
        }
        return r;
}

void log_producers_reset(struct partition_log *l)
{
        cleanup_with(log_dir_listing_donep) struct log_dir_listing files = {0};

        l->producers = producer_state_free(l->producers);
        l->snapshot_offset = -1;
        if (log_dir_list(l->dir, &files) < 0)
                return; /* what is left is below the new start or above the end: dropped when it is loaded */
        for (size_t i = 0; i < files.n_snapshots; i++)
                log_producers_drop_snapshot(l, files.snapshots[i]);
}

void log_producers_sweep(struct partition_log *l)
{
        cleanup_with(log_dir_listing_donep) struct log_dir_listing files = {0};

        if (log_dir_list(l->dir, &files) < 0)
                return; /* too many snapshots do no harm */
        for (size_t i = 0; i + 1 < files.n_snapshots; i++) {
                int64_t at = files.snapshots[i];

                if (!is_segment_base(l, at))
                        log_producers_drop_snapshot(l, at);
        }
}
