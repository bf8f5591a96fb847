/* See log_damage.h. */
#include "log/log_damage.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/slog.h"
#include "log/log_cut.h"
#include "log/log_damage_internal.h"
#include "wire/record_batch.h"

#define GAPS_MARK "has-offset-gaps"

/* --- recording --- */

bool log_error_is_damage(int error)
{
        return error == -EBADMSG || error == -ENODATA || error == -ENOENT;
}

void log_create_empty_file(const char *path)
{
        int fd = file_cache_open(path, O_WRONLY | O_CREAT);

        closep(&fd);
}

static void create_mark(const char *dir, int64_t base_offset, const char *suffix)
{
        char path[PATH_MAX];

        if (segment_path(dir, base_offset, suffix, path) == 0)
                log_create_empty_file(path);
}

void log_mark_gaps(struct partition_log *l)
{
        char path[PATH_MAX];

        atomic_store(&l->has_gaps, true);
        if (!atomic_load(&l->has_purge_file)) /* with this mark, a missing file counts as lost */
                log_refresh_purge(l);
        if (log_path(l, GAPS_MARK, path) == 0)
                log_create_empty_file(path);
}

bool log_has_gaps_mark(const struct partition_log *l)
{
        char path[PATH_MAX];

        return log_path(l, GAPS_MARK, path) == 0 && access(path, F_OK) == 0;
}

void log_mark_first(const struct partition_log *l, int64_t base_offset)
{
        create_mark(l->dir, base_offset, SEGMENT_SUFFIX_FIRST);
}

void log_note_damage(struct segment *s, int64_t offset, const char *cause)
{
        bool is_news = false;

        /* A batch that could not be checked without the disk is not damaged. */
        if (read_attempt_has_missed())
                return;

        /* The segment's lock keeps its names. A segment that retention or a repair has taken away fails
         * reads, too, and another one may have its name. */
        pthread_mutex_lock(&s->lock);
        if (!s->nameless && atomic_load(&s->suffix)[0] == '\0' && !atomic_load(s->file.gone))
                is_news = atomic_exchange(&s->condition, SEGMENT_DAMAGED) != SEGMENT_DAMAGED;
        if (is_news)
                create_mark(s->dir, s->base_offset, SEGMENT_SUFFIX_DAMAGED);
        pthread_mutex_unlock(&s->lock);
        if (is_news && cause)
                slog_error("log-damaged", "a log is damaged; repairing it from the other replicas",
                           SL_STR("dir", s->dir), SL_INT("segment", s->base_offset), SL_INT("offset", offset),
                           SL_STR("cause", cause));
}

void log_note_read_error(struct segment *s, int64_t offset, int error)
{
        if (error == -EBADMSG)
                log_note_damage(s, offset, "a batch is corrupt or missing");
        else if (error == -ENODATA)
                log_note_damage(s, offset, "the segment file is truncated");
        else if (error == -ENOENT)
                log_note_damage(s, offset, "the segment file is missing");
}

void log_note_index_error(struct segment *s, int error)
{
        if (log_error_is_damage(error))
                log_note_damage(s, s->base_offset, "the transaction index is corrupt or missing");
}

static void note_damage_at(struct partition_log *l, int64_t offset, const char *cause)
{
        int64_t next;
        struct segment *s = log_segment_for(l, offset, &next);

        log_note_damage(s, offset, cause);
        segment_unref(s);
}

void partition_log_note_unreadable(struct partition_log *l, int64_t offset)
{
        note_damage_at(l, offset, "the disk returned an I/O error");
}

int log_sync_damage_mark(const struct segment *s)
{
        cleanup_with(closep) int fd = -1;
        char path[PATH_MAX];
        int r = segment_path(s->dir, s->base_offset, SEGMENT_SUFFIX_DAMAGED, path);

        fd = r < 0 ? r : file_cache_open(path, O_WRONLY | O_CREAT);
        return fd < 0 ? fd : fs_sync_dir(s->dir);
}

