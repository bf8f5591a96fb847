/* Heartbeat (key 12). */
#pragma once

#include "wire/codec.h"

struct heartbeat_request {
        struct wire_str group_id;
        int32_t generation_id;
        struct wire_str member_id;
        struct wire_str group_instance_id; /* v3+, may be null */
};

extern const struct wire_message heartbeat_request_wire;

struct heartbeat_response {
        int32_t throttle_time_ms; /* v1+ */
        int16_t error_code;
};

extern const struct wire_message heartbeat_response_wire;
