/* DescribeGroups (key 15). */
#pragma once

#include "wire/codec.h"

struct describe_groups_request {
        WIRE_ARRAY(struct wire_str) groups;
        bool include_authorized_operations; /* v3+ */
};

extern const struct wire_message describe_groups_request_wire;

struct describe_groups_response_member {
        struct wire_str member_id;
        struct wire_str group_instance_id; /* v4+, may be null */
        struct wire_str client_id;
        struct wire_str client_host;
        struct wire_bytes member_metadata;
        struct wire_bytes member_assignment;
};

struct describe_groups_response_group {
        int16_t error_code;
        struct wire_str error_message; /* v6+, may be null */
        struct wire_str group_id;
        struct wire_str group_state;
        struct wire_str protocol_type;
        struct wire_str protocol_data;
        WIRE_ARRAY(struct describe_groups_response_member) members;
        int32_t authorized_operations; /* v3+ */
};

struct describe_groups_response {
        int32_t throttle_time_ms; /* v1+ */
        WIRE_ARRAY(struct describe_groups_response_group) groups;
};

extern const struct wire_struct describe_groups_response_member_wire;
extern const struct wire_struct describe_groups_response_group_wire;
extern const struct wire_message describe_groups_response_wire;
