#include "wire/describe_transactions.h"
#include "wire/table.h"

static const struct wire_field describe_transactions_request_fields[] = {
        ARRAY(describe_transactions_request, transactional_ids, STRING, 0, LAST),
};
const struct wire_message describe_transactions_request_wire =
        MESSAGE(describe_transactions_request, "DescribeTransactionsRequest", 65, 0, 0, 0);

static const struct wire_field described_txn_fields[] = {
        FIELD(described_txn, error_code, INT16, 0, LAST),
        FIELD(described_txn, transactional_id, STRING, 0, LAST),
        FIELD(described_txn, state, STRING, 0, LAST),
        FIELD(described_txn, timeout_ms, INT32, 0, LAST),
        FIELD(described_txn, start_time_ms, INT64, 0, LAST),
        FIELD(described_txn, producer_id, INT64, 0, LAST),
        FIELD(described_txn, producer_epoch, INT16, 0, LAST),
        ARRAY_OF(described_txn, topics, txn_topic, 0, LAST),
};
const struct wire_struct described_txn_wire = STRUCT_TABLE(described_txn);

static const struct wire_field describe_transactions_response_fields[] = {
        FIELD(describe_transactions_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(describe_transactions_response, transactions, described_txn, 0, LAST),
};
const struct wire_message describe_transactions_response_wire =
        MESSAGE(describe_transactions_response, "DescribeTransactionsResponse", 65, 0, 0, 0);
