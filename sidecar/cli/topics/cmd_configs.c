/* stepdown configs: describe and alter the dynamic configuration of topics and brokers. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "cli/kafka/config_change.h"
#include "cli/kafka/setting_list.h"
#include "wire/describe_configs.h"
#include "wire/error.h"

#define DESCRIBE_MAX 4

struct configs_options {
        struct cluster_options where;
        const char *topic, *broker, *entity_type, *entity_name;
        struct cli_list add, remove;
        bool broker_defaults, entity_default, all, describe, alter;
};

#define AT(m) offsetof(struct configs_options, m)

static const struct cli_option options[] = {
        {"topic", CLI_STRING, AT(topic), "TOPIC", "a topic's configuration", 0, 0},
        {"broker", CLI_STRING, AT(broker), "N", "one broker's configuration", 0, 0},
        {"broker-defaults", CLI_FLAG, AT(broker_defaults), NULL, "the defaults of all brokers", 0, 0},
        {"add-config", CLI_LIST, AT(add), "KEY=VALUE,…", "alter: set these keys; may be repeated", 0, 0},
        {"delete-config", CLI_LIST, AT(remove), "KEY,…", "alter: return these keys to their defaults", 0, 0},
        {"all", CLI_FLAG, AT(all), NULL, "describe: also list inherited and static values", 0, 0},
        {"entity-type", CLI_STRING, AT(entity_type), "TYPE", NULL, 0, 0},
        {"entity-name", CLI_STRING, AT(entity_name), "NAME", NULL, 0, 0},
        {"entity-default", CLI_FLAG, AT(entity_default), NULL, NULL, 0, 0},
        {"describe", CLI_FLAG, AT(describe), NULL, NULL, 0, 0},
        {"alter", CLI_FLAG, AT(alter), NULL, NULL, 0, 0},
        CLUSTER_KAFKA_OPTIONS(struct configs_options, where),
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "success"}, {CLI_FAILED, "the cluster rejected the request; see standard error"},
        {CLI_USAGE, ""},     {CLI_UNAVAILABLE, ""},
        {0, NULL},
};

static const char *const source_names[] = {
        [SOURCE_TOPIC] = "topic", [SOURCE_BROKER] = "broker",   [SOURCE_ALL_BROKERS] = "broker-defaults",
        [SOURCE_FILE] = "static", [SOURCE_DEFAULT] = "default",
};

struct entity {
        int source; /* of its own values */
        const char *name;
        int32_t broker;
};

static enum config_entity resource_type(const struct entity *e)
{
        return e->source == SOURCE_TOPIC ? CONFIG_ENTITY_TOPIC : CONFIG_ENTITY_BROKER;
}

/* Only a broker knows its own file. */
static int ask_describe(struct cluster *c, const struct entity *e, void **ret)
{
        const struct wire_api *api = wire_api_find(KEY_DESCRIBE_CONFIGS);
        struct describe_configs_request_resource resource = {
                (int8_t)resource_type(e), wire_str(e->name), {NULL, -1}};
        const struct describe_configs_request req = {.resources = {&resource, 1}};
        struct metadata_response *m;
        int r;

        if (e->source != SOURCE_BROKER)
                return kafka_admin_ask_controller(&c->kafka, api, DESCRIBE_MAX, &req, NULL, ret);
        r = kafka_admin_metadata(&c->kafka, "", &m);
        for (int32_t i = 0; r == 0 && i < m->brokers.n; i++)
                if (m->brokers.items[i].node_id == e->broker)
                        return kafka_admin_ask_broker(&c->kafka, &m->brokers.items[i], api, DESCRIBE_MAX,
                                                      &req, ret);
        if (r == 0)
                (void)snprintf(c->error, sizeof(c->error), "broker %" PRId32 " is not online", e->broker);
        return r < 0 ? r : -ENOENT;
}

static int compare_configs(const void *a, const void *b)
{
        const struct describe_configs_response_config *x = a, *y = b;

        return wire_str_compare(x->name, y->name);
}

static int describe(struct cluster *c, const struct configs_options *o, const struct entity *e)
{
        cleanup_with(json_decrefp) json_t *rows = json_array();
        const struct describe_configs_response_result *result;
        const struct describe_configs_response *res;
        void *response = NULL;
        int r = ask_describe(c, e, &response);

        res = response;
        if (r < 0 || res->results.n != 1)
                return cluster_fail(c, r < 0 ? r : -EBADMSG);
        result = res->results.items;
        if (result->error_code != KAFKA_NONE) {
                (void)snprintf(c->error, sizeof(c->error), "cannot describe '%.250s': %s", e->name,
                               kafka_error_name(result->error_code));
                return cluster_fail(c, -EPERM);
        }
        if (result->configs.n > 1)
                qsort(result->configs.items, (size_t)result->configs.n, sizeof(*result->configs.items),
                      compare_configs);
        for (int32_t i = 0; i < result->configs.n; i++) {
                const struct describe_configs_response_config *k = &result->configs.items[i];
                bool known = k->config_source >= SOURCE_TOPIC && k->config_source <= SOURCE_DEFAULT;

                if ((o->all || k->config_source == e->source) &&
                    json_array_append_new(rows,
                                          json_pack("{s:o, s:o, s:s}", "key", json_out_str(k->name), "value",
                                                    json_out_str(k->value), "source",
                                                    known ? source_names[k->config_source] : "unknown")) < 0)
                        return cluster_fail(c, -ENOMEM);
        }
        if (o->where.json)
                json_out_print(json_pack("{s:O}", "configs", rows));
        else
                TABLE_PRINT(rows, "key", "source", "value");
        return CLI_OK;
}

