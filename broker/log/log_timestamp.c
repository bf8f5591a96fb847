/* Looking up a record by its timestamp (ListOffsets). The time index says where to begin; the answer always
 * comes from the batches. */
#include "log/log_damage_internal.h"

#include <errno.h>

#include "log/decompress.h"
#include "log/moved_batch.h"
#include "wire/record_batch.h"

/* A batch is unpacked to at most this: who asks for a time must not cost more than who sent the batch paid.
 * One that grows more is answered with its first offset. */
#define MAX_UNPACKED(size) MAX((size_t)1 << 20, 16 * (size))

/* A search verifies so much of what it passes over. It passes more only where timestamps do not grow. */
#define MAX_PASSED_BYTES (INT64_C(4) << 20)

struct found {
        int64_t offset, timestamp;
};

struct wanted {
        int64_t timestamp;
        int64_t from, bound; /* offsets: the log may begin within a segment */
        bool whole;          /* the batch is the answer, its records are not looked at */
};

/* 1: the first record of @b's records (unpacked) that is wanted. 0: none is. */
static int search_records(const struct record_batch *b, struct record_iter it, const struct wanted *w,
                          struct found *ret)
{
        struct record rec;
        int r;

        while ((r = record_iter_next(&it, &rec)) > 0) {
                /* Both are the sender's: their sum may wrap. */
                int64_t t = (int64_t)((uint64_t)b->base_timestamp + (uint64_t)rec.timestamp_delta);

                if (t < w->timestamp || b->base_offset + rec.offset_delta < w->from)
                        continue;
                *ret = (struct found){.offset = b->base_offset + rec.offset_delta, .timestamp = t};
                return 1;
        }
        return r;
}

static int search_batch(const struct record_batch *b, const struct wanted *w, struct found *ret)
{
        cleanup_with(buf_donep) struct buf unpacked = {0};
        struct record_iter it;
        int r;

        if (b->n_records == 0) /* compaction has taken them */
                return 0;
        if (b->attributes & RECORD_ATTR_LOG_APPEND_TIME) { /* one time for all */
                *ret = (struct found){.offset = MAX(b->base_offset, w->from), .timestamp = b->max_timestamp};
                return 1;
        }
        r = unpack_records(b, MAX_UNPACKED(b->size), &unpacked, &it);
        if (r == 0)
                r = search_records(b, it, w, ret);
        if (r >= 0 || r == -ENOMEM)
                return r;
        /* Too large, or no records we can read, which another broker let in: the batch begins early enough to
         * hold what is looked for. */
        *ret = (struct found){.offset = MAX(b->base_offset, w->from), .timestamp = b->max_timestamp};
        return 1;
}

static int load_and_search(struct segment *s, const struct batch_meta *meta, const struct wanted *w,
                           struct found *ret)
{
        cleanup_with(buf_donep) struct buf bytes = {0};
        struct record_batch b;
        int r = segment_read(s, meta->position, (size_t)meta->size, &bytes);

        if (r == 0)
                r = record_batch_parse(bytes.data, bytes.len, &b);
        if (r == 0 && record_batch_check(&b) < 0)
                r = -EBADMSG;
        if (r == 0)
                r = moved_batch_check(s, INT64_MAX, meta->position, bytes.data, &bytes.len);
        return r < 0 ? r : search_batch(&b, w, ret);
}

struct trail {               /* of a walk */
        int64_t start;       /* position */
        int64_t next_offset; /* no batch that follows begins below it */
        bool follows_gap;    /* the batch in hand does */
};

/* The CRC covers no offset, so only the neighbours show that one was lowered. */
static int next_in_order(struct segment_walk *w, struct trail *t, struct batch_meta *b)
{
        int r = batch_cursor_next(&w->cursor, b);

        if (r <= 0)
                return r;
        if (b->base_offset < t->next_offset)
                return -EBADMSG;
        /* The time index has confirmed a batch at which the walk begins within the segment. */
        t->follows_gap = b->base_offset > t->next_offset && (b->position > t->start || b->position == 0);
        t->next_offset = b->last_offset + 1;
        return 1;
}

