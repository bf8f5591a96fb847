/* The settings that can be changed while brokers run: of topics (/config/topics/T) and of brokers
 * (/config/brokers/N and /config/brokers/<default>). One table each; what a client may set, what is taken
 * over from ZooKeeper, and what DescribeConfigs and CreateTopics tell are all read from them. Pure. */
#pragma once

#include "config/config.h"
#include "log/partition_log.h"
#include "wire/describe_configs.h"

enum settings_scope { SETTINGS_TOPIC, SETTINGS_BROKER, N_SETTINGS_SCOPES };

enum setting_type { /* the numbers are Kafka's, of DescribeConfigs (KIP-226, KIP-569) */
                    SETTING_BOOL = 1,
                    SETTING_STRING = 2,
                    SETTING_INT32 = 3,
                    SETTING_INT16 = 4,
                    SETTING_INT64 = 5,
                    SETTING_DOUBLE = 6,
                    SETTING_LIST = 7,
};

struct topic_config {
        int32_t min_insync_replicas; /* 0: the broker's default */
        struct log_config log;
        /* KIP-73: "p:b,p:b" or "*"; NULL: none. Borrowed from the text they were read from. */
        const char *leader_throttled, *follower_throttled;
};

#define TOPIC_SETTINGS_MAX 40
#define SETTING_VALUE_SIZE CONFIG_RESPELLED_SIZE

struct broker_dynamic {
        int64_t leader_throttle, follower_throttle; /* in bytes a second; INT64_MAX: no limit (KIP-73) */
        /* Defaults of the topic settings, by their index. */
        char values[TOPIC_SETTINGS_MAX][SETTING_VALUE_SIZE];
        int8_t sources[TOPIC_SETTINGS_MAX]; /* enum setting_source; 0: not set */
        bool retention_unknown;             /* a default that decides about deletion could not be read */
};
#define BROKER_DYNAMIC_DEFAULTS                                                                              \
        {                                                                                                    \
                .leader_throttle = INT64_MAX, .follower_throttle = INT64_MAX                                 \
        }

enum setting_store {
        STORE_NOT,
        STORE_INT32,
        STORE_INT64,
        STORE_DOUBLE,
        STORE_TEXT,
        STORE_CLEANUP,
        STORE_CHOICE
};

struct setting {
        const char *name;
        enum setting_type type;
        enum setting_store store; /* STORE_NOT: without effect, or read by mirror/effective_core.c */
        size_t offset;            /* in struct topic_config or struct broker_dynamic */
        int64_t min, max;         /* of whole numbers */
        const char *default_text;
        const char *broker_key; /* of a topic's: the broker's setting that is its default; NULL: none */
        const char *const *choices;
        bool (*valid)(const char *value); /* of what else there is to say, in `form` */
        const char *form;
};

size_t settings_count(enum settings_scope scope);
const struct setting *settings_at(enum settings_scope scope, size_t i);
const struct setting *settings_find(enum settings_scope scope, const char *name);
/* A dynamic broker key of Kafka that is stored but has no effect, for the reason in *@ret_reason; or NULL.
 * These rows have no default, and the three functions above omit them. */
const struct setting *settings_find_ignored(const char *name, const char **ret_reason);

/* A broker sets the default of a topic setting under another name. */
const char *settings_name(enum settings_scope scope, const struct setting *s);
/* Whether @s decides which records are deleted. @s may be NULL. */
bool settings_decides_retention(const struct setting *s);

/* What holds for @s where a topic has not set it, by @dynamic (may be NULL) and the broker's file @c, as text
 * in @out; and where that comes from. */
enum setting_source settings_default(const struct setting *s, const struct broker_config *c,
                                     const struct broker_dynamic *dynamic, char *out, size_t size);
/* All of those defaults. *@ret borrows nothing. */
void topic_config_defaults(const struct broker_config *c, const struct broker_dynamic *dynamic,
                           struct topic_config *ret);
/* @value in its usual spelling. False if it is invalid or a replica list. */
bool settings_canonical(enum settings_scope scope, const char *name, const char *value,
                        char out[SETTING_VALUE_SIZE]);

/* May @name be given @value (NULL: may it be taken away)? -EINVAL with a sentence that names the setting and
 * the fix in @error: unknown names, settings of the broker's file, which need a restart, bad values. */
int settings_check(enum settings_scope scope, const char *name, const char *value, char error[256])
        must_check;
/* Apply one "name=value" to @c. -EINVAL with a sentence in @error. Names known to Kafka that have no effect
 * here are accepted. */
int topic_config_set(struct topic_config *c, const char *name, const char *value, char error[256]) must_check;
int broker_dynamic_set(struct broker_dynamic *c, enum setting_source source, const char *name,
                       const char *value, char error[256]) must_check;
