/* DescribeTopicPartitions (key 75). */
#pragma once

#include "wire/codec.h"

struct describe_topic_partitions_cursor {
        struct wire_str topic_name;
        int32_t partition_index;
};

struct describe_topic_partitions_request_topic {
        struct wire_str name;
};

struct describe_topic_partitions_request {
        WIRE_ARRAY(struct describe_topic_partitions_request_topic) topics;
        int32_t response_partition_limit;
        struct describe_topic_partitions_cursor *cursor; /* may be null */
};

struct describe_topic_partitions_response_partition {
        int16_t error_code;
        int32_t partition_index;
        int32_t leader_id;
        int32_t leader_epoch;
        WIRE_ARRAY(int32_t) replica_nodes;
        WIRE_ARRAY(int32_t) isr_nodes;
        WIRE_ARRAY(int32_t) eligible_leader_replicas; /* may be null */
        WIRE_ARRAY(int32_t) last_known_elr;           /* may be null */
        WIRE_ARRAY(int32_t) offline_replicas;
};

struct describe_topic_partitions_response_topic {
        int16_t error_code;
        struct wire_str name; /* may be null */
        struct uuid topic_id;
        bool is_internal;
        WIRE_ARRAY(struct describe_topic_partitions_response_partition) partitions;
        int32_t topic_authorized_operations;
};

struct describe_topic_partitions_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct describe_topic_partitions_response_topic) topics;
        struct describe_topic_partitions_cursor *next_cursor; /* may be null */
};

extern const struct wire_struct describe_topic_partitions_cursor_wire;
extern const struct wire_struct describe_topic_partitions_request_topic_wire;
extern const struct wire_message describe_topic_partitions_request_wire;
extern const struct wire_struct describe_topic_partitions_response_partition_wire;
extern const struct wire_struct describe_topic_partitions_response_topic_wire;
extern const struct wire_message describe_topic_partitions_response_wire;
