#include "wire/group_records.h"
#include "wire/table.h"

static const struct wire_field offset_commit_key_fields[] = {
        FIELD(offset_commit_key, group, STRING, 0, 0),
        FIELD(offset_commit_key, topic, STRING, 0, 0),
        FIELD(offset_commit_key, partition, INT32, 0, 0),
};
const struct wire_message offset_commit_key_wire =
        MESSAGE(offset_commit_key, "OffsetCommitKey", -1, 0, 0, NEVER);

static const struct wire_field offset_commit_value_fields[] = {
        FIELD(offset_commit_value, offset, INT64, 0, LAST),
        FIELD(offset_commit_value, leader_epoch, INT32, 3, LAST, DEFAULT(-1), IGNORABLE),
        FIELD(offset_commit_value, metadata, STRING, 0, LAST),
        FIELD(offset_commit_value, commit_timestamp, INT64, 0, LAST),
        FIELD(offset_commit_value, expire_timestamp, INT64, 1, 1, DEFAULT(-1), IGNORABLE),
        FIELD(offset_commit_value, topic_id, UUID, 4, LAST, TAG(0), IGNORABLE),
};
const struct wire_message offset_commit_value_wire =
        MESSAGE(offset_commit_value, "OffsetCommitValue", -1, 0, 4, 4);

static const struct wire_field group_metadata_key_fields[] = {
        FIELD(group_metadata_key, group, STRING, 0, 0),
};
const struct wire_message group_metadata_key_wire =
        MESSAGE(group_metadata_key, "GroupMetadataKey", -1, 0, 0, NEVER);

static const struct wire_field group_metadata_value_member_fields[] = {
        FIELD(group_metadata_value_member, member_id, STRING, 0, LAST),
        FIELD(group_metadata_value_member, group_instance_id, STRING, 3, LAST, NULL_FROM(3), DEFAULT_NULL,
              IGNORABLE),
        FIELD(group_metadata_value_member, client_id, STRING, 0, LAST),
        FIELD(group_metadata_value_member, client_host, STRING, 0, LAST),
        FIELD(group_metadata_value_member, rebalance_timeout, INT32, 1, LAST, DEFAULT(-1), IGNORABLE),
        FIELD(group_metadata_value_member, session_timeout, INT32, 0, LAST),
        FIELD(group_metadata_value_member, subscription, BYTES, 0, LAST),
        FIELD(group_metadata_value_member, assignment, BYTES, 0, LAST),
};
const struct wire_struct group_metadata_value_member_wire = STRUCT_TABLE(group_metadata_value_member);

