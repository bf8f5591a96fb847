/* How the cluster's topics differ from the file. See changes.h. */
#include "cli/apply/changes.h"
#include "cli/kafka/moving.h"
#include "cli/security/security_ask.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/describe_configs.h"
#include "wire/error.h"
#include "wire/incremental_alter_configs.h"

#define fail(c, ...) ((void)snprintf((c)->error, sizeof((c)->error), __VA_ARGS__), -EPERM)

/* -1 is left to the cluster. */
static int add_count_row(struct changes *all, const char *topic, const char *key, int32_t from, int32_t to)
{
        char texts[2][12];

        (void)snprintf(texts[0], sizeof(texts[0]), "%d", from);
        (void)snprintf(texts[1], sizeof(texts[1]), "%d", to);
        return changes_add_row(all, (struct change_row){"topic", topic, key, from > 0 ? texts[0] : NULL,
                                                        to > 0 ? texts[1] : "default", false});
}

static int create(struct changes *all, const struct wanted_topic *t)
{
        const struct create_topics_request_topic item = {
                .name = wire_str(t->name),
                .num_partitions = t->partitions,
                .replication_factor = (int16_t)t->replication_factor,
                .configs = {WIRE_NEW(&all->c->arena, create_topics_request_config, t->n_settings),
                            (int32_t)t->n_settings}};
        int r = item.configs.items ? 0 : -ENOMEM;

        r = r ?: add_count_row(all, t->name, "partitions", 0, t->partitions)
              ?: add_count_row(all, t->name, "replication-factor", 0, t->replication_factor);
        for (size_t i = 0; r == 0 && i < t->n_settings; i++) {
                const struct wanted_setting *s = &t->settings[i];

                item.configs.items[i] =
                        (struct create_topics_request_config){wire_str(s->key), wire_str(s->value)};
                r = changes_add_row(all,
                                    (struct change_row){"topic", t->name, s->key, NULL, s->value, false});
        }
        return r ?: buf_append(&all->items[CHANGE_TOPIC], &item, sizeof(item));
}

static bool has_other_factor(const struct wanted_topic *t, const struct metadata_response_topic *present)
{
        for (int32_t i = 0; t->replication_factor > 0 && i < present->partitions.n; i++)
                if (present->partitions.items[i].replica_nodes.n != t->replication_factor)
                        return true;
        return false;
}

/* A partition that is being moved has more replicas than its factor. */
static int check_factor(struct cluster *c, const struct wanted_topic *t,
                        const struct metadata_response_topic *present, struct metadata_response *m)
{
        struct reassign_moving *moving;
        size_t n;
        int r;

        if (!has_other_factor(t, present))
                return 0;
        r = cluster_moving(c, &moving, &n) ?: reassign_moving_apply(&c->arena, moving, n, MOVING_TARGET, m);
        if (r < 0 || !has_other_factor(t, present))
                return r;
        return fail(c,
                    "the replication factor of topic %s is not %d, and changing it copies data; correct the "
                    "file, "
                    "or run stepdown rebalance --topic with --replication-factor",
                    t->name, t->replication_factor);
}

static int extend(struct changes *all, const struct wanted_topic *t, int32_t present)
{
        const struct create_partitions_request_topic item = {wire_str(t->name), t->partitions, {NULL, -1}};

        if (t->partitions < 0 || t->partitions == present)
                return 0;
        if (t->partitions < present)
                return fail(
                        all->c,
                        "topic %s has %d partitions, and none can be removed; write that number in the file",
                        t->name, present);
        return add_count_row(all, t->name, "partitions", present, t->partitions)
                       ?: buf_append(&all->items[CHANGE_PARTITIONS], &item, sizeof(item));
}

