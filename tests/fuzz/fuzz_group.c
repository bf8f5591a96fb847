/* Records of __consumer_offsets, then requests to the groups that they built. An input is a sequence of
 * steps: an operation byte, an argument byte, a length byte and that many bytes of data. The rig checks that
 * every response encodes and that whatever the coordinator wrote replays. */
#include "fuzz.h"

#include "tests/unit/group/rig.h"
#include "wire/txn_marker.h"

enum { OP_RECORD = 0x80, OP_WAIT = 0x7e, OP_MOVE = 0x7f }; /* other operations are API keys */

static const int32_t keys[] = {KEY_OFFSET_COMMIT,
                               KEY_OFFSET_FETCH,
                               KEY_JOIN_GROUP,
                               KEY_HEARTBEAT,
                               KEY_LEAVE_GROUP,
                               KEY_SYNC_GROUP,
                               KEY_DESCRIBE_GROUPS,
                               KEY_DELETE_GROUPS,
                               KEY_OFFSET_DELETE,
                               KEY_CONSUMER_GROUP_HEARTBEAT,
                               KEY_CONSUMER_GROUP_DESCRIBE};

/* The operation carries the batch attributes, and the argument is the length of the key. */
static void replay(struct rig *r, uint8_t op, uint8_t key_len, const uint8_t *data, uint8_t len)
{
        const struct record record = {.key = {data, MIN(key_len, len)},
                                      .value = key_len < len
                                                       ? (struct wire_bytes){data + key_len, len - key_len}
                                                       : WIRE_NULL_BYTES};
        struct record_batch batch = {.attributes = op, .producer_id = op % 4};
        cleanup_with(buf_donep) struct buf marker = {0};

        if (record_batch_is_control(&batch)) {
                const struct txn_marker m = {.producer_id = batch.producer_id, .commit = key_len % 2};

                FUZZ_CHECK(txn_marker_build(&m, 0, &marker) == 0);
                FUZZ_CHECK(record_batch_parse(marker.data, marker.len, &batch) >= 0);
        }
        (void)!shard_replay(r->shard, &batch, &record);
        FUZZ_CHECK(!r->shard->failed);
}

static void step(struct rig *r, uint8_t op, uint8_t argument, const uint8_t *data, uint8_t len)
{
        if (op == OP_MOVE) {
                rig_move(r, false);
        } else if (op == OP_WAIT) {
                rig_advance(r, argument * argument * 20);
                shard_expire(r->shard);
                rig_flush(r);
        } else if (ids_contain(keys, ARRAY_SIZE(keys), op)) {
                rig_send_bytes(r, op, argument, data, len);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        bool loading = true;
        struct rig r;

        rig_init(&r);
        for (size_t at = 0; at + 3 <= size && at + 3 + data[at + 2] <= size; at += 3U + data[at + 2]) {
                if (loading && data[at] < OP_RECORD)
                        shard_activate(r.shard);
                loading = loading && data[at] >= OP_RECORD;
                (loading ? replay : step)(&r, data[at], data[at + 1], data + at + 3, data[at + 2]);
        }
        rig_move(&r, false);
        rig_done(&r);
        return 0;
}
