#include "wire/txn_marker.h"

#include "wire/cursor.h"

enum { TYPE_ABORT, TYPE_COMMIT };

#define KEY_BYTES   4
#define VALUE_BYTES 6

int txn_marker_build(const struct txn_marker *m, int64_t now_ms, struct buf *out)
{
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        uint8_t key[KEY_BYTES] = {0}, value[VALUE_BYTES] = {0};

        spec.producer_id = m->producer_id;
        spec.producer_epoch = m->producer_epoch;
        spec.attributes = RECORD_ATTR_CONTROL | RECORD_ATTR_TRANSACTIONAL;
        store_be16(key + 2, m->commit ? TYPE_COMMIT : TYPE_ABORT);
        store_be32(value + 2, (uint32_t)m->coordinator_epoch);
        return record_batch_build(
                &spec, &(struct record_spec){now_ms, {key, KEY_BYTES}, {value, VALUE_BYTES}}, 1, out);
}

bool txn_marker_parse(const struct record_batch *b, struct txn_marker *ret)
{
        struct record_iter it = record_iter(b);
        struct record r;

        if (!record_batch_is_control(b) || record_batch_codec(b) != RECORD_NONE ||
            record_iter_next(&it, &r) <= 0)
                return false;
        if (r.key.len < KEY_BYTES || r.value.len < VALUE_BYTES || load_be16(r.key.data + 2) > TYPE_COMMIT)
                return false;
        *ret = (struct txn_marker){.producer_id = b->producer_id,
                                   .producer_epoch = b->producer_epoch,
                                   .coordinator_epoch = (int32_t)load_be32(r.value.data + 2),
                                   .commit = load_be16(r.key.data + 2) == TYPE_COMMIT};
        return true;
}
