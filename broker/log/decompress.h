/* Unpacks the records of a compressed batch. Any thread; no state. */
#pragma once

#include "base/buf.h"
#include "wire/record_batch.h"

/* Append what @data unpacks to to @out, whose ceiling stops decompression bombs.
 * @n_stored: 0 accepts only what a producer may send; see struct codec_stream.
 * -EINVAL  a producer's LZ4 frame with linked blocks or a dictionary
 * -EBADMSG  damaged   -EMSGSIZE  larger than the ceiling   -ENOPROTOOPT  unknown codec   -ENOMEM
 * Only -ENOMEM may differ in another attempt. Compaction relies on that when it skips a batch.
 * Snappy comes in two forms: the raw block (librdkafka) and snappy-java's framing (Java); both are read. */
int decompress(enum record_codec codec, const void *data, size_t len, int32_t n_stored, struct buf *out)
        must_check;

/* An iterator over @b's records, unpacked into @unpacked (empty; at most @ceiling bytes) if need be. -errno
 * as above. */
int unpack_records(const struct record_batch *b, size_t ceiling, struct buf *unpacked,
                   struct record_iter *ret) must_check;
/* The same for a batch that no log holds yet, which must be in a form that Kafka accepts. */
int unpack_produced(const struct record_batch *b, size_t ceiling, struct buf *unpacked,
                    struct record_iter *ret) must_check;
