#include "wire/heartbeat.h"
#include "wire/table.h"

static const struct wire_field heartbeat_request_fields[] = {
        FIELD(heartbeat_request, group_id, STRING, 0, LAST),
        FIELD(heartbeat_request, generation_id, INT32, 0, LAST),
        FIELD(heartbeat_request, member_id, STRING, 0, LAST),
        FIELD(heartbeat_request, group_instance_id, STRING, 3, LAST, NULL_FROM(3), DEFAULT_NULL),
};
const struct wire_message heartbeat_request_wire =
        MESSAGE(heartbeat_request, "HeartbeatRequest", 12, 0, 4, 4);

static const struct wire_field heartbeat_response_fields[] = {
        FIELD(heartbeat_response, throttle_time_ms, INT32, 1, LAST, IGNORABLE),
        FIELD(heartbeat_response, error_code, INT16, 0, LAST),
};
const struct wire_message heartbeat_response_wire =
        MESSAGE(heartbeat_response, "HeartbeatResponse", 12, 0, 4, 4);
