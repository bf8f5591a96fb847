/* The lists of partitions, and of their errors, that the transaction messages share. */
#pragma once

#include "wire/codec.h"

struct txn_topic {
        struct wire_str name;
        WIRE_ARRAY(int32_t) partitions;
};

struct txn_partition_result {
        int32_t partition_index;
        int16_t error_code;
};

struct txn_topic_result {
        struct wire_str name;
        WIRE_ARRAY(struct txn_partition_result) partitions;
};

extern const struct wire_struct txn_topic_wire;
extern const struct wire_struct txn_partition_result_wire;
extern const struct wire_struct txn_topic_result_wire;
