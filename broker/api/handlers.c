/* Every API that the broker serves. A row without a guard does not compile. */
#include "api/guards.h"
#include "api/session.h"

#define API(key, guard, operation, when, handler)                                                            \
        {                                                                                                    \
                KEY_##key, guard, operation, API_##when, api_handle_##handler                                \
        }

const struct api_handler api_handlers[] = {
        API(PRODUCE, guard_produce, ACL_WRITE, AT_ONCE, produce),
        API(FETCH, guard_fetch, ACL_READ, AT_ONCE, fetch),
        API(LIST_OFFSETS, guard_topics, ACL_DESCRIBE, IN_TURN, list_offsets),
        API(METADATA, guard_in_handler, ACL_DESCRIBE, IN_TURN, metadata),
        API(LEADER_AND_ISR, guard_broker, ACL_CLUSTER_ACTION, ON_CONTROL_LOOP, leader_and_isr),
        API(STOP_REPLICA, guard_broker, ACL_CLUSTER_ACTION, ON_CONTROL_LOOP, stop_replica),
        API(UPDATE_METADATA, guard_broker, ACL_CLUSTER_ACTION, ON_CONTROL_LOOP, update_metadata),
        API(CONTROLLED_SHUTDOWN, guard_broker, ACL_CLUSTER_ACTION, AT_ONCE, controlled_shutdown),
        API(OFFSET_COMMIT, guard_group_offsets, ACL_READ, AT_ONCE, group),
        API(OFFSET_FETCH, guard_in_handler, ACL_DESCRIBE, AT_ONCE, group),
        API(FIND_COORDINATOR, guard_in_handler, ACL_DESCRIBE, IN_TURN, find_coordinator),
        API(JOIN_GROUP, guard_in_handler, ACL_READ, AT_ONCE, group),
        API(HEARTBEAT, guard_in_handler, ACL_READ, AT_ONCE, group),
        API(LEAVE_GROUP, guard_in_handler, ACL_READ, AT_ONCE, group),
        API(SYNC_GROUP, guard_in_handler, ACL_READ, AT_ONCE, group),
        API(DESCRIBE_GROUPS, guard_in_handler, ACL_DESCRIBE, AT_ONCE, group),
        API(LIST_GROUPS, guard_in_handler, ACL_DESCRIBE, AT_ONCE, group),
        API(API_VERSIONS, guard_nothing, ACL_ALL, AT_ONCE, api_versions),
        API(CREATE_TOPICS, guard_topics, ACL_CREATE, AT_ONCE, create_topics),
        API(DELETE_TOPICS, guard_topics, ACL_DELETE, AT_ONCE, delete_topics),
        API(DELETE_RECORDS, guard_topics, ACL_DELETE, AT_ONCE, delete_records),
        API(INIT_PRODUCER_ID, guard_producer_id, ACL_IDEMPOTENT_WRITE, AT_ONCE, init_producer_id),
        API(OFFSET_FOR_LEADER_EPOCH, guard_topics_or_broker, ACL_DESCRIBE, IN_TURN, offset_for_leader_epoch),
        API(DESCRIBE_CONFIGS, guard_configs, ACL_DESCRIBE_CONFIGS, AT_ONCE, describe_configs),
        API(ALTER_CONFIGS, guard_configs, ACL_ALTER_CONFIGS, AT_ONCE, alter_configs),
        API(DESCRIBE_LOG_DIRS, guard_cluster, ACL_DESCRIBE, IN_TURN, describe_log_dirs),
        API(ALTER_REPLICA_LOG_DIRS, guard_in_handler, ACL_ALTER, IN_TURN, alter_replica_log_dirs),
        API(DESCRIBE_PRODUCERS, guard_topics, ACL_READ, IN_TURN, describe_producers),
        API(DESCRIBE_TOPIC_PARTITIONS, guard_in_handler, ACL_DESCRIBE, IN_TURN, describe_topic_partitions),
        API(CREATE_PARTITIONS, guard_topics, ACL_ALTER, AT_ONCE, create_partitions),
        API(DELETE_GROUPS, guard_in_handler, ACL_DELETE, AT_ONCE, group),
        API(ELECT_LEADERS, guard_cluster_items, ACL_ALTER, AT_ONCE, elect_leaders),
        API(INCREMENTAL_ALTER_CONFIGS, guard_configs, ACL_ALTER_CONFIGS, AT_ONCE, incremental_alter_configs),
        API(ALTER_PARTITION_REASSIGNMENTS, guard_cluster_items, ACL_ALTER, AT_ONCE, alter_reassignments),
        API(LIST_PARTITION_REASSIGNMENTS, guard_cluster, ACL_DESCRIBE, AT_ONCE, list_reassignments),
        API(OFFSET_DELETE, guard_group_offsets, ACL_DELETE, AT_ONCE, group),
        API(ALTER_PARTITION, guard_broker, ACL_CLUSTER_ACTION, AT_ONCE, alter_partition),
        API(DESCRIBE_CLUSTER, guard_nothing, ACL_ALL, IN_TURN, describe_cluster),
        API(ALLOCATE_PRODUCER_IDS, guard_broker, ACL_CLUSTER_ACTION, AT_ONCE, allocate_producer_ids),
        API(CONSUMER_GROUP_HEARTBEAT, guard_subscription, ACL_READ, AT_ONCE, group),
        API(CONSUMER_GROUP_DESCRIBE, guard_in_handler, ACL_DESCRIBE, AT_ONCE, group),
        API(SASL_HANDSHAKE, guard_nothing, ACL_ALL, IN_TURN, sasl_handshake),
        API(SASL_AUTHENTICATE, guard_nothing, ACL_ALL, AT_ONCE, sasl_authenticate),
        API(DESCRIBE_ACLS, guard_cluster, ACL_DESCRIBE, AT_ONCE, acls),
        API(CREATE_ACLS, guard_cluster_items, ACL_ALTER, AT_ONCE, acls),
        API(DELETE_ACLS, guard_cluster_items, ACL_ALTER, AT_ONCE, acls),
        API(DESCRIBE_CLIENT_QUOTAS, guard_cluster, ACL_DESCRIBE_CONFIGS, AT_ONCE, describe_quotas),
        API(DESCRIBE_USER_SCRAM_CREDENTIALS, guard_cluster_items, ACL_DESCRIBE, AT_ONCE, users),
        API(ALTER_USER_SCRAM_CREDENTIALS, guard_alter_users, ACL_ALTER, AT_ONCE, users),
};
const size_t api_n_handlers = ARRAY_SIZE(api_handlers);
