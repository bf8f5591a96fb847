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
#define ENTRY_SIZE (TEXT_SIZE + 64)
#define BY_DEFAULT "default" /* in place of the value of a broker that applies no stored one */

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

/* They stand in for RETENTION, in this order. */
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

/* Each cleanup policy deletes records that the other keeps, so none may replace a broker's own. */
static bool is_ranked(const char *key)
{
        return strcmp(key, "log.cleanup.policy") != 0;
}

/* A higher result keeps more records, or more copies of them. Without a rank, it only tells values apart. */
static int64_t safety_of(const char *key, const char *value)
{
        int64_t number;
        bool flag;

        if (!is_ranked(key))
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

static const char *entry_of(const char *owner, const char *name, char out[ENTRY_SIZE])
{
        (void)snprintf(out, ENTRY_SIZE, "%s/%s", owner, name);
        return out;
}

static const char *text_of(const struct broker_config *file, const char *key, char out[TEXT_SIZE])
{
        (void)config_row_text(broker_config_row(key), file, out, TEXT_SIZE);
        return out;
}

static const char *or_default(const char *key, const char *value)
{
        return value ?: broker_config_row(key)->default_text;
}

/* A value that another key has overridden in some file is no decision. It comes to count only because this
 * file has lost that key, so it must shorten nothing. */
static bool has_uncovered_synonym(const struct broker_config *file, const struct znode_config *stored)
{
        const char *synonym = file->retention_synonym;
        char entry[ENTRY_SIZE], text[TEXT_SIZE];

        return synonym && znode_config_get(stored, entry_of(synonym, text_of(file, synonym, text), entry)) &&
               keeps_more(RETENTION, or_default(RETENTION, znode_config_get(stored, RETENTION)),
                          text_of(file, RETENTION, text));
}

static bool is_explicit(const struct broker_config *file, const struct znode_config *stored, const char *key)
{
        return broker_config_is_given(file, broker_config_row(key)) &&
               (strcmp(key, RETENTION) != 0 || !has_uncovered_synonym(file, stored));
}

/* What @broker applies, by its entry. NULL: the default. */
static const char *value_at(const struct znode_config *stored, const char *broker, const char *key)
{
        char entry[ENTRY_SIZE];
        const char *own = znode_config_get(stored, entry_of(broker, key, entry));

        if (!own)
                return znode_config_get(stored, key);
        return strcmp(own, BY_DEFAULT) == 0 ? NULL : own;
}

const char *remembered_value(const struct broker_config *file, const struct znode_config *stored,
                             const char *key)
{
        char broker[TEXT_SIZE];
        const char *value;

        /* A later release may remember more keys than this one can apply. */
        if (!find_key(wire_str(key)) || strcmp(key, AUTHORIZER) == 0 || is_explicit(file, stored, key))
                return NULL;
        value = is_ranked(key) ? znode_config_get(stored, key)
                               : value_at(stored, text_of(file, "broker.id", broker), key);
        /* The default, too, must replace an uncovered synonym. */
        return broker_config_is_given(file, broker_config_row(key)) ? or_default(key, value) : value;
}

bool remembered_lacks_authorizer(const struct broker_config *file, const struct znode_config *stored)
{
        return znode_config_get(stored, AUTHORIZER) && !is_explicit(file, stored, AUTHORIZER);
}

bool remembered_joins_open_cluster(const struct broker_config *file, const struct znode_config *stored)
{
        char broker[TEXT_SIZE];

        return file->authorizer[0] && stored->n > 0 && !znode_config_get(stored, AUTHORIZER) &&
               !znode_config_get(stored, text_of(file, "broker.id", broker));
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
        return properties_int64(text_of(file, key, text), INT64_MIN, INT64_MAX, &value) == 0 ? value
                                                                                             : row->max;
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

/* The brokers that lack the key count with the present value, so that no other broker's file can take
 * anything from them. NULL: the default. */
static const char *choose_value(const struct znode_config *stored, const char *key)
{
        const char *best = NULL;
        bool is_first = true;

        for (const struct znode_config_entry *e = stored->entries; e < stored->entries + stored->n; e++) {
                const char *value;
                int64_t own, other;

                if (!names_broker(e))
                        continue;
                value = value_at(stored, e->key, key);
                own = safety_of(key, or_default(key, value));
                other = safety_of(key, or_default(key, best));
                if (!is_first && !is_ranked(key) && own != other)
                        return znode_config_get(stored, key);
                /* A default also adapts to small clusters, so it wins against the same number. */
                if (is_first || own > other || (own == other && !value))
                        best = value;
                is_first = false;
        }
        return best;
}

/* What a broker's file says. NULL: it lacks that key. */
struct statement {
        char broker[TEXT_SIZE];
        const char *values[ARRAY_SIZE(keys)];
        const char *overridden[ARRAY_SIZE(synonyms)]; /* only those that another key overrides */
        char texts[ARRAY_SIZE(keys) + ARRAY_SIZE(synonyms)][TEXT_SIZE];
};

/* These return whether @stored has changed, or a negative number for want of memory. */
static int take_value(struct znode_config *stored, const char *broker, const char *key, const char *value)
{
        char entry[ENTRY_SIZE];
        int changed = 0;

        if (strcmp(key, AUTHORIZER) == 0) {
                /* One broker that allows everything says nothing about the others. */
                bool is_first =
                        value && value[0] && strcmp(value, BY_DEFAULT) != 0 && !znode_config_get(stored, key);

                return is_first ? update(stored, key, value) : 0;
        }
        if (value || is_ranked(key))
                changed = update(stored, entry_of(broker, key, entry), value);
        return changed | update(stored, key, choose_value(stored, key));
}

static int take_statement(struct znode_config *stored, const struct statement *s)
{
        int changed = update(stored, s->broker, "");
        char entry[ENTRY_SIZE];

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                changed |= take_value(stored, s->broker, keys[i], s->values[i]);
        for (size_t i = 0; i < ARRAY_SIZE(synonyms); i++)
                if (s->overridden[i])
                        changed |= update(stored, entry_of(synonyms[i].name, s->overridden[i], entry), "");
        return changed < 0 ? -ENOMEM : changed;
}

int remembered_take_past(struct znode_config *stored, const struct broker_config *file)
{
        char broker[TEXT_SIZE];
        int changed = update(stored, text_of(file, "broker.id", broker), "");

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (is_ranked(keys[i]) && !is_explicit(file, stored, keys[i]))
                        changed |= take_value(stored, broker, keys[i], BY_DEFAULT);
        return changed < 0 ? -ENOMEM : 0;
}

int remembered_take_file(struct znode_config *stored, const struct broker_config *file)
{
        struct statement s = {0};

        (void)text_of(file, "broker.id", s.broker);
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (is_explicit(file, stored, keys[i]))
                        s.values[i] = text_of(file, keys[i], s.texts[i]);
        for (size_t i = 0; i < ARRAY_SIZE(synonyms); i++)
                if (broker_config_is_given(file, broker_config_row(synonyms[i].name)) &&
                    strcmp(file->retention_synonym ?: "", synonyms[i].name) != 0)
                        s.overridden[i] = text_of(file, synonyms[i].name, s.texts[ARRAY_SIZE(keys) + i]);
        return take_statement(stored, &s);
}

/* NULL: the broker reports no value of @key from @source. */
static const char *value_of(const struct describe_configs_response_result *peer, const char *key,
                            enum setting_source source, char out[TEXT_SIZE])
{
        for (int32_t i = 0; i < peer->configs.n; i++)
                for (int32_t k = 0; k < peer->configs.items[i].synonyms.n; k++) {
                        const struct describe_configs_response_synonym *s =
                                &peer->configs.items[i].synonyms.items[k];

                        if (s->source == (int8_t)source && wire_str_equal(s->name, key) &&
                            s->value.len >= 0 && s->value.len < TEXT_SIZE &&
                            znode_text_valid(s->value.data, (size_t)s->value.len)) {
                                wire_str_copy(out, TEXT_SIZE, s->value);
                                return out;
                        }
                }
        return NULL;
}

/* Stepdown reports the retention that applies as RETENTION, so a synonym that agrees with it has decided. */
static void read_retention(const struct describe_configs_response_result *peer, size_t at,
                           struct statement *s)
{
        for (size_t i = 0; i < ARRAY_SIZE(synonyms); i++) {
                char *room = s->texts[ARRAY_SIZE(keys) + i];
                const char *text = value_of(peer, synonyms[i].name, SOURCE_FILE, room);
                char in_ms[24];
                int64_t number;

                /* Release 0.8 cannot tell the 168 hours of Kafka's sample file from the default. */
                if (!text && s->values[at])
                        text = value_of(peer, synonyms[i].name, SOURCE_DEFAULT, room);
                if (!text || properties_int64(text, INT32_MIN, INT32_MAX, &number) < 0)
                        continue;
                (void)snprintf(in_ms, sizeof(in_ms), "%" PRId64,
                               number < 0 ? -1 : number * synonyms[i].factor);
                if (!s->values[at])
                        s->values[at] = memcpy(s->texts[at], in_ms, sizeof(in_ms));
                else if (keeps_more(RETENTION, s->values[at], in_ms))
                        s->overridden[i] = text;
        }
}

int remembered_take_peer(struct znode_config *stored, const struct describe_configs_response_result *peer)
{
        struct statement s = {0};

        wire_str_copy(s.broker, sizeof(s.broker), peer->resource_name);
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
                s.values[i] = value_of(peer, keys[i], SOURCE_FILE, s.texts[i]);
                if (strcmp(keys[i], RETENTION) == 0)
                        read_retention(peer, i, &s);
                s.values[i] = s.values[i] ?: BY_DEFAULT;
        }
        return MIN(take_statement(stored, &s), 0);
}
