/* DescribeAcls (key 29). */
#pragma once

#include "wire/codec.h"

struct describe_acls_request {
        int8_t resource_type_filter;
        struct wire_str resource_name_filter; /* may be null */
        int8_t pattern_type_filter;           /* v1+ */
        struct wire_str principal_filter;     /* may be null */
        struct wire_str host_filter;          /* may be null */
        int8_t operation;
        int8_t permission_type;
};

extern const struct wire_message describe_acls_request_wire;

struct describe_acls_response_acl {
        struct wire_str principal;
        struct wire_str host;
        int8_t operation;
        int8_t permission_type;
};

struct describe_acls_response_resource {
        int8_t resource_type;
        struct wire_str resource_name;
        int8_t pattern_type; /* v1+ */
        WIRE_ARRAY(struct describe_acls_response_acl) acls;
};

struct describe_acls_response {
        int32_t throttle_time_ms;
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        WIRE_ARRAY(struct describe_acls_response_resource) resources;
};

extern const struct wire_struct describe_acls_response_acl_wire;
extern const struct wire_struct describe_acls_response_resource_wire;
extern const struct wire_message describe_acls_response_wire;
