/* DescribeLogDirs (key 35, KIP-113): how large each replica of one broker is, by log directory; from v4 how
 * large the volume of each directory is (KIP-827). */
#pragma once

#include "wire/codec.h"

struct describe_log_dirs_request_topic {
        struct wire_str topic;
        WIRE_ARRAY(int32_t) partitions;
};

struct describe_log_dirs_request {
        WIRE_ARRAY(struct describe_log_dirs_request_topic) topics; /* null: all */
};

extern const struct wire_struct describe_log_dirs_request_topic_wire;
extern const struct wire_message describe_log_dirs_request_wire;

struct describe_log_dirs_response_partition {
        int32_t partition_index;
        int64_t partition_size;
        int64_t offset_lag;
        bool is_future_key;
};

struct describe_log_dirs_response_topic {
        struct wire_str name;
        WIRE_ARRAY(struct describe_log_dirs_response_partition) partitions;
};

struct describe_log_dirs_response_result {
        int16_t error_code;
        struct wire_str log_dir;
        WIRE_ARRAY(struct describe_log_dirs_response_topic) topics;
        int64_t total_bytes, usable_bytes; /* v4+; -1: not known */
        bool is_cordoned;                  /* v5+ */
};

struct describe_log_dirs_response {
        int32_t throttle_time_ms;
        int16_t error_code; /* v3+ */
        WIRE_ARRAY(struct describe_log_dirs_response_result) results;
};

extern const struct wire_struct describe_log_dirs_response_partition_wire;
extern const struct wire_struct describe_log_dirs_response_topic_wire;
extern const struct wire_struct describe_log_dirs_response_result_wire;
extern const struct wire_message describe_log_dirs_response_wire;
