#include "config/settings.h"

#include <assert.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/properties.h"
#include "base/throttled_list.h"
#include "config/kafka_keys.h"

#define FOREVER    "9223372036854775807"
#define TOPIC(m)   offsetof(struct topic_config, m)
#define DYNAMIC(m) offsetof(struct broker_dynamic, m)

/* CLEANUP_… of a list such as "compact,delete"; 0: it is none. */
static int32_t cleanup_of(const char *value)
{
        static const struct {
                const char *name;
                int32_t bit;
        } policies[] = {{"delete", CLEANUP_DELETE}, {"compact", CLEANUP_COMPACT}};
        int32_t bits = 0;

        for (const char *at = value;; at++) {
                int32_t bit = 0;
                size_t n;

                at += strspn(at, " ");
                n = strcspn(at, " ,");
                for (size_t i = 0; i < ARRAY_SIZE(policies); i++)
                        if (strlen(policies[i].name) == n && memcmp(policies[i].name, at, n) == 0)
                                bit = policies[i].bit;
                at += n + strspn(at + n, " ");
                if (bit == 0 || (*at != ',' && *at != '\0'))
                        return 0;
                bits |= bit;
                if (*at == '\0')
                        return bits;
        }
}

static bool is_cleanup(const char *value)
{
        return !*value || cleanup_of(value) != 0; /* an empty list keeps every record */
}

static bool is_ratio(const char *value)
{
        char *end;
        double v = strtod(value, &end);

        return *value && !*end && v >= 0 && v <= 1;
}

static bool is_throttled_list(const char *value)
{
        return throttled_list_valid(value);
}

static bool is_gzip_level(const char *value)
{
        int64_t level;

        return properties_int64(value, -1, 9, &level) == 0 && level != 0;
}

static bool is_false(const char *value)
{
        return strcasecmp(value, "false") == 0;
}

static bool is_text(const char *value)
{
        return *value;
}

static bool is_number(const char *value)
{
        char *end;

        (void)strtod(value, &end);
        return *value && !*end;
}

static bool is_anything(const char *value)
{
        (void)value;
        return true;
}

static const char *const bools[] = {"true", "false", NULL};
static const char *const codecs[] = {"uncompressed", "zstd", "lz4", "snappy", "gzip", "producer", NULL};
static const char *const timestamps[] = {"CreateTime", "LogAppendTime", NULL};

#define THROTTLED_FORM "'*' for all, or replicas as partition:broker,partition:broker such as 0:1,0:2,1:2"

