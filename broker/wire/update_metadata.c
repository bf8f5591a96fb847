#include "wire/update_metadata.h"
#include "wire/table.h"

static const struct wire_field update_metadata_request_partition_state_fields[] = {
        FIELD(update_metadata_request_partition_state, topic_name, STRING, 0, 4, IGNORABLE),
        FIELD(update_metadata_request_partition_state, partition_index, INT32, 0, LAST),
        FIELD(update_metadata_request_partition_state, controller_epoch, INT32, 0, LAST),
        FIELD(update_metadata_request_partition_state, leader, INT32, 0, LAST),
        FIELD(update_metadata_request_partition_state, leader_epoch, INT32, 0, LAST),
        ARRAY(update_metadata_request_partition_state, isr, INT32, 0, LAST),
        FIELD(update_metadata_request_partition_state, zk_version, INT32, 0, LAST),
        ARRAY(update_metadata_request_partition_state, replicas, INT32, 0, LAST),
        ARRAY(update_metadata_request_partition_state, offline_replicas, INT32, 4, LAST, IGNORABLE),
        FIELD(update_metadata_request_partition_state, was_removed, BOOL, 6, LAST, TAG(7300), IGNORABLE),
};
const struct wire_struct update_metadata_request_partition_state_wire =
        STRUCT_TABLE(update_metadata_request_partition_state);

/* Tag 7300 is not free: release 0.8 sends a boolean in it. */
static const struct wire_field update_metadata_request_topic_state_fields[] = {
        FIELD(update_metadata_request_topic_state, topic_name, STRING, 5, LAST),
        FIELD(update_metadata_request_topic_state, topic_id, UUID, 7, LAST, IGNORABLE),
        ARRAY_OF(update_metadata_request_topic_state, partition_states,
                 update_metadata_request_partition_state, 5, LAST),
};
const struct wire_struct update_metadata_request_topic_state_wire =
        STRUCT_TABLE(update_metadata_request_topic_state);

static const struct wire_field update_metadata_request_endpoint_fields[] = {
        FIELD(update_metadata_request_endpoint, port, INT32, 1, LAST),
        FIELD(update_metadata_request_endpoint, host, STRING, 1, LAST),
        FIELD(update_metadata_request_endpoint, listener, STRING, 3, LAST, IGNORABLE),
        FIELD(update_metadata_request_endpoint, security_protocol, INT16, 1, LAST),
};
const struct wire_struct update_metadata_request_endpoint_wire =
        STRUCT_TABLE(update_metadata_request_endpoint);

static const struct wire_field update_metadata_request_live_broker_fields[] = {
        FIELD(update_metadata_request_live_broker, id, INT32, 0, LAST),
        FIELD(update_metadata_request_live_broker, v0_host, STRING, 0, 0, IGNORABLE),
        FIELD(update_metadata_request_live_broker, v0_port, INT32, 0, 0, IGNORABLE),
        ARRAY_OF(update_metadata_request_live_broker, endpoints, update_metadata_request_endpoint, 1, LAST,
                 IGNORABLE),
        FIELD(update_metadata_request_live_broker, rack, STRING, 2, LAST, NULL_FROM(0), IGNORABLE),
        FIELD(update_metadata_request_live_broker, draining, BOOL, 6, LAST, TAG(7300), IGNORABLE),
        FIELD(update_metadata_request_live_broker, drained, BOOL, 6, LAST, TAG(7301), IGNORABLE),
        FIELD(update_metadata_request_live_broker, is_stepdown, BOOL, 6, LAST, TAG(7302), IGNORABLE),
        FIELD(update_metadata_request_live_broker, is_after_0_8, BOOL, 6, LAST, TAG(7303), IGNORABLE),
};
const struct wire_struct update_metadata_request_live_broker_wire =
        STRUCT_TABLE(update_metadata_request_live_broker);

static const struct wire_field update_metadata_request_fields[] = {
        FIELD(update_metadata_request, controller_id, INT32, 0, LAST),
        FIELD(update_metadata_request, is_kraft_controller, BOOL, 8, LAST),
        FIELD(update_metadata_request, type, INT8, 8, LAST, TAG(0)),
        FIELD(update_metadata_request, controller_epoch, INT32, 0, LAST),
        FIELD(update_metadata_request, broker_epoch, INT64, 5, LAST, DEFAULT(-1), IGNORABLE),
        ARRAY_OF(update_metadata_request, ungrouped_partition_states, update_metadata_request_partition_state,
                 0, 4),
        ARRAY_OF(update_metadata_request, topic_states, update_metadata_request_topic_state, 5, LAST),
        ARRAY_OF(update_metadata_request, live_brokers, update_metadata_request_live_broker, 0, LAST),
        FIELD(update_metadata_request, cluster_stops, BOOL, 6, LAST, TAG(7310), IGNORABLE),
        FIELD(update_metadata_request, backlog, INT8, 6, LAST, TAG(7311), IGNORABLE),
        FIELD(update_metadata_request, roll_call, INT64, 6, LAST, TAG(7312), IGNORABLE),
};
const struct wire_message update_metadata_request_wire =
        MESSAGE(update_metadata_request, "UpdateMetadataRequest", 6, 0, 8, 6);

static const struct wire_field lagging_follower_fields[] = {
        FIELD(lagging_follower, topic_id, UUID, 6, LAST),
        FIELD(lagging_follower, partition, INT32, 6, LAST),
        FIELD(lagging_follower, follower, INT32, 6, LAST),
        FIELD(lagging_follower, has_time, BOOL, 6, LAST, TAG(7300), IGNORABLE),
};
const struct wire_struct lagging_follower_wire = STRUCT_TABLE(lagging_follower);

static const struct wire_field follower_report_fields[] = {
        FIELD(follower_report, limit_ms, INT32, 6, LAST),
        FIELD(follower_report, complete, INT64, 6, LAST),
        ARRAY_OF(follower_report, behind, lagging_follower, 6, LAST),
};
const struct wire_struct follower_report_wire = STRUCT_TABLE(follower_report);

static const struct wire_field update_metadata_response_fields[] = {
        FIELD(update_metadata_response, error_code, INT16, 0, LAST),
        FIELD(update_metadata_response, coordinators_loading, BOOL, 6, LAST, TAG(7300), IGNORABLE),
        FIELD(update_metadata_response, uncopied_records, INT64, 6, LAST, TAG(7301), DEFAULT(-1), IGNORABLE),
        FIELD(update_metadata_response, settings_unknown, BOOL, 6, LAST, TAG(7302), IGNORABLE),
        FIELD(update_metadata_response, followers_stuck, BOOL, 6, LAST, TAG(7303), IGNORABLE),
        STRUCT(update_metadata_response, followers, follower_report, 6, LAST, TAG(7304), IGNORABLE),
};
const struct wire_message update_metadata_response_wire =
        MESSAGE(update_metadata_response, "UpdateMetadataResponse", 6, 0, 8, 6);
