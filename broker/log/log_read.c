/* Reading runs beside appends: what is below the bound does not change, segments are referenced, and the
 * content lock keeps truncation away. */
#include "log/dir_readers.h"
#include "log/log_damage_internal.h"
#include "log/moved_batch.h"

#include <errno.h>

#include "wire/record_batch.h"

#define MIN_LOAN_BYTES ((size_t)32 * 1024) /* less is copied sooner than sent from a file */

struct reading {
        int64_t bound;
        size_t max_bytes;
        bool min_one;
        bool verifies; /* the reader may not check CRCs itself */
        struct buf *out;
        struct segment_loan *loan; /* NULL: copy */
        size_t n;                  /* the result */
        int64_t end_offset;        /* of what was copied */
        int64_t segment_end; /* no batch of the segment in hand reaches it, as of the start of the read */
};

/* The CRC does not cover a batch's base offset, and a flipped bit that has raised it looks like a gap. But @b
 * then collides with what follows: the batch at @position, or the end of the segment. */
static int check_after(struct segment *s, const struct record_batch *b, int64_t position,
                       const struct reading *rd)
{
        int64_t following = rd->segment_end;
        uint8_t window[RECORD_BATCH_HEADER_BYTES];
        struct segment_walk w;
        struct batch_meta meta;
        int r = segment_walk_init(&w, s, position, window, sizeof(window));

        if (r < 0)
                return r;
        if (batch_cursor_next(&w.cursor, &meta) > 0)
                following = MIN(following, meta.base_offset);
        segment_walk_done(&w);
        return record_batch_last_offset(b) < following ? 0 : -EBADMSG;
}

/* Keep the whole batches of rd->out from @start on that end below the bound. They were read at @position, for
 * @offset. */
static int trim(struct segment *s, int64_t position, int64_t offset, size_t start, struct reading *rd)
{
        const uint8_t *first = rd->out->data + start, *keep = first;
        struct record_batch_iter it = record_batch_iter(first, rd->out->len - start);
        struct record_batch b, after;
        const bool verifies = rd->verifies && !segment_is_fresh(s, position);
        int64_t next = offset;
        int r;

        while ((r = record_batch_iter_next(&it, &b)) > 0 && record_batch_last_offset(&b) < rd->bound) {
                if ((keep > first && b.base_offset < next) || b.last_offset_delta < 0 ||
                    (verifies && record_batch_check(&b) < 0))
                        r = -EBADMSG;
                else if ((keep == first || b.base_offset > next) &&
                         (record_batch_parse(it.pos, (size_t)(it.end - it.pos), &after) < 0 ||
                          after.base_offset <= record_batch_last_offset(&b)))
                        r = check_after(s, &b, position + (it.pos - first), rd);
                if (r < 0)
                        break;
                next = record_batch_last_offset(&b) + 1;
                keep = it.pos;
        }
        if (r < 0 && keep == first)
                return -EBADMSG; /* bytes rotted on the disk */
        rd->out->len = (size_t)(keep - rd->out->data);
        rd->end_offset = next;
        return 0;
}

static int copy(struct segment *s, int64_t position, int64_t offset, size_t want, struct reading *rd)
{
        size_t start = rd->out->len;
        int r = segment_read(s, position, want, rd->out);

        if (r == 0)
                r = moved_batch_check(s, offset, position, rd->out->data + start, &want);
        if (r == 0) {
                rd->out->len = start + want;
                r = trim(s, position, offset, start, rd);
        }
        if (r < 0) {
                rd->out->len = start;
                return r;
        }
        rd->n = rd->out->len - start;
        return 0;
}

/* @next: where the segment behind begins. */
static int lend(struct segment *s, int64_t offset, int64_t position, size_t want, int64_t next,
                struct reading *rd)
{
        int64_t end = position + (int64_t)want;
        struct batch_meta b;
        int r;

        if (rd->bound < next) {
                r = segment_locate(s, rd->bound, &b);
                if (r < 0 && r != -ENXIO)
                        return r;
                if (r == 0)
                        end = MIN(end, b.position);
        }
        r = segment_floor_end(s, position, end, &end);
        if (r == 0 && end <= position)
                r = -EBADMSG; /* offsets are not in order */
        if (r == 0)
                r = segment_lend(s, offset, position, (size_t)(end - position), rd->loan);
        if (r == 0)
                rd->n = rd->loan->len;
        return r;
}

/* @b was found for @offset but does not begin there. Unless a flipped bit has lowered a base offset, no other
 * batch holds the first offset of @b, and none lies in the gap before it. */
static int check_before(struct segment *s, int64_t offset, const struct batch_meta *b)
{
        int64_t probe = MIN(offset - 1, b->base_offset);
        struct batch_meta found = {0};
        int r = probe >= s->base_offset ? segment_locate(s, probe, &found) : 0;

        if (r < 0 || found.position == b->position)
                return r;
        return b->base_offset > offset && found.position + found.size == b->position ? 0 : -EBADMSG;
}

