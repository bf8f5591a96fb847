/* AddPartitionsToTxn (key 24): from producers up to v3, from brokers since v4. */
#pragma once

#include "wire/txn_topic.h"

struct add_partitions_to_txn_request_transaction {
        struct wire_str transactional_id;
        int64_t producer_id;
        int16_t producer_epoch;
        bool verify_only;
        WIRE_ARRAY(struct txn_topic) topics;
        /* Stepdown's tags of a verification; see txn/op.h and txn/partitions.h. */
        bool observes;
        WIRE_ARRAY(struct txn_topic) suspects;
};

struct add_partitions_to_txn_request {
        WIRE_ARRAY(struct add_partitions_to_txn_request_transaction) transactions; /* v4+ */
        struct wire_str transactional_id;                                          /* v0-3 */
        int64_t producer_id;                                                       /* v0-3 */
        int16_t producer_epoch;                                                    /* v0-3 */
        WIRE_ARRAY(struct txn_topic) topics;                                       /* v0-3 */
};

struct add_partitions_to_txn_response_transaction {
        struct wire_str transactional_id;
        WIRE_ARRAY(struct txn_topic_result) topics;
};

struct add_partitions_to_txn_response {
        int32_t throttle_time_ms;
        int16_t error_code;                                                         /* v4+ */
        WIRE_ARRAY(struct add_partitions_to_txn_response_transaction) transactions; /* v4+ */
        WIRE_ARRAY(struct txn_topic_result) topics;                                 /* v0-3 */
};

extern const struct wire_struct add_partitions_to_txn_request_transaction_wire;
extern const struct wire_message add_partitions_to_txn_request_wire;
extern const struct wire_struct add_partitions_to_txn_response_transaction_wire;
extern const struct wire_message add_partitions_to_txn_response_wire;
