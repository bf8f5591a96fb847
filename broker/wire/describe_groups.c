#include "wire/describe_groups.h"
#include "wire/table.h"

static const struct wire_field describe_groups_request_fields[] = {
        ARRAY(describe_groups_request, groups, STRING, 0, LAST),
        FIELD(describe_groups_request, include_authorized_operations, BOOL, 3, LAST),
};
const struct wire_message describe_groups_request_wire =
        MESSAGE(describe_groups_request, "DescribeGroupsRequest", 15, 0, 6, 5);

static const struct wire_field describe_groups_response_member_fields[] = {
        FIELD(describe_groups_response_member, member_id, STRING, 0, LAST),
        FIELD(describe_groups_response_member, group_instance_id, STRING, 4, LAST, NULL_FROM(4), DEFAULT_NULL,
              IGNORABLE),
        FIELD(describe_groups_response_member, client_id, STRING, 0, LAST),
        FIELD(describe_groups_response_member, client_host, STRING, 0, LAST),
        FIELD(describe_groups_response_member, member_metadata, BYTES, 0, LAST),
        FIELD(describe_groups_response_member, member_assignment, BYTES, 0, LAST),
};
const struct wire_struct describe_groups_response_member_wire = STRUCT_TABLE(describe_groups_response_member);

static const struct wire_field describe_groups_response_group_fields[] = {
        FIELD(describe_groups_response_group, error_code, INT16, 0, LAST),
        FIELD(describe_groups_response_group, error_message, STRING, 6, LAST, NULL_FROM(6), DEFAULT_NULL),
        FIELD(describe_groups_response_group, group_id, STRING, 0, LAST),
        FIELD(describe_groups_response_group, group_state, STRING, 0, LAST),
        FIELD(describe_groups_response_group, protocol_type, STRING, 0, LAST),
        FIELD(describe_groups_response_group, protocol_data, STRING, 0, LAST),
        ARRAY_OF(describe_groups_response_group, members, describe_groups_response_member, 0, LAST),
        FIELD(describe_groups_response_group, authorized_operations, INT32, 3, LAST, DEFAULT(INT32_MIN)),
};
const struct wire_struct describe_groups_response_group_wire = STRUCT_TABLE(describe_groups_response_group);

static const struct wire_field describe_groups_response_fields[] = {
        FIELD(describe_groups_response, throttle_time_ms, INT32, 1, LAST, IGNORABLE),
        ARRAY_OF(describe_groups_response, groups, describe_groups_response_group, 0, LAST),
};
const struct wire_message describe_groups_response_wire =
        MESSAGE(describe_groups_response, "DescribeGroupsResponse", 15, 0, 6, 5);
