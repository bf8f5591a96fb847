/* DescribeClientQuotas (key 48). An entry's values are not declared, because this broker sends no entries. */
#pragma once

#include "wire/codec.h"

struct describe_client_quotas_request_component {
        struct wire_str entity_type;
        int8_t match_type;
        struct wire_str match; /* may be null */
};

struct describe_client_quotas_request {
        WIRE_ARRAY(struct describe_client_quotas_request_component) components;
        bool strict;
};

extern const struct wire_struct describe_client_quotas_request_component_wire;
extern const struct wire_message describe_client_quotas_request_wire;

struct describe_client_quotas_response_entity {
        struct wire_str entity_type;
        struct wire_str entity_name; /* may be null */
};

struct describe_client_quotas_response_entry {
        WIRE_ARRAY(struct describe_client_quotas_response_entity) entity;
};

struct describe_client_quotas_response {
        int32_t throttle_time_ms;
        int16_t error_code;
        struct wire_str error_message;                                    /* may be null */
        WIRE_ARRAY(struct describe_client_quotas_response_entry) entries; /* may be null */
};

extern const struct wire_struct describe_client_quotas_response_entity_wire;
extern const struct wire_struct describe_client_quotas_response_entry_wire;
extern const struct wire_message describe_client_quotas_response_wire;
