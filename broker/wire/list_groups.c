#include "wire/list_groups.h"
#include "wire/table.h"

static const struct wire_field list_groups_request_fields[] = {
        ARRAY(list_groups_request, states_filter, STRING, 4, LAST),
        ARRAY(list_groups_request, types_filter, STRING, 5, LAST),
};
const struct wire_message list_groups_request_wire =
        MESSAGE(list_groups_request, "ListGroupsRequest", 16, 0, 5, 3);

static const struct wire_field list_groups_response_group_fields[] = {
        FIELD(list_groups_response_group, group_id, STRING, 0, LAST),
        FIELD(list_groups_response_group, protocol_type, STRING, 0, LAST),
        FIELD(list_groups_response_group, group_state, STRING, 4, LAST, IGNORABLE),
        FIELD(list_groups_response_group, group_type, STRING, 5, LAST, IGNORABLE),
};
const struct wire_struct list_groups_response_group_wire = STRUCT_TABLE(list_groups_response_group);

static const struct wire_field list_groups_response_fields[] = {
        FIELD(list_groups_response, throttle_time_ms, INT32, 1, LAST, IGNORABLE),
        FIELD(list_groups_response, error_code, INT16, 0, LAST),
        ARRAY_OF(list_groups_response, groups, list_groups_response_group, 0, LAST),
};
const struct wire_message list_groups_response_wire =
        MESSAGE(list_groups_response, "ListGroupsResponse", 16, 0, 5, 3);
