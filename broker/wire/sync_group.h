/* SyncGroup (key 14). */
#pragma once

#include "wire/codec.h"

struct sync_group_request_assignment {
        struct wire_str member_id;
        struct wire_bytes assignment;
};

struct sync_group_request {
        struct wire_str group_id;
        int32_t generation_id;
        struct wire_str member_id;
        struct wire_str group_instance_id; /* v3+, may be null */
        struct wire_str protocol_type;     /* v5+, may be null */
        struct wire_str protocol_name;     /* v5+, may be null */
        WIRE_ARRAY(struct sync_group_request_assignment) assignments;
};

extern const struct wire_struct sync_group_request_assignment_wire;
extern const struct wire_message sync_group_request_wire;

struct sync_group_response {
        int32_t throttle_time_ms; /* v1+ */
        int16_t error_code;
        struct wire_str protocol_type; /* v5+, may be null */
        struct wire_str protocol_name; /* v5+, may be null */
        struct wire_bytes assignment;
};

extern const struct wire_message sync_group_response_wire;
