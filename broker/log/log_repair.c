/* See log_repair.h. */
#include "log/log_repair.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "log/log_damage_internal.h"
#include "log/segment_age.h"
#include "wire/record_batch.h"

#define STEP_BYTES ((size_t)1 << 20)
#define METAS_MAX  64

struct log_repair {
        struct partition_log *log; /* a reference, as are the next two */
        struct segment *old, *new; /* @new comes with the first batch */
        struct epoch_cache epochs; /* a copy */
        uint64_t generation;
        int64_t segment_bytes;
        bool compacted, has_foreign_batches;
        /* Offsets, in this order: stored <= next <= missing_end <= end while records are missing. */
        int64_t stored;      /* after the last batch of @new */
        int64_t next;        /* to be copied */
        int64_t missing_end; /* the local file is not read below it */
        int64_t end;         /* the base offset of the segment after @old */
        bool full;           /* @new ends at @next, and another segment takes the rest */
        struct buf data;
};

/* --- begin --- */

static size_t first_damaged(const struct partition_log *l, int64_t from)
{
        size_t i = 0;

        while (i < l->segments.n && (l->segments.items[i]->base_offset < from ||
                                     atomic_load(&l->segments.items[i]->condition) != SEGMENT_DAMAGED))
                i++;
        return i;
}

/* Returns 1 if the active segment is now sealed. */
static int seal_active(struct partition_log *l)
{
        struct segment *s = log_active(l);
        int r;

        if (s->size == 0) { /* a truncation has removed the damage */
                atomic_store(&s->condition, SEGMENT_SOUND);
                log_remove_damage_mark(l, s->base_offset);
                return 0;
        }
        r = log_roll(l);
        return r < 0 ? r : 1;
}

int log_repair_begin(struct partition_log *l, int64_t from, struct log_repair **ret)
{
        cleanup_with(log_repair_freep) struct log_repair *p = NULL;
        size_t at = first_damaged(l, from);
        int r;

        if (at == l->segments.n || atomic_load(&l->failed))
                return 0;
        r = at + 1 == l->segments.n ? seal_active(l) : 1;
        if (r <= 0)
                return r;
        p = calloc(1, sizeof(*p));
        if (!p)
                return -ENOMEM;
        buf_init(&p->data, 0);
        p->log = partition_log_ref(l);
        p->old = segment_ref(l->segments.items[at]);
        p->generation = l->generation;
        p->segment_bytes = l->config.segment_bytes;
        p->compacted = l->config.cleanup & CLEANUP_COMPACT || atomic_load(&l->has_gaps) ||
                       p->old->base_offset < atomic_load(&l->clean_offset);
        p->stored = p->next = p->old->base_offset;
        p->end = l->segments.items[at + 1]->base_offset;
        r = epoch_cache_copy(&l->epochs, &p->epochs);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(p);
        return 1;
}

struct log_repair *log_repair_free(struct log_repair *p)
{
        if (!p)
                return NULL;
        if (p->new)
                segment_unlink(p->new);
        segment_unref(p->new);
        segment_unref(p->old);
        epoch_cache_done(&p->epochs);
        buf_done(&p->data);
        partition_log_unref(p->log);
        free(p);
        return NULL;
}

int64_t log_repair_end_offset(const struct log_repair *p)
{
        return p->end;
}

/* --- writing --- */

/* The true base offset of lost first segments is unknown: the log start offset may lie inside a batch. */
static bool is_at_lost_start(const struct log_repair *p)
{
        return !p->new && p->old->size == 0 && p->next == atomic_load(&p->log->start_offset);
}

static int create_output(struct log_repair *p, int64_t first_offset)
{
        cleanup_with(segment_unrefp) struct segment *name = NULL;
        int64_t base = is_at_lost_start(p) ? MIN(p->next, first_offset) : p->old->base_offset;
        int r = segment_new(p->log->dir, &p->log->gone, base, 0, p->old->index_interval_bytes, &name);

        p->stored = base;
        return r < 0 ? r : segment_create_beside(name, SEGMENT_SUFFIX_REPAIRED, &p->new);
}

/* The leader epoch and offset identify a batch, so one that matches this log's epochs is of its history. */
static bool is_next(const struct log_repair *p, const struct record_batch *b, bool is_local)
{
        int64_t last = record_batch_last_offset(b);

        if (!log_batch_is_sound(b, &p->epochs) || last < p->next || last >= p->end)
                return false;
        if (b->base_offset < p->stored && !is_at_lost_start(p))
                return false;
        /* Without compaction, a gap or an empty batch at another replica is a loss that it has accepted. */
        return is_local || p->compacted || (b->base_offset <= p->next && b->n_records > 0);
}