/* By name. Defaults are Kafka 3.9's. */
static const struct setting topic_settings[] = {
        {"cleanup.policy", SETTING_LIST, STORE_CLEANUP, TOPIC(log.cleanup), 0, 0, "delete",
         "log.cleanup.policy", NULL, is_cleanup, "delete, compact, or compact,delete"},
        {"compression.gzip.level", SETTING_INT32, STORE_NOT, 0, 0, 0, "-1", "compression.gzip.level", NULL,
         is_gzip_level, "-1 or a number from 1 to 9"},
        {"compression.lz4.level", SETTING_INT32, STORE_NOT, 0, 1, 17, "9", "compression.lz4.level", NULL,
         NULL, NULL},
        {"compression.type", SETTING_STRING, STORE_CHOICE, TOPIC(log.codec), 0, 0, "producer",
         "compression.type", codecs, NULL, NULL},
        {"compression.zstd.level", SETTING_INT32, STORE_NOT, 0, -131072, 22, "3", "compression.zstd.level",
         NULL, NULL, NULL},
        {"delete.retention.ms", SETTING_INT64, STORE_INT64, TOPIC(log.delete_retention_ms), 0, INT64_MAX,
         "86400000", "log.cleaner.delete.retention.ms", NULL, NULL, NULL},
        {"file.delete.delay.ms", SETTING_INT64, STORE_NOT, 0, 0, INT64_MAX, "60000",
         "log.segment.delete.delay.ms", NULL, NULL, NULL},
        {"flush.messages", SETTING_INT64, STORE_INT64, TOPIC(log.flush_messages), 1, INT64_MAX, FOREVER,
         "log.flush.interval.messages", NULL, NULL, NULL},
        {"flush.ms", SETTING_INT64, STORE_INT64, TOPIC(log.flush_ms), 0, INT64_MAX, FOREVER,
         "log.flush.interval.ms", NULL, NULL, NULL},
        {"follower.replication.throttled.replicas", SETTING_LIST, STORE_TEXT, TOPIC(follower_throttled), 0, 0,
         "", NULL, NULL, is_throttled_list, THROTTLED_FORM},
        {"index.interval.bytes", SETTING_INT32, STORE_INT64, TOPIC(log.index_interval_bytes), 0, INT32_MAX,
         "4096", "log.index.interval.bytes", NULL, NULL, NULL},
        {"leader.replication.throttled.replicas", SETTING_LIST, STORE_TEXT, TOPIC(leader_throttled), 0, 0, "",
         NULL, NULL, is_throttled_list, THROTTLED_FORM},
        {"local.retention.bytes", SETTING_INT64, STORE_NOT, 0, -2, INT64_MAX, "-2",
         "log.local.retention.bytes", NULL, NULL, NULL},
        {"local.retention.ms", SETTING_INT64, STORE_NOT, 0, -2, INT64_MAX, "-2", "log.local.retention.ms",
         NULL, NULL, NULL},
        {"max.compaction.lag.ms", SETTING_INT64, STORE_INT64, TOPIC(log.max_compaction_lag_ms), 1, INT64_MAX,
         FOREVER, "log.cleaner.max.compaction.lag.ms", NULL, NULL, NULL},
        {"max.message.bytes", SETTING_INT32, STORE_INT32, TOPIC(log.max_message_bytes), 0, INT32_MAX,
         "1048588", "message.max.bytes", NULL, NULL, NULL},
        {"message.downconversion.enable", SETTING_BOOL, STORE_NOT, 0, 0, 0, "true",
         "log.message.downconversion.enable", bools, NULL, NULL},
        {"message.format.version", SETTING_STRING, STORE_NOT, 0, 0, 0, "3.0-IV1", NULL, NULL, is_text,
         "a version such as 3.0-IV1"},
        {"message.timestamp.after.max.ms", SETTING_INT64, STORE_INT64, TOPIC(log.timestamp_after_max_ms), 0,
         INT64_MAX, FOREVER, "log.message.timestamp.after.max.ms", NULL, NULL, NULL},
        {"message.timestamp.before.max.ms", SETTING_INT64, STORE_INT64, TOPIC(log.timestamp_before_max_ms), 0,
         INT64_MAX, FOREVER, "log.message.timestamp.before.max.ms", NULL, NULL, NULL},
        {"message.timestamp.difference.max.ms", SETTING_INT64, STORE_INT64,
         TOPIC(log.timestamp_difference_max_ms), 0, INT64_MAX, FOREVER,
         "log.message.timestamp.difference.max.ms", NULL, NULL, NULL},
        {"message.timestamp.type", SETTING_STRING, STORE_CHOICE, TOPIC(log.timestamp_type), 0, 0,
         "CreateTime", "log.message.timestamp.type", timestamps, NULL, NULL},
        {"min.cleanable.dirty.ratio", SETTING_DOUBLE, STORE_DOUBLE, TOPIC(log.min_cleanable_ratio), 0, 0,
         "0.5", "log.cleaner.min.cleanable.ratio", NULL, is_ratio, "a number from 0 to 1"},
        {"min.compaction.lag.ms", SETTING_INT64, STORE_INT64, TOPIC(log.min_compaction_lag_ms), 0, INT64_MAX,
         "0", "log.cleaner.min.compaction.lag.ms", NULL, NULL, NULL},
        {"min.insync.replicas", SETTING_INT32, STORE_INT32, TOPIC(min_insync_replicas), 1, INT32_MAX, "2",
         "min.insync.replicas", NULL, NULL, NULL},
        {"preallocate", SETTING_BOOL, STORE_NOT, 0, 0, 0, "false", "log.preallocate", bools, NULL, NULL},
        {"remote.log.copy.disable", SETTING_BOOL, STORE_NOT, 0, 0, 0, "false", NULL, bools, NULL, NULL},
        {"remote.log.delete.on.disable", SETTING_BOOL, STORE_NOT, 0, 0, 0, "false", NULL, bools, NULL, NULL},
        {"remote.storage.enable", SETTING_BOOL, STORE_NOT, 0, 0, 0, "false", NULL, NULL, is_false,
         "false, because Stepdown has no tiered storage"},
        {"retention.bytes", SETTING_INT64, STORE_INT64, TOPIC(log.retention_bytes), INT64_MIN, INT64_MAX,
         "-1", "log.retention.bytes", NULL, NULL, NULL},
        {"retention.ms", SETTING_INT64, STORE_INT64, TOPIC(log.retention_ms), -1, INT64_MAX, "604800000",
         "log.retention.ms", NULL, NULL, NULL},
        {"segment.bytes", SETTING_INT32, STORE_INT64, TOPIC(log.segment_bytes), 1024, INT32_MAX, "1073741824",
         "log.segment.bytes", NULL, NULL, NULL},
        {"segment.index.bytes", SETTING_INT32, STORE_INT64, TOPIC(log.index_max_bytes), 48, INT32_MAX,
         "10485760", "log.index.size.max.bytes", NULL, NULL, NULL},
        {"segment.jitter.ms", SETTING_INT64, STORE_INT64, TOPIC(log.segment_jitter_ms), 0, INT64_MAX, "0",
         "log.roll.jitter.ms", NULL, NULL, NULL},
        {"segment.ms", SETTING_INT64, STORE_INT64, TOPIC(log.segment_ms), 1, INT64_MAX, "604800000",
         "log.roll.ms", NULL, NULL, NULL},
        {"unclean.leader.election.enable", SETTING_BOOL, STORE_NOT, 0, 0, 0, "false",
         "unclean.leader.election.enable", bools, NULL, NULL},
};