static int parse_edit(struct arena *a, const struct configs_options *o, struct config_edit *ret)
{
        struct znode_config added = {0};
        struct config_edit_setting *settings;
        size_t room = 1;
        int r = setting_list_parse(a, "configs: --add-config", &o->add, &added);

        for (size_t i = 0; i < o->remove.n; i++)
                room += strlen(o->remove.items[i]);
        settings = r == 0 ? arena_alloc(a, added.n + room, sizeof(*settings)) : NULL;
        if (!settings)
                return r < 0 ? r : -ENOMEM;
        ret->settings = settings;
        for (size_t i = 0; i < added.n; i++)
                settings[ret->n++] =
                        (struct config_edit_setting){added.entries[i].key, added.entries[i].value};
        for (size_t i = 0; i < o->remove.n; i++) {
                char *rest = arena_strndup(a, o->remove.items[i], strlen(o->remove.items[i])), *key;

                if (!rest)
                        return -ENOMEM;
                while ((key = strsep(&rest, ", ")))
                        if (*key)
                                settings[ret->n++].key = key;
        }
        return 0;
}

static int alter(const struct cli_verb *self, struct cluster *c, const struct configs_options *o,
                 const struct entity *e)
{
        struct config_edit edit = {.entity = resource_type(e), .name = e->name};
        int r = parse_edit(&c->arena, o, &edit);

        if (r == -EINVAL)
                return CLI_USAGE;
        if (r == 0 && edit.n == 0)
                return cli_usage(self, "alter requires --add-config KEY=VALUE,… or --delete-config KEY,…");
        if (r == 0)
                r = config_change(c, &edit, 1);
        if (r < 0) /* a rejection is not an unavailable cluster */
                return cluster_fail(c, r == -EPROTO ? -EPERM : r);
        if (o->where.json)
                json_out_print(json_pack("{s:I}", "altered", (json_int_t)edit.n));
        else
                printf("altered %zu setting%s\n", edit.n, edit.n == 1 ? "" : "s");
        return CLI_OK;
}

static int choose_entity(const struct cli_verb *self, const struct configs_options *o, struct entity *ret)
{
        bool topics = o->entity_type && strcmp(o->entity_type, "topics") == 0;
        bool brokers = o->entity_type && strcmp(o->entity_type, "brokers") == 0;
        const char *topic = topics ? o->entity_name : o->topic,
                   *broker = brokers ? o->entity_name : o->broker;
        bool defaults = brokers ? o->entity_default : o->broker_defaults;
        int named = !!o->topic + !!o->broker + o->broker_defaults + !!o->entity_name + o->entity_default;

        if (o->entity_type && !topics && !brokers)
                return cli_usage(self, "--entity-type must be topics or brokers; see also stepdown users");
        if (named != 1 || (!topic && !broker && !defaults))
                return cli_usage(self, "specify one of --topic, --broker and --broker-defaults");
        *ret = topic    ? (struct entity){SOURCE_TOPIC, topic, -1}
               : broker ? (struct entity){SOURCE_BROKER, broker, -1}
                        : (struct entity){SOURCE_ALL_BROKERS, "", -1};
        if (broker && parse_int32(broker, 0, INT32_MAX, &ret->broker) < 0)
                return cli_usage(self, "'%s' is not a broker ID", broker);
        return CLI_OK;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct configs_options o = {.where = CLUSTER_DEFAULTS};
        cleanup_with(cluster_closep) struct cluster c = {0};
        struct entity e = {.name = ""};
        int n, r;

        if (!cli_begin(self, argc, argv, &o, &n, &r))
                return r;
        if (n + o.describe + o.alter != 1 ||
            (n == 1 && strcmp(argv[1], "describe") != 0 && strcmp(argv[1], "alter") != 0))
                return cli_usage(self, "specify one action: describe or alter");
        o.alter |= n == 1 && strcmp(argv[1], "alter") == 0;
        if (!o.alter && o.add.n + o.remove.n > 0)
                return cli_usage(self, "--add-config and --delete-config require alter");
        r = choose_entity(self, &o, &e);
        if (r == CLI_OK)
                r = cluster_open(&c, self->name, &o.where);
        if (r != CLI_OK)
                return r;
        return o.alter ? alter(self, &c, &o, &e) : describe(&c, &o, &e);
}

const struct cli_verb cli_verb_configs = {
        .name = "configs",
        .synopsis = "describe|alter --topic TOPIC | --broker N | --broker-defaults [OPTIONS]",
        .summary = "describe and alter the dynamic configuration of topics and brokers",
        .details = "A topic's value takes precedence over its broker's, then the defaults of all brokers, "
                   "then the\n"
                   "broker's file. The spellings of kafka-configs work too: --describe, --alter, "
                   "--entity-type,\n"
                   "--entity-name and --entity-default.",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
        .actions = "describe|alter",
};
