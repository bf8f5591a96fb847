/* LeaveGroup (key 13). */
#pragma once

#include "wire/codec.h"

struct leave_group_request_member {
        struct wire_str member_id;         /* v3+ */
        struct wire_str group_instance_id; /* v3+, may be null */
        struct wire_str reason;            /* v5+, may be null */
};

struct leave_group_request {
        struct wire_str group_id;
        struct wire_str member_id;                             /* v0-2 */
        WIRE_ARRAY(struct leave_group_request_member) members; /* v3+ */
};

extern const struct wire_struct leave_group_request_member_wire;
extern const struct wire_message leave_group_request_wire;

struct leave_group_response_member {
        struct wire_str member_id;         /* v3+ */
        struct wire_str group_instance_id; /* v3+, may be null */
        int16_t error_code;                /* v3+ */
};

struct leave_group_response {
        int32_t throttle_time_ms; /* v1+ */
        int16_t error_code;
        WIRE_ARRAY(struct leave_group_response_member) members; /* v3+ */
};

extern const struct wire_struct leave_group_response_member_wire;
extern const struct wire_message leave_group_response_wire;