static_assert(ARRAY_SIZE(topic_settings) <= TOPIC_SETTINGS_MAX, "raise TOPIC_SETTINGS_MAX");

/* Brokers also have each topic setting with a broker_key. */
static const struct setting broker_settings[] = {
        {"follower.replication.throttled.rate", SETTING_INT64, STORE_INT64, DYNAMIC(follower_throttle), 0,
         INT64_MAX, FOREVER, NULL, NULL, NULL, NULL},
        {"leader.replication.throttled.rate", SETTING_INT64, STORE_INT64, DYNAMIC(leader_throttle), 0,
         INT64_MAX, FOREVER, NULL, NULL, NULL, NULL},
        {"replica.alter.log.dirs.io.max.bytes.per.second", SETTING_INT64, STORE_NOT, 0, 0, INT64_MAX, FOREVER,
         NULL, NULL, NULL, NULL},
};

#define WHOLE(key, t, least, most)                                                                           \
        {                                                                                                    \
                .name = (key), .type = (t), .min = (least), .max = (most)                                    \
        }
#define NUMBER(key)                                                                                          \
        {                                                                                                    \
                .name = (key), .type = SETTING_DOUBLE, .valid = is_number, .form = "a number"                \
        }
#define TEXT(key, t)                                                                                         \
        {                                                                                                    \
                .name = (key), .type = (t), .store = STORE_TEXT, .valid = is_anything                        \
        }

/* The keys that kafka_keys.c ignores and Kafka 3.9 can change dynamically. Kafka brokers of a mixed cluster
 * read the same znodes, so the values must have Kafka's types. None is a secret. */
