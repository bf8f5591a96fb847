/* DescribeTransactions (key 65). */
#pragma once

#include "wire/txn_topic.h"

struct describe_transactions_request {
        WIRE_ARRAY(struct wire_str) transactional_ids;
};

struct described_txn {
        int16_t error_code;
        struct wire_str transactional_id;
        struct wire_str state;
        int32_t timeout_ms;
        int64_t start_time_ms;
        int64_t producer_id;
        int16_t producer_epoch;
        WIRE_ARRAY(struct txn_topic) topics;
};

struct describe_transactions_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct described_txn) transactions;
};

extern const struct wire_message describe_transactions_request_wire;
extern const struct wire_struct described_txn_wire;
extern const struct wire_message describe_transactions_response_wire;