void log_remove_damage_mark(const struct partition_log *l, int64_t base_offset)
{
        char path[PATH_MAX];

        if (segment_path(l->dir, base_offset, SEGMENT_SUFFIX_DAMAGED, path) == 0)
                (void)unlink(path); /* a stale mark costs one needless repair */
}

static bool has_segment_in(struct partition_log *l, int64_t from, unsigned conditions)
{
        bool found = false;

        pthread_mutex_lock(&l->lock);
        for (size_t i = segment_list_floor(&l->segments, from); !found && i < l->segments.n; i++)
                found = conditions & 1U << atomic_load(&l->segments.items[i]->condition);
        pthread_mutex_unlock(&l->lock);
        return found;
}

bool partition_log_is_damaged(struct partition_log *l)
{
        return has_segment_in(l, 0, 1U << SEGMENT_DAMAGED | 1U << SEGMENT_UNINDEXED);
}

bool partition_log_is_unindexed(struct partition_log *l)
{
        return has_segment_in(l, 0, 1U << SEGMENT_UNINDEXED);
}

bool partition_log_knows_outcomes(struct partition_log *l, int64_t offset)
{
        return !has_segment_in(l, offset, 1U << SEGMENT_DAMAGED) && !partition_log_is_unindexed(l);
}

int log_insert_placeholder(struct partition_log *l, size_t at, int64_t base_offset, const char *cause)
{
        cleanup_with(segment_unrefp) struct segment *s = NULL;
        struct segment_list *list = &l->segments;
        int r = segment_new(l->dir, &l->gone, base_offset, 0, l->config.index_interval_bytes, &s);

        if (r < 0)
                return r;
        log_note_damage(s, base_offset, cause);
        pthread_mutex_lock(&l->lock);
        r = segment_list_reserve(list, 1);
        if (r == 0) {
                memmove(&list->items[at + 1], &list->items[at], (list->n++ - at) * sizeof(struct segment *));
                list->items[at] = TAKE_PTR(s);
        }
        pthread_mutex_unlock(&l->lock);
        return r;
}

/* --- batches --- */

bool log_batch_is_sound(const struct record_batch *b, const struct epoch_cache *epochs)
{
        int32_t epoch = epoch_cache_at(epochs, record_batch_last_offset(b));

        if (record_batch_check(b) < 0)
                return false;
        /* The CRC does not cover the leader epoch. An empty batch may span the beginning of an epoch. */
        return epoch < 0 || b->n_records == 0 || b->leader_epoch == epoch;
}

size_t partition_log_check_batches(struct partition_log *l, int64_t offset, const uint8_t *data, size_t len)
{
        struct record_batch_iter it = record_batch_iter(data, len);
        struct record_batch b;
        size_t sound = 0;

        while (record_batch_iter_next(&it, &b) > 0 && log_batch_is_sound(&b, &l->epochs))
                sound += b.size;
        if (sound == len)
                return len;
        /* A read may have passed a gap at the end of the segment that holds @offset. */
        if (record_batch_parse(data + sound, len - sound, &b) == 0)
                offset = MAX(offset, b.base_offset);
        note_damage_at(l, offset, "a batch has the wrong CRC or leader epoch");
        return sound;
}

/* --- segments --- */

static int check_end(struct partition_log *l, struct segment *s, int64_t next, bool shrank)
{
        struct batch_meta last;
        int r = s->size > 0 ? segment_locate(s, next - 1, &last) : -ENXIO;

        if (r == 0 && last.last_offset != next - 1)
                r = -EBADMSG;
        if (r == -ENXIO) {
                r = shrank ? -ENODATA : log_explain_gap(l, s, next);
                if (r == -ENODATA)
                        log_note_damage(s, next - 1, "the records before the next segment are missing");
        }
        log_note_read_error(s, next - 1, r);
        return log_error_is_damage(r) ? 0 : r;
}

