#include "config/remembered_core.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/properties.h"

#define TEXT_SIZE  256
#define AUTHORIZER "authorizer.class.name"
#define RETENTION  "log.retention.ms"

/* Of a retention or a number of copies, a higher value keeps more, and a negative one keeps all. */
static const char *const keys[] = {
        AUTHORIZER,
        "default.replication.factor",
        "delete.topic.enable",
        "log.cleaner.delete.retention.ms",
        "log.cleaner.max.compaction.lag.ms",
        "log.cleaner.min.compaction.lag.ms",
        "log.cleanup.policy",
        "log.flush.interval.messages",
        "log.flush.interval.ms",
        "log.retention.bytes",
        RETENTION,
        "min.insync.replicas",
        "offsets.retention.minutes",
        "offsets.topic.replication.factor",
        "transaction.state.log.min.isr",
        "transaction.state.log.replication.factor",
};

/* Apache Kafka reports these in their own unit. */
static const struct {
        const char *name;
        int64_t factor;
} synonyms[] = {{"log.retention.minutes", 60000}, {"log.retention.hours", 3600000}};

const char *remembered_key(size_t i)
{
        return i < ARRAY_SIZE(keys) ? keys[i] : NULL;
}

static const char *find_key(struct wire_str name)
{
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (wire_str_equal(name, keys[i]))
                        return keys[i];
        return NULL;
}

static bool keeps_more(const char *value, const char *other)
{
        int64_t a, b;

        if (properties_int64(value, INT64_MIN, INT64_MAX, &a) < 0 ||
            properties_int64(other, INT64_MIN, INT64_MAX, &b) < 0)
                return false;
        return b >= 0 && (a < 0 || a > b);
}

/* A file with two keys for the retention has lost the one that counted. The other is no new decision. */
static bool has_uncovered_synonym(const struct broker_config *file, const struct znode_config *stored)
{
        const char *before =
                file->retention_synonym ? znode_config_get(stored, file->retention_synonym) : NULL;
        const char *kept = znode_config_get(stored, RETENTION);
        char synonym[TEXT_SIZE], own[TEXT_SIZE];

        if (!before || !kept)
                return false;
        (void)config_row_text(broker_config_row(file->retention_synonym), file, synonym, sizeof(synonym));
        (void)config_row_text(broker_config_row(RETENTION), file, own, sizeof(own));
        return strcmp(before, synonym) == 0 && keeps_more(kept, own);
}

static bool is_explicit(const struct broker_config *file, const struct znode_config *stored, const char *key)
{
        return broker_config_is_given(file, broker_config_row(key)) &&
               (strcmp(key, RETENTION) != 0 || !has_uncovered_synonym(file, stored));
}

const char *remembered_value(const struct broker_config *file, const struct znode_config *stored,
                             const char *key)
{
        /* A later release may remember more keys than this one can apply. */
        if (!find_key(wire_str(key)) || strcmp(key, AUTHORIZER) == 0 || is_explicit(file, stored, key))
                return NULL;
        return znode_config_get(stored, key);
}

bool remembered_lacks_authorizer(const struct broker_config *file, const struct znode_config *stored)
{
        return znode_config_get(stored, AUTHORIZER) && !is_explicit(file, stored, AUTHORIZER);
}

int64_t remembered_number(const struct broker_config *file, const struct znode_config *stored,
                          const char *key)
{
        const struct config_row *row = broker_config_row(key);
        const char *kept = remembered_value(file, stored, key);
        char text[TEXT_SIZE];
        int64_t value = 0;

        assert(row && row->min < row->max);
        if (kept && properties_int64(kept, row->min, row->max, &value) == 0)
                return value;
        (void)config_row_text(row, file, text, sizeof(text));
        return properties_int64(text, INT64_MIN, INT64_MAX, &value) == 0 ? value : row->max;
}

static int put(struct znode_config *z, const char *key, const char *value)
{
        cleanup_with(freep) char *new_key = strdup(key), *new_value = strdup(value);
        struct znode_config_entry *entries = reallocarray(z->entries, z->n + 1, sizeof(*entries));
        size_t at = 0;

        if (entries)
                z->entries = entries;
        if (!entries || !new_key || !new_value)
                return -ENOMEM;
        while (at < z->n && strcmp(entries[at].key, key) != 0)
                at++;
        if (at == z->n)
                entries[z->n++] = (struct znode_config_entry){.key = TAKE_PTR(new_key)};
        free(entries[at].value);
        entries[at].value = TAKE_PTR(new_value);
        return 0;
}

/* One broker that allows everything says nothing about the others, which may still enforce ACLs. */
static bool waives_authorizer(const char *key, const char *value)
{
        return strcmp(key, AUTHORIZER) == 0 && value[0] == '\0';
}

int remembered_take_file(struct znode_config *stored, const struct broker_config *file, bool replaces)
{
        int n_changed = 0;

        /* The synonyms come last, because their old values tell whether the retention is explicit. */
        for (size_t i = 0; i < ARRAY_SIZE(keys) + ARRAY_SIZE(synonyms); i++) {
                const char *key = i < ARRAY_SIZE(keys) ? keys[i] : synonyms[i - ARRAY_SIZE(keys)].name;
                const struct config_row *row = broker_config_row(key);
                const char *old = znode_config_get(stored, key);
                char text[TEXT_SIZE];

                assert(row);
                (void)config_row_text(row, file, text, sizeof(text));
                if (!is_explicit(file, stored, key) || waives_authorizer(key, text) ||
                    (old && (!replaces || strcmp(old, text) == 0)))
                        continue;
                if (put(stored, key, text) < 0)
                        return -ENOMEM;
                n_changed++;
        }
        return n_changed;
}

/* The synonyms come in the order of their precedence. False: the broker's file lacks the key. */
static bool read_file_value(const struct describe_configs_response_config *c, char out[TEXT_SIZE])
{
        for (int32_t i = 0; i < c->synonyms.n; i++) {
                const struct describe_configs_response_synonym *s = &c->synonyms.items[i];
                int64_t value;

                if (s->source != SOURCE_FILE || s->value.len < 0 || s->value.len >= TEXT_SIZE ||
                    !znode_text_valid(s->value.data, (size_t)s->value.len))
                        continue;
                (void)snprintf(out, TEXT_SIZE, "%.*s", (int)s->value.len, s->value.data);
                for (size_t k = 0; k < ARRAY_SIZE(synonyms); k++)
                        if (wire_str_equal(s->name, synonyms[k].name) &&
                            properties_int64(out, INT32_MIN, INT32_MAX, &value) == 0)
                                (void)snprintf(out, TEXT_SIZE, "%" PRId64,
                                               value < 0 ? -1 : value * synonyms[k].factor);
                return true;
        }
        return false;
}

int remembered_take_peer(struct znode_config *stored, const struct describe_configs_response_result *peer)
{
        for (int32_t i = 0; i < peer->configs.n; i++) {
                const char *key = find_key(peer->configs.items[i].name);
                const char *old = key ? znode_config_get(stored, key) : NULL;
                char text[TEXT_SIZE];

                if (key && read_file_value(&peer->configs.items[i], text) && !waives_authorizer(key, text) &&
                    (!old || keeps_more(text, old)) && put(stored, key, text) < 0)
                        return -ENOMEM;
        }
        return 0;
}
