#include "wire/list_transactions.h"
#include "wire/table.h"

static const struct wire_field list_transactions_request_fields[] = {
        ARRAY(list_transactions_request, state_filters, STRING, 0, LAST),
        ARRAY(list_transactions_request, producer_id_filters, INT64, 0, LAST),
        FIELD(list_transactions_request, duration_filter, INT64, 1, LAST, DEFAULT(-1)),
        FIELD(list_transactions_request, transactional_id_pattern, STRING, 2, LAST, NULL_FROM(2),
              DEFAULT_NULL),
};
const struct wire_message list_transactions_request_wire =
        MESSAGE(list_transactions_request, "ListTransactionsRequest", 66, 0, 2, 0);

static const struct wire_field listed_txn_fields[] = {
        FIELD(listed_txn, transactional_id, STRING, 0, LAST),
        FIELD(listed_txn, producer_id, INT64, 0, LAST),
        FIELD(listed_txn, state, STRING, 0, LAST),
};
const struct wire_struct listed_txn_wire = STRUCT_TABLE(listed_txn);

static const struct wire_field list_transactions_response_fields[] = {
        FIELD(list_transactions_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(list_transactions_response, error_code, INT16, 0, LAST),
        ARRAY(list_transactions_response, unknown_state_filters, STRING, 0, LAST),
        ARRAY_OF(list_transactions_response, transactions, listed_txn, 0, LAST),
        ARRAY(list_transactions_response, covered, INT32, 0, LAST, TAG(7300), IGNORABLE),
};
const struct wire_message list_transactions_response_wire =
        MESSAGE(list_transactions_response, "ListTransactionsResponse", 66, 0, 2, 0);