/* An open descriptor keeps a deleted file readable, so only its name tells. */
static int check_file(struct segment *s)
{
        int64_t size = atomic_load(&s->size);
        char path[PATH_MAX];
        struct stat st;
        int r = segment_own_path(s, SEGMENT_SUFFIX_LOG, path);

        if (r < 0 || size == 0)
                return r;
        if (stat(path, &st) < 0)
                r = -errno;
        else if (st.st_size < size)
                r = -ENODATA;
        log_note_read_error(s, s->base_offset, r);
        return log_error_is_damage(r) ? 0 : r;
}

static int check_txn_index(struct segment *s)
{
        int r = txn_index_verify(s);

        log_note_index_error(s, r);
        return log_error_is_damage(r) ? 0 : r;
}

int partition_log_check_segment(struct partition_log *l, int64_t offset, int64_t *ret_next)
{
        cleanup_with(segment_unrefp) struct segment *s = NULL;
        int r;

        pthread_rwlock_rdlock(&l->content);
        s = log_segment_for(l, offset, ret_next);
        r = check_file(s);
        if (r == 0)
                r = check_txn_index(s);
        if (r == 0 && *ret_next < INT64_MAX && atomic_load(&s->condition) != SEGMENT_DAMAGED)
                r = check_end(l, s, *ret_next, false);
        pthread_rwlock_unlock(&l->content);
        return r;
}

int partition_log_find_holes(struct partition_log *l, bool shrank)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i + 1 < l->segments.n; i++)
                if (atomic_load(&l->segments.items[i]->condition) != SEGMENT_DAMAGED)
                        r = check_end(l, l->segments.items[i], l->segments.items[i + 1]->base_offset, shrank);
        return r;
}

/* --- opening --- */

bool differ_in_one_bit(int64_t a, int64_t b)
{
        return __builtin_popcountll((uint64_t)(a ^ b)) == 1;
}

static bool may_have_gaps(const struct partition_log *l)
{
        return atomic_load(&l->clean_offset) > 0 || atomic_load(&l->has_gaps);
}

/* @expected: where the batch before @last ends. A gap alone proves nothing if compaction may have left it. */
static bool offset_is_wrong(const struct partition_log *l, const struct batch_meta *last, int64_t expected,
                            bool clean)
{
        bool has_gap = last->base_offset > expected;
        bool one_bit_off = differ_in_one_bit(last->base_offset, expected) && !may_have_gaps(l);
        /* A batch ended at the recovery point, so no gap reaches beyond it. After a crash, however, the
         * checkpoint may predate a truncation, behind which a follower has fetched a compacted log's gap. */
        bool leaps_recovery_point = has_gap && expected < l->synced_end &&
                                    last->last_offset >= l->synced_end && (clean || !may_have_gaps(l));

        return one_bit_off || leaps_recovery_point;
}

/* A gap before a batch and an overlap behind it: its offset was raised, or the next one's was lowered. If the
 * two would overlap even without the gap, it is certainly the next one that is wrong.
 *
 * Without an overlap, one bit may explain the gap as well as compaction does. A leader appends no gaps, so a
 * replica whose last batch really follows one was still catching up, and loses nothing by the suspicion. */
static bool offset_is_suspect(const struct partition_log *l, const struct batch_meta *last, int64_t expected)
{
        if (last->base_offset <= expected)
                return false;
        if (l->overlap_offset == 0)
                return differ_in_one_bit(last->base_offset, expected);
        return expected + (last->last_offset - last->base_offset) < l->overlap_offset;
}

/* The checkpoint is written before an epoch's first batch. */
static bool epoch_is_wrong(const struct epoch_cache *stored, const struct batch_meta *last)
{
        int32_t epoch = epoch_cache_at(stored, last->last_offset);

        return epoch >= 0 && last->leader_epoch > epoch && differ_in_one_bit(last->leader_epoch, epoch);
}

/* The CRC covers neither field, and recovery stops only at the batch after the wrong one, if there is any.
 * The replica would then continue from a wrong offset or epoch, and silently differ from its leader. */
