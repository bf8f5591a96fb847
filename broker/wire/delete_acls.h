/* DeleteAcls (key 31). */
#pragma once

#include "wire/codec.h"

struct delete_acls_request_filter {
        int8_t resource_type_filter;
        struct wire_str resource_name_filter; /* may be null */
        int8_t pattern_type_filter;           /* v1+ */
        struct wire_str principal_filter;     /* may be null */
        struct wire_str host_filter;          /* may be null */
        int8_t operation;
        int8_t permission_type;
};

struct delete_acls_request {
        WIRE_ARRAY(struct delete_acls_request_filter) filters;
};

extern const struct wire_struct delete_acls_request_filter_wire;
extern const struct wire_message delete_acls_request_wire;

struct delete_acls_response_matching_acl {
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        int8_t resource_type;
        struct wire_str resource_name;
        int8_t pattern_type; /* v1+ */
        struct wire_str principal;
        struct wire_str host;
        int8_t operation;
        int8_t permission_type;
};

struct delete_acls_response_filter_result {
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        WIRE_ARRAY(struct delete_acls_response_matching_acl) matching_acls;
};

struct delete_acls_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct delete_acls_response_filter_result) filter_results;
};

extern const struct wire_struct delete_acls_response_matching_acl_wire;
extern const struct wire_struct delete_acls_response_filter_result_wire;
extern const struct wire_message delete_acls_response_wire;