static const struct setting ignored_settings[] = {
        WHOLE("background.threads", SETTING_INT32, 1, INT32_MAX),
        NUMBER("log.cleaner.io.buffer.load.factor"),
        WHOLE("log.cleaner.io.buffer.size", SETTING_INT32, 0, INT32_MAX),
        WHOLE("log.cleaner.threads", SETTING_INT32, 0, INT32_MAX),
        TEXT("metric.reporters", SETTING_LIST),
        WHOLE("num.io.threads", SETTING_INT32, 1, INT32_MAX),
        WHOLE("num.network.threads", SETTING_INT32, 1, INT32_MAX), /* only of a listener */
        WHOLE("num.replica.fetchers", SETTING_INT32, 1, INT32_MAX),
        WHOLE("remote.fetch.max.wait.ms", SETTING_INT32, 1, INT32_MAX),
        WHOLE("remote.log.index.file.cache.total.size.bytes", SETTING_INT64, 1, INT64_MAX),
        WHOLE("remote.log.manager.copy.max.bytes.per.second", SETTING_INT64, 1, INT64_MAX),
        WHOLE("remote.log.manager.fetch.max.bytes.per.second", SETTING_INT64, 1, INT64_MAX),
        TEXT("sasl.kerberos.kinit.cmd", SETTING_STRING),
        WHOLE("sasl.kerberos.min.time.before.relogin", SETTING_INT64, INT64_MIN, INT64_MAX),
        TEXT("sasl.kerberos.principal.to.local.rules", SETTING_LIST),
        TEXT("sasl.kerberos.service.name", SETTING_STRING),
        NUMBER("sasl.kerberos.ticket.renew.jitter"),
        NUMBER("sasl.kerberos.ticket.renew.window.factor"),
        WHOLE("sasl.login.refresh.buffer.seconds", SETTING_INT16, INT16_MIN, INT16_MAX),
        WHOLE("sasl.login.refresh.min.period.seconds", SETTING_INT16, INT16_MIN, INT16_MAX),
        NUMBER("sasl.login.refresh.window.factor"),
        NUMBER("sasl.login.refresh.window.jitter"),
        TEXT("ssl.keymanager.algorithm", SETTING_STRING),
        TEXT("ssl.protocol", SETTING_STRING),
        TEXT("ssl.secure.random.implementation", SETTING_STRING),
        TEXT("ssl.trustmanager.algorithm", SETTING_STRING),
        {.name = "transaction.partition.verification.enable", .type = SETTING_BOOL, .choices = bools},
};

const struct setting *settings_find_ignored(const char *name, const char **ret_reason)
{
        if (strcmp(name, "num.replica.fetchers") == 0)
                *ret_reason = "Stepdown reads it only from the configuration file, at the start";
        else if (kafka_dialect.classify(name, "", ret_reason) != CONFIG_KEY_IGNORED)
                return NULL;
        for (const struct setting *s = ignored_settings; s < ignored_settings + ARRAY_SIZE(ignored_settings);
             s++) {
                char of_listener[80];

                (void)snprintf(of_listener, sizeof(of_listener), "listener.name.*.%s", s->name);
                if (strcmp(s->name, name) == 0 || fnmatch(of_listener, name, 0) == 0)
                        return s;
        }
        return NULL;
}

size_t settings_count(enum settings_scope scope)
{
        size_t n = scope == SETTINGS_BROKER ? ARRAY_SIZE(broker_settings) : 0;

        for (size_t i = 0; i < ARRAY_SIZE(topic_settings); i++)
                n += scope == SETTINGS_TOPIC || topic_settings[i].broker_key;
        return n;
}

const struct setting *settings_at(enum settings_scope scope, size_t i)
{
        const struct setting *s = topic_settings;

        if (scope == SETTINGS_TOPIC)
                return &topic_settings[i];
        if (i < ARRAY_SIZE(broker_settings))
                return &broker_settings[i];
        for (i -= ARRAY_SIZE(broker_settings); !s->broker_key || i > 0; s++)
                i -= s->broker_key != NULL;
        return s;
}

const char *settings_name(enum settings_scope scope, const struct setting *s)
{
        return scope == SETTINGS_BROKER && s->broker_key ? s->broker_key : s->name;
}

