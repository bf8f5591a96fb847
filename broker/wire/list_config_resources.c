#include "wire/list_config_resources.h"
#include "wire/table.h"

static const struct wire_field list_config_resources_request_fields[] = {
        ARRAY(list_config_resources_request, resource_types, INT8, 0, LAST),
};
const struct wire_message list_config_resources_request_wire =
        MESSAGE(list_config_resources_request, "ListConfigResourcesRequest", 74, 1, 1, 0);

static const struct wire_field list_config_resources_response_resource_fields[] = {
        FIELD(list_config_resources_response_resource, resource_name, STRING, 0, LAST),
        FIELD(list_config_resources_response_resource, resource_type, INT8, 0, LAST),
};
const struct wire_struct list_config_resources_response_resource_wire =
        STRUCT_TABLE(list_config_resources_response_resource);

static const struct wire_field list_config_resources_response_fields[] = {
        FIELD(list_config_resources_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(list_config_resources_response, error_code, INT16, 0, LAST),
        ARRAY_OF(list_config_resources_response, resources, list_config_resources_response_resource, 0, LAST),
};
const struct wire_message list_config_resources_response_wire =
        MESSAGE(list_config_resources_response, "ListConfigResourcesResponse", 74, 1, 1, 0);
