#include "wire/add_offsets_to_txn.h"
#include "wire/table.h"

static const struct wire_field add_offsets_to_txn_request_fields[] = {
        FIELD(add_offsets_to_txn_request, transactional_id, STRING, 0, LAST),
        FIELD(add_offsets_to_txn_request, producer_id, INT64, 0, LAST),
        FIELD(add_offsets_to_txn_request, producer_epoch, INT16, 0, LAST),
        FIELD(add_offsets_to_txn_request, group_id, STRING, 0, LAST),
};
const struct wire_message add_offsets_to_txn_request_wire =
        MESSAGE(add_offsets_to_txn_request, "AddOffsetsToTxnRequest", 25, 0, 4, 3);

static const struct wire_field add_offsets_to_txn_response_fields[] = {
        FIELD(add_offsets_to_txn_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(add_offsets_to_txn_response, error_code, INT16, 0, LAST),
};
const struct wire_message add_offsets_to_txn_response_wire =
        MESSAGE(add_offsets_to_txn_response, "AddOffsetsToTxnResponse", 25, 0, 4, 3);
