#include "wire/consumer_group_describe.h"
#include "wire/table.h"

static const struct wire_field consumer_group_describe_request_fields[] = {
        ARRAY(consumer_group_describe_request, group_ids, STRING, 0, LAST),
        FIELD(consumer_group_describe_request, include_authorized_operations, BOOL, 0, LAST),
};
const struct wire_message consumer_group_describe_request_wire =
        MESSAGE(consumer_group_describe_request, "ConsumerGroupDescribeRequest", 69, 0, 1, 0);

static const struct wire_field described_topic_partitions_fields[] = {
        FIELD(described_topic_partitions, topic_id, UUID, 0, LAST),
        FIELD(described_topic_partitions, topic_name, STRING, 0, LAST),
        ARRAY(described_topic_partitions, partitions, INT32, 0, LAST),
};
const struct wire_struct described_topic_partitions_wire = STRUCT_TABLE(described_topic_partitions);

static const struct wire_field described_assignment_fields[] = {
        ARRAY_OF(described_assignment, topic_partitions, described_topic_partitions, 0, LAST),
};
const struct wire_struct described_assignment_wire = STRUCT_TABLE(described_assignment);

static const struct wire_field consumer_group_describe_response_member_fields[] = {
        FIELD(consumer_group_describe_response_member, member_id, STRING, 0, LAST),
        FIELD(consumer_group_describe_response_member, instance_id, STRING, 0, LAST, NULL_FROM(0),
              DEFAULT_NULL),
        FIELD(consumer_group_describe_response_member, rack_id, STRING, 0, LAST, NULL_FROM(0), DEFAULT_NULL),
        FIELD(consumer_group_describe_response_member, member_epoch, INT32, 0, LAST),
        FIELD(consumer_group_describe_response_member, client_id, STRING, 0, LAST),
        FIELD(consumer_group_describe_response_member, client_host, STRING, 0, LAST),
        ARRAY(consumer_group_describe_response_member, subscribed_topic_names, STRING, 0, LAST),
        FIELD(consumer_group_describe_response_member, subscribed_topic_regex, STRING, 0, LAST, NULL_FROM(0),
              DEFAULT_NULL),
        STRUCT(consumer_group_describe_response_member, assignment, described_assignment, 0, LAST),
        STRUCT(consumer_group_describe_response_member, target_assignment, described_assignment, 0, LAST),
        FIELD(consumer_group_describe_response_member, member_type, INT8, 1, LAST, DEFAULT(-1), IGNORABLE),
};
const struct wire_struct consumer_group_describe_response_member_wire =
        STRUCT_TABLE(consumer_group_describe_response_member);

static const struct wire_field consumer_group_describe_response_group_fields[] = {
        FIELD(consumer_group_describe_response_group, error_code, INT16, 0, LAST),
        FIELD(consumer_group_describe_response_group, error_message, STRING, 0, LAST, NULL_FROM(0),
              DEFAULT_NULL),
        FIELD(consumer_group_describe_response_group, group_id, STRING, 0, LAST),
        FIELD(consumer_group_describe_response_group, group_state, STRING, 0, LAST),
        FIELD(consumer_group_describe_response_group, group_epoch, INT32, 0, LAST),
        FIELD(consumer_group_describe_response_group, assignment_epoch, INT32, 0, LAST),
        FIELD(consumer_group_describe_response_group, assignor_name, STRING, 0, LAST),
        ARRAY_OF(consumer_group_describe_response_group, members, consumer_group_describe_response_member, 0,
                 LAST),
        FIELD(consumer_group_describe_response_group, authorized_operations, INT32, 0, LAST,
              DEFAULT(INT32_MIN)),
};
const struct wire_struct consumer_group_describe_response_group_wire =
        STRUCT_TABLE(consumer_group_describe_response_group);

static const struct wire_field consumer_group_describe_response_fields[] = {
        FIELD(consumer_group_describe_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(consumer_group_describe_response, groups, consumer_group_describe_response_group, 0, LAST),
};
const struct wire_message consumer_group_describe_response_wire =
        MESSAGE(consumer_group_describe_response, "ConsumerGroupDescribeResponse", 69, 0, 1, 0);
