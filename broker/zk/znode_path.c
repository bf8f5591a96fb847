#include <stdio.h>

#include "zk/znode.h"

/* Truncation is impossible for valid names and harmless for others: such a node does not exist. */
void znode_path_broker(int32_t broker_id, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_BROKER_IDS "/%d", broker_id);
}

void znode_path_topic(const char *topic, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_TOPICS "/%s", topic);
}

void znode_path_partitions(const char *topic, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_TOPICS "/%s/partitions", topic);
}

void znode_path_partition(const char *topic, int32_t partition, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_TOPICS "/%s/partitions/%d", topic, partition);
}

void znode_path_state(const char *topic, int32_t partition, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_TOPICS "/%s/partitions/%d/state", topic, partition);
}

void znode_path_delete_topic(const char *topic, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_DELETE_TOPICS "/%s", topic);
}

void znode_path_topic_config(const char *topic, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_CONFIG_TOPICS "/%s", topic);
}

void znode_path_broker_config(const char *name, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_CONFIG_BROKERS "/%s", name);
}
