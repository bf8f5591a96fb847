/* DescribeQuorum (key 55): the state of a KRaft controller quorum. The sidecar sends it to Apache Kafka. The
 * broker does not serve it, so wire_api_find() does not know it. */
#pragma once

#include "wire/codec.h"

extern const struct wire_api describe_quorum_api;

struct describe_quorum_request_partition {
        int32_t partition_index;
};

struct describe_quorum_request_topic {
        struct wire_str topic_name;
        WIRE_ARRAY(struct describe_quorum_request_partition) partitions;
};

struct describe_quorum_request {
        WIRE_ARRAY(struct describe_quorum_request_topic) topics;
};

struct describe_quorum_replica {
        int32_t replica_id;
        struct uuid replica_directory_id; /* v2+ */
        int64_t log_end_offset;
        int64_t last_fetch_timestamp, last_caught_up_timestamp; /* v1+, by the leader's clock; -1: unknown */
};

struct describe_quorum_response_partition {
        int32_t partition_index;
        int16_t error_code;
        struct wire_str error_message; /* v2+, may be null */
        int32_t leader_id, leader_epoch;
        int64_t high_watermark;
        WIRE_ARRAY(struct describe_quorum_replica) current_voters;
        WIRE_ARRAY(struct describe_quorum_replica) observers;
};

struct describe_quorum_response_topic {
        struct wire_str topic_name;
        WIRE_ARRAY(struct describe_quorum_response_partition) partitions;
};

struct describe_quorum_listener {
        struct wire_str name, host;
        int16_t port; /* unsigned on the wire */
};

struct describe_quorum_node {
        int32_t node_id;
        WIRE_ARRAY(struct describe_quorum_listener) listeners;
};

struct describe_quorum_response {
        int16_t error_code;
        struct wire_str error_message; /* v2+, may be null */
        WIRE_ARRAY(struct describe_quorum_response_topic) topics;
        WIRE_ARRAY(struct describe_quorum_node) nodes; /* v2+ */
};
