/* The control batch that ends a producer's transaction in one partition. Any thread; no state.
 *
 * It holds one record. Key: version i16 = 0, type i16 (0 abort, 1 commit). Value: version i16 = 0,
 * coordinator epoch i32. */
#pragma once

#include "wire/record_batch.h"

struct txn_producer {
        int64_t id;
        int16_t epoch;
};

struct txn_marker {
        int64_t producer_id;
        int32_t coordinator_epoch;
        int16_t producer_epoch;
        bool commit;
};

/* Appends the batch to @out. -ENOMEM. */
int txn_marker_build(const struct txn_marker *m, int64_t now_ms, struct buf *out) must_check;
/* false: @b is no marker, or compaction has removed its record. */
bool txn_marker_parse(const struct record_batch *b, struct txn_marker *ret);
