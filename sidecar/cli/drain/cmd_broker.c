/* stepdown broker: is a broker there, in sync, and what does it lead: what a rolling upgrade waits for. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "cli/common/admin_ask.h"
#include "cli/common/verbs.h"
#include "cli/drain/document_print.h"
#include "cli/drain/forecast_print.h"

struct options {
        struct admin_options where;
        int32_t broker;
        bool forecast;
};

static const struct cli_option options[] = {
        FORECAST_OPTION(struct options, forecast),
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

static void print_counts(const struct broker_doc *b)
{
        printf("  leads %d, first replica of %d, of them %d led by others or offline\n", b->leaders,
               b->preferred, b->preferred_elsewhere);
        printf("  replicas %d, in sync %d, %s %d", b->replicas, b->in_sync,
               b->health.stepped_down || !b->registered ? "out of sync" : "catching up",
               b->behind - MAX(b->failed, 0));
        if (b->failed > 0)
                printf(", offline after a disk failure %d", b->failed);
        printf("\n");
}

static void print_broker(const struct broker_doc *b)
{
        const char *role = b->is_controller ? ", the controller" : "";
        char ago[32];

        if (!b->registered) {
                printf("broker %d: not registered\n", b->broker);
        } else if (b->since_ms <= 0) { /* only Stepdown reports when */
                printf("broker %d: registered%s%s%s\n", b->broker, b->address[0] ? " at " : "", b->address,
                       role);
        } else {
                admin_format_ms(MAX(clock_real_ms() - b->since_ms, INT64_C(0)), ago);
                printf("broker %d: registered %s ago at %s, epoch %" PRId64 "%s\n", b->broker, ago,
                       b->address, b->epoch, role);
        }
        print_fault(b->broker, &b->health);
        print_demotions(b->common.demotions, b->broker);
        if (!b->is_controller)
                printf("  controller %d\n", b->common.controller);
        if (b->replicas != DOC_UNKNOWN)
                print_counts(b);
        print_partitions(b->catching_up.items, b->catching_up.n, b->behind, false);
        if (b->drain.state[0] && strcmp(b->drain.state, "none") != 0)
                printf("  drain %s: %s, %s moved\n", b->drain.id, b->drain.state, COUNT_TEXT(b->drain.moved));
        print_staleness(&b->common, "  ");
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = ADMIN_DEFAULTS, .broker = -1};
        cleanup_with(document_done) struct document d = {0};
        int r;

        if (!cli_begin_broker(self, argc, argv, &o, &o.broker, &r))
                return r;
        r = admin_ask_document(self->name, &o.where,
                               (struct driver_request){.op = DRIVER_BROKER, .broker = o.broker}, &d);
        if (r != CLI_OK)
                return r;
        print_broker(&d.broker);
        if (d.broker.registered && d.broker.behind > MAX(d.broker.failed, 0) && !d.broker.health.stepped_down)
                print_forecast(self->name, &o.where, FORECAST_FOR_BROKER, o.broker, o.forecast, 0);
        return d.broker.caught_up ? CLI_OK : CLI_INCOMPLETE;
}

const struct cli_verb cli_verb_broker = {
        .name = "broker",
        .synopsis = "BROKER [--json] [--endpoints URL,… | --bootstrap-server HOST:PORT,…]",
        .summary = "show whether a broker is registered and in sync, and what it leads",
        .details = "Queries the active controller through any broker's admin listener, or Apache Kafka\n"
                   "through any of its brokers.",
        .examples = "stepdown broker 2 --forecast",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
