/* WriteTxnMarkers (key 27). */
#pragma once

#include "wire/txn_topic.h"

struct write_txn_markers_request_marker {
        int64_t producer_id;
        int16_t producer_epoch;
        bool committed;
        WIRE_ARRAY(struct txn_topic) topics;
        int32_t coordinator_epoch;
};

struct write_txn_markers_request {
        WIRE_ARRAY(struct write_txn_markers_request_marker) markers;
};

struct write_txn_markers_response_marker {
        int64_t producer_id;
        WIRE_ARRAY(struct txn_topic_result) topics;
};

struct write_txn_markers_response {
        WIRE_ARRAY(struct write_txn_markers_response_marker) markers;
};

extern const struct wire_struct write_txn_markers_request_marker_wire;
extern const struct wire_message write_txn_markers_request_wire;
extern const struct wire_struct write_txn_markers_response_marker_wire;
extern const struct wire_message write_txn_markers_response_wire;