const struct setting *settings_find(enum settings_scope scope, const char *name)
{
        for (size_t i = 0, n = settings_count(scope); i < n; i++)
                if (strcmp(settings_name(scope, settings_at(scope, i)), name) == 0)
                        return settings_at(scope, i);
        return NULL;
}

bool settings_decides_retention(const struct setting *s)
{
        return s && (s->store == STORE_CLEANUP || (s->store != STORE_NOT && strstr(s->name, "retention.")) ||
                     strstr(s->name, "min.compaction.lag"));
}

enum setting_source settings_default(const struct setting *s, const struct broker_config *c,
                                     const struct broker_dynamic *dynamic, char *out, size_t size)
{
        const struct config_row *row = s->broker_key ? broker_config_row(s->broker_key) : NULL;

        if (dynamic && s->broker_key && dynamic->sources[s - topic_settings]) {
                (void)snprintf(out, size, "%s", dynamic->values[s - topic_settings]);
                return (enum setting_source)dynamic->sources[s - topic_settings];
        }
        if (row) {
                (void)config_row_text(row, c, out, size);
                return broker_config_is_given(c, row) ? SOURCE_FILE : SOURCE_DEFAULT;
        }
        (void)snprintf(out, size, "%s", s->default_text);
        return SOURCE_DEFAULT;
}

/* --- values --- */

struct value {
        int64_t number; /* or the index among the choices */
        char text[SETTING_VALUE_SIZE];
};

static int wrong(const char *name, const char *value, const char *form, char error[256])
{
        (void)snprintf(error, 256, "%.60s: '%.60s' is not valid; it must be %.100s", name, value, form);
        return -EINVAL;
}

static int read_choice(const struct setting *s, const char *name, struct value *v, char error[256])
{
        char form[120] = "one of";

        for (size_t i = 0; s->choices[i]; i++) {
                size_t n = strlen(form);

                if ((s->type == SETTING_BOOL ? strcasecmp : strcmp)(s->choices[i], v->text) == 0) {
                        v->number = (int64_t)i;
                        (void)snprintf(v->text, sizeof(v->text), "%s", s->choices[i]);
                        return 0;
                }
                (void)snprintf(form + n, sizeof(form) - n, "%s %s", i > 0 ? "," : "", s->choices[i]);
        }
        return wrong(name, v->text, form, error);
}

static int read_value(const struct setting *s, const char *name, const char *value, struct value *v,
                      char error[256])
{
        *v = (struct value){0};
        if (s->store == STORE_TEXT) /* of any length */
                return s->valid(value) ? 0 : wrong(name, value, s->form, error);
        if (properties_trim(value, v->text, sizeof(v->text)) < 0)
                return wrong(name, value, "shorter", error);
        if (s->choices)
                return read_choice(s, name, v, error);
        if (s->valid && !s->valid(v->text))
                return wrong(name, value, s->form, error);
        if (s->store == STORE_CLEANUP) {
                v->number = cleanup_of(v->text);
                for (char *blank; (blank = strchr(v->text, ' '));)
                        memmove(blank, blank + 1, strlen(blank));
        }
        if (s->valid)
                return 0;
        if (properties_int64(value, s->min, s->max, &v->number) == 0) {
                (void)snprintf(v->text, sizeof(v->text), "%" PRId64, v->number);
                return 0;
        }
        (void)snprintf(error, 256, "%.60s: '%.60s' is not a whole number from %" PRId64 " to %" PRId64, name,
                       value, s->min, s->max);
        return -EINVAL;
}

bool settings_canonical(enum settings_scope scope, const char *name, const char *value,
                        char out[SETTING_VALUE_SIZE])
{
        const struct setting *s = settings_find(scope, name);
        char error[256];
        struct value v;

        if (!s || s->store == STORE_TEXT || read_value(s, name, value, &v, error) < 0)
                return false;
        memcpy(out, v.text, sizeof(v.text));
        return true;
}

