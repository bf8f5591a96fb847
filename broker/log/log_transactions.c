/* What markers mean for a log: the last stable offset and the index of aborted transactions. */
#include "log/log_damage_internal.h"

#include <errno.h>

static size_t count_ending(const struct partition_log *l)
{
        return l->ending.len / sizeof(struct aborted_txn);
}

static const struct aborted_txn *ending_at(const struct partition_log *l, size_t i)
{
        return (const struct aborted_txn *)l->ending.data + i;
}

bool log_txn_ended_in(const struct producer_state *producers, const struct batch_meta *b,
                      struct aborted_txn *ret)
{
        struct producer_summary p;

        if (b->marker == MARKER_NONE || !producer_state_find(producers, b->producer_id, &p) ||
            p.txn_first_offset < 0 || p.txn_first_offset >= b->last_offset)
                return false;
        *ret = (struct aborted_txn){
                .producer_id = p.id,
                .first_offset = p.txn_first_offset,
                .last_offset = b->last_offset,
                .stable_offset = MIN(producer_state_oldest_txn(producers, p.id), b->last_offset + 1),
        };
        return true;
}

bool log_txn_ended_by(const struct partition_log *l, const struct batch_meta *b, struct aborted_txn *ret)
{
        return log_txn_ended_in(l->producers, b, ret);
}

static void publish(struct partition_log *l, struct segment *s, const struct aborted_txn *t)
{
        txn_index_publish(s, t);
        atomic_store(&l->aborted_end, MAX(atomic_load(&l->aborted_end), t->last_offset + 1));
}

/* The entry comes first because it is easier to take back than the marker. Recovery drops an entry whose
 * marker is missing. */
int log_append_marker(struct partition_log *l, const uint8_t *data, struct batch_meta *b)
{
        struct segment *s = log_active(l);
        struct aborted_txn t;
        bool ends = log_txn_ended_by(l, b, &t), aborts = ends && b->marker == MARKER_ABORT;
        int r = ends ? buf_reserve(&l->ending, sizeof(t)) : 0;

        if (r == 0 && aborts)
                r = txn_index_write(s, &t);
        if (r < 0)
                return r;
        r = segment_append(s, data, (size_t)b->size, b, 1);
        if (r < 0)
                return aborts && txn_index_truncate(s, b->last_offset) < 0 ? -EIO : r;
        if (aborts)
                publish(l, s, &t);
        return ends ? buf_append(&l->ending, &t, sizeof(t)) : 0;
}

int log_index_marker(struct partition_log *l, struct segment *s, const struct batch_meta *b)
{
        struct aborted_txn t;
        int r;

        if (b->marker != MARKER_ABORT || !log_txn_ended_by(l, b, &t))
                return 0;
        r = txn_index_write(s, &t);
        if (r == 0)
                publish(l, s, &t);
        return r;
}

void log_forget_markers(struct partition_log *l, int64_t end_offset)
{
        while (l->ending.len > 0 && ending_at(l, count_ending(l) - 1)->last_offset >= end_offset)
                l->ending.len -= sizeof(struct aborted_txn);
}

void partition_log_note_high_watermark(struct partition_log *l, int64_t hw)
{
        size_t n = 0;

        while (n < count_ending(l) && ending_at(l, n)->last_offset < hw)
                n++;
        if (n > 0)
                buf_consume(&l->ending, n * sizeof(struct aborted_txn));
}

int64_t partition_log_stable_offset(const struct partition_log *l, int64_t hw)
{
        int64_t offset = producer_state_oldest_txn(l->producers, -1);

        for (size_t i = 0; i < count_ending(l); i++)
                if (ending_at(l, i)->last_offset >= hw)
                        offset = MIN(offset, ending_at(l, i)->first_offset);
        return MIN(hw, MAX(offset, atomic_load(&l->start_offset)));
}

int log_collect_aborted(struct partition_log *l, int64_t from, int64_t to, struct buf *out)
{
        int r = 0;

        for (int64_t offset = from; r == 0 && offset < atomic_load(&l->aborted_end);) {
                struct segment *s = log_segment_for(l, offset, &offset);

                r = txn_index_read(s, from, to, out);
                log_note_index_error(s, r);
                segment_unref(s);
        }
        return MIN(r, 0);
}
