/* Fills in the response; see the header. */
#include "server/config_describe.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/replication_core.h"
#include "config/remembered_core.h"
#include "mirror/effective_core.h"
#include "wire/describe_configs.h"
#include "wire/error.h"
#include "zk/znode.h"

#define TEXT_SIZE 1024

struct describe;

struct item {
        struct describe *d;
        const struct describe_configs_request_resource *in;
        struct describe_configs_response_result *out;
        char *name;
        /* What a topic says itself; of a broker: its own, and what holds for all of them. */
        struct znode_config own, all;
        int32_t min_isr; /* the default for a topic; 0: unknown */
};

struct describe {
        struct server *s;
        const struct describe_configs_request *req;
        struct arena *a;
        struct broker_dynamic dynamic;
        struct settings_view defaults;
        /* All settings of a topic that overrides none, by its default min.insync.replicas. */
        struct describe_configs_response_result plain[3];
};

static struct wire_str keep(struct item *it, const char *s)
{
        return wire_str(s ? arena_strndup(it->d->a, s, strlen(s)) : NULL);
}

static void item_fail(struct item *it, int16_t code, const char *sentence)
{
        it->out->error_code = code;
        it->out->error_message = keep(it, sentence);
        it->out->configs.n = 0;
}

/* --- filling in --- */

/* KIP-226: no names, or an empty list of them, asks for all. */
static bool is_asked_for(const struct item *it, const char *name)
{
        if (it->in->configuration_keys.n <= 0)
                return true;
        for (int32_t i = 0; i < it->in->configuration_keys.n; i++)
                if (wire_str_equal(it->in->configuration_keys.items[i], name))
                        return true;
        return false;
}

static int room_for(struct item *it, size_t n)
{
        it->out->configs.items = arena_alloc(it->d->a, n + 1, sizeof(*it->out->configs.items));
        return it->out->configs.items ? 0 : -ENOMEM;
}

/* What a setting would be were those above it not there, the one that holds first. */
struct layer {
        const char *name, *value;
        enum setting_source source;
};

static void put(struct item *it, const char *name, int8_t type, bool read_only, const char *help,
                const struct layer *layers, size_t n)
{
        struct describe_configs_response_config *c = &it->out->configs.items[it->out->configs.n++];

        *c = (struct describe_configs_response_config){
                .name = keep(it, name),
                .value = keep(it, layers[0].value),
                .read_only = read_only,
                .is_default = layers[0].source == SOURCE_DEFAULT,
                .config_source = (int8_t)layers[0].source,
                .config_type = type,
                .documentation = it->d->req->include_documentation && help ? wire_str(help) : WIRE_NULL_STR,
        };
        c->is_sensitive = config_key_is_secret(layers[0].name);
        if (c->is_sensitive)
                c->value = WIRE_NULL_STR;
        if (c->is_sensitive || !it->d->req->include_synonyms)
                return;
        c->synonyms.items = arena_alloc(it->d->a, n, sizeof(*c->synonyms.items));
        for (size_t i = 0; c->synonyms.items && i < n; i++)
                c->synonyms.items[c->synonyms.n++] =
                        (struct describe_configs_response_synonym){.name = keep(it, layers[i].name),
                                                                   .value = keep(it, layers[i].value),
                                                                   .source = (int8_t)layers[i].source};
}

/* A value that does not hold because it is none is not shown as if it did. */
static void add_layer(struct item *it, enum settings_scope scope, const struct znode_config *z,
                      const char *name, enum setting_source source, struct layer *layers, size_t *n)
{
        const char *value = znode_config_get(z, name);
        char error[256], canonical[SETTING_VALUE_SIZE];

        if (!value || settings_check(scope, name, value, error) < 0)
                return;
        if (settings_canonical(scope, name, value, canonical))
                value = keep(it, canonical).data;
        layers[(*n)++] = (struct layer){name, value, source};
}

