/* The framing of each codec, read as Kafka reads it. Private to decompress.c. Any thread.
 *
 * Kafka validates a batch with the Java consumer's readers, so those define the formats, and they differ from
 * the codecs' specifications in both directions. tests/support/batch_forms.py lists the cases. Where Java's
 * result depends on the position of its buffers, the batch is rejected: a consumer might not get past it. */
#pragma once

#include "base/buf.h"
#include "wire/cursor.h"

struct codec_stream {
        struct cursor in;
        struct buf *out;
        /* 0 for a producer's batch. For a batch from a log, its number of records, and @out starts empty.
         * Format version 6 stored whatever had all records in a first frame that the C library reads, so a
         * batch from a log is read in that way too. */
        int32_t n_stored;
};

/* Append the content of s->in to s->out. Each returns 0 or an error of decompress(). */
int codec_stream_read_gzip(struct codec_stream *s) must_check;
int codec_stream_read_snappy(struct codec_stream *s) must_check;
int codec_stream_read_lz4(struct codec_stream *s) must_check;
int codec_stream_read_zstd(struct codec_stream *s) must_check;