static int unknown(enum settings_scope scope, const char *name, char error[256])
{
        size_t best = SIZE_MAX;
        const char *near = NULL;

        for (size_t i = 0, n = settings_count(scope); i < n; i++)
                config_nearer(name, settings_name(scope, settings_at(scope, i)), &best, &near);
        (void)snprintf(error, 256, "Unknown %s config name: %.80s%s%s%s",
                       scope == SETTINGS_TOPIC ? "topic" : "dynamic broker", name,
                       near ? "; did you mean " : "", near ? near : "", near ? "?" : "");
        return -EINVAL;
}

static int read_only(const char *name, char error[256])
{
        (void)snprintf(error, 256,
                       "%.80s cannot be changed while the broker runs: set it in the broker's configuration "
                       "file and restart it",
                       name);
        return -EINVAL;
}

static int read_setting(enum settings_scope scope, const char *name, const char *value,
                        const struct setting **ret, struct value *v, char error[256])
{
        const char *why = "";

        *ret = settings_find(scope, name);
        if (!*ret && scope == SETTINGS_BROKER)
                *ret = settings_find_ignored(name, &why);
        if (*ret)
                return value ? read_value(*ret, name, value, v, error) : 0;
        if (scope == SETTINGS_BROKER && broker_config_row(name))
                return read_only(name, error);
        if (scope == SETTINGS_TOPIC || kafka_dialect.classify(name, "", &why) == CONFIG_KEY_UNKNOWN)
                return unknown(scope, name, error);
        (void)snprintf(error, 256, "%.80s has no effect on this broker: %s", name, why);
        return -EINVAL;
}

int settings_check(enum settings_scope scope, const char *name, const char *value, char error[256])
{
        const struct setting *s;
        struct value v;

        return read_setting(scope, name, value, &s, &v, error);
}

static void store(const struct setting *s, const char *value, const struct value *v, void *target)
{
        void *at = (char *)target + s->offset;

        if (s->store == STORE_INT32 || s->store == STORE_CHOICE || s->store == STORE_CLEANUP)
                *(int32_t *)at = (int32_t)v->number;
        else if (s->store == STORE_INT64) /* every negative limit means none */
                *(int64_t *)at = MAX(v->number, INT64_C(-1));
        else if (s->store == STORE_DOUBLE)
                *(double *)at = strtod(v->text, NULL);
        else if (s->store == STORE_TEXT)
                *(const char **)at = value;
}

int topic_config_set(struct topic_config *c, const char *name, const char *value, char error[256])
{
        const struct setting *s;
        struct value v = {0};

        if (read_setting(SETTINGS_TOPIC, name, value, &s, &v, error) < 0)
                return -EINVAL;
        store(s, value, &v, c);
        return 0;
}

int broker_dynamic_set(struct broker_dynamic *c, enum setting_source source, const char *name,
                       const char *value, char error[256])
{
        const struct setting *s;
        struct value v = {0};

        if (read_setting(SETTINGS_BROKER, name, value, &s, &v, error) < 0) {
                c->retention_unknown |= settings_decides_retention(s);
                return -EINVAL;
        }
        if (s->broker_key) {
                (void)strncpy(c->values[s - topic_settings], v.text, SETTING_VALUE_SIZE);
                c->sources[s - topic_settings] = (int8_t)source;
        } else if (s->store == STORE_INT64) { /* the throttle rates */
                store(s, value, &v, c);
        }
        return 0;
}

void topic_config_defaults(const struct broker_config *c, const struct broker_dynamic *dynamic,
                           struct topic_config *ret)
{
        *ret = (struct topic_config){0};
        log_config_default(&ret->log);
        ret->log.producer_id_expiration_ms = c->producer_id_expiration_ms;
        for (const struct setting *s = topic_settings; s < topic_settings + ARRAY_SIZE(topic_settings); s++) {
                char text[SETTING_VALUE_SIZE], error[256];
                struct value v;

                (void)settings_default(s, c, dynamic, text, sizeof(text));
                if (s->broker_key && read_value(s, s->name, text, &v, error) == 0)
                        store(s, NULL, &v, ret);
        }
}
