/* ListConfigResources (key 74). Version 0 lists only client telemetry, which Stepdown lacks. */
#pragma once

#include "wire/codec.h"

struct list_config_resources_request {
        WIRE_ARRAY(int8_t) resource_types;
};

struct list_config_resources_response_resource {
        struct wire_str resource_name;
        int8_t resource_type;
};

struct list_config_resources_response {
        int32_t throttle_time_ms;
        int16_t error_code;
        WIRE_ARRAY(struct list_config_resources_response_resource) resources;
};

extern const struct wire_message list_config_resources_request_wire;
extern const struct wire_struct list_config_resources_response_resource_wire;
extern const struct wire_message list_config_resources_response_wire;
