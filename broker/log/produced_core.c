#include "log/produced_core.h"

#include <errno.h>
#include <stdckdint.h>

#include "log/compress.h"
#include "log/decompress.h"

static int64_t minus_bounded(int64_t a, int64_t b)
{
        int64_t sum;

        return ckd_sub(&sum, a, b) ? INT64_MIN : sum;
}

static int64_t plus_bounded(int64_t a, int64_t b)
{
        int64_t sum;

        return ckd_add(&sum, a, b) ? INT64_MAX : sum;
}

static struct record_rules record_rules_of(const struct produced_rules *rules)
{
        if (rules->log_append_time) /* what the client says is not kept */
                return (struct record_rules){
                        .earliest_ms = INT64_MIN, .latest_ms = INT64_MAX, .keyed = rules->keyed};
        return (struct record_rules){
                .earliest_ms = minus_bounded(rules->now_ms, rules->before_ms),
                .latest_ms = plus_bounded(rules->now_ms, rules->after_ms),
                .keyed = rules->keyed,
        };
}

static int check_header(const uint8_t *data, size_t len, const struct produced_rules *rules,
                        struct record_batch *ret)
{
        int r = record_batch_parse(data, len, ret);

        if (r < 0)
                return r == -ENODATA ? -EBADMSG : r;
        if (ret->size != len)
                return -EINVAL; /* one batch a partition and request (KIP-98) */
        if (len > (size_t)rules->max_bytes)
                return -EMSGSIZE;
        return record_batch_check_produced(ret);
}

/* @b's records in the codec that the topic wants. */
static int repack(const struct record_batch *b, const struct record_iter *it,
                  const struct produced_rules *rules, struct buf *out, struct record_batch *ret)
{
        cleanup_with(buf_donep) struct buf packed = {0};
        struct record_batch_body body = {
                .base_timestamp = b->base_timestamp,
                .max_timestamp = b->max_timestamp,
                .n_records = b->n_records,
                .attributes = (int16_t)((b->attributes & ~RECORD_ATTR_CODEC_MASK) | (int)rules->codec),
        };
        int r;

        buf_init(&packed, 0);
        r = compress_records(rules->codec, it->pos, (size_t)(it->end - it->pos), &packed);
        if (r < 0)
                return r;
        body.records = packed.data;
        body.len = packed.len;
        r = record_batch_append_changed(b, &body, out);
        if (r == 0 && out->len > (size_t)rules->max_bytes)
                r = -EMSGSIZE;
        return r < 0 ? r : record_batch_parse(out->data, out->len, ret);
}

int produced_prepare(uint8_t *data, size_t len, const struct produced_rules *rules, struct buf *repacked,
                     struct record_batch *ret)
{
        cleanup_with(buf_donep) struct buf unpacked = {0};
        struct record_rules record_rules = record_rules_of(rules);
        struct record_batch b;
        struct record_iter it;
        int64_t newest;
        int r = check_header(data, len, rules, &b);

        if (r == 0)
                r = unpack_produced(&b, PRODUCED_MAX_UNPACKED, &unpacked, &it);
        if (r == 0)
                r = record_batch_check_records(&b, it, &record_rules, &newest);
        if (r < 0)
                return r;
        record_batch_set_max_timestamp(data, &b, rules->log_append_time ? rules->now_ms : newest,
                                       rules->log_append_time);
        *ret = b;
        if (rules->codec == PRODUCED_ANY_CODEC || rules->codec == record_batch_codec(&b))
                return 0;
        return repack(&b, &it, rules, repacked, ret);
}

static void find_record_faults(const struct record_batch *b, struct record_iter it,
                               const struct record_rules *rules, struct produced_faults *ret)
{
        struct record record;
        int more = 0;

        for (int32_t i = 0; ret->n < PRODUCED_FAULTS_MAX && (more = record_iter_next(&it, &record)) > 0;
             i++) {
                int r = record_check(b, &record, rules);

                if (record.offset_delta != i)
                        ret->reason = "the offset deltas of the records do not count up from 0";
                if (r < 0) {
                        ret->items[ret->n].index = i;
                        ret->items[ret->n++].timestamp = r == -ETIME;
                }
        }
        if (more < 0)
                ret->reason = "the batch does not hold as many well-formed records as its header claims";
}

void produced_find_faults(const uint8_t *data, size_t len, const struct produced_rules *rules,
                          struct produced_faults *ret)
{
        cleanup_with(buf_donep) struct buf unpacked = {0};
        struct record_rules record_rules = record_rules_of(rules);
        struct record_batch b;
        struct record_iter it;
        int r;

        ret->n = 0;
        ret->reason = NULL;
        if (record_batch_parse(data, len, &b) < 0)
                return;
        ret->reason = b.size != len ? "a request may carry only one batch per partition"
                                    : record_batch_header_fault(&b);
        if (check_header(data, len, rules, &b) < 0)
                return;
        r = unpack_produced(&b, PRODUCED_MAX_UNPACKED, &unpacked, &it);
        if (r == -EINVAL)
                ret->reason = "Java consumers cannot read this LZ4 frame; compress with independent blocks "
                              "and without a dictionary";
        if (r == 0)
                find_record_faults(&b, it, &record_rules, ret);
}

const char *produced_size_fault(const uint8_t *data, size_t len, const struct produced_rules *rules)
{
        cleanup_with(buf_donep) struct buf unpacked = {0};
        struct record_batch b;
        struct record_iter it;

        if (check_header(data, len, rules, &b) < 0)
                return "the batch is larger than the topic's max.message.bytes";
        if (rules->codec != PRODUCED_ANY_CODEC && rules->codec != record_batch_codec(&b) &&
            unpack_produced(&b, PRODUCED_MAX_UNPACKED, &unpacked, &it) == 0)
                return "converted to the topic's compression.type, the batch is larger than the topic's "
                       "max.message.bytes";
        return "the batch decompresses to more than the limit of 64 MiB; send smaller batches";
}
