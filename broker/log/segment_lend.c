/* Reading without copying: whole batches are found by their headers and sent by the kernel out of the file.
 */
#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/clock.h"
#include "log/loan_check.h"
#include "log/partition_log_internal.h"

/* A descriptor stays open while its file is being sent, maybe for long. So clients that do not read may pin
 * no more than this many, nor more than half of the files that the logs may have open. */
#define MAX_LENT 256

#define LOAN_TRUST_MS  50
#define LOAN_INTACT_MS 1000 /* for so long, no page is taken to be evicted and read again unnoticed */

static atomic_int n_lent;

/* --- where readers go on --- */

int64_t segment_known_position(struct segment *s, int64_t offset)
{
        int64_t position = -1;

        pthread_mutex_lock(&s->lock);
        if (s->newest_base_offset == offset)
                position = s->newest_position;
        for (size_t i = 0; i < ARRAY_SIZE(s->hints); i++)
                if (s->hints[i].position > 0 && s->base_offset + s->hints[i].offset == offset)
                        position = s->hints[i].position;
        pthread_mutex_unlock(&s->lock);
        return position;
}

void segment_forget_hints(struct segment *s)
{
        memset(s->hints, 0, sizeof(s->hints));
}

void segment_note_next(struct segment *s, int64_t offset, int64_t position)
{
        if (offset - s->base_offset > INT32_MAX || position > INT32_MAX)
                return;
        pthread_mutex_lock(&s->lock);
        for (size_t i = 0; i < ARRAY_SIZE(s->hints); i++)
                if (s->hints[i].position == position) {
                        pthread_mutex_unlock(&s->lock);
                        return;
                }
        s->hints[s->next_hint].offset = (int32_t)(offset - s->base_offset);
        s->hints[s->next_hint].position = (int32_t)position;
        s->next_hint = (s->next_hint + 1) % SEGMENT_HINTS;
        pthread_mutex_unlock(&s->lock);
}

/* --- where to stop --- */

/* Batches from the one at @from on that end at @limit or before. */
static int walk_to(struct segment *s, int64_t from, int64_t limit, int64_t *ret)
{
        uint8_t window[SEGMENT_WINDOW];
        int64_t end = from;
        struct segment_walk w;
        struct batch_meta b;
        int r = segment_walk_init(&w, s, from, window, sizeof(window));

        if (r < 0)
                return r;
        while ((r = batch_cursor_next(&w.cursor, &b)) > 0 && b.position + b.size <= limit)
                end = b.position + b.size;
        segment_walk_done(&w);
        if (r > 0)
                segment_note_next(s, b.base_offset, b.position);
        if (r < 0 && r != -ENODATA)
                return r;
        *ret = end;
        return 0;
}

int segment_floor_end(struct segment *s, int64_t from, int64_t limit, int64_t *ret)
{
        int32_t position = 0;
        char path[PATH_MAX];
        int r;

        if (limit >= atomic_load_explicit(&s->size, memory_order_acquire)) {
                *ret = limit; /* which is where an append has ended */
                return 0;
        }
        r = segment_lock_offsets(s, INT64_MAX, limit);
        if (r == 0)
                r = segment_own_path(s, SEGMENT_SUFFIX_INDEX, path);
        if (r == 0)
                r = offset_index_floor_position(&s->offsets, path, (int32_t)MIN(limit, INT32_MAX), &position);
        pthread_mutex_unlock(&s->lock);
        if (r == 0 && position > from && walk_to(s, position, limit, ret) == 0)
                return 0;
        return walk_to(s, from, limit, ret); /* the index is a hint only */
}

/* --- lending --- */

static void note_lent(struct segment *s, int64_t end)
{
        int64_t before = atomic_load(&s->lent_end);

        while (before < end && !atomic_compare_exchange_weak(&s->lent_end, &before, end))
                ;
}

bool segment_is_cut_short(const struct segment *s)
{
        return atomic_load(&s->lent_end) > s->size;
}

int segment_lend(struct segment *s, int64_t offset, int64_t position, size_t len, struct segment_loan *ret)
{
        int most = (int)MIN(file_cache_max() / 2, (size_t)MAX_LENT), fd;
        /* What was just compacted, or copied from a compacted log, can have empty batches. */
        const bool is_plain = segment_is_fresh(s, position) && !atomic_load(&log_of_segment(s)->has_gaps);

        if (atomic_fetch_add(&n_lent, 1) >= most) {
                (void)atomic_fetch_sub(&n_lent, 1);
                return -EBUSY;
        }
        fd = segment_file_get(s, 0);
        if (fd < 0) {
                (void)atomic_fetch_sub(&n_lent, 1);
                return fd;
        }
        *ret = (struct segment_loan){
                .segment = segment_ref(s), .fd = fd, .position = position, .len = len, .offset = offset};
        (void)partition_log_ref(log_of_segment(s)); /* for segment_loan_prepare() */
        if (!is_plain && !loan_is_intact(ret)) {
                segment_loan_done(ret);
                return -EBADMSG;
        }
        note_lent(s, position + (int64_t)len);
        ret->checked_ms = ret->intact_ms = clock_mono_ms();
        return 0;
}

int segment_loan_prepare(struct segment_loan *l, int64_t position, struct cache_miss *ret)
{
        int64_t now_ms = clock_mono_ms();
        bool is_trusted = l->intact_ms > 0 && now_ms - l->intact_ms < LOAN_INTACT_MS;

        /* A load may evict these pages soon, but hardly in the moment between lending and sending them. */
        if (is_trusted && now_ms - l->checked_ms < (segment_is_being_loaded(l->segment) ? 1 : LOAN_TRUST_MS))
                return 0;
        /* A check needs whole batches, and @position may lie inside one. */
        if (!is_trusted)
                position = l->position;
        read_attempt_begin();
        if (segment_require_records(l->segment, position, l->position + (int64_t)l->len - position) == 0)
                l->checked_ms = now_ms;
        if (read_attempt_end(ret)) {
                l->intact_ms = 0;
                return 1;
        }
        if (is_trusted)
                return 0;
        if (!loan_is_intact(l))
                return -EBADMSG;
        l->intact_ms = clock_mono_ms();
        return 0;
}

void segment_loan_done(struct segment_loan *l)
{
        struct partition_log *log;

        if (!l->segment)
                return;
        log = log_of_segment(l->segment);
        cached_file_put(&l->segment->file);
        (void)atomic_fetch_sub(&n_lent, 1);
        l->segment = segment_unref(l->segment);
        (void)partition_log_unref(log);
}
