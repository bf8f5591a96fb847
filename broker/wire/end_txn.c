#include "wire/end_txn.h"
#include "wire/table.h"

static const struct wire_field end_txn_request_fields[] = {
        FIELD(end_txn_request, transactional_id, STRING, 0, LAST),
        FIELD(end_txn_request, producer_id, INT64, 0, LAST),
        FIELD(end_txn_request, producer_epoch, INT16, 0, LAST),
        FIELD(end_txn_request, committed, BOOL, 0, LAST),
};
const struct wire_message end_txn_request_wire = MESSAGE(end_txn_request, "EndTxnRequest", 26, 0, 4, 3);

static const struct wire_field end_txn_response_fields[] = {
        FIELD(end_txn_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(end_txn_response, error_code, INT16, 0, LAST),
};
const struct wire_message end_txn_response_wire = MESSAGE(end_txn_response, "EndTxnResponse", 26, 0, 4, 3);
