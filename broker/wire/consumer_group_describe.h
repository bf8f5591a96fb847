/* ConsumerGroupDescribe (key 69). */
#pragma once

#include "wire/codec.h"

struct consumer_group_describe_request {
        WIRE_ARRAY(struct wire_str) group_ids;
        bool include_authorized_operations;
};

extern const struct wire_message consumer_group_describe_request_wire;

struct described_topic_partitions {
        struct uuid topic_id;
        struct wire_str topic_name;
        WIRE_ARRAY(int32_t) partitions;
};

struct described_assignment {
        WIRE_ARRAY(struct described_topic_partitions) topic_partitions;
};

struct consumer_group_describe_response_member {
        struct wire_str member_id;
        struct wire_str instance_id; /* may be null */
        struct wire_str rack_id;     /* may be null */
        int32_t member_epoch;
        struct wire_str client_id;
        struct wire_str client_host;
        WIRE_ARRAY(struct wire_str) subscribed_topic_names;
        struct wire_str subscribed_topic_regex; /* may be null */
        struct described_assignment assignment;
        struct described_assignment target_assignment;
        int8_t member_type; /* v1+ */
};

struct consumer_group_describe_response_group {
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        struct wire_str group_id;
        struct wire_str group_state;
        int32_t group_epoch;
        int32_t assignment_epoch;
        struct wire_str assignor_name;
        WIRE_ARRAY(struct consumer_group_describe_response_member) members;
        int32_t authorized_operations;
};

struct consumer_group_describe_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct consumer_group_describe_response_group) groups;
};

extern const struct wire_struct described_topic_partitions_wire;
extern const struct wire_struct described_assignment_wire;
extern const struct wire_struct consumer_group_describe_response_member_wire;
extern const struct wire_struct consumer_group_describe_response_group_wire;
extern const struct wire_message consumer_group_describe_response_wire;