/* 1: it must be set. A value that the topic only inherits is set too, or it would follow the brokers'. */
static int compare_setting(struct changes *all, const char *topic, const struct wanted_setting *s,
                           const struct describe_configs_response_result *present)
{
        const char *value = NULL;

        for (int32_t i = 0; i < present->configs.n; i++) {
                const struct describe_configs_response_config *found = &present->configs.items[i];

                if (!wire_str_equal(found->name, s->key) || found->value.len < 0)
                        continue;
                value = arena_strndup(&all->c->arena, found->value.data, (size_t)found->value.len);
                if (value && found->config_source == SOURCE_TOPIC && wanted_is_same(s->value, value))
                        return 0;
        }
        return changes_add_row(all, (struct change_row){"topic", topic, s->key, value, s->value,
                                                        wanted_deletes_records(s->key, s->value, value)})
                       ?: 1;
}

static int compare_settings(struct changes *all, const struct wanted_topic *t,
                            const struct describe_configs_response_result *present)
{
        struct incremental_alter_configs_request_resource item = {
                CONFIG_ENTITY_TOPIC,
                wire_str(t->name),
                {WIRE_NEW(&all->c->arena, incremental_alter_configs_request_config, t->n_settings), 0}};

        if (present->error_code != KAFKA_NONE)
                return fail(all->c, "cannot read the settings of topic %s: %s", t->name,
                            kafka_error_name(present->error_code));
        for (const struct wanted_setting *s = t->settings; s < t->settings + t->n_settings; s++) {
                int r = item.configs.items ? compare_setting(all, t->name, s, present) : -ENOMEM;

                if (r < 0)
                        return r;
                if (r > 0)
                        item.configs.items[item.configs.n++] =
                                (struct incremental_alter_configs_request_config){
                                        .name = wire_str(s->key), .value = wire_str(s->value)};
        }
        return item.configs.n > 0 ? buf_append(&all->items[CHANGE_SETTINGS], &item, sizeof(item)) : 0;
}

static int find_settings(struct changes *all, const struct wanted_topic *const *topics, int32_t n)
{
        struct describe_configs_request_resource resources[CHANGES_PER_REQUEST];
        struct describe_configs_response res;
        int r;

        for (int32_t i = 0; i < n; i++)
                resources[i] =
                        (struct describe_configs_request_resource){.resource_type = CONFIG_ENTITY_TOPIC,
                                                                   .resource_name = wire_str(topics[i]->name),
                                                                   .configuration_keys.n = -1};
        r = security_ask(all->c, KEY_DESCRIBE_CONFIGS,
                         &(struct describe_configs_request){.resources = {resources, n}}, &res);
        /* Kafka lists the topics that it denies last. */
        for (int32_t i = 0; r == 0 && i < n; i++) {
                int32_t k = 0;

                while (k < res.results.n &&
                       !wire_str_equal(res.results.items[k].resource_name, topics[i]->name))
                        k++;
                r = k < res.results.n ? compare_settings(all, topics[i], &res.results.items[k]) : -EBADMSG;
        }
        return r;
}

int changes_find_topics(struct changes *all, const struct wanted *w)
{
        const struct wanted_topic *configured[CHANGES_PER_REQUEST];
        struct metadata_response *m = NULL;
        int r = w->topics.n > 0 ? cluster_metadata(all->c, NULL, &m) : 0;
        int32_t n = 0;

        for (int32_t i = 0; r == 0 && i < w->topics.n; i++) {
                const struct wanted_topic *t = &w->topics.items[i];
                const struct metadata_response_topic *present = cluster_topic(m, t->name);

                if (!present)
                        r = create(all, t);
                else if (present->partitions.n <= 0)
                        r = fail(all->c, "cannot describe topic %s: %s; retry", t->name,
                                 kafka_error_name(present->error_code));
                else
                        r = check_factor(all->c, t, present, m) ?: extend(all, t, present->partitions.n);
                if (present && t->n_settings > 0)
                        configured[n++] = t;
                if (r == 0 && n > 0 && (n == CHANGES_PER_REQUEST || i == w->topics.n - 1)) {
                        r = find_settings(all, configured, n);
                        n = 0;
                }
        }
        return r;
}
