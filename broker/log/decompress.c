#include "log/decompress.h"

#include <errno.h>

#include "log/codec_stream.h"

static int copy(struct codec_stream *s)
{
        return buf_append(s->out, s->in.pos, cursor_left(&s->in));
}

int decompress(enum record_codec codec, const void *data, size_t len, int32_t n_stored, struct buf *out)
{
        static int (*const codecs[N_RECORD_CODECS])(struct codec_stream *) = {
                [RECORD_NONE] = copy,
                [RECORD_GZIP] = codec_stream_read_gzip,
                [RECORD_SNAPPY] = codec_stream_read_snappy,
                [RECORD_LZ4] = codec_stream_read_lz4,
                [RECORD_ZSTD] = codec_stream_read_zstd,
        };
        struct codec_stream s = {.in = cursor_of(data, len), .out = out, .n_stored = n_stored};

        if ((unsigned)codec >= N_RECORD_CODECS)
                return -ENOPROTOOPT;
        return codecs[codec](&s);
}

static int unpack(const struct record_batch *b, int32_t n_stored, size_t ceiling, struct buf *unpacked,
                  struct record_iter *ret)
{
        int r;

        *ret = record_iter(b);
        buf_init(unpacked, ceiling);
        if (record_batch_codec(b) == RECORD_NONE || b->n_records == 0)
                return 0;
        r = decompress(record_batch_codec(b), b->data + RECORD_BATCH_HEADER_BYTES,
                       b->size - RECORD_BATCH_HEADER_BYTES, n_stored, unpacked);
        ret->pos = ret->end = unpacked->data;
        if (unpacked->len > 0) /* else there is no pointer to count from */
                ret->end += unpacked->len;
        return r;
}

int unpack_records(const struct record_batch *b, size_t ceiling, struct buf *unpacked,
                   struct record_iter *ret)
{
        return unpack(b, b->n_records, ceiling, unpacked, ret);
}

int unpack_produced(const struct record_batch *b, size_t ceiling, struct buf *unpacked,
                    struct record_iter *ret)
{
        return unpack(b, 0, ceiling, unpacked, ret);
}
