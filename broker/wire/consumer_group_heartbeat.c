#include "wire/consumer_group_heartbeat.h"
#include "wire/table.h"

static const struct wire_field topic_id_partitions_fields[] = {
        FIELD(topic_id_partitions, topic_id, UUID, 0, LAST),
        ARRAY(topic_id_partitions, partitions, INT32, 0, LAST),
};
const struct wire_struct topic_id_partitions_wire = STRUCT_TABLE(topic_id_partitions);

static const struct wire_field consumer_group_heartbeat_request_fields[] = {
        FIELD(consumer_group_heartbeat_request, group_id, STRING, 0, LAST),
        FIELD(consumer_group_heartbeat_request, member_id, STRING, 0, LAST),
        FIELD(consumer_group_heartbeat_request, member_epoch, INT32, 0, LAST),
        FIELD(consumer_group_heartbeat_request, instance_id, STRING, 0, LAST, NULL_FROM(0), DEFAULT_NULL),
        FIELD(consumer_group_heartbeat_request, rack_id, STRING, 0, LAST, NULL_FROM(0), DEFAULT_NULL),
        FIELD(consumer_group_heartbeat_request, rebalance_timeout_ms, INT32, 0, LAST, DEFAULT(-1)),
        ARRAY(consumer_group_heartbeat_request, subscribed_topic_names, STRING, 0, LAST, NULL_FROM(0),
              DEFAULT_NULL),
        FIELD(consumer_group_heartbeat_request, subscribed_topic_regex, STRING, 1, LAST, NULL_FROM(1),
              DEFAULT_NULL),
        FIELD(consumer_group_heartbeat_request, server_assignor, STRING, 0, LAST, NULL_FROM(0), DEFAULT_NULL),
        ARRAY_OF(consumer_group_heartbeat_request, topic_partitions, topic_id_partitions, 0, LAST,
                 NULL_FROM(0), DEFAULT_NULL),
};
const struct wire_message consumer_group_heartbeat_request_wire =
        MESSAGE(consumer_group_heartbeat_request, "ConsumerGroupHeartbeatRequest", 68, 0, 1, 0);

static const struct wire_field consumer_group_assignment_fields[] = {
        ARRAY_OF(consumer_group_assignment, topic_partitions, topic_id_partitions, 0, LAST),
};
const struct wire_struct consumer_group_assignment_wire = STRUCT_TABLE(consumer_group_assignment);

static const struct wire_field consumer_group_heartbeat_response_fields[] = {
        FIELD(consumer_group_heartbeat_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(consumer_group_heartbeat_response, error_code, INT16, 0, LAST),
        FIELD(consumer_group_heartbeat_response, error_message, STRING, 0, LAST, NULL_FROM(0), DEFAULT_NULL),
        FIELD(consumer_group_heartbeat_response, member_id, STRING, 0, LAST, NULL_FROM(0), DEFAULT_NULL),
        FIELD(consumer_group_heartbeat_response, member_epoch, INT32, 0, LAST),
        FIELD(consumer_group_heartbeat_response, heartbeat_interval_ms, INT32, 0, LAST),
        STRUCT_PTR(consumer_group_heartbeat_response, assignment, consumer_group_assignment, 0, LAST,
                   NULL_FROM(0), DEFAULT_NULL),
};
const struct wire_message consumer_group_heartbeat_response_wire =
        MESSAGE(consumer_group_heartbeat_response, "ConsumerGroupHeartbeatResponse", 68, 0, 1, 0);
