#include "wire/offset_delete.h"
#include "wire/table.h"

static const struct wire_field offset_delete_request_partition_fields[] = {
        FIELD(offset_delete_request_partition, partition_index, INT32, 0, LAST),
};
const struct wire_struct offset_delete_request_partition_wire = STRUCT_TABLE(offset_delete_request_partition);

static const struct wire_field offset_delete_request_topic_fields[] = {
        FIELD(offset_delete_request_topic, name, STRING, 0, LAST),
        ARRAY_OF(offset_delete_request_topic, partitions, offset_delete_request_partition, 0, LAST),
};
const struct wire_struct offset_delete_request_topic_wire = STRUCT_TABLE(offset_delete_request_topic);

static const struct wire_field offset_delete_request_fields[] = {
        FIELD(offset_delete_request, group_id, STRING, 0, LAST),
        ARRAY_OF(offset_delete_request, topics, offset_delete_request_topic, 0, LAST),
};
const struct wire_message offset_delete_request_wire =
        MESSAGE(offset_delete_request, "OffsetDeleteRequest", 47, 0, 0, NEVER);

static const struct wire_field offset_delete_response_partition_fields[] = {
        FIELD(offset_delete_response_partition, partition_index, INT32, 0, LAST),
        FIELD(offset_delete_response_partition, error_code, INT16, 0, LAST),
};
const struct wire_struct offset_delete_response_partition_wire =
        STRUCT_TABLE(offset_delete_response_partition);

static const struct wire_field offset_delete_response_topic_fields[] = {
        FIELD(offset_delete_response_topic, name, STRING, 0, LAST),
        ARRAY_OF(offset_delete_response_topic, partitions, offset_delete_response_partition, 0, LAST),
};
const struct wire_struct offset_delete_response_topic_wire = STRUCT_TABLE(offset_delete_response_topic);

static const struct wire_field offset_delete_response_fields[] = {
        FIELD(offset_delete_response, error_code, INT16, 0, LAST),
        FIELD(offset_delete_response, throttle_time_ms, INT32, 0, LAST, IGNORABLE),
        ARRAY_OF(offset_delete_response, topics, offset_delete_response_topic, 0, LAST),
};
const struct wire_message offset_delete_response_wire =
        MESSAGE(offset_delete_response, "OffsetDeleteResponse", 47, 0, 0, NEVER);
