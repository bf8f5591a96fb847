#include "wire/describe_quorum.h"

#include "wire/table.h"

static const struct wire_field describe_quorum_request_partition_fields[] = {
        FIELD(describe_quorum_request_partition, partition_index, INT32, 0, LAST),
};
static const struct wire_struct describe_quorum_request_partition_wire =
        STRUCT_TABLE(describe_quorum_request_partition);

static const struct wire_field describe_quorum_request_topic_fields[] = {
        FIELD(describe_quorum_request_topic, topic_name, STRING, 0, LAST),
        ARRAY_OF(describe_quorum_request_topic, partitions, describe_quorum_request_partition, 0, LAST),
};
static const struct wire_struct describe_quorum_request_topic_wire =
        STRUCT_TABLE(describe_quorum_request_topic);

static const struct wire_field describe_quorum_request_fields[] = {
        ARRAY_OF(describe_quorum_request, topics, describe_quorum_request_topic, 0, LAST),
};
static const struct wire_message describe_quorum_request_wire =
        MESSAGE(describe_quorum_request, "DescribeQuorumRequest", 55, 0, 2, 0);

static const struct wire_field describe_quorum_replica_fields[] = {
        FIELD(describe_quorum_replica, replica_id, INT32, 0, LAST),
        FIELD(describe_quorum_replica, replica_directory_id, UUID, 2, LAST),
        FIELD(describe_quorum_replica, log_end_offset, INT64, 0, LAST),
        FIELD(describe_quorum_replica, last_fetch_timestamp, INT64, 1, LAST, DEFAULT(-1), IGNORABLE),
        FIELD(describe_quorum_replica, last_caught_up_timestamp, INT64, 1, LAST, DEFAULT(-1), IGNORABLE),
};
static const struct wire_struct describe_quorum_replica_wire = STRUCT_TABLE(describe_quorum_replica);

static const struct wire_field describe_quorum_response_partition_fields[] = {
        FIELD(describe_quorum_response_partition, partition_index, INT32, 0, LAST),
        FIELD(describe_quorum_response_partition, error_code, INT16, 0, LAST),
        FIELD(describe_quorum_response_partition, error_message, STRING, 2, LAST, NULL_FROM(2), IGNORABLE),
        FIELD(describe_quorum_response_partition, leader_id, INT32, 0, LAST),
        FIELD(describe_quorum_response_partition, leader_epoch, INT32, 0, LAST),
        FIELD(describe_quorum_response_partition, high_watermark, INT64, 0, LAST),
        ARRAY_OF(describe_quorum_response_partition, current_voters, describe_quorum_replica, 0, LAST),
        ARRAY_OF(describe_quorum_response_partition, observers, describe_quorum_replica, 0, LAST),
};
static const struct wire_struct describe_quorum_response_partition_wire =
        STRUCT_TABLE(describe_quorum_response_partition);

static const struct wire_field describe_quorum_response_topic_fields[] = {
        FIELD(describe_quorum_response_topic, topic_name, STRING, 0, LAST),
        ARRAY_OF(describe_quorum_response_topic, partitions, describe_quorum_response_partition, 0, LAST),
};
static const struct wire_struct describe_quorum_response_topic_wire =
        STRUCT_TABLE(describe_quorum_response_topic);

static const struct wire_field describe_quorum_listener_fields[] = {
        FIELD(describe_quorum_listener, name, STRING, 2, LAST),
        FIELD(describe_quorum_listener, host, STRING, 2, LAST),
        FIELD(describe_quorum_listener, port, INT16, 2, LAST),
};
static const struct wire_struct describe_quorum_listener_wire = STRUCT_TABLE(describe_quorum_listener);

static const struct wire_field describe_quorum_node_fields[] = {
        FIELD(describe_quorum_node, node_id, INT32, 2, LAST),
        ARRAY_OF(describe_quorum_node, listeners, describe_quorum_listener, 2, LAST),
};
static const struct wire_struct describe_quorum_node_wire = STRUCT_TABLE(describe_quorum_node);

static const struct wire_field describe_quorum_response_fields[] = {
        FIELD(describe_quorum_response, error_code, INT16, 0, LAST),
        FIELD(describe_quorum_response, error_message, STRING, 2, LAST, NULL_FROM(2), IGNORABLE),
        ARRAY_OF(describe_quorum_response, topics, describe_quorum_response_topic, 0, LAST),
        ARRAY_OF(describe_quorum_response, nodes, describe_quorum_node, 2, LAST),
};
static const struct wire_message describe_quorum_response_wire =
        MESSAGE(describe_quorum_response, "DescribeQuorumResponse", 55, 0, 2, 0);

const struct wire_api describe_quorum_api = {
        .key = KEY_DESCRIBE_QUORUM,
        .name = "DescribeQuorum",
        .request = &describe_quorum_request_wire,
        .response = &describe_quorum_response_wire,
};
