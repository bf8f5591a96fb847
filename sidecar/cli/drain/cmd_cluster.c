/* stepdown cluster: brokers, controller and the health of partitions, as the controller sees them. */
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "cli/common/admin_ask.h"
#include "cli/common/verbs.h"

struct options {
        struct admin_options where;
};

static const struct cli_option options[] = {
        ADMIN_OPTIONS(struct options, where),
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, ""}, {CLI_FAILED, ""}, {CLI_USAGE, ""}, {CLI_UNAVAILABLE, ""}, {0, NULL},
};

static void print_broker(const json_t *b, json_int_t controller)
{
        json_int_t id = json_integer_value(json_object_get(b, "id"));
        const char *state = json_string_value(json_object_get(b, "drain_state"));
        char address[HOST_PORT_SIZE];

        format_host_port(json_string_value(json_object_get(b, "host")),
                         (uint16_t)json_integer_value(json_object_get(b, "port")), address);
        printf("%6lld%s  %-24s %-24s %8lld %9lld  %s\n", (long long)id, id == controller ? "*" : " ", address,
               json_string_value(json_object_get(b, "admin")),
               (long long)json_integer_value(json_object_get(b, "leaders")),
               (long long)json_integer_value(json_object_get(b, "replicas")),
               state && strcmp(state, "none") != 0 ? state : "serving");
}

static void print_waiting(const json_t *v)
{
        const json_t *list = json_object_get(v, "waiting_partitions");
        size_t n = json_array_size(list);

        if (n == 0)
                return;
        printf("\nOffline partitions that wait for a broker which may hold acknowledged records:\n");
        for (size_t i = 0; i < n; i++) {
                const json_t *p = json_array_get(list, i), *brokers = json_object_get(p, "awaited_brokers");

                printf("  %s-%lld waits for broker", admin_text(p, "topic"),
                       (long long)admin_int(p, "partition"));
                for (size_t k = 0; k < json_array_size(brokers); k++)
                        printf("%s %lld", k > 0 ? "," : "",
                               (long long)json_integer_value(json_array_get(brokers, k)));
                putchar('\n');
        }
        if (admin_int(v, "waiting_partitions_total") > (int64_t)n)
                printf("  and %lld more\n",
                       (long long)admin_int(v, "waiting_partitions_total") - (long long)n);
        printf("Start those brokers. To elect the most complete online replica instead, accepting data "
               "loss:\n"
               "  stepdown unclean-election --topic=%s --partition=%lld   (or --all)\n",
               admin_text(json_array_get(list, 0), "topic"),
               (long long)admin_int(json_array_get(list, 0), "partition"));
}

static void print_cluster(const json_t *v)
{
        json_int_t controller = json_integer_value(json_object_get(v, "controller"));
        json_t *b;
        size_t i;

        printf("cluster %s: %lld topics, %lld partitions, %lld under-replicated, %lld offline\n",
               json_string_value(json_object_get(v, "cluster_id")),
               (long long)json_integer_value(json_object_get(v, "topics")),
               (long long)json_integer_value(json_object_get(v, "partitions")),
               (long long)json_integer_value(json_object_get(v, "under_replicated")),
               (long long)json_integer_value(json_object_get(v, "offline")));
        printf("broker   address                  admin                     leaders  replicas  state   (* "
               "controller)\n");
        json_array_foreach(json_object_get(v, "brokers"), i, b) print_broker(b, controller);
        admin_print_slot(v);
        if (json_is_false(json_object_get(v, "zookeeper_available")))
                printf("the controller cannot reach ZooKeeper: this is the last known state\n");
        print_waiting(v);
}

static bool is_cluster(const json_t *v)
{
        json_t *b;
        size_t i;

        if (!json_is_string(json_object_get(v, "cluster_id")) ||
            !json_is_array(json_object_get(v, "brokers")))
                return false;
        json_array_foreach(json_object_get(v, "brokers"), i,
                           b) if (!json_is_string(json_object_get(b, "host")) ||
                                  !json_is_string(json_object_get(b, "admin"))) return false;
        return true;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = ADMIN_DEFAULTS};
        json_t *v = NULL;
        int r;

        if (!cli_begin(self, argc, argv, &o, NULL, &r))
                return r;
        r = admin_ask(self->name, &o.where, "/v1/cluster", is_cluster, &v);
        if (r == CLI_OK)
                print_cluster(v);
        json_decref(v);
        return r;
}

const struct cli_verb cli_verb_cluster = {
        .name = "cluster",
        .synopsis = "[--json] [--endpoints URL,…]",
        .summary = "show the brokers, the controller and partition health",
        .details = "Queries the active controller through any broker's admin listener.",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