/* A batch that seems too old may have a damaged timestamp. */
static int pass_over(struct segment_walk *w, const struct trail *t, const struct batch_meta *b)
{
        return b->position - t->start < MAX_PASSED_BYTES ? batch_cursor_check_crc(&w->cursor, b) : 0;
}

/* The search ends at @b, whose offset must not have been raised. */
static int confirm(struct segment_walk *w, const struct trail *t, const struct batch_meta *b,
                   int64_t end_offset)
{
        struct batch_meta next = {.base_offset = end_offset};
        int r = t->follows_gap ? batch_cursor_next(&w->cursor, &next) : 0;

        return r < 0 ? r : t->follows_gap && b->last_offset >= next.base_offset ? -EBADMSG : 0;
}

/* @end_offset: of the segment. */
static int search_segment(struct segment *s, const struct wanted *wanted, int64_t end_offset,
                          struct found *ret)
{
        uint8_t window[SEGMENT_WINDOW];
        struct trail trail = {.next_offset = s->base_offset};
        struct segment_walk w;
        struct batch_meta meta;
        int r = segment_floor_timestamp(s, wanted->timestamp, &trail.start);

        if (r == 0)
                r = segment_walk_init(&w, s, trail.start, window, sizeof(window));
        if (r < 0)
                return r;
        while ((r = next_in_order(&w, &trail, &meta)) > 0 && meta.base_offset < wanted->bound) {
                if (meta.last_offset < wanted->from)
                        continue;
                if (meta.max_timestamp < wanted->timestamp)
                        r = pass_over(&w, &trail, &meta);
                else if (wanted->whole)
                        *ret = (struct found){.offset = MAX(meta.base_offset, wanted->from),
                                              .timestamp = meta.max_timestamp};
                else
                        r = load_and_search(s, &meta, wanted, ret);
                if (r != 0)
                        break;
        }
        if (r > 0)
                r = confirm(&w, &trail, &meta, end_offset) ?: meta.base_offset < wanted->bound;
        segment_walk_done(&w);
        if (r == -EBADMSG)
                log_note_read_error(s, s->base_offset, r);
        return r == -ENODATA ? 0 : r; /* an append is going on behind the bound */
}

/* Can a sealed segment be passed over? */
static bool skip_segment(struct segment *s, bool last, int64_t timestamp)
{
        int64_t newest;

        return !last && segment_read_max_timestamp(s, &newest) == 0 && newest < timestamp &&
               !atomic_load(&s->times_disputed);
}

static int find_from(struct partition_log *l, int64_t timestamp, int64_t bound, bool whole,
                     int64_t *ret_offset, int64_t *ret_timestamp)
{
        int64_t at = atomic_load(&l->start_offset), next = 0;
        struct wanted wanted = {.timestamp = timestamp, .from = at, .whole = whole};
        struct found f = {.offset = -1, .timestamp = -1};
        int r = 0;

        pthread_rwlock_rdlock(&l->content);
        bound = MIN(bound, atomic_load_explicit(&l->end_offset, memory_order_acquire));
        wanted.bound = bound;
        for (; r == 0 && at < bound; at = next) {
                struct segment *s = log_segment_for(l, at, &next);

                if (!skip_segment(s, next == INT64_MAX, timestamp))
                        r = search_segment(s, &wanted, MIN(next, atomic_load(&l->end_offset)), &f);
                if (r == -ENOENT && next <= atomic_load(&l->start_offset))
                        r = 0; /* retention took it meanwhile */
                segment_unref(s);
        }
        pthread_rwlock_unlock(&l->content);
        if (r < 0)
                return r;
        if (f.offset >= bound)
                f = (struct found){.offset = -1, .timestamp = -1};
        *ret_offset = f.offset;
        *ret_timestamp = f.timestamp;
        return 0;
}

int partition_log_find_timestamp(struct partition_log *l, int64_t timestamp, int64_t bound,
                                 int64_t *ret_offset, int64_t *ret_timestamp)
{
        return find_from(l, timestamp, bound, false, ret_offset, ret_timestamp);
}

int partition_log_find_batch(struct partition_log *l, int64_t timestamp, int64_t bound, int64_t *ret_offset,
                             int64_t *ret_timestamp)
{
        return find_from(l, timestamp, bound, true, ret_offset, ret_timestamp);
}
