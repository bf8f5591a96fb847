/* EndTxn (key 26). */
#pragma once

#include "wire/codec.h"

struct end_txn_request {
        struct wire_str transactional_id;
        int64_t producer_id;
        int16_t producer_epoch;
        bool committed;
};

struct end_txn_response {
        int32_t throttle_time_ms;
        int16_t error_code;
};

extern const struct wire_message end_txn_request_wire;
extern const struct wire_message end_txn_response_wire;