/* Segments are split only where nothing of the old file follows, because the swap discards that file. */
static bool must_split(const struct log_repair *p, int64_t size, int64_t last_offset)
{
        if (p->missing_end < p->end)
                return false;
        return size > p->segment_bytes || last_offset - p->new->base_offset > INT32_MAX;
}

static int write_batches(struct log_repair *p, const uint8_t *data, size_t len, struct batch_meta *metas,
                         size_t n)
{
        if (n > 0 && (p->new->size + (int64_t)len > INT32_MAX ||
                      metas[n - 1].last_offset - p->new->base_offset > INT32_MAX))
                return -EFBIG;
        return n > 0 ? segment_append(p->new, data, len, metas, n) : 0;
}

/* Appends the batches of @data for as long as they continue the segment. */
static int append(struct log_repair *p, const uint8_t *data, size_t len, bool is_local)
{
        struct record_batch_iter it = record_batch_iter(data, len);
        struct batch_meta metas[METAS_MAX];
        struct record_batch b;
        size_t n = 0, bytes = 0;
        int r = 0;

        while (r == 0 && record_batch_iter_next(&it, &b) > 0 && is_next(p, &b, is_local)) {
                if (!p->new)
                        r = create_output(p, b.base_offset);
                else if (must_split(p, p->new->size + (int64_t)(bytes + b.size),
                                    record_batch_last_offset(&b)))
                        p->full = true;
                if (r < 0 || p->full)
                        break;
                r = batch_meta_parse(b.data, 0, &metas[n++]);
                bytes += b.size;
                p->stored = p->next = record_batch_last_offset(&b) + 1;
                if (r == 0 && n == METAS_MAX) {
                        r = write_batches(p, data, bytes, metas, n);
                        data += bytes;
                        n = bytes = 0;
                }
        }
        return r < 0 ? r : write_batches(p, data, bytes, metas, n);
}

/* A segment must end where the next one begins, or the gap would count as lost data again. */
static int close_gap(struct log_repair *p)
{
        int64_t last = p->next - 1;
        struct batch_meta meta = {0};
        int r;

        p->data.len = 0;
        r = record_batch_append_empty(last, 0, epoch_cache_at(&p->epochs, last), &p->data);
        if (r == 0)
                r = batch_meta_parse(p->data.data, 0, &meta);
        return r < 0 ? r : write_batches(p, p->data.data, p->data.len, &meta, 1);
}

static int finish_output(struct log_repair *p)
{
        int r = p->new ? 0 : create_output(p, p->old->base_offset);

        if (r < 0)
                return r;
        if (p->next - p->new->base_offset > INT32_MAX) /* a gap that is longer than a segment can be */
                p->next = MAX(p->stored, p->new->base_offset + INT32_MAX);
        if (p->stored < p->next)
                r = close_gap(p);
        if (r == 0)
                r = segment_seal(p->new);
        if (r == 0)
                segment_inherit_age(p->old, p->new);
        if (r == 0)
                r = segment_sync(p->new);
        if (r == 0)
                r = segment_sync_indexes(p->new);
        if (r == 0)
                r = log_sync_damage_mark(p->new);
        return r < 0 ? r : LOG_REPAIR_WRITTEN;
}

/* --- step --- */

static bool begins_after(struct segment *s, int64_t position, int64_t offset, int64_t end, int64_t *ret)
{
        uint8_t window[RECORD_BATCH_HEADER_BYTES];
        struct segment_walk w;
        struct batch_meta b;
        bool found;

        if (segment_walk_init(&w, s, position, window, sizeof(window)) < 0)
                return false;
        found = batch_cursor_next(&w.cursor, &b) > 0 && b.base_offset > offset && b.last_offset < end;
        segment_walk_done(&w);
        if (found)
                *ret = b.base_offset;
        return found;
}

/* Where the old file may be readable again: after the bad batch if its length is right, else at an index
 * entry. The file is not searched for batch headers, because a record's value could imitate one. */
static int64_t find_missing_end(const struct log_repair *p)
{
        struct batch_meta bad;
        int64_t offset, position;

        if (segment_locate(p->old, p->next, &bad) == 0 &&
            begins_after(p->old, bad.position + bad.size, p->next, p->end, &offset))
                return offset;
        for (position = segment_indexed_after(p->old, p->next, 0); position > 0;
             position = segment_indexed_after(p->old, p->next, position))
                if (begins_after(p->old, position, p->next, p->end, &offset))
                        return offset;
        return p->end;
}

static int copy_local(struct log_repair *p)
{
        int64_t before = p->next;
        size_t n = 0;
        int r;

        p->data.len = 0;
        r = partition_log_read(p->log, p->next, p->end, STEP_BYTES, true, &p->data, &n);
        if (r == -ERANGE)
                return -ESTALE;
        if (r < 0 && r != -EBADMSG && r != -EIO) /* an unreadable sector is damage like any other */
                return r;
        r = r == 0 ? append(p, p->data.data, n, true) : 0;
        if (r == 0 && p->next == before)
                p->missing_end = find_missing_end(p);
        return r < 0 ? r : LOG_REPAIR_COPYING;
}

