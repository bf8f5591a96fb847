/* See newest_batch.h. */
#include "log/newest_batch.h"

#include <string.h>

#include "log/partition_log_internal.h"

#define N_COPIES   16
#define COPY_BYTES 512

static _Thread_local struct copy {
        uint64_t serial; /* unique in the process, so that no other log or batch can match it */
        int64_t base_offset, end_offset;
        size_t len;
        uint8_t data[COPY_BYTES];
} copies[N_COPIES];

void log_keep_newest(struct partition_log *l, int64_t base_offset, const uint8_t *data, size_t len)
{
        static _Atomic uint64_t last_serial;
        struct copy *c;

        if (len > COPY_BYTES)
                return;
        l->newest_serial = ++last_serial;
        c = &copies[l->newest_serial % N_COPIES];
        c->serial = l->newest_serial;
        c->base_offset = base_offset;
        c->end_offset = l->end_offset;
        c->len = len;
        memcpy(c->data, data, len);
}

size_t partition_log_copy_newest(struct partition_log *l, int64_t offset, size_t max_bytes, struct buf *out)
{
        const struct copy *c = &copies[l->newest_serial % N_COPIES];
        /* Every append clears the log's serial, and a truncation moves its end. */
        bool is_newest =
                l->newest_serial > 0 && c->serial == l->newest_serial && c->end_offset == l->end_offset;

        if (!is_newest || c->base_offset != offset || c->len > max_bytes ||
            buf_append(out, c->data, c->len) < 0)
                return 0;
        segment_note_next(log_active(l), c->end_offset, log_active(l)->size);
        return c->len;
}