/* A reader that keeps up wants the rest of the segment, from where it stopped. That takes one read, without
 * another to locate the batch. False: nothing was copied, and the caller must search and report damage. */
static bool copy_tail(struct segment *s, int64_t offset, struct reading *rd)
{
        int64_t position = segment_known_position(s, offset), rest = s->size - position;
        size_t start = rd->out->len, most = rd->loan ? MIN(rd->max_bytes, MIN_LOAN_BYTES - 1) : rd->max_bytes;
        struct batch_meta first;

        if (position < 0 || rest <= 0 || (uint64_t)rest > most)
                return false;
        if (copy(s, position, offset, (size_t)rest, rd) == 0 && rd->n > 0 &&
            batch_meta_parse(rd->out->data + start, position, &first) == 0 && first.base_offset == offset &&
            first.last_offset < rd->segment_end) {
                segment_note_next(s, rd->end_offset, position + (int64_t)rd->n);
                return true;
        }
        rd->out->len = start;
        rd->n = 0;
        return false;
}

/* A load may be smaller than the reader's limit, and what it has brought in must be sent before the next. */
static int limit_to_cached(struct segment *s, const struct batch_meta *first, size_t *want)
{
        /* With the header behind the batches, which tells where they end. */
        int64_t least = MAX((int64_t)first->size, READ_WINDOW_MIN_BYTES) + SEGMENT_WINDOW;
        int64_t all = MIN((int64_t)*want + SEGMENT_WINDOW, s->size - first->position), cached = all;
        int r = segment_require_some_records(s, first->position, least, &cached);

        if (r == 0 && cached < all)
                *want = (size_t)(cached - SEGMENT_WINDOW);
        return r;
}

/* 0: done. -ENXIO: this segment has nothing at @offset or behind. */
static int read_segment(struct segment *s, int64_t offset, int64_t next, struct reading *rd)
{
        size_t want = rd->max_bytes;
        bool damaged = atomic_load(&s->condition) == SEGMENT_DAMAGED;
        struct batch_meta b;
        int r;

        if (!damaged && copy_tail(s, offset, rd))
                return 0;
        r = segment_locate(s, offset, &b);
        if (r == -ENXIO && (damaged || next == INT64_MAX))
                return -EBADMSG; /* no reader may skip lost records */
        if (r == -ENXIO)
                return moved_batch_check(s, offset, s->size, NULL, &(size_t){0}) ?: r;
        if (r == 0 && b.base_offset != offset)
                r = check_before(s, offset, &b);
        if (r == 0 && b.last_offset >= rd->segment_end)
                r = -EBADMSG;
        if (r < 0 || b.last_offset >= rd->bound)
                return r;
        if ((uint64_t)b.size > want) {
                if (!rd->min_one)
                        return 0;
                want = (size_t)b.size; /* KIP-74: progress even when a batch is larger than the limit */
        }
        want = (size_t)MIN((int64_t)MIN(want, (size_t)INT32_MAX), s->size - b.position);
        r = limit_to_cached(s, &b, &want);
        if (r < 0)
                return r;
        /* consumer_read() must see batches that may all be empty. */
        if (rd->loan && !damaged && b.n_records > 0 && want >= MIN_LOAN_BYTES &&
            lend(s, offset, b.position, want, next, rd) == 0)
                return 0;
        r = copy(s, b.position, offset, want, rd);  /* which says what is wrong, if anything is */
        if (r == -ENODATA && want > (size_t)b.size) /* the file may be truncated behind this batch */
                r = copy(s, b.position, offset, (size_t)b.size, rd);
        if (r == 0 && rd->n > 0)
                segment_note_next(s, rd->end_offset, b.position + (int64_t)rd->n);
        return r;
}

static int read_locked(struct partition_log *l, int64_t offset, struct reading *rd)
{
        int64_t end = atomic_load_explicit(&l->end_offset, memory_order_acquire), next;
        int r = -ENXIO;

        if (offset < atomic_load(&l->start_offset) || offset > end)
                return -ERANGE;
        rd->bound = MIN(rd->bound, end);
        while (r == -ENXIO && offset < rd->bound) {
                struct segment *s = log_segment_for(l, offset, &next);

                rd->segment_end = MIN(next, end);
                /* Retention may have moved the start since: what comes next is not what was asked for. */
                r = s->base_offset > offset ? -ERANGE : read_segment(s, offset, next, rd);
                if (log_error_is_damage(r) && offset < atomic_load(&l->start_offset))
                        r = -ERANGE;
                log_note_read_error(s, offset, r);
                segment_unref(s);
                if (log_error_is_damage(r))
                        return -EBADMSG;
                offset = next; /* behind a gap at the segment's end, if at all */
        }
        return r == -ENXIO ? 0 : r;
}

