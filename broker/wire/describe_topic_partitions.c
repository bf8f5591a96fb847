#include "wire/describe_topic_partitions.h"
#include "wire/table.h"

static const struct wire_field describe_topic_partitions_cursor_fields[] = {
        FIELD(describe_topic_partitions_cursor, topic_name, STRING, 0, LAST),
        FIELD(describe_topic_partitions_cursor, partition_index, INT32, 0, LAST),
};
const struct wire_struct describe_topic_partitions_cursor_wire =
        STRUCT_TABLE(describe_topic_partitions_cursor);

static const struct wire_field describe_topic_partitions_request_topic_fields[] = {
        FIELD(describe_topic_partitions_request_topic, name, STRING, 0, LAST),
};
const struct wire_struct describe_topic_partitions_request_topic_wire =
        STRUCT_TABLE(describe_topic_partitions_request_topic);

static const struct wire_field describe_topic_partitions_request_fields[] = {
        ARRAY_OF(describe_topic_partitions_request, topics, describe_topic_partitions_request_topic, 0, LAST),
        FIELD(describe_topic_partitions_request, response_partition_limit, INT32, 0, LAST, DEFAULT(2000)),
        STRUCT_PTR(describe_topic_partitions_request, cursor, describe_topic_partitions_cursor, 0, LAST,
                   NULL_FROM(0), DEFAULT_NULL),
};
const struct wire_message describe_topic_partitions_request_wire =
        MESSAGE(describe_topic_partitions_request, "DescribeTopicPartitionsRequest", 75, 0, 0, 0);

static const struct wire_field describe_topic_partitions_response_partition_fields[] = {
        FIELD(describe_topic_partitions_response_partition, error_code, INT16, 0, LAST),
        FIELD(describe_topic_partitions_response_partition, partition_index, INT32, 0, LAST),
        FIELD(describe_topic_partitions_response_partition, leader_id, INT32, 0, LAST),
        FIELD(describe_topic_partitions_response_partition, leader_epoch, INT32, 0, LAST, DEFAULT(-1),
              IGNORABLE),
        ARRAY(describe_topic_partitions_response_partition, replica_nodes, INT32, 0, LAST),
        ARRAY(describe_topic_partitions_response_partition, isr_nodes, INT32, 0, LAST),
        ARRAY(describe_topic_partitions_response_partition, eligible_leader_replicas, INT32, 0, LAST,
              NULL_FROM(0), DEFAULT_NULL),
        ARRAY(describe_topic_partitions_response_partition, last_known_elr, INT32, 0, LAST, NULL_FROM(0),
              DEFAULT_NULL),
        ARRAY(describe_topic_partitions_response_partition, offline_replicas, INT32, 0, LAST, IGNORABLE),
};
const struct wire_struct describe_topic_partitions_response_partition_wire =
        STRUCT_TABLE(describe_topic_partitions_response_partition);

static const struct wire_field describe_topic_partitions_response_topic_fields[] = {
        FIELD(describe_topic_partitions_response_topic, error_code, INT16, 0, LAST),
        FIELD(describe_topic_partitions_response_topic, name, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(describe_topic_partitions_response_topic, topic_id, UUID, 0, LAST, IGNORABLE),
        FIELD(describe_topic_partitions_response_topic, is_internal, BOOL, 0, LAST, IGNORABLE),
        ARRAY_OF(describe_topic_partitions_response_topic, partitions,
                 describe_topic_partitions_response_partition, 0, LAST),
        FIELD(describe_topic_partitions_response_topic, topic_authorized_operations, INT32, 0, LAST,
              DEFAULT(INT32_MIN)),
};
const struct wire_struct describe_topic_partitions_response_topic_wire =
        STRUCT_TABLE(describe_topic_partitions_response_topic);

static const struct wire_field describe_topic_partitions_response_fields[] = {
        FIELD(describe_topic_partitions_response, throttle_time_ms, INT32, 0, LAST, IGNORABLE),
        ARRAY_OF(describe_topic_partitions_response, topics, describe_topic_partitions_response_topic, 0,
                 LAST),
        STRUCT_PTR(describe_topic_partitions_response, next_cursor, describe_topic_partitions_cursor, 0, LAST,
                   NULL_FROM(0), DEFAULT_NULL),
};
const struct wire_message describe_topic_partitions_response_wire =
        MESSAGE(describe_topic_partitions_response, "DescribeTopicPartitionsResponse", 75, 0, 0, 0);
