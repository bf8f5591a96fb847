/* ListGroups (key 16). */
#pragma once

#include "wire/codec.h"

struct list_groups_request {
        WIRE_ARRAY(struct wire_str) states_filter; /* v4+ */
        WIRE_ARRAY(struct wire_str) types_filter;  /* v5+ */
};

extern const struct wire_message list_groups_request_wire;

struct list_groups_response_group {
        struct wire_str group_id;
        struct wire_str protocol_type;
        struct wire_str group_state; /* v4+ */
        struct wire_str group_type;  /* v5+ */
};

struct list_groups_response {
        int32_t throttle_time_ms; /* v1+ */
        int16_t error_code;
        WIRE_ARRAY(struct list_groups_response_group) groups;
};

extern const struct wire_struct list_groups_response_group_wire;
extern const struct wire_message list_groups_response_wire;
