/* ConsumerGroupHeartbeat (key 68). */
#pragma once

#include "wire/codec.h"

struct topic_id_partitions {
        struct uuid topic_id;
        WIRE_ARRAY(int32_t) partitions;
};

struct consumer_group_heartbeat_request {
        struct wire_str group_id;
        struct wire_str member_id;
        int32_t member_epoch;
        struct wire_str instance_id; /* may be null */
        struct wire_str rack_id;     /* may be null */
        int32_t rebalance_timeout_ms;
        WIRE_ARRAY(struct wire_str) subscribed_topic_names;      /* may be null */
        struct wire_str subscribed_topic_regex;                  /* v1+, may be null */
        struct wire_str server_assignor;                         /* may be null */
        WIRE_ARRAY(struct topic_id_partitions) topic_partitions; /* may be null */
};

extern const struct wire_struct topic_id_partitions_wire;
extern const struct wire_message consumer_group_heartbeat_request_wire;

struct consumer_group_assignment {
        WIRE_ARRAY(struct topic_id_partitions) topic_partitions;
};

struct consumer_group_heartbeat_response {
        int32_t throttle_time_ms;
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        struct wire_str member_id;     /* may be null */
        int32_t member_epoch;
        int32_t heartbeat_interval_ms;
        struct consumer_group_assignment *assignment; /* may be null */
};

extern const struct wire_struct consumer_group_assignment_wire;
extern const struct wire_message consumer_group_heartbeat_response_wire;
