#include "wire/leave_group.h"
#include "wire/table.h"

static const struct wire_field leave_group_request_member_fields[] = {
        FIELD(leave_group_request_member, member_id, STRING, 3, LAST),
        FIELD(leave_group_request_member, group_instance_id, STRING, 3, LAST, NULL_FROM(3), DEFAULT_NULL),
        FIELD(leave_group_request_member, reason, STRING, 5, LAST, NULL_FROM(5), DEFAULT_NULL, IGNORABLE),
};
const struct wire_struct leave_group_request_member_wire = STRUCT_TABLE(leave_group_request_member);

static const struct wire_field leave_group_request_fields[] = {
        FIELD(leave_group_request, group_id, STRING, 0, LAST),
        FIELD(leave_group_request, member_id, STRING, 0, 2),
        ARRAY_OF(leave_group_request, members, leave_group_request_member, 3, LAST),
};
const struct wire_message leave_group_request_wire =
        MESSAGE(leave_group_request, "LeaveGroupRequest", 13, 0, 5, 4);

static const struct wire_field leave_group_response_member_fields[] = {
        FIELD(leave_group_response_member, member_id, STRING, 3, LAST),
        FIELD(leave_group_response_member, group_instance_id, STRING, 3, LAST, NULL_FROM(3)),
        FIELD(leave_group_response_member, error_code, INT16, 3, LAST),
};
const struct wire_struct leave_group_response_member_wire = STRUCT_TABLE(leave_group_response_member);

static const struct wire_field leave_group_response_fields[] = {
        FIELD(leave_group_response, throttle_time_ms, INT32, 1, LAST, IGNORABLE),
        FIELD(leave_group_response, error_code, INT16, 0, LAST),
        ARRAY_OF(leave_group_response, members, leave_group_response_member, 3, LAST),
};
const struct wire_message leave_group_response_wire =
        MESSAGE(leave_group_response, "LeaveGroupResponse", 13, 0, 5, 4);
