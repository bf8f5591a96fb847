#include "wire/describe_producers.h"
#include "wire/table.h"

static const struct wire_field describe_producers_request_topic_fields[] = {
        FIELD(describe_producers_request_topic, name, STRING, 0, LAST),
        ARRAY(describe_producers_request_topic, partition_indexes, INT32, 0, LAST),
};
const struct wire_struct describe_producers_request_topic_wire =
        STRUCT_TABLE(describe_producers_request_topic);

static const struct wire_field describe_producers_request_fields[] = {
        ARRAY_OF(describe_producers_request, topics, describe_producers_request_topic, 0, LAST),
};
const struct wire_message describe_producers_request_wire =
        MESSAGE(describe_producers_request, "DescribeProducersRequest", 61, 0, 0, 0);

static const struct wire_field describe_producers_response_producer_fields[] = {
        FIELD(describe_producers_response_producer, producer_id, INT64, 0, LAST),
        FIELD(describe_producers_response_producer, producer_epoch, INT32, 0, LAST),
        FIELD(describe_producers_response_producer, last_sequence, INT32, 0, LAST, DEFAULT(-1)),
        FIELD(describe_producers_response_producer, last_timestamp, INT64, 0, LAST, DEFAULT(-1)),
        FIELD(describe_producers_response_producer, coordinator_epoch, INT32, 0, LAST),
        FIELD(describe_producers_response_producer, current_txn_start_offset, INT64, 0, LAST, DEFAULT(-1)),
};
const struct wire_struct describe_producers_response_producer_wire =
        STRUCT_TABLE(describe_producers_response_producer);

static const struct wire_field describe_producers_response_partition_fields[] = {
        FIELD(describe_producers_response_partition, partition_index, INT32, 0, LAST),
        FIELD(describe_producers_response_partition, error_code, INT16, 0, LAST),
        FIELD(describe_producers_response_partition, error_message, STRING, 0, LAST, NULL_FROM(0),
              DEFAULT_NULL),
        ARRAY_OF(describe_producers_response_partition, active_producers,
                 describe_producers_response_producer, 0, LAST),
};
const struct wire_struct describe_producers_response_partition_wire =
        STRUCT_TABLE(describe_producers_response_partition);

static const struct wire_field describe_producers_response_topic_fields[] = {
        FIELD(describe_producers_response_topic, name, STRING, 0, LAST),
        ARRAY_OF(describe_producers_response_topic, partitions, describe_producers_response_partition, 0,
                 LAST),
};
const struct wire_struct describe_producers_response_topic_wire =
        STRUCT_TABLE(describe_producers_response_topic);

static const struct wire_field describe_producers_response_fields[] = {
        FIELD(describe_producers_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(describe_producers_response, topics, describe_producers_response_topic, 0, LAST),
};
const struct wire_message describe_producers_response_wire =
        MESSAGE(describe_producers_response, "DescribeProducersResponse", 61, 0, 0, 0);
