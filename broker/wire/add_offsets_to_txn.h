/* AddOffsetsToTxn (key 25). */
#pragma once

#include "wire/codec.h"

struct add_offsets_to_txn_request {
        struct wire_str transactional_id;
        int64_t producer_id;
        int16_t producer_epoch;
        struct wire_str group_id;
};

struct add_offsets_to_txn_response {
        int32_t throttle_time_ms;
        int16_t error_code;
};

extern const struct wire_message add_offsets_to_txn_request_wire;
extern const struct wire_message add_offsets_to_txn_response_wire;
