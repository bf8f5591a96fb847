#include "wire/add_partitions_to_txn.h"
#include "wire/table.h"

static const struct wire_field add_partitions_to_txn_request_transaction_fields[] = {
        FIELD(add_partitions_to_txn_request_transaction, transactional_id, STRING, 0, LAST),
        FIELD(add_partitions_to_txn_request_transaction, producer_id, INT64, 0, LAST),
        FIELD(add_partitions_to_txn_request_transaction, producer_epoch, INT16, 0, LAST),
        FIELD(add_partitions_to_txn_request_transaction, verify_only, BOOL, 0, LAST),
        ARRAY_OF(add_partitions_to_txn_request_transaction, topics, txn_topic, 0, LAST),
        FIELD(add_partitions_to_txn_request_transaction, observes, BOOL, 4, LAST, TAG(7300), IGNORABLE),
        ARRAY_OF(add_partitions_to_txn_request_transaction, suspects, txn_topic, 4, LAST, TAG(7301),
                 IGNORABLE),
};
const struct wire_struct add_partitions_to_txn_request_transaction_wire =
        STRUCT_TABLE(add_partitions_to_txn_request_transaction);

static const struct wire_field add_partitions_to_txn_request_fields[] = {
        ARRAY_OF(add_partitions_to_txn_request, transactions, add_partitions_to_txn_request_transaction, 4,
                 LAST),
        FIELD(add_partitions_to_txn_request, transactional_id, STRING, 0, 3),
        FIELD(add_partitions_to_txn_request, producer_id, INT64, 0, 3),
        FIELD(add_partitions_to_txn_request, producer_epoch, INT16, 0, 3),
        ARRAY_OF(add_partitions_to_txn_request, topics, txn_topic, 0, 3),
};
const struct wire_message add_partitions_to_txn_request_wire =
        MESSAGE(add_partitions_to_txn_request, "AddPartitionsToTxnRequest", 24, 0, 5, 3);

static const struct wire_field add_partitions_to_txn_response_transaction_fields[] = {
        FIELD(add_partitions_to_txn_response_transaction, transactional_id, STRING, 0, LAST),
        ARRAY_OF(add_partitions_to_txn_response_transaction, topics, txn_topic_result, 0, LAST),
};
const struct wire_struct add_partitions_to_txn_response_transaction_wire =
        STRUCT_TABLE(add_partitions_to_txn_response_transaction);

static const struct wire_field add_partitions_to_txn_response_fields[] = {
        FIELD(add_partitions_to_txn_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(add_partitions_to_txn_response, error_code, INT16, 4, LAST, IGNORABLE),
        ARRAY_OF(add_partitions_to_txn_response, transactions, add_partitions_to_txn_response_transaction, 4,
                 LAST),
        ARRAY_OF(add_partitions_to_txn_response, topics, txn_topic_result, 0, 3),
};
const struct wire_message add_partitions_to_txn_response_wire =
        MESSAGE(add_partitions_to_txn_response, "AddPartitionsToTxnResponse", 24, 0, 5, 3);
