#include "log/consumer_read.h"

#include <string.h>

#include "log/partition_log_internal.h"
#include "wire/record_batch.h"

/* The checksum rules out a damaged record count. */
static bool is_empty(const struct record_batch *b)
{
        return b->n_records == 0 && record_batch_check(b) == 0;
}

/* Removes the empty batches of @out from @start on, except for the last batch. Returns the offset behind that
 * if it is empty and nothing else remains, and otherwise -1. */
static int64_t drop_empty_batches(struct buf *out, size_t start)
{
        struct record_batch_iter it = record_batch_iter(out->data + start, out->len - start);
        uint8_t *to = out->data + start;
        struct record_batch b;
        int64_t end = -1;

        while (record_batch_iter_next(&it, &b) > 0) {
                bool empty = is_empty(&b);

                if (empty && it.pos < it.end)
                        continue;
                if (empty && to == out->data + start)
                        end = record_batch_last_offset(&b) + 1;
                if (to != b.data)
                        memmove(to, b.data, b.size);
                to += b.size;
        }
        out->len = (size_t)(to - out->data);
        return end;
}

/* Overlapping ranges of one producer are equal. */
static int compare_txns(const void *a, const void *b)
{
        const struct aborted_txn *x = a, *y = b;

        if (x->producer_id != y->producer_id)
                return x->producer_id < y->producer_id ? -1 : 1;
        return (x->first_offset > y->last_offset) - (x->last_offset < y->first_offset);
}

/* Reduces @aborted, from @start on, to the transactions with records among the @len bytes at @batches, and
 * lets each begin at the first of those. A kept entry gets that offset as its stable offset too, which no
 * consumer is sent. */
static void narrow_aborted(struct buf *aborted, size_t start, const uint8_t *batches, size_t len)
{
        struct aborted_txn *all = (struct aborted_txn *)(aborted->data + start);
        const size_t n = (aborted->len - start) / sizeof(*all);
        struct record_batch_iter it = record_batch_iter(batches, len);
        struct record_batch b;
        size_t n_kept = 0;

        qsort(all, n, sizeof(*all), compare_txns);
        for (size_t i = 0; i < n; i++)
                all[i].stable_offset = -1;
        while (record_batch_iter_next(&it, &b) > 0) {
                const struct aborted_txn key = {b.producer_id, b.base_offset, b.base_offset, 0};
                struct aborted_txn *t = bsearch(&key, all, n, sizeof(*all), compare_txns);

                if (t && t->stable_offset < 0 && b.n_records > 0 && !record_batch_is_control(&b))
                        t->first_offset = t->stable_offset = b.base_offset;
        }
        for (size_t i = 0; i < n; i++)
                if (all[i].stable_offset >= 0)
                        all[n_kept++] = all[i];
        aborted->len = start + n_kept * sizeof(*all);
}

int consumer_read(struct partition_log *l, int64_t *offset, int64_t bound, size_t max_bytes, bool min_one,
                  struct buf *out, size_t *ret_n, struct segment_loan *ret_loan, struct buf *aborted)
{
        const size_t start = out->len, aborted_start = aborted ? aborted->len : 0;

        for (;;) {
                int r = partition_log_read_or_lend(l, *offset, bound, max_bytes, min_one, out, ret_n,
                                                   ret_loan, aborted);
                int64_t end;

                if (r < 0 || out->len == start) /* lent batches all have records */
                        return r;
                end = drop_empty_batches(out, start);
                *ret_n = out->len - start;
                /* The last empty batch moves the position of the other clients to the log's end. */
                if (end <= *offset || end >= bound)
                        break;
                *offset = end;
                *ret_n = 0;
                out->len = start;
                if (aborted)
                        aborted->len = aborted_start;
        }
        /* A single entry cannot be confused with another, and stays as Kafka returns it. */
        if (aborted && aborted->len - aborted_start > sizeof(struct aborted_txn))
                narrow_aborted(aborted, aborted_start, out->data + start, out->len - start);
        return 0;
}
