/* stepdown cluster: brokers, controller and the health of partitions, as the controller sees them. */
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "base/text.h"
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
        const char *detail = json_object_get(b, "roles") ? "roles" : "admin";
        char address[HOST_PORT_SIZE], rack[256], leaders[24], replicas[24];
        const char *fault = admin_fault(b);

        if (!state || strcmp(state, "none") == 0)
                state = fault ? "" : "serving";
        text_copy(rack, sizeof(rack), admin_text(b, "rack"));
        format_host_port(json_string_value(json_object_get(b, "host")),
                         (uint16_t)json_integer_value(json_object_get(b, "port")), address);
        printf("%6lld%s  %-24s %-24s %8s %9s  %s%s%s%s%s\n", (long long)id, id == controller ? "*" : " ",
               address, admin_text(b, detail), admin_count(b, "leaders", leaders),
               admin_count(b, "replicas", replicas), state, state[0] && fault ? ", " : "", fault ? fault : "",
               rack[0] ? ", rack " : "", rack);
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
        const json_t *brokers = json_object_get(v, "brokers");
        char counts[4][24];
        json_t *b;
        size_t i;

        printf("cluster %s: %s topics, %s partitions, %s under-replicated, %s offline\n",
               admin_text(v, "cluster_id"), admin_count(v, "topics", counts[0]),
               admin_count(v, "partitions", counts[1]), admin_count(v, "under_replicated", counts[2]),
               admin_count(v, "offline", counts[3]));
        printf("broker   address                  %s                     leaders  replicas  state   (* "
               "controller)\n",
               json_object_get(json_array_get(brokers, 0), "roles") ? "roles" : "admin");
        json_array_foreach(brokers, i, b) print_broker(b, controller);
        json_array_foreach(json_object_get(v, "brokers_down"), i, b)
                printf("%6lld   down\n", (long long)json_integer_value(b));
        json_array_foreach(brokers, i, b) admin_print_fault(b, admin_int(b, "id"));
        admin_print_slot(v);
        admin_print_staleness(v, "");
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
        r = admin_ask(self->name, &o.where, (struct driver_request){.op = DRIVER_CLUSTER, .broker = -1},
                      is_cluster, &v);
        if (r == CLI_OK)
                print_cluster(v);
        json_decref(v);
        return r;
}

const struct cli_verb cli_verb_cluster = {
        .name = "cluster",
        .synopsis = "[--json] [--endpoints URL,… | --bootstrap-server HOST:PORT,…]",
        .summary = "show the brokers, the controller and partition health",
        .details = "Queries the active controller through any broker's admin listener, or Apache Kafka\n"
                   "through any of its brokers.",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
