/* OffsetDelete (key 47). */
#pragma once

#include "wire/codec.h"

struct offset_delete_request_partition {
        int32_t partition_index;
};

struct offset_delete_request_topic {
        struct wire_str name;
        WIRE_ARRAY(struct offset_delete_request_partition) partitions;
};

struct offset_delete_request {
        struct wire_str group_id;
        WIRE_ARRAY(struct offset_delete_request_topic) topics;
};

extern const struct wire_struct offset_delete_request_partition_wire;
extern const struct wire_struct offset_delete_request_topic_wire;
extern const struct wire_message offset_delete_request_wire;

struct offset_delete_response_partition {
        int32_t partition_index;
        int16_t error_code;
};

struct offset_delete_response_topic {
        struct wire_str name;
        WIRE_ARRAY(struct offset_delete_response_partition) partitions;
};

struct offset_delete_response {
        int16_t error_code;
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct offset_delete_response_topic) topics;
};

extern const struct wire_struct offset_delete_response_partition_wire;
extern const struct wire_struct offset_delete_response_topic_wire;
extern const struct wire_message offset_delete_response_wire;
