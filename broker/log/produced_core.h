/* What a leader makes of a batch that a client sends, before it stores it: checks, the timestamps and the
 * codec that the topic wants. Pure: the caller passes the time.
 *
 * A compressed batch is unpacked for that. What does not unpack, or holds other records than its header says,
 * would stop every consumer of the partition at that offset for good. */
#pragma once

#include "base/buf.h"
#include "wire/record_batch.h"

/* A batch is unpacked to at most this; the producer is told that it is too large, and Java's then splits it.
 */
#define PRODUCED_MAX_UNPACKED (64u << 20)
#define PRODUCED_ANY_CODEC    N_RECORD_CODECS

struct produced_rules {
        int32_t max_bytes;
        bool keyed;                          /* each record needs a key (compacted topics) */
        bool log_append_time;                /* @now_ms becomes every record's timestamp */
        int64_t now_ms, before_ms, after_ms; /* how far from @now_ms a record's timestamp may be */
        enum record_codec codec;             /* PRODUCED_ANY_CODEC: the client's */
};

/* Check the @len bytes at @data, which must be one batch, and change it in place; where it has to be packed
 * anew it is in @repacked afterwards, else that stays empty. *ret: the batch as it is to be stored.
 * -EBADMSG corrupt   -EMSGSIZE too large   -EINVAL an invalid header or record, or more than one batch
 * -EPROTO magic < 2   -ENOPROTOOPT unknown codec   -ETIME a timestamp that the topic does not allow   -ENOMEM
 */
int produced_prepare(uint8_t *data, size_t len, const struct produced_rules *rules, struct buf *repacked,
                     struct record_batch *ret) must_check;

#define PRODUCED_FAULTS_MAX 1000

struct produced_faults {
        const char *reason; /* a fault of the batch as a whole, for the producer; NULL: none */
        int32_t n;
        struct {
                int32_t index;
                bool timestamp; /* otherwise a missing key */
        } items[PRODUCED_FAULTS_MAX];
};

/* Why produced_prepare() rejected the batch with -EINVAL or -ETIME: the first invalid records, or a reason.
 */
void produced_find_faults(const uint8_t *data, size_t len, const struct produced_rules *rules,
                          struct produced_faults *ret);
/* Which limit made produced_prepare() reject the batch with -EMSGSIZE, as an error message. */
const char *produced_size_fault(const uint8_t *data, size_t len, const struct produced_rules *rules);