static const char *default_text(struct item *it, const struct setting *s)
{
        char text[12];

        if (it->min_isr == 0 || strcmp(s->name, "min.insync.replicas") != 0)
                return s->default_text;
        (void)snprintf(text, sizeof(text), "%d", it->min_isr);
        return keep(it, text).data;
}

static void add_static_layers(struct item *it, const struct setting *s, struct layer *layers, size_t *n)
{
        const char *name = settings_name(SETTINGS_BROKER, s);
        const char *kept = remembered_value(it->d->s->config, &it->d->defaults.remembered.config, name);
        char text[TEXT_SIZE];

        if (kept || settings_default(s, it->d->s->config, NULL, text, sizeof(text)) == SOURCE_FILE)
                layers[(*n)++] = (struct layer){name, keep(it, kept ?: text).data, SOURCE_FILE};
        layers[(*n)++] = (struct layer){name, default_text(it, s), SOURCE_DEFAULT};
}

/* @plain: the result for the same topic without its own settings, or NULL. */
static int describe_settings(struct item *it, const struct describe_configs_response_result *plain)
{
        size_t count = settings_count(SETTINGS_TOPIC);

        if (room_for(it, count) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < count; i++) {
                const struct setting *s = settings_at(SETTINGS_TOPIC, i);
                const struct broker_dynamic *dynamic = &it->d->dynamic;
                struct layer layers[4];
                size_t n = 0;

                if (!is_asked_for(it, s->name))
                        continue;
                if (plain && !znode_config_get(&it->own, s->name)) {
                        it->out->configs.items[it->out->configs.n++] = plain->configs.items[i];
                        continue;
                }
                add_layer(it, SETTINGS_TOPIC, &it->own, s->name, SOURCE_TOPIC, layers, &n);
                if (dynamic->sources[i] && dynamic->sources[i] != SOURCE_FILE)
                        layers[n++] = (struct layer){s->broker_key, dynamic->values[i],
                                                     (enum setting_source)dynamic->sources[i]};
                add_static_layers(it, s, layers, &n);
                put(it, s->name, (int8_t)s->type, false, NULL, layers, n);
        }
        return 0;
}

/* Most settings are the same for all topics, so they are worked out once per request. A topic's default
 * minimum is that of its first partition. */
static int describe_topic(struct item *it)
{
        struct describe_configs_response_result *plain;
        struct metadata_leader first;

        if (metadata_cache_leader(it->d->s->metadata, it->in->resource_name, 0, &first))
                it->min_isr = replication_min_isr(REPLICATION_UNSET, first.n_replicas);
        if (it->in->configuration_keys.n > 0)
                return describe_settings(it, NULL);
        assert(it->min_isr < (int32_t)ARRAY_SIZE(it->d->plain));
        plain = &it->d->plain[it->min_isr];
        if (!plain->configs.items &&
            describe_settings(&(struct item){it->d, it->in, plain, .min_isr = it->min_isr}, NULL) < 0)
                return -ENOMEM;
        if (it->own.n > 0)
                return describe_settings(it, plain);
        it->out->configs = plain->configs;
        return 0;
}

static void describe_dynamic(struct item *it, bool only_all)
{
        for (size_t i = 0; i < settings_count(SETTINGS_BROKER); i++) {
                const struct setting *s = settings_at(SETTINGS_BROKER, i);
                const char *name = settings_name(SETTINGS_BROKER, s);
                const struct config_row *row = broker_config_row(name);
                struct layer layers[4];
                size_t n = 0;

                if (!is_asked_for(it, name))
                        continue;
                if (!only_all)
                        add_layer(it, SETTINGS_BROKER, &it->own, name, SOURCE_BROKER, layers, &n);
                add_layer(it, SETTINGS_BROKER, &it->all, name, SOURCE_ALL_BROKERS, layers, &n);
                if (!only_all)
                        add_static_layers(it, s, layers, &n);
                if (n > 0)
                        put(it, name, (int8_t)s->type, false, row ? row->help : NULL, layers, n);
        }
}

