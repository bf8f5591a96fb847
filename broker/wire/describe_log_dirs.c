#include "wire/describe_log_dirs.h"
#include "wire/table.h"

static const struct wire_field describe_log_dirs_request_topic_fields[] = {
        FIELD(describe_log_dirs_request_topic, topic, STRING, 0, LAST),
        ARRAY(describe_log_dirs_request_topic, partitions, INT32, 0, LAST),
};
const struct wire_struct describe_log_dirs_request_topic_wire = STRUCT_TABLE(describe_log_dirs_request_topic);

static const struct wire_field describe_log_dirs_request_fields[] = {
        ARRAY_OF(describe_log_dirs_request, topics, describe_log_dirs_request_topic, 0, LAST, NULL_FROM(0)),
};
const struct wire_message describe_log_dirs_request_wire =
        MESSAGE(describe_log_dirs_request, "DescribeLogDirsRequest", 35, 0, 5, 2);

static const struct wire_field describe_log_dirs_response_partition_fields[] = {
        FIELD(describe_log_dirs_response_partition, partition_index, INT32, 0, LAST),
        FIELD(describe_log_dirs_response_partition, partition_size, INT64, 0, LAST),
        FIELD(describe_log_dirs_response_partition, offset_lag, INT64, 0, LAST),
        FIELD(describe_log_dirs_response_partition, is_future_key, BOOL, 0, LAST),
};
const struct wire_struct describe_log_dirs_response_partition_wire =
        STRUCT_TABLE(describe_log_dirs_response_partition);

static const struct wire_field describe_log_dirs_response_topic_fields[] = {
        FIELD(describe_log_dirs_response_topic, name, STRING, 0, LAST),
        ARRAY_OF(describe_log_dirs_response_topic, partitions, describe_log_dirs_response_partition, 0, LAST),
};
const struct wire_struct describe_log_dirs_response_topic_wire =
        STRUCT_TABLE(describe_log_dirs_response_topic);

static const struct wire_field describe_log_dirs_response_result_fields[] = {
        FIELD(describe_log_dirs_response_result, error_code, INT16, 0, LAST),
        FIELD(describe_log_dirs_response_result, log_dir, STRING, 0, LAST),
        ARRAY_OF(describe_log_dirs_response_result, topics, describe_log_dirs_response_topic, 0, LAST),
        FIELD(describe_log_dirs_response_result, total_bytes, INT64, 4, LAST, DEFAULT(-1), IGNORABLE),
        FIELD(describe_log_dirs_response_result, usable_bytes, INT64, 4, LAST, DEFAULT(-1), IGNORABLE),
        FIELD(describe_log_dirs_response_result, is_cordoned, BOOL, 5, LAST, IGNORABLE),
};
const struct wire_struct describe_log_dirs_response_result_wire =
        STRUCT_TABLE(describe_log_dirs_response_result);

static const struct wire_field describe_log_dirs_response_fields[] = {
        FIELD(describe_log_dirs_response, throttle_time_ms, INT32, 0, LAST),
        FIELD(describe_log_dirs_response, error_code, INT16, 3, LAST, IGNORABLE),
        ARRAY_OF(describe_log_dirs_response, results, describe_log_dirs_response_result, 0, LAST),
};
const struct wire_message describe_log_dirs_response_wire =
        MESSAGE(describe_log_dirs_response, "DescribeLogDirsResponse", 35, 0, 5, 2);