int log_drop_flipped_tail(struct partition_log *l, const struct epoch_cache *stored, bool clean)
{
        const int64_t offset = atomic_load(&l->end_offset) - 1;
        struct segment *s = l->segments.items[segment_list_floor(&l->segments, offset)];
        const bool is_active = s == log_active(l); /* else the next segment's name confirms its offsets */
        struct batch_meta last;
        int64_t expected = 0;

        if (s->size == 0 || segment_locate(s, offset, &last) < 0 ||
            segment_end_before(s, last.position, last.base_offset, &expected) < 0)
                return 0;
        bool is_wrong =
                (is_active && offset_is_wrong(l, &last, expected, clean)) || epoch_is_wrong(stored, &last);

        if (!is_wrong && !(is_active && offset_is_suspect(l, &last, expected)))
                return 0;
        /* A batch that is suspect only for its gap is usually sound, and no start cuts it. */
        if (expected < l->synced_end && (is_wrong || l->overlap_offset > 0))
                log_save_cut(s, last.position, expected);
        if (!is_wrong) {
                l->suspect_offset = MIN(l->suspect_offset, expected);
                return 0;
        }
        slog_warning("log-cut", "truncated the log at a batch with a wrong offset or leader epoch",
                     SL_STR("dir", l->dir), SL_INT("end_offset", expected), SL_INT("bytes_cut", last.size),
                     SL_INT("segments_deleted", 0));
        int r = partition_log_truncate_to(l, expected);

        if (r < 0 || last.base_offset >= expected || l->overlap_offset > 0)
                return r;
        /* The two overlapped, so it may be the previous batch that was raised. */
        l->overlap_offset = last.base_offset;
        return log_drop_flipped_tail(l, stored, clean);
}

/* Replication depends on this epoch immediately, long before the background verification checks it. */
void log_check_last_epoch(struct partition_log *l)
{
        int64_t offset = atomic_load(&l->end_offset) - 1;
        struct segment *s = l->segments.items[segment_list_floor(&l->segments, offset)];
        int32_t epoch = epoch_cache_at(&l->epochs, offset);
        struct batch_meta last;

        if (epoch >= 0 && segment_locate(s, offset, &last) == 0 && last.n_records > 0 &&
            last.leader_epoch != epoch)
                log_note_damage(s, offset, "leader-epoch-checkpoint contradicts the last batch");
}

static int restore_start(struct partition_log *l, int64_t known_start)
{
        int64_t first = l->segments.items[0]->base_offset;
        int r;

        if (known_start >= first)
                return 0;
        r = log_insert_placeholder(l, 0, known_start, "the first segments are missing");
        if (r == 0)
                atomic_store(&l->start_offset, known_start);
        return r;
}

int log_load_damage(struct partition_log *l, const struct log_dir_listing *files, int64_t known_start,
                    bool clean)
{
        int r = files->has_first_mark ? 0 : restore_start(l, known_start);

        for (size_t i = 0; r == 0 && i < files->n_damaged; i++) {
                struct segment *s = l->segments.items[segment_list_floor(&l->segments, files->damaged[i])];

                if (s->base_offset == files->damaged[i] && s->size > 0)
                        log_note_damage(s, s->base_offset, "found before the last stop");
        }
        /* After a clean shutdown the inventory tells whether anything is missing. */
        if (r == 0 && (!clean || files->n_damaged > 0))
                r = partition_log_find_holes(l, files->n_damaged > 0 || files->n_orphans > 0 ||
                                                        log_is_contiguous(l));
        for (size_t i = 0; r == 0 && i < files->n_damaged; i++) {
                struct segment *s = l->segments.items[segment_list_floor(&l->segments, files->damaged[i])];

                if (s->base_offset != files->damaged[i] || atomic_load(&s->condition) != SEGMENT_DAMAGED)
                        log_remove_damage_mark(l, files->damaged[i]);
        }
        return r;
}
