#include "wire/write_txn_markers.h"
#include "wire/table.h"

static const struct wire_field write_txn_markers_request_marker_fields[] = {
        FIELD(write_txn_markers_request_marker, producer_id, INT64, 0, LAST),
        FIELD(write_txn_markers_request_marker, producer_epoch, INT16, 0, LAST),
        FIELD(write_txn_markers_request_marker, committed, BOOL, 0, LAST),
        ARRAY_OF(write_txn_markers_request_marker, topics, txn_topic, 0, LAST),
        FIELD(write_txn_markers_request_marker, coordinator_epoch, INT32, 0, LAST),
};
const struct wire_struct write_txn_markers_request_marker_wire =
        STRUCT_TABLE(write_txn_markers_request_marker);

static const struct wire_field write_txn_markers_request_fields[] = {
        ARRAY_OF(write_txn_markers_request, markers, write_txn_markers_request_marker, 0, LAST),
};
const struct wire_message write_txn_markers_request_wire =
        MESSAGE(write_txn_markers_request, "WriteTxnMarkersRequest", 27, 0, 1, 1);

static const struct wire_field write_txn_markers_response_marker_fields[] = {
        FIELD(write_txn_markers_response_marker, producer_id, INT64, 0, LAST),
        ARRAY_OF(write_txn_markers_response_marker, topics, txn_topic_result, 0, LAST),
};
const struct wire_struct write_txn_markers_response_marker_wire =
        STRUCT_TABLE(write_txn_markers_response_marker);

static const struct wire_field write_txn_markers_response_fields[] = {
        ARRAY_OF(write_txn_markers_response, markers, write_txn_markers_response_marker, 0, LAST),
};
const struct wire_message write_txn_markers_response_wire =
        MESSAGE(write_txn_markers_response, "WriteTxnMarkersResponse", 27, 0, 1, 1);
