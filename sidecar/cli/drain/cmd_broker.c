/* stepdown broker: is a broker there, in sync, and what does it lead: what a rolling upgrade waits for. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "cli/common/admin_ask.h"
#include "cli/common/verbs.h"

#define LISTED 10

struct options {
        struct admin_options where;
        int32_t broker;
};

static const struct cli_option options[] = {
        {"broker", CLI_INT32, offsetof(struct options, broker), "N", NULL, 0, INT32_MAX},
        ADMIN_OPTIONS(struct options, where),
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "the broker is registered and all its replicas are in sync"},
        {CLI_FAILED, "no such broker"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "the broker is not registered, is catching up, or has stepped down"},
        {0, NULL},
};

static bool is_broker(const json_t *v)
{
        return json_is_integer(json_object_get(v, "broker")) &&
               json_is_boolean(json_object_get(v, "registered")) &&
               json_is_array(json_object_get(v, "catching_up"));
}

static void print_ids(const json_t *list)
{
        json_t *id;
        size_t i;

        json_array_foreach(list, i, id)
                printf(i > 0 ? ",%" PRId64 : "%" PRId64, (int64_t)json_integer_value(id));
}

static void print_catching_up(const json_t *v)
{
        const json_t *list = json_object_get(v, "catching_up"), *p;
        int64_t total = admin_int(v, "catching_up_total");
        size_t i;

        json_array_foreach(list, i, p)
        {
                if (i == LISTED)
                        break;
                printf("    [%s,%" PRId64 "] leader %" PRId64 " isr ", admin_text(p, "topic"),
                       admin_int(p, "partition"), admin_int(p, "leader"));
                print_ids(json_object_get(p, "isr"));
                printf("\n");
        }
        if (total > (int64_t)MIN(json_array_size(list), (size_t)LISTED))
                printf("    and %" PRId64 " more\n",
                       total - (int64_t)MIN(json_array_size(list), (size_t)LISTED));
}

static void print_counts(const json_t *v)
{
        int64_t behind = admin_int(v, "catching_up_total"), failed = admin_int(v, "replicas_failed");

        printf("  leads %" PRId64 ", first replica of %" PRId64 ", of them %" PRId64 " led by others\n",
               admin_int(v, "leaders"), admin_int(v, "preferred"), admin_int(v, "preferred_elsewhere"));
        printf("  replicas %" PRId64 ", in sync %" PRId64 ", %s %" PRId64, admin_int(v, "replicas"),
               admin_int(v, "in_sync"),
               admin_flag(json_object_get(v, "health"), "stepped_down") ? "out of sync" : "catching up",
               behind - failed);
        if (failed > 0)
                printf(", offline after a disk failure %" PRId64, failed);
        printf("\n");
}

static void print_broker(const json_t *v)
{
        const json_t *drain = json_object_get(v, "drain");
        int64_t id = admin_int(v, "broker"), since_ms = admin_int(v, "since_ms");
        char ago[32], moved[24];

        if (!admin_flag(v, "registered"))
                printf("broker %" PRId64 ": not registered\n", id);
        else if (since_ms == 0) /* only Stepdown reports when */
                printf("broker %" PRId64 ": registered%s%s%s\n", id,
                       admin_text(v, "address")[0] ? " at " : "", admin_text(v, "address"),
                       admin_flag(v, "is_controller") ? ", the controller" : "");
        else {
                admin_format_ms(MAX(clock_real_ms() - since_ms, INT64_C(0)), ago);
                printf("broker %" PRId64 ": registered %s ago at %s, epoch %" PRId64 "%s\n", id, ago,
                       admin_text(v, "address"), admin_int(v, "epoch"),
                       admin_flag(v, "is_controller") ? ", the controller" : "");
        }
        admin_print_fault(v, id);
        if (!admin_flag(v, "is_controller"))
                printf("  controller %" PRId64 "\n", admin_int(v, "controller"));
        if (json_object_get(v, "replicas"))
                print_counts(v);
        print_catching_up(v);
        if (strcmp(admin_text(drain, "state"), "none") != 0 && admin_text(drain, "state")[0])
                printf("  drain %s: %s, %s moved\n", admin_text(drain, "drain_id"),
                       admin_text(drain, "state"), admin_count(drain, "moved", moved));
        admin_print_staleness(v, "  ");
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = ADMIN_DEFAULTS, .broker = -1};
        json_t *v = NULL;
        int r;

        if (!cli_begin_broker(self, argc, argv, &o, &o.broker, &r))
                return r;
        r = admin_ask(self->name, &o.where, (struct driver_request){.op = DRIVER_BROKER, .broker = o.broker},
                      is_broker, &v);
        if (r != CLI_OK)
                return r;
        print_broker(v);
        r = admin_flag(v, "caught_up") ? CLI_OK : CLI_INCOMPLETE;
        json_decref(v);
        return r;
}

const struct cli_verb cli_verb_broker = {
        .name = "broker",
        .synopsis = "BROKER [--json] [--endpoints URL,… | --bootstrap-server HOST:PORT,…]",
        .summary = "show whether a broker is registered and in sync, and what it leads",
        .details = "Queries the active controller through any broker's admin listener, or Apache Kafka\n"
                   "through any of its brokers.",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