/* The broker does not keep the file's value of an ignored key, so only keys in ZooKeeper are listed. */
static void describe_ignored(struct item *it, const struct znode_config *z)
{
        for (size_t i = 0; i < z->n; i++) {
                const char *name = z->entries[i].key, *why;
                const struct setting *s = settings_find_ignored(name, &why);
                struct layer layers[2];
                size_t n = 0;

                if (!s || !is_asked_for(it, name) || (z == &it->all && znode_config_get(&it->own, name)))
                        continue;
                add_layer(it, SETTINGS_BROKER, &it->own, name, SOURCE_BROKER, layers, &n);
                add_layer(it, SETTINGS_BROKER, &it->all, name, SOURCE_ALL_BROKERS, layers, &n);
                if (n > 0)
                        put(it, name, (int8_t)s->type, false, NULL, layers, n);
        }
}

static bool is_described_as_ignored(const struct item *it, const char *name)
{
        const char *why;

        return (znode_config_get(&it->own, name) || znode_config_get(&it->all, name)) &&
               settings_find_ignored(name, &why);
}

static const int8_t row_types[] = {
        [CONFIG_STRING] = SETTING_STRING,     [CONFIG_INT32] = SETTING_INT32,
        [CONFIG_INT64] = SETTING_INT64,       [CONFIG_BOOL] = SETTING_BOOL,
        [CONFIG_DURATION_MS] = SETTING_INT64, [CONFIG_ENUM] = SETTING_STRING,
};

static int describe_broker(struct item *it)
{
        size_t n_rows;
        const struct config_row *rows = broker_config_rows(&n_rows);

        if (room_for(it, settings_count(SETTINGS_BROKER) + n_rows + it->own.n + it->all.n) < 0)
                return -ENOMEM;
        describe_dynamic(it, it->name[0] == '\0');
        describe_ignored(it, &it->own);
        describe_ignored(it, &it->all);
        for (size_t i = 0; it->name[0] && i < n_rows; i++) {
                char text[TEXT_SIZE];
                struct layer layers[2];
                const char *kept;
                size_t n = 0;

                if (rows[i].type == CONFIG_PREFIXED || !is_asked_for(it, rows[i].key) ||
                    settings_find(SETTINGS_BROKER, rows[i].key) || is_described_as_ignored(it, rows[i].key))
                        continue;
                (void)config_row_text(&rows[i], it->d->s->config, text, sizeof(text));
                kept = remembered_value(it->d->s->config, &it->d->defaults.remembered.config, rows[i].key);
                if (kept || !rows[i].default_text || strcmp(rows[i].default_text, text) != 0)
                        layers[n++] = (struct layer){rows[i].key, kept ?: text, SOURCE_FILE};
                if (rows[i].default_text)
                        layers[n++] = (struct layer){rows[i].key, rows[i].default_text, SOURCE_DEFAULT};
                put(it, rows[i].key, row_types[rows[i].type], true, rows[i].help, layers, n);
        }
        return 0;
}

/* --- reading --- */

static int read_settings(const struct mirror_core *c, const struct mirror_node *folder, const char *name,
                         struct znode_config *ret)
{
        const struct mirror_node *n = mirror_core_find(c, folder, name);

        if (!n || n->value.r < 0)
                return n && n->value.r != -ENOENT ? n->value.r : 0;
        return n->value.has_data ? znode_config_decode(n->value.data, n->value.len, ret) : 0;
}

static int read_item(struct item *it)
{
        const struct mirror_core *c = mirror_lock(it->d->s->mirror);
        int r;

        if (it->in->resource_type == CONFIG_SCOPE_TOPIC)
                r = read_settings(c, c->settings, it->name, &it->own);
        else
                r = read_settings(c, c->brokers, ZNODE_DEFAULT_ENTITY, &it->all)
                            ?: it->name[0] ? read_settings(c, c->brokers, it->name, &it->own)
                                           : 0;
        mirror_unlock(it->d->s->mirror);
        return r;
}

