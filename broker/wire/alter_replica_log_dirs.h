/* AlterReplicaLogDirs (key 34). */
#pragma once

#include "wire/codec.h"

struct alter_replica_log_dirs_request_topic {
        struct wire_str name;
        WIRE_ARRAY(int32_t) partitions;
};

struct alter_replica_log_dirs_request_dir {
        struct wire_str path;
        WIRE_ARRAY(struct alter_replica_log_dirs_request_topic) topics;
};

struct alter_replica_log_dirs_request {
        WIRE_ARRAY(struct alter_replica_log_dirs_request_dir) dirs;
};

struct alter_replica_log_dirs_response_partition {
        int32_t partition_index;
        int16_t error_code;
};

struct alter_replica_log_dirs_response_result {
        struct wire_str topic_name;
        WIRE_ARRAY(struct alter_replica_log_dirs_response_partition) partitions;
};

struct alter_replica_log_dirs_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct alter_replica_log_dirs_response_result) results;
};

extern const struct wire_struct alter_replica_log_dirs_request_topic_wire;
extern const struct wire_struct alter_replica_log_dirs_request_dir_wire;
extern const struct wire_message alter_replica_log_dirs_request_wire;
extern const struct wire_struct alter_replica_log_dirs_response_partition_wire;
extern const struct wire_struct alter_replica_log_dirs_response_result_wire;
extern const struct wire_message alter_replica_log_dirs_response_wire;
