/* TxnOffsetCommit (key 28). */
#pragma once

#include "wire/txn_topic.h"

struct txn_offset_commit_request_partition {
        int32_t partition_index;
        int64_t committed_offset;
        int32_t committed_leader_epoch;     /* v2+ */
        struct wire_str committed_metadata; /* may be null */
};

struct txn_offset_commit_request_topic {
        struct wire_str name;
        WIRE_ARRAY(struct txn_offset_commit_request_partition) partitions;
};

struct txn_offset_commit_request {
        struct wire_str transactional_id;
        struct wire_str group_id;
        int64_t producer_id;
        int16_t producer_epoch;
        int32_t generation_id;             /* v3+ */
        struct wire_str member_id;         /* v3+ */
        struct wire_str group_instance_id; /* v3+, may be null */
        WIRE_ARRAY(struct txn_offset_commit_request_topic) topics;
};

struct txn_offset_commit_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct txn_topic_result) topics;
};

extern const struct wire_struct txn_offset_commit_request_partition_wire;
extern const struct wire_struct txn_offset_commit_request_topic_wire;
extern const struct wire_message txn_offset_commit_request_wire;
extern const struct wire_message txn_offset_commit_response_wire;
