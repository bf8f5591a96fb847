/* DeleteGroups (key 42). */
#pragma once

#include "wire/codec.h"

struct delete_groups_request {
        WIRE_ARRAY(struct wire_str) groups_names;
};

extern const struct wire_message delete_groups_request_wire;

struct delete_groups_response_result {
        struct wire_str group_id;
        int16_t error_code;
        struct wire_str error_message; /* v3+, may be null */
};

struct delete_groups_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct delete_groups_response_result) results;
};

extern const struct wire_struct delete_groups_response_result_wire;
extern const struct wire_message delete_groups_response_wire;
