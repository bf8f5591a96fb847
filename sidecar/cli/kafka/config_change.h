/* Settings of topics and brokers, changed over Kafka's protocol (IncrementalAlterConfigs) or in ZooKeeper,
 * where the brokers are told by a notification as Kafka's own tools do. Errors are those of kafka_admin.h and
 * zk_admin.h; cluster_fail() says why. */
#pragma once

#include "cli/kafka/cluster.h"
#include "wire/describe_configs.h"

struct config_edit_setting {
        const char *key, *value; /* value NULL: take it away */
};
struct config_edit {
        enum config_entity entity;
        const char *name;
        const struct config_edit_setting *settings;
        size_t n;
};

/* All of them, one after the other; what is so already is not written. -EPROTO: one was refused, and those
 * behind it may not have been tried. */
int config_change(struct cluster *c, const struct config_edit *edits, size_t n) must_check;
/* Warns on standard error if @key is min.insync.replicas and @value exceeds the topic's @replicas. */
void config_warn_of_min_isr(const struct cluster *c, const char *key, const char *value, int32_t replicas);
/* Does any of the topics set one of the two keys to something? Topics that are not there, and brokers that
 * cannot tell, set nothing. */
int config_topics_set(struct cluster *c, const char *const *topics, size_t n, const char *const keys[2],
                      bool *ret) must_check;
/* Sets @values[i] to the value of @key for @topics[i], and leaves it unchanged if there is none. Kafka's
 * protocol only. */
int config_topics_get(struct cluster *c, const char *const *topics, size_t n, const char *key,
                      struct wire_str *values) must_check;

struct config_number {
        int64_t value;   /* -1: not reported */
        bool is_default; /* built in; no file and no command has set it */
};
/* One numeric setting, as the controller reports it. Kafka's protocol only. */
int config_get_number(struct cluster *c, enum config_entity entity, const char *name, const char *key,
                      struct config_number *ret) must_check;