/* Under one hold of the content lock, so that no compaction comes between the batches and their index
 * entries. The end offset of lent batches is not known, so batches that may be aborted are copied. */
static int read_with_aborted(struct partition_log *l, int64_t offset, struct reading *rd, struct buf *aborted)
{
        size_t start = rd->out->len;
        int r;

        rd->loan = NULL;
        r = read_locked(l, offset, rd);
        if (r < 0 || rd->n == 0)
                return r;
        r = log_collect_aborted(l, offset, rd->end_offset, aborted);
        if (offset < atomic_load(&l->start_offset))
                r = -ERANGE; /* retention may have taken index entries */
        if (r < 0)
                rd->out->len = start;
        return r;
}

static int read_log(struct partition_log *l, int64_t offset, struct reading rd, size_t *ret_n,
                    struct buf *aborted)
{
        struct segment_loan *ret_loan = rd.loan;
        struct buf *out = rd.out;
        size_t out_len = out->len, aborted_len = aborted ? aborted->len : 0;
        int r;

        pthread_rwlock_rdlock(&l->content);
        if (aborted && offset < atomic_load(&l->aborted_end))
                r = read_with_aborted(l, offset, &rd, aborted);
        else
                r = read_locked(l, offset, &rd);
        pthread_rwlock_unlock(&l->content);
        if (read_attempt_has_missed()) {
                out->len = out_len;
                if (aborted)
                        aborted->len = aborted_len;
                if (ret_loan)
                        segment_loan_done(ret_loan);
                return -EAGAIN;
        }
        if (r == 0)
                *ret_n = rd.n;
        return r;
}

int partition_log_read_or_lend(struct partition_log *l, int64_t offset, int64_t bound, size_t max_bytes,
                               bool min_one, struct buf *out, size_t *ret_n, struct segment_loan *ret_loan,
                               struct buf *aborted)
{
        const struct reading rd = {.bound = bound,
                                   .max_bytes = max_bytes,
                                   .min_one = min_one,
                                   .verifies = true,
                                   .out = out,
                                   .loan = ret_loan};

        return read_log(l, offset, rd, ret_n, aborted);
}

int partition_log_read(struct partition_log *l, int64_t offset, int64_t bound, size_t max_bytes, bool min_one,
                       struct buf *out, size_t *ret_n)
{
        const struct reading rd = {.bound = bound, .max_bytes = max_bytes, .min_one = min_one, .out = out};

        return read_log(l, offset, rd, ret_n, NULL);
}

/* --- counting --- */

/* Position of the batch that holds @offset; the segment's size when all are before it. */
static int64_t position_of(struct segment *s, int64_t offset)
{
        int64_t known = segment_known_position(s, offset);
        struct batch_meta b;

        if (known >= 0)
                return known;
        return segment_locate(s, offset, &b) < 0 ? s->size : b.position;
}

static int64_t sizes_between(struct partition_log *l, int64_t from_base, int64_t to_base)
{
        int64_t sum = 0;

        pthread_mutex_lock(&l->lock);
        for (size_t i = segment_list_floor(&l->segments, from_base); i < l->segments.n; i++)
                if (l->segments.items[i]->base_offset > from_base &&
                    l->segments.items[i]->base_offset < to_base)
                        sum += l->segments.items[i]->size;
        pthread_mutex_unlock(&l->lock);
        return sum;
}

static int64_t bytes_between(struct partition_log *l, int64_t from, int64_t to)
{
        int64_t next, end = atomic_load_explicit(&l->end_offset, memory_order_acquire), sum, at;
        struct segment *first, *last;

        from = MAX(from, atomic_load(&l->start_offset));
        to = MIN(to, end);
        if (from >= to)
                return 0;
        first = log_segment_for(l, from, &next);
        last = log_segment_for(l, to, &next);
        sum = to == end ? last->size : position_of(last, to);
        at = position_of(first, from);
        sum -= at;
        if (first != last)
                sum += first->size + sizes_between(l, first->base_offset, last->base_offset);
        /* Where no batch is found there may be damage, which only a read reports. */
        sum = MAX(sum, at == first->size);
        segment_unref(first);
        segment_unref(last);
        return sum;
}

int64_t partition_log_bytes_between(const struct partition_log *l, int64_t from, int64_t to)
{
        struct partition_log *m = (struct partition_log *)l; /* only its locks change */
        int64_t n;

        pthread_rwlock_rdlock(&m->content);
        n = bytes_between(m, from, to);
        pthread_rwlock_unlock(&m->content);
        return n;
}

bool partition_log_spans_segments(struct partition_log *l, int64_t from, int64_t to)
{
        bool spans;

        pthread_mutex_lock(&l->lock);
        spans = segment_list_floor(&l->segments, from) < segment_list_floor(&l->segments, to);
        pthread_mutex_unlock(&l->lock);
        return spans;
}
