/* stepdown configs: describe and alter the dynamic configuration of topics and brokers, and client quotas. */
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
#include "cli/topics/client_quotas.h"
#include "wire/describe_configs.h"
#include "wire/error.h"

#define DESCRIBE_MAX 4

struct configs_options {
        struct cluster_options where;
        const char *topic, *broker, *quota_names[N_QUOTA_TYPES];
        struct cli_list add, remove, entity_types, entity_names;
        bool quotas, quota_defaults[N_QUOTA_TYPES];
        bool broker_defaults, entity_default, all, describe, alter;
};

#define AT(m) offsetof(struct configs_options, m)

static const struct cli_option options[] = {
        {"topic", CLI_STRING, AT(topic), "TOPIC", "a topic's configuration", 0, 0},
        {"broker", CLI_STRING, AT(broker), "N", "one broker's configuration", 0, 0},
        {"broker-defaults", CLI_FLAG, AT(broker_defaults), NULL, "the defaults of all brokers", 0, 0},
        {"user", CLI_STRING, AT(quota_names[QUOTA_USER]), "NAME", "a user's quotas", 0, 0},
        {"user-defaults", CLI_FLAG, AT(quota_defaults[QUOTA_USER]), NULL, "the default quotas of each user",
         0, 0},
        {"client", CLI_STRING, AT(quota_names[QUOTA_CLIENT_ID]), "ID",
         "a client ID's quotas; may be combined with a user", 0, 0},
        {"client-defaults", CLI_FLAG, AT(quota_defaults[QUOTA_CLIENT_ID]), NULL,
         "the default quotas of each client ID", 0, 0},
        {"quotas", CLI_FLAG, AT(quotas), NULL, "describe: list all client quotas", 0, 0},
        {"add-config", CLI_LIST, AT(add), "KEY=VALUE,…", "alter: set these keys; may be repeated", 0, 0},
        {"delete-config", CLI_LIST, AT(remove), "KEY,…", "alter: return these keys to their defaults", 0, 0},
        {"all", CLI_FLAG, AT(all), NULL, "describe: also list inherited and static values", 0, 0},
        {"entity-type", CLI_LIST, AT(entity_types), "TYPE", NULL, 0, 0},
        {"entity-name", CLI_LIST, AT(entity_names), "NAME", NULL, 0, 0},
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
        bool of_quotas;
        struct quota_selection quotas;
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
                r = e->of_quotas ? client_quotas_alter(c, &e->quotas, &edit) : config_change(c, &edit, 1);
        if (r < 0) /* a rejection is not an unavailable cluster */
                return cluster_fail(c, r == -EPROTO ? -EPERM : r);
        if (o->where.json)
                json_out_print(json_pack("{s:I}", "altered", (json_int_t)edit.n));
        else
                printf("altered %zu setting%s\n", edit.n, edit.n == 1 ? "" : "s");
        return CLI_OK;
}

static const char *last_of(const struct cli_list *l)
{
        return l->n > 0 ? l->items[l->n - 1] : NULL;
}

/* false: the selection has this type already. */
static bool add_component(struct quota_selection *s, enum quota_type type, const char *name, bool is_default)
{
        for (int32_t i = 0; i < s->n; i++)
                if (wire_str_equal(s->components[i].entity_type, quota_type_names[type]))
                        return false;
        s->components[s->n++] =
                (struct describe_client_quotas_request_component){wire_str(quota_type_names[type]),
                                                                  name         ? QUOTA_MATCH_NAME
                                                                  : is_default ? QUOTA_MATCH_DEFAULT
                                                                               : QUOTA_MATCH_ANY,
                                                                  wire_str(name)};
        return true;
}

/* Sets e->of_quotas if the options concern quotas. */
static int choose_quotas(const struct cli_verb *self, const struct configs_options *o, struct entity *e)
{
        static const char *const types[N_QUOTA_TYPES] = {"users", "clients", "ips"};
        size_t n_types = 0, n_names = o->entity_names.n + o->entity_default;
        /* The options' order is lost, so a name and a default cannot be assigned to their types. */
        bool valid = !o->topic && !o->broker && !o->broker_defaults && !(o->entity_default && n_names > 1);

        for (enum quota_type type = 0; type < N_QUOTA_TYPES; type++) {
                if (o->quota_names[type])
                        valid &= add_component(&e->quotas, type, o->quota_names[type], false);
                if (o->quota_defaults[type])
                        valid &= add_component(&e->quotas, type, NULL, true);
                for (size_t i = 0; i < o->entity_types.n; i++) {
                        if (strcmp(o->entity_types.items[i], types[type]) != 0)
                                continue;
                        valid &= add_component(&e->quotas, type, o->entity_names.items[i], o->entity_default);
                        n_types++;
                }
        }
        e->of_quotas = o->quotas || e->quotas.n > 0;
        valid &= n_types == o->entity_types.n && (n_names == n_types || (n_names == 0 && !o->alter));
        if (e->of_quotas && (!valid || (o->alter && e->quotas.n == 0)))
                return cli_usage(self, "select quotas with --user NAME or --user-defaults, with --client ID "
                                       "or --client-defaults, or with one of each");
        return CLI_OK;
}

static int choose_entity(const struct cli_verb *self, const struct configs_options *o, struct entity *ret)
{
        const char *type = last_of(&o->entity_types), *name = last_of(&o->entity_names);
        bool topics = type && strcmp(type, "topics") == 0;
        bool brokers = type && strcmp(type, "brokers") == 0;
        const char *topic = topics ? name : o->topic, *broker = brokers ? name : o->broker;
        bool defaults = brokers ? o->entity_default : o->broker_defaults;
        int named = !!o->topic + !!o->broker + o->broker_defaults + !!name + o->entity_default;

        if (type && !topics && !brokers)
                return cli_usage(self, "--entity-type must be topics, brokers, users, clients or ips");
        if (named != 1 || (!topic && !broker && !defaults))
                return cli_usage(self, "specify one of --topic, --broker and --broker-defaults, or for "
                                       "quotas --user, --client or --quotas");
        *ret = topic    ? (struct entity){.source = SOURCE_TOPIC, .name = topic}
               : broker ? (struct entity){.source = SOURCE_BROKER, .name = broker}
                        : (struct entity){.source = SOURCE_ALL_BROKERS, .name = ""};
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
        r = choose_quotas(self, &o, &e);
        if (r == CLI_OK && !e.of_quotas)
                r = choose_entity(self, &o, &e);
        if (r == CLI_OK)
                r = cluster_open(&c, self->name, &o.where);
        if (r != CLI_OK)
                return r;
        if (o.alter)
                return alter(self, &c, &o, &e);
        return e.of_quotas ? client_quotas_describe(&c, &e.quotas) : describe(&c, &o, &e);
}

const struct cli_verb cli_verb_configs = {
        .name = "configs",
        .synopsis = "describe|alter --topic TOPIC | --broker N | --broker-defaults | --user NAME | --client "
                    "ID [OPTIONS]",
        .summary = "describe and alter topic and broker configurations, and client quotas",
        .details = "A topic's value takes precedence over its broker's, then the defaults of all brokers, "
                   "then the\n"
                   "broker's file. The spellings of kafka-configs work too: --describe, --alter, "
                   "--entity-type,\n"
                   "--entity-name and --entity-default.\n"
                   "The quotas producer_byte_rate and consumer_byte_rate are in bytes per second on each "
                   "broker.",
        .examples = "stepdown configs alter orders --add-config retention.ms=86400000\n"
                    "stepdown configs describe --broker 2 --all",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
        .actions = "describe|alter",
};
