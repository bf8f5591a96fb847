/* See moved_batch.h. */
#include "log/moved_batch.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/slog.h"
#include "log/log_damage_internal.h"

#define ENTRIES_MAX 1024
#define CHUNK_BYTES ((size_t)1 << 20)

struct moved {
        int64_t position;   /* -1: no batch has moved */
        int64_t gap_offset; /* where the preceding batch ends */
};

/* --- one entry that disagrees --- */

/* No batch of @s reaches this offset. While the log is loading, that is unknown for the last segment. */
static int64_t end_of(struct segment *s)
{
        struct partition_log *l = log_of_segment(s);
        int64_t next;

        segment_unref(log_segment_for(l, s->base_offset, &next));
        return next < INT64_MAX ? next : atomic_load(&l->end_offset) ?: INT64_MAX;
}

static int read_with_next(struct segment *s, int64_t position, struct batch_meta *ret, int64_t *ret_next)
{
        uint8_t window[RECORD_BATCH_HEADER_BYTES];
        struct segment_walk w;
        struct batch_meta next;
        int r = segment_walk_init(&w, s, position, window, sizeof(window));

        if (r < 0)
                return r;
        r = batch_cursor_next(&w.cursor, ret) ?: -EBADMSG;
        if (r > 0)
                *ret_next = batch_cursor_next(&w.cursor, &next) > 0 ? next.base_offset : end_of(s);
        segment_walk_done(&w);
        return MIN(r, 0);
}

static bool has_moved(struct segment *s, const struct offset_entry *e, struct moved *ret)
{
        const int64_t last = s->base_offset + e->offset;
        int64_t base, gap_offset = 0, next = 0;
        struct batch_meta b;

        if (e->position < 0 || read_with_next(s, e->position, &b, &next) < 0)
                return false;
        base = last - (b.last_offset - b.base_offset);
        /* Unless the entry describes a log that one flipped bit has turned into this one, it is the entry
         * that is wrong, and it must not block intact records. */
        if (!differ_in_one_bit(base, b.base_offset) || last >= next ||
            segment_end_before(s, b.position, b.base_offset, &gap_offset) < 0 || base < gap_offset)
                return false;
        *ret = (struct moved){b.position, gap_offset};
        return true;
}

/* --- all entries of a range --- */

struct range {
        int64_t offset, position;
        const uint8_t *data;
        size_t len;
};

static bool disagrees(const struct segment *s, const struct range *in, const struct offset_entry *e)
{
        const int64_t at = e->position - in->position, last = s->base_offset + e->offset;
        struct batch_meta b;

        if (at < 0) /* the reader has passed this batch, because its header ends below the wanted offset */
                return last >= in->offset;
        return (size_t)at + RECORD_BATCH_HEADER_BYTES <= in->len &&
               batch_meta_parse(in->data + at, e->position, &b) == 0 && b.last_offset != last;
}

/* *@next: the number of the first entry to copy, or UINT32_MAX for the last one before @position. */
static int copy_entries(struct segment *s, int64_t position, uint32_t *next, struct offset_entry *out)
{
        char path[PATH_MAX];
        int r = segment_lock_offsets(s, INT64_MAX, position - 1);

        if (r == 0)
                r = segment_own_path(s, SEGMENT_SUFFIX_INDEX, path);
        if (r == 0 && *next == UINT32_MAX) {
                r = offset_index_count_before(&s->offsets, path, (int32_t)MIN(position, INT32_MAX), next);
                *next -= r == 0 && *next > 0;
        }
        if (r == 0)
                r = offset_index_copy(&s->offsets, path, *next, out, ENTRIES_MAX);
        pthread_mutex_unlock(&s->lock);
        if (r > 0)
                *next += (uint32_t)r;
        return r;
}

/* An index that cannot be read proves nothing. */
static struct moved find_moved(struct segment *s, const struct range *in)
{
        struct offset_entry entries[ENTRIES_MAX] = {};
        struct moved m = {.position = -1};
        /* No more batches fit into the range, which bounds the work for an index of zeros. */
        size_t left = in->len / RECORD_BATCH_HEADER_BYTES + 2;
        uint32_t next = UINT32_MAX;
        int n;

        while ((n = copy_entries(s, in->position, &next, entries)) > 0)
                for (const struct offset_entry *e = entries; e < entries + n; e++)
                        if (left-- == 0 || e->position >= in->position + (int64_t)in->len ||
                            (disagrees(s, in, e) && has_moved(s, e, &m)))
                                return m;
        return m;
}

static bool may_have_moved(struct segment *s)
{
        return atomic_load(&log_of_segment(s)->has_gaps);
}

int moved_batch_check(struct segment *s, int64_t offset, int64_t position, const uint8_t *data, size_t *len)
{
        struct moved m;

        assert(data || *len == 0);
        if (!may_have_moved(s) || segment_is_fresh(s, position))
                return 0;
        m = find_moved(s, &(struct range){offset, position, data, *len});
        if (read_attempt_has_missed())
                return -EAGAIN;
        if (m.position < 0)
                return 0;
        if (m.position <= position)
                return -EBADMSG;
        *len = (size_t)(m.position - position);
        return 0;
}

int moved_batch_suspect(struct segment *s, int64_t position)
{
        cleanup_with(buf_donep) struct buf chunk = {0};
        struct partition_log *l = log_of_segment(s);
        struct moved m = {.position = -1};

        /* The chunks overlap, so that each header lies whole in one of them. */
        for (; may_have_moved(s) && m.position < 0 && position < s->size; position += (int64_t)CHUNK_BYTES) {
                size_t len = MIN(CHUNK_BYTES + RECORD_BATCH_HEADER_BYTES, (size_t)(s->size - position));
                int r;

                chunk.len = 0;
                r = segment_read(s, position, len, &chunk);
                if (r < 0)
                        return r;
                m = find_moved(s, &(struct range){INT64_MAX, position, chunk.data, len});
        }
        if (m.position < 0 || m.gap_offset >= l->suspect_offset)
                return 0;
        slog_warning("log-offset-suspect",
                     "a batch's offset contradicts the index; a follower copies the log again from there",
                     SL_STR("dir", l->dir), SL_INT("offset", m.gap_offset));
        l->suspect_offset = m.gap_offset;
        return 0;
}

void moved_batch_store_evidence(struct segment *s)
{
        char path[PATH_MAX];

        pthread_mutex_lock(&s->lock);
        /* After a failure the entries stay in memory, and the next flush writes them. */
        if (segment_own_path(s, SEGMENT_SUFFIX_INDEX, path) == 0)
                (void)!sparse_index_write(&s->offsets, path);
        pthread_mutex_unlock(&s->lock);
}

static int64_t index_bytes(const struct segment *s)
{
        char path[PATH_MAX];
        struct stat st;

        return segment_own_path(s, SEGMENT_SUFFIX_INDEX, path) == 0 && stat(path, &st) == 0 ? st.st_size : 0;
}

bool moved_batch_has_more_evidence(const struct segment *a, const struct segment *b)
{
        assert(a->size == b->size);
        return atomic_load(&log_of_segment(a)->has_gaps) && index_bytes(a) > index_bytes(b);
}
