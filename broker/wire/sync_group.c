#include "wire/sync_group.h"
#include "wire/table.h"

static const struct wire_field sync_group_request_assignment_fields[] = {
        FIELD(sync_group_request_assignment, member_id, STRING, 0, LAST),
        FIELD(sync_group_request_assignment, assignment, BYTES, 0, LAST),
};
const struct wire_struct sync_group_request_assignment_wire = STRUCT_TABLE(sync_group_request_assignment);

static const struct wire_field sync_group_request_fields[] = {
        FIELD(sync_group_request, group_id, STRING, 0, LAST),
        FIELD(sync_group_request, generation_id, INT32, 0, LAST),
        FIELD(sync_group_request, member_id, STRING, 0, LAST),
        FIELD(sync_group_request, group_instance_id, STRING, 3, LAST, NULL_FROM(3), DEFAULT_NULL),
        FIELD(sync_group_request, protocol_type, STRING, 5, LAST, NULL_FROM(5), DEFAULT_NULL, IGNORABLE),
        FIELD(sync_group_request, protocol_name, STRING, 5, LAST, NULL_FROM(5), DEFAULT_NULL, IGNORABLE),
        ARRAY_OF(sync_group_request, assignments, sync_group_request_assignment, 0, LAST),
};
const struct wire_message sync_group_request_wire =
        MESSAGE(sync_group_request, "SyncGroupRequest", 14, 0, 5, 4);

static const struct wire_field sync_group_response_fields[] = {
        FIELD(sync_group_response, throttle_time_ms, INT32, 1, LAST, IGNORABLE),
        FIELD(sync_group_response, error_code, INT16, 0, LAST),
        FIELD(sync_group_response, protocol_type, STRING, 5, LAST, NULL_FROM(5), DEFAULT_NULL, IGNORABLE),
        FIELD(sync_group_response, protocol_name, STRING, 5, LAST, NULL_FROM(5), DEFAULT_NULL, IGNORABLE),
        FIELD(sync_group_response, assignment, BYTES, 0, LAST),
};
const struct wire_message sync_group_response_wire =
        MESSAGE(sync_group_response, "SyncGroupResponse", 14, 0, 5, 4);