/* A broker knows its own file, not those of others. */
static int16_t check_resource(struct item *it, char error[TEXT_SIZE])
{
        const struct server *s = it->d->s;
        const bool is_filling = metadata_cache_is_filling(s->metadata, clock_mono_ms());
        char self[16];

        (void)snprintf(self, sizeof(self), "%d", s->config->broker_id);
        switch (it->in->resource_type) {
        case CONFIG_SCOPE_TOPIC:
                if (it->name[0] && metadata_cache_partition_count(s->metadata, it->in->resource_name) > 0)
                        return KAFKA_NONE;
                if (is_filling) {
                        (void)snprintf(error, TEXT_SIZE,
                                       "The broker has not received all topics yet; retry.");
                        return KAFKA_LEADER_NOT_AVAILABLE;
                }
                (void)snprintf(error, TEXT_SIZE, "The topic '%.250s' does not exist.", it->name);
                return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        case CONFIG_SCOPE_BROKER:
                if (it->name[0] == '\0' || strcmp(it->name, self) == 0)
                        return KAFKA_NONE;
                (void)snprintf(error, TEXT_SIZE,
                               "Unexpected broker id, expected %s or empty string, but received %.100s", self,
                               it->name);
                return KAFKA_INVALID_REQUEST;
        default:
                (void)snprintf(error, TEXT_SIZE,
                               "Unsupported resource type %d; it must be 2 (topic) or 4 (broker)",
                               it->in->resource_type);
                return KAFKA_INVALID_REQUEST;
        }
}

static void describe_item(struct item *it, int sync_error)
{
        const struct wire_str name = it->in->resource_name;
        char error[TEXT_SIZE] = "";
        int16_t code;
        int r;

        it->name = arena_strndup(it->d->a, name.data ? name.data : "", (size_t)MAX(name.len, 0));
        *it->out = (struct describe_configs_response_result){.error_message = WIRE_NULL_STR,
                                                             .resource_type = it->in->resource_type,
                                                             .resource_name = name};
        if (!it->name) {
                item_fail(it, KAFKA_UNKNOWN_SERVER_ERROR, "out of memory");
                return;
        }
        code = it->d->req->resources.n > CONFIG_DESCRIBE_MAX ? KAFKA_INVALID_REQUEST
                                                             : check_resource(it, error);
        if (code != KAFKA_NONE) {
                item_fail(it, code, error[0] ? error : "too many resources in one request: at most 10000");
                return;
        }
        r = sync_error ?: read_item(it);
        if (r < 0)
                item_fail(it, KAFKA_UNKNOWN_SERVER_ERROR,
                          r == -EBADMSG ? "its configuration in ZooKeeper is malformed"
                                        : "its configuration could not be read from ZooKeeper");
        else if ((it->in->resource_type == CONFIG_SCOPE_TOPIC ? describe_topic(it) : describe_broker(it)) < 0)
                item_fail(it, KAFKA_UNKNOWN_SERVER_ERROR, "out of memory");
}

int config_describe(struct server *s, const struct describe_configs_request *req, int sync_error,
                    struct arena *a, struct describe_configs_response *ret)
{
        struct describe d = {.s = s, .req = req, .a = a};
        const int32_t n = MAX(req->resources.n, 0);
        int r = settings_view_take(mirror_lock(s->mirror), NULL, &d.defaults);

        mirror_unlock(s->mirror);
        pthread_mutex_lock(&s->dynamic_lock);
        d.dynamic = s->dynamic;
        pthread_mutex_unlock(&s->dynamic_lock);
        ret->results.items = arena_alloc(a, (size_t)n + 1, sizeof(*ret->results.items));
        if (!ret->results.items)
                r = -ENOMEM;
        for (ret->results.n = 0; r == 0 && ret->results.n < n; ret->results.n++) {
                struct item it = {&d, &req->resources.items[ret->results.n],
                                  &ret->results.items[ret->results.n], .name = NULL};

                describe_item(&it, sync_error);
                znode_config_done(&it.own);
                znode_config_done(&it.all);
        }
        settings_view_done(&d.defaults);
        return r;
}
