#include "wire/txn_topic.h"
#include "wire/table.h"

static const struct wire_field txn_topic_fields[] = {
        FIELD(txn_topic, name, STRING, 0, LAST),
        ARRAY(txn_topic, partitions, INT32, 0, LAST),
};
const struct wire_struct txn_topic_wire = STRUCT_TABLE(txn_topic);

static const struct wire_field txn_partition_result_fields[] = {
        FIELD(txn_partition_result, partition_index, INT32, 0, LAST),
        FIELD(txn_partition_result, error_code, INT16, 0, LAST),
};
const struct wire_struct txn_partition_result_wire = STRUCT_TABLE(txn_partition_result);

static const struct wire_field txn_topic_result_fields[] = {
        FIELD(txn_topic_result, name, STRING, 0, LAST),
        ARRAY_OF(txn_topic_result, partitions, txn_partition_result, 0, LAST),
};
const struct wire_struct txn_topic_result_wire = STRUCT_TABLE(txn_topic_result);
