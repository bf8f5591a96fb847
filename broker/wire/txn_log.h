/* Keys and values of __transaction_state, in Apache Kafka's formats. Each is preceded by its 16-bit version.
 */
#pragma once

#include "wire/txn_topic.h"

struct txn_log_key {
        struct wire_str transactional_id;
};

struct txn_log_value {
        int64_t producer_id;
        int16_t producer_epoch;
        int32_t timeout_ms;
        int8_t state;
        WIRE_ARRAY(struct txn_topic) topics; /* may be null */
        int64_t last_update_ms;
        int64_t start_time_ms;
};

extern const struct wire_message txn_log_key_wire;
extern const struct wire_message txn_log_value_wire;