static const struct wire_field group_metadata_value_fields[] = {
        FIELD(group_metadata_value, protocol_type, STRING, 0, LAST),
        FIELD(group_metadata_value, generation, INT32, 0, LAST),
        FIELD(group_metadata_value, protocol, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(group_metadata_value, leader, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(group_metadata_value, current_state_timestamp, INT64, 2, LAST, DEFAULT(-1), IGNORABLE),
        ARRAY_OF(group_metadata_value, members, group_metadata_value_member, 0, LAST),
};
const struct wire_message group_metadata_value_wire =
        MESSAGE(group_metadata_value, "GroupMetadataValue", -1, 0, 4, 4);

static const struct wire_field group_member_key_fields[] = {
        FIELD(group_member_key, group_id, STRING, 0, 0),
        FIELD(group_member_key, member_id, STRING, 0, 0),
};
const struct wire_message group_member_key_wire =
        MESSAGE(group_member_key, "ConsumerGroupMemberMetadataKey", -1, 0, 0, NEVER);

static const struct wire_field group_epoch_value_fields[] = {
        FIELD(group_epoch_value, epoch, INT32, 0, LAST),
        FIELD(group_epoch_value, metadata_hash, INT64, 0, LAST, TAG(0)),
};
const struct wire_message group_epoch_value_wire =
        MESSAGE(group_epoch_value, "ConsumerGroupMetadataValue", -1, 0, 0, 0);

static const struct wire_field stored_protocol_fields[] = {
        FIELD(stored_protocol, name, STRING, 0, LAST),
        FIELD(stored_protocol, metadata, BYTES, 0, LAST),
};
const struct wire_struct stored_protocol_wire = STRUCT_TABLE(stored_protocol);

static const struct wire_field classic_member_metadata_fields[] = {
        FIELD(classic_member_metadata, session_timeout_ms, INT32, 0, LAST),
        ARRAY_OF(classic_member_metadata, supported_protocols, stored_protocol, 0, LAST),
};
const struct wire_struct classic_member_metadata_wire = STRUCT_TABLE(classic_member_metadata);

static const struct wire_field member_metadata_value_fields[] = {
        FIELD(member_metadata_value, instance_id, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(member_metadata_value, rack_id, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(member_metadata_value, client_id, STRING, 0, LAST),
        FIELD(member_metadata_value, client_host, STRING, 0, LAST),
        ARRAY(member_metadata_value, subscribed_topic_names, STRING, 0, LAST),
        FIELD(member_metadata_value, subscribed_topic_regex, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(member_metadata_value, rebalance_timeout_ms, INT32, 0, LAST, DEFAULT(-1)),
        FIELD(member_metadata_value, server_assignor, STRING, 0, LAST, NULL_FROM(0)),
        STRUCT_PTR(member_metadata_value, classic, classic_member_metadata, 0, LAST, NULL_FROM(0),
                   DEFAULT_NULL, TAG(0)),
};
const struct wire_message member_metadata_value_wire =
        MESSAGE(member_metadata_value, "ConsumerGroupMemberMetadataValue", -1, 0, 0, 0);

static const struct wire_field stored_partitions_fields[] = {
        FIELD(stored_partitions, topic_id, UUID, 0, LAST),
        ARRAY(stored_partitions, partitions, INT32, 0, LAST),
        ARRAY(stored_partitions, assignment_epochs, INT32, 0, LAST, NULL_FROM(0), DEFAULT_NULL, TAG(0)),
};
const struct wire_struct stored_partitions_wire = STRUCT_TABLE(stored_partitions);

static const struct wire_field member_assignment_value_fields[] = {
        FIELD(member_assignment_value, member_epoch, INT32, 0, LAST),
        FIELD(member_assignment_value, previous_member_epoch, INT32, 0, LAST),
        FIELD(member_assignment_value, state, INT8, 0, LAST),
        ARRAY_OF(member_assignment_value, assigned_partitions, stored_partitions, 0, LAST),
        ARRAY_OF(member_assignment_value, partitions_pending_revocation, stored_partitions, 0, LAST),
};
const struct wire_message member_assignment_value_wire =
        MESSAGE(member_assignment_value, "ConsumerGroupCurrentMemberAssignmentValue", -1, 0, 0, 0);

static const struct wire_field target_epoch_value_fields[] = {
        FIELD(target_epoch_value, assignment_epoch, INT32, 0, LAST),
};
const struct wire_message target_epoch_value_wire =
        MESSAGE(target_epoch_value, "ConsumerGroupTargetAssignmentMetadataValue", -1, 0, 0, 0);

static const struct wire_field member_target_value_fields[] = {
        ARRAY_OF(member_target_value, topic_partitions, stored_partitions, 0, LAST),
};
const struct wire_message member_target_value_wire =
        MESSAGE(member_target_value, "ConsumerGroupTargetAssignmentMemberValue", -1, 0, 0, 0);

static const struct wire_field member_silence_value_fields[] = {
        FIELD(member_silence_value, remaining_ms, INT32, 0, LAST),
};
const struct wire_message member_silence_value_wire =
        MESSAGE(member_silence_value, "MemberSilenceValue", -1, 0, 0, 0);
