#include "wire/alter_replica_log_dirs.h"
#include "wire/table.h"

static const struct wire_field alter_replica_log_dirs_request_topic_fields[] = {
        FIELD(alter_replica_log_dirs_request_topic, name, STRING, 0, LAST),
        ARRAY(alter_replica_log_dirs_request_topic, partitions, INT32, 0, LAST),
};
const struct wire_struct alter_replica_log_dirs_request_topic_wire =
        STRUCT_TABLE(alter_replica_log_dirs_request_topic);

static const struct wire_field alter_replica_log_dirs_request_dir_fields[] = {
        FIELD(alter_replica_log_dirs_request_dir, path, STRING, 0, LAST),
        ARRAY_OF(alter_replica_log_dirs_request_dir, topics, alter_replica_log_dirs_request_topic, 0, LAST),
};
const struct wire_struct alter_replica_log_dirs_request_dir_wire =
        STRUCT_TABLE(alter_replica_log_dirs_request_dir);

static const struct wire_field alter_replica_log_dirs_request_fields[] = {
        ARRAY_OF(alter_replica_log_dirs_request, dirs, alter_replica_log_dirs_request_dir, 0, LAST),
};
const struct wire_message alter_replica_log_dirs_request_wire =
        MESSAGE(alter_replica_log_dirs_request, "AlterReplicaLogDirsRequest", 34, 0, 2, 2);

static const struct wire_field alter_replica_log_dirs_response_partition_fields[] = {
        FIELD(alter_replica_log_dirs_response_partition, partition_index, INT32, 0, LAST),
        FIELD(alter_replica_log_dirs_response_partition, error_code, INT16, 0, LAST),
};
const struct wire_struct alter_replica_log_dirs_response_partition_wire =
        STRUCT_TABLE(alter_replica_log_dirs_response_partition);

static const struct wire_field alter_replica_log_dirs_response_result_fields[] = {
        FIELD(alter_replica_log_dirs_response_result, topic_name, STRING, 0, LAST),
        ARRAY_OF(alter_replica_log_dirs_response_result, partitions,
                 alter_replica_log_dirs_response_partition, 0, LAST),
};
const struct wire_struct alter_replica_log_dirs_response_result_wire =
        STRUCT_TABLE(alter_replica_log_dirs_response_result);

static const struct wire_field alter_replica_log_dirs_response_fields[] = {
        FIELD(alter_replica_log_dirs_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(alter_replica_log_dirs_response, results, alter_replica_log_dirs_response_result, 0, LAST),
};
const struct wire_message alter_replica_log_dirs_response_wire =
        MESSAGE(alter_replica_log_dirs_response, "AlterReplicaLogDirsResponse", 34, 0, 2, 2);
