/* ListTransactions (key 66). */
#pragma once

#include "wire/codec.h"

struct list_transactions_request {
        WIRE_ARRAY(struct wire_str) state_filters;
        WIRE_ARRAY(int64_t) producer_id_filters;
        int64_t duration_filter;                  /* v1+ */
        struct wire_str transactional_id_pattern; /* v2+, may be null */
};

struct listed_txn {
        struct wire_str transactional_id;
        int64_t producer_id;
        struct wire_str state;
};

struct list_transactions_response {
        int32_t throttle_time_ms;
        int16_t error_code;
        WIRE_ARRAY(struct wire_str) unknown_state_filters;
        WIRE_ARRAY(struct listed_txn) transactions;
        /* Stepdown only: the partitions of __transaction_state of which no matching ID is omitted. */
        WIRE_ARRAY(int32_t) covered;
};

extern const struct wire_message list_transactions_request_wire;
extern const struct wire_struct listed_txn_wire;
extern const struct wire_message list_transactions_response_wire;
