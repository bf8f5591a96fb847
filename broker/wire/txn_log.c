#include "wire/txn_log.h"
#include "wire/table.h"

static const struct wire_field txn_log_key_fields[] = {
        FIELD(txn_log_key, transactional_id, STRING, 0, LAST),
};
const struct wire_message txn_log_key_wire = MESSAGE(txn_log_key, "TransactionLogKey", -1, 0, 0, NEVER);

static const struct wire_field txn_log_value_fields[] = {
        FIELD(txn_log_value, producer_id, INT64, 0, LAST),
        FIELD(txn_log_value, producer_epoch, INT16, 0, LAST),
        FIELD(txn_log_value, timeout_ms, INT32, 0, LAST),
        FIELD(txn_log_value, state, INT8, 0, LAST),
        ARRAY_OF(txn_log_value, topics, txn_topic, 0, LAST, NULL_FROM(0)),
        FIELD(txn_log_value, last_update_ms, INT64, 0, LAST),
        FIELD(txn_log_value, start_time_ms, INT64, 0, LAST),
};
const struct wire_message txn_log_value_wire = MESSAGE(txn_log_value, "TransactionLogValue", -1, 0, 1, 1);
