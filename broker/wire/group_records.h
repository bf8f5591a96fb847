/* Keys and values of __consumer_offsets, in Apache Kafka's formats. A key is preceded by its 16-bit
 * record type and a value by its 16-bit version. */
#pragma once

#include "wire/codec.h"

enum group_record_type {
        RECORD_LEGACY_OFFSET = 0,     /* as RECORD_OFFSET */
        RECORD_OFFSET = 1,            /* offset_commit_key, offset_commit_value */
        RECORD_CLASSIC_GROUP = 2,     /* group_metadata_key, group_metadata_value */
        RECORD_GROUP_EPOCH = 3,       /* group_metadata_key, group_epoch_value */
        RECORD_MEMBER_METADATA = 5,   /* group_member_key, member_metadata_value */
        RECORD_TARGET_EPOCH = 6,      /* group_metadata_key, target_epoch_value */
        RECORD_MEMBER_TARGET = 7,     /* group_member_key, member_target_value */
        RECORD_MEMBER_ASSIGNMENT = 8, /* group_member_key, member_assignment_value */
        N_GROUP_RECORD_TYPES,
        /* Stepdown's own: group_member_key, member_silence_value. Other brokers skip unknown types (KIP-915).
         */
        RECORD_SILENCE = 7300,
};

struct offset_commit_key {
        struct wire_str group;
        struct wire_str topic;
        int32_t partition;
};

extern const struct wire_message offset_commit_key_wire;

struct offset_commit_value {
        int64_t offset;
        int32_t leader_epoch; /* v3+ */
        struct wire_str metadata;
        int64_t commit_timestamp;
        int64_t expire_timestamp; /* v1 */
        struct uuid topic_id;     /* v4+; zero: unknown */
};

extern const struct wire_message offset_commit_value_wire;

struct group_metadata_key {
        struct wire_str group;
};

extern const struct wire_message group_metadata_key_wire;

struct group_metadata_value_member {
        struct wire_str member_id;
        struct wire_str group_instance_id; /* v3+, may be null */
        struct wire_str client_id;
        struct wire_str client_host;
        int32_t rebalance_timeout; /* v1+ */
        int32_t session_timeout;
        struct wire_bytes subscription;
        struct wire_bytes assignment;
};

struct group_metadata_value {
        struct wire_str protocol_type;
        int32_t generation;
        struct wire_str protocol;        /* may be null */
        struct wire_str leader;          /* may be null */
        int64_t current_state_timestamp; /* v2+ */
        WIRE_ARRAY(struct group_metadata_value_member) members;
};

extern const struct wire_struct group_metadata_value_member_wire;
extern const struct wire_message group_metadata_value_wire;

struct group_member_key {
        struct wire_str group_id;
        struct wire_str member_id;
};

extern const struct wire_message group_member_key_wire;

struct group_epoch_value {
        int32_t epoch;
        int64_t metadata_hash;
};

extern const struct wire_message group_epoch_value_wire;

struct stored_protocol {
        struct wire_str name;
        struct wire_bytes metadata;
};

struct classic_member_metadata {
        int32_t session_timeout_ms;
        WIRE_ARRAY(struct stored_protocol) supported_protocols;
};

extern const struct wire_struct stored_protocol_wire, classic_member_metadata_wire;

struct member_metadata_value {
        struct wire_str instance_id; /* may be null */
        struct wire_str rack_id;     /* may be null */
        struct wire_str client_id;
        struct wire_str client_host;
        WIRE_ARRAY(struct wire_str) subscribed_topic_names;
        struct wire_str subscribed_topic_regex; /* may be null */
        int32_t rebalance_timeout_ms;
        struct wire_str server_assignor;         /* may be null */
        struct classic_member_metadata *classic; /* NULL unless the member uses the classic protocol */
};

extern const struct wire_message member_metadata_value_wire;

struct stored_partitions {
        struct uuid topic_id;
        WIRE_ARRAY(int32_t) partitions;
        WIRE_ARRAY(int32_t) assignment_epochs; /* may be null */
};

struct member_assignment_value {
        int32_t member_epoch;
        int32_t previous_member_epoch;
        int8_t state;
        WIRE_ARRAY(struct stored_partitions) assigned_partitions;
        WIRE_ARRAY(struct stored_partitions) partitions_pending_revocation;
};

extern const struct wire_struct stored_partitions_wire;
extern const struct wire_message member_assignment_value_wire;

struct target_epoch_value {
        int32_t assignment_epoch;
};

extern const struct wire_message target_epoch_value_wire;

struct member_target_value {
        WIRE_ARRAY(struct stored_partitions) topic_partitions;
};

extern const struct wire_message member_target_value_wire;

struct member_silence_value {
        int32_t remaining_ms; /* of the member's session */
};

extern const struct wire_message member_silence_value_wire;
