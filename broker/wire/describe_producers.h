/* DescribeProducers (key 61). */
#pragma once

#include "wire/codec.h"

struct describe_producers_request_topic {
        struct wire_str name;
        WIRE_ARRAY(int32_t) partition_indexes;
};

struct describe_producers_request {
        WIRE_ARRAY(struct describe_producers_request_topic) topics;
};

struct describe_producers_response_producer {
        int64_t producer_id;
        int32_t producer_epoch;
        int32_t last_sequence;
        int64_t last_timestamp;
        int32_t coordinator_epoch;
        int64_t current_txn_start_offset;
};

struct describe_producers_response_partition {
        int32_t partition_index;
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        WIRE_ARRAY(struct describe_producers_response_producer) active_producers;
};

struct describe_producers_response_topic {
        struct wire_str name;
        WIRE_ARRAY(struct describe_producers_response_partition) partitions;
};

struct describe_producers_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct describe_producers_response_topic) topics;
};

extern const struct wire_struct describe_producers_request_topic_wire;
extern const struct wire_message describe_producers_request_wire;
extern const struct wire_struct describe_producers_response_producer_wire;
extern const struct wire_struct describe_producers_response_partition_wire;
extern const struct wire_struct describe_producers_response_topic_wire;
extern const struct wire_message describe_producers_response_wire;
