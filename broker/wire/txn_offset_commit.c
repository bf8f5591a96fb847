#include "wire/txn_offset_commit.h"
#include "wire/table.h"

static const struct wire_field txn_offset_commit_request_partition_fields[] = {
        FIELD(txn_offset_commit_request_partition, partition_index, INT32, 0, LAST),
        FIELD(txn_offset_commit_request_partition, committed_offset, INT64, 0, LAST),
        FIELD(txn_offset_commit_request_partition, committed_leader_epoch, INT32, 2, LAST, DEFAULT(-1),
              IGNORABLE),
        FIELD(txn_offset_commit_request_partition, committed_metadata, STRING, 0, LAST, NULL_FROM(0)),
};
const struct wire_struct txn_offset_commit_request_partition_wire =
        STRUCT_TABLE(txn_offset_commit_request_partition);

static const struct wire_field txn_offset_commit_request_topic_fields[] = {
        FIELD(txn_offset_commit_request_topic, name, STRING, 0, LAST),
        ARRAY_OF(txn_offset_commit_request_topic, partitions, txn_offset_commit_request_partition, 0, LAST),
};
const struct wire_struct txn_offset_commit_request_topic_wire = STRUCT_TABLE(txn_offset_commit_request_topic);

static const struct wire_field txn_offset_commit_request_fields[] = {
        FIELD(txn_offset_commit_request, transactional_id, STRING, 0, LAST),
        FIELD(txn_offset_commit_request, group_id, STRING, 0, LAST),
        FIELD(txn_offset_commit_request, producer_id, INT64, 0, LAST),
        FIELD(txn_offset_commit_request, producer_epoch, INT16, 0, LAST),
        FIELD(txn_offset_commit_request, generation_id, INT32, 3, LAST, DEFAULT(-1)),
        FIELD(txn_offset_commit_request, member_id, STRING, 3, LAST),
        FIELD(txn_offset_commit_request, group_instance_id, STRING, 3, LAST, NULL_FROM(3), DEFAULT_NULL),
        ARRAY_OF(txn_offset_commit_request, topics, txn_offset_commit_request_topic, 0, LAST),
};
const struct wire_message txn_offset_commit_request_wire =
        MESSAGE(txn_offset_commit_request, "TxnOffsetCommitRequest", 28, 0, 4, 3);

static const struct wire_field txn_offset_commit_response_fields[] = {
        FIELD(txn_offset_commit_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(txn_offset_commit_response, topics, txn_topic_result, 0, LAST),
};
const struct wire_message txn_offset_commit_response_wire =
        MESSAGE(txn_offset_commit_response, "TxnOffsetCommitResponse", 28, 0, 4, 3);
