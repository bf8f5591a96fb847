/* CreateAcls (key 30). */
#pragma once

#include "wire/codec.h"

struct acl {
        int8_t resource_type;
        struct wire_str resource_name;
        int8_t resource_pattern_type; /* v1+ */
        struct wire_str principal;
        struct wire_str host;
        int8_t operation;
        int8_t permission_type;
};

struct create_acls_request {
        WIRE_ARRAY(struct acl) creations;
};

extern const struct wire_struct acl_wire;
extern const struct wire_message create_acls_request_wire;

struct create_acls_response_result {
        int16_t error_code;
        struct wire_str error_message; /* may be null */
};

struct create_acls_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct create_acls_response_result) results;
};

extern const struct wire_struct create_acls_response_result_wire;
extern const struct wire_message create_acls_response_wire;
