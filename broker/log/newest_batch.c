/* See newest_batch.h. */
#include "log/newest_batch.h"

#include <string.h>

#include "log/partition_log_internal.h"

#define N_BATCHES  16
#define COPY_BYTES 512

static _Thread_local struct kept_batch {
        uint64_t serial; /* unique in the process, so that no other log or batch can match it */
        int64_t base_offset, end_offset;
        size_t len;
        const uint8_t *borrowed; /* NULL: it is in `copies` */
} batches[N_BATCHES];
static _Thread_local uint8_t copies[N_BATCHES][COPY_BYTES];
static _Thread_local bool may_borrow;

void log_begin_borrowing(void)
{
        may_borrow = true;
}

void log_end_borrowing(void)
{
        may_borrow = false;
        for (struct kept_batch *b = batches; b < batches + N_BATCHES; b++)
                if (b->borrowed)
                        *b = (struct kept_batch){0};
}

void log_keep_newest(struct partition_log *l, int64_t base_offset, const uint8_t *data, size_t len,
                     bool is_in_request)
{
        static _Atomic uint64_t last_serial;
        bool is_small = len <= COPY_BYTES;

        if (!is_small && !(may_borrow && is_in_request))
                return;
        l->newest_serial = ++last_serial;
        batches[l->newest_serial % N_BATCHES] = (struct kept_batch){.serial = l->newest_serial,
                                                                    .base_offset = base_offset,
                                                                    .end_offset = l->end_offset,
                                                                    .len = len,
                                                                    .borrowed = is_small ? NULL : data};
        if (is_small)
                memcpy(copies[l->newest_serial % N_BATCHES], data, len);
}

size_t partition_log_newest_bytes(const struct partition_log *l, int64_t offset)
{
        const struct kept_batch *b = &batches[l->newest_serial % N_BATCHES];
        /* Every append clears the log's serial, and a truncation moves its end. */
        bool is_newest =
                l->newest_serial > 0 && b->serial == l->newest_serial && b->end_offset == l->end_offset;

        return is_newest && b->base_offset == offset ? b->len : 0;
}

size_t partition_log_copy_newest(struct partition_log *l, int64_t offset, size_t max_bytes, struct buf *out)
{
        size_t len = partition_log_newest_bytes(l, offset), i = l->newest_serial % N_BATCHES;

        if (len == 0 || len > max_bytes || buf_append(out, batches[i].borrowed ?: copies[i], len) < 0)
                return 0;
        segment_note_next(log_active(l), l->end_offset, log_active(l)->size);
        return len;
}