int log_repair_step(struct log_repair *p, struct log_missing *ret_missing)
{
        int64_t start = atomic_load(&p->log->start_offset);

        if (start >= p->end || atomic_load(&p->log->failed))
                return -ESTALE;
        p->next = MAX(p->next, start); /* deleted records need no repair */
        assert(p->stored <= p->next && p->next <= p->end);
        if (p->next == p->end || p->full)
                return finish_output(p);
        if (p->next >= p->missing_end)
                return copy_local(p);
        *ret_missing = (struct log_missing){
                .from = p->next, .to = p->missing_end, .is_lost_start = is_at_lost_start(p)};
        return LOG_REPAIR_MISSING;
}

static bool equals_local(struct log_repair *p, const struct record_batch *b)
{
        size_t n = 0;

        p->data.len = 0;
        return partition_log_read(p->log, p->next, p->end, 1, true, &p->data, &n) == 0 && n == b->size &&
               memcmp(p->data.data, b->data, n) == 0;
}

int log_repair_supply(struct log_repair *p, const uint8_t *data, size_t len)
{
        int64_t before = p->next;
        struct record_batch first;
        int r;

        assert(p->next < p->missing_end);
        if (record_batch_parse(data, len, &first) < 0 || record_batch_check(&first) < 0)
                return 0;
        if (p->compacted && first.base_offset >= p->missing_end) {
                log_repair_skip(p); /* compaction has removed all of them there */
                return 1;
        }
        /* Two replicas outvote a checkpoint, which has no checksum. */
        if (!log_batch_is_sound(&first, &p->epochs) && equals_local(p, &first))
                return -EILSEQ;
        r = append(p, data, len, false);
        p->has_foreign_batches |= p->next > before;
        return r < 0 ? r : p->next > before || p->full;
}

void log_repair_skip(struct log_repair *p)
{
        assert(p->next < p->missing_end);
        log_mark_gaps(p->log);
        p->next = p->missing_end;
}

/* --- swap --- */

/* The rename of the .log file replaces the old one atomically. The indexes go first, and are only hints. */
static int exchange_files(struct log_repair *p)
{
        int r = txn_index_remove(p->old);

        if (r < 0)
                return r;
        if (p->new->base_offset == p->old->base_offset)
                segment_leave_names(p->old);
        else
                segment_unlink(p->old);
        return segment_rename(p->new, "");
}

/* What was derived while the segment was damaged may be wrong for any transaction of the log. */
static bool has_transactions(const struct log_repair *p)
{
        return atomic_load(&p->new->txns.transactional) || atomic_load(&p->log->aborted_end) > 0 ||
               producer_state_oldest_txn(p->log->producers, -1) < INT64_MAX;
}

static int swap_locked(struct log_repair *p, size_t at)
{
        struct partition_log *l = p->log;
        int r = p->next < p->end ? log_insert_placeholder(l, at + 1, p->next, NULL) : 0;

        if (r < 0)
                return r;
        r = exchange_files(p);
        if (r < 0) /* the names no longer match the segments in memory */
                return log_fail(l, r);
        /* The mark stays until the indexes are rebuilt, so that a restart repeats the repair. */
        if (has_transactions(p)) {
                atomic_store(&p->new->condition, SEGMENT_UNINDEXED);
        } else {
                txn_index_stamp(p->new);
                log_remove_damage_mark(l, p->new->base_offset);
        }
        pthread_mutex_lock(&l->lock);
        /* The other replica may have had values that were compacted away here. Unless they are compacted
         * again, they outlive their tombstones. A compaction in progress must not undo this. */
        if (p->has_foreign_batches)
                atomic_store(&l->clean_offset, MIN(atomic_load(&l->clean_offset), p->new->base_offset));
        l->generation++;
        l->segments.items[at] = TAKE_PTR(p->new);
        pthread_mutex_unlock(&l->lock);
        if (p->has_foreign_batches && p->compacted)
                log_refresh_purge(l);
        segment_unref(p->old); /* the list's reference */
        atomic_store(&l->dir_dirty, true);
        return 0;
}

int log_repair_swap(struct log_repair *p)
{
        struct partition_log *l = p->log;
        size_t at = segment_list_floor(&l->segments, p->old->base_offset);
        int r;

        assert(p->new);
        /* After a truncation the same offsets may hold other records. */
        if (p->generation != l->generation || l->segments.items[at] != p->old || atomic_load(&l->failed))
                return -ESTALE;
        pthread_rwlock_wrlock(&l->content);
        r = swap_locked(p, at);
        pthread_rwlock_unlock(&l->content);
        return r;
}
