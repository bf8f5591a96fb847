#include "config/remembered_core.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/properties.h"
#include "wire/str_copy.h"

#define TEXT_SIZE  256
#define AUTHORIZER "authorizer.class.name"
#define RETENTION  "log.retention.ms"
#define POLICY     "log.cleanup.policy"
#define ENTRY_SIZE 96

static const char *const keys[] = {
        AUTHORIZER,
        "default.replication.factor",
        "delete.topic.enable",
        "log.cleaner.delete.retention.ms",
        "log.cleaner.max.compaction.lag.ms",
        "log.cleaner.min.compaction.lag.ms",
        POLICY,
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

/* A higher result keeps more records, or more copies of them. */
static int64_t safety_of(const char *key, const char *value)
{
        int64_t number;
        bool flag;

        if (strcmp(key, POLICY) == 0)
                return !strstr(value, "compact") + 2 * !strstr(value, "delete");
        if (properties_int64(value, INT64_MIN, INT64_MAX, &number) < 0)
                return properties_bool(value, &flag) == 0 && !flag;
        if (strstr(key, ".flush."))
                return -MAX(number, INT64_C(0));
        return number < 0 ? INT64_MAX : number;
}

static bool keeps_more(const char *key, const char *value, const char *other)
{
        return safety_of(key, value) > safety_of(key, other);
}

static const char *entry_of(const char *broker, const char *key, char out[ENTRY_SIZE])
{
        (void)snprintf(out, ENTRY_SIZE, "%.11s/%s", broker, key);
        return out;
}

static const char *own_entry(const struct broker_config *file, const char *key, char out[ENTRY_SIZE])
{
        char broker[12];

        (void)snprintf(broker, sizeof(broker), "%d", file->broker_id);
        return entry_of(broker, key, out);
}

/* A file with two keys for the retention has lost the one that counted. The other is no new decision. */
static bool has_uncovered_synonym(const struct broker_config *file, const struct znode_config *stored)
{
        char entry[ENTRY_SIZE];
        const char *before =
                file->retention_synonym
                        ? znode_config_get(stored, own_entry(file, file->retention_synonym, entry))
                        : NULL;
        const char *kept = znode_config_get(stored, RETENTION);
        char synonym[TEXT_SIZE], own[TEXT_SIZE];

        if (!before || !kept)
                return false;
        (void)config_row_text(broker_config_row(file->retention_synonym), file, synonym, sizeof(synonym));
        (void)config_row_text(broker_config_row(RETENTION), file, own, sizeof(own));
        return strcmp(before, synonym) == 0 && keeps_more(RETENTION, kept, own);
}

static bool is_explicit(const struct broker_config *file, const struct znode_config *stored, const char *key)
{
        return broker_config_is_given(file, broker_config_row(key)) &&
               (strcmp(key, RETENTION) != 0 || !has_uncovered_synonym(file, stored));
}

const char *remembered_value(const struct broker_config *file, const struct znode_config *stored,
                             const char *key)
{
        char broker[12], entry[ENTRY_SIZE];

        /* A later release may remember more keys than this one can apply. */
        if (!find_key(wire_str(key)) || strcmp(key, AUTHORIZER) == 0 || is_explicit(file, stored, key))
                return NULL;
        (void)snprintf(broker, sizeof(broker), "%d", file->broker_id);
        /* Each policy deletes records that the other keeps, so only a new broker takes another's. */
        if (strcmp(key, POLICY) == 0 && znode_config_get(stored, broker))
                key = own_entry(file, POLICY, entry);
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

static void drop(struct znode_config *z, const char *key)
{
        for (struct znode_config_entry *e = z->entries; e < z->entries + z->n; e++)
                if (strcmp(e->key, key) == 0) {
                        free(e->key);
                        free(e->value);
                        *e = z->entries[--z->n];
                        return;
                }
}

/* Returns whether that has changed @z, or -ENOMEM. */
static int update(struct znode_config *z, const char *key, const char *value)
{
        const char *old = znode_config_get(z, key);

        if (value ? old && strcmp(old, value) == 0 : !old)
                return 0;
        if (!value)
                drop(z, key);
        return value && put(z, key, value) < 0 ? -ENOMEM : 1;
}

static bool names_broker(const struct znode_config_entry *e)
{
        return e->key[strspn(e->key, "0123456789")] == '\0';
}

/* One broker's file must not take anything from the brokers that lack the key. NULL: the default applies. */
static const char *choose_value(const struct znode_config *stored, const char *key)
{
        const char *best = NULL;
        bool some_use_default = false, differ = false;
        char entry[ENTRY_SIZE];

        for (const struct znode_config_entry *e = stored->entries; e < stored->entries + stored->n; e++) {
                const char *value =
                        names_broker(e) ? znode_config_get(stored, entry_of(e->key, key, entry)) : NULL;

                some_use_default |= names_broker(e) && !value;
                differ |= value && best && safety_of(key, value) != safety_of(key, best);
                if (value && (!best || keeps_more(key, value, best)))
                        best = value;
        }
        /* No policy keeps most, so the cluster's changes only when all brokers agree. */
        if (strcmp(key, POLICY) == 0 && (differ || some_use_default))
                return znode_config_get(stored, key);
        return best && some_use_default && !keeps_more(key, best, broker_config_row(key)->default_text)
                       ? NULL
                       : best;
}

/* Brokers that lack the key adopt a value that keeps more, and users then rely on it. So it becomes the last
 * value of each, and the broker that has brought it cannot take it away. */
static int settle_value(struct znode_config *stored, const char *key)
{
        const char *chosen = choose_value(stored, key), *old = znode_config_get(stored, key);
        bool rises = chosen && strcmp(key, POLICY) != 0 && (!old || keeps_more(key, chosen, old));
        int changed = update(stored, key, chosen);
        char entry[ENTRY_SIZE];

        for (size_t i = 0; rises && changed >= 0 && i < stored->n; i++)
                if (names_broker(&stored->entries[i]))
                        changed |= update(stored, entry_of(stored->entries[i].key, key, entry),
                                          znode_config_get(stored, key));
        return changed;
}

/* @given: the file's value of each key, or NULL. @remembers: the broker applies stored values. Returns
 * whether @stored has changed, or -ENOMEM. */
static int take_broker(struct znode_config *stored, const char *broker,
                       const char *const given[ARRAY_SIZE(keys)], bool remembers)
{
        const bool is_newcomer = !znode_config_get(stored, broker);
        int changed = update(stored, broker, "");

        for (size_t i = 0; changed >= 0 && i < ARRAY_SIZE(keys); i++) {
                /* Its entry is what it applies. An older one would let the other brokers pull it down to
                 * that. */
                bool adopts = remembers && !given[i] && (is_newcomer || strcmp(keys[i], POLICY) != 0);
                const char *value = adopts ? znode_config_get(stored, keys[i]) : given[i];
                char entry[ENTRY_SIZE];

                if (strcmp(keys[i], AUTHORIZER) == 0) {
                        /* One broker that allows everything says nothing about the others. */
                        if (value && value[0] && !znode_config_get(stored, AUTHORIZER))
                                changed |= update(stored, AUTHORIZER, value);
                        continue;
                }
                if (value || adopts)
                        changed |= update(stored, entry_of(broker, keys[i], entry), value);
                if (changed >= 0)
                        changed |= settle_value(stored, keys[i]);
        }
        return changed < 0 ? -ENOMEM : changed;
}

int remembered_take_file(struct znode_config *stored, const struct broker_config *file)
{
        char broker[12], texts[ARRAY_SIZE(keys)][TEXT_SIZE];
        const char *given[ARRAY_SIZE(keys)];
        const char *decisive = has_uncovered_synonym(file, stored) ? NULL : file->retention_synonym;
        int changed;

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
                (void)config_row_text(broker_config_row(keys[i]), file, texts[i], TEXT_SIZE);
                given[i] = is_explicit(file, stored, keys[i]) ? texts[i] : NULL;
        }
        (void)snprintf(broker, sizeof(broker), "%d", file->broker_id);
        changed = take_broker(stored, broker, given, true);
        for (size_t i = 0; changed >= 0 && i < ARRAY_SIZE(synonyms); i++) {
                const struct config_row *row = broker_config_row(synonyms[i].name);
                bool is_covered = broker_config_is_given(file, row) && strcmp(decisive ?: "", row->key) != 0;
                char entry[ENTRY_SIZE];

                (void)config_row_text(row, file, texts[0], TEXT_SIZE);
                changed |= update(stored, own_entry(file, row->key, entry), is_covered ? texts[0] : NULL);
        }
        return changed < 0 ? -ENOMEM : changed;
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
        char broker[12], texts[ARRAY_SIZE(keys)][TEXT_SIZE];
        const char *given[ARRAY_SIZE(keys)] = {0};

        for (int32_t i = 0; i < peer->configs.n; i++)
                for (size_t k = 0; k < ARRAY_SIZE(keys); k++)
                        if (wire_str_equal(peer->configs.items[i].name, keys[k]) &&
                            read_file_value(&peer->configs.items[i], texts[k]))
                                given[k] = texts[k];
        wire_str_copy(broker, sizeof(broker), peer->resource_name);
        return MIN(take_broker(stored, broker, given, false), 0);
}
