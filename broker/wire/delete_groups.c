#include "wire/delete_groups.h"
#include "wire/table.h"

static const struct wire_field delete_groups_request_fields[] = {
        ARRAY(delete_groups_request, groups_names, STRING, 0, LAST),
};
const struct wire_message delete_groups_request_wire =
        MESSAGE(delete_groups_request, "DeleteGroupsRequest", 42, 0, 3, 2);

static const struct wire_field delete_groups_response_result_fields[] = {
        FIELD(delete_groups_response_result, group_id, STRING, 0, LAST),
        FIELD(delete_groups_response_result, error_code, INT16, 0, LAST),
        FIELD(delete_groups_response_result, error_message, STRING, 3, LAST, NULL_FROM(3), DEFAULT_NULL,
              IGNORABLE),
};
const struct wire_struct delete_groups_response_result_wire = STRUCT_TABLE(delete_groups_response_result);

static const struct wire_field delete_groups_response_fields[] = {
        FIELD(delete_groups_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(delete_groups_response, results, delete_groups_response_result, 0, LAST),
};
const struct wire_message delete_groups_response_wire =
        MESSAGE(delete_groups_response, "DeleteGroupsResponse", 42, 0, 3, 2);
