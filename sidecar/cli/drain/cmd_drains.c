/* stepdown drains: the record of the last drains of the cluster (D12). */
#include <inttypes.h>
#include <stdio.h>

#include "base/json_get.h"
#include "cli/common/admin_ask.h"
#include "cli/common/verbs.h"
#include "cli/drain/document_print.h"
#include "drain/drain_status.h"

struct options {
        struct admin_options where;
        int32_t broker;
};

static const struct cli_option options[] = {
        {"broker", CLI_INT32, offsetof(struct options, broker), "N", "only drains of this broker", 0,
         INT32_MAX},
        ADMIN_OPTIONS(struct options, where),
};

/* Anybody may have asked, in any words: they stay on their line. */
static void print_words(const char *before, const char *s)
{
        if (s[0] == '\0')
                return;
        printf("%s", before);
        for (; *s; s++)
                putchar((unsigned char)*s < 0x20 || *s == 0x7f ? ' ' : *s);
}

static void print_reasons(const json_t *d)
{
        json_t *reasons = json_object_get(d, "by_reason"), *n;
        const char *name;

        json_object_foreach(reasons, name, n)
                printf("  left: %" PRId64 " %s\n", (int64_t)json_integer_value(n), name);
}

static void print_drain(const json_t *d)
{
        const json_t *ended = json_object_get(d, "ended_ms"), *drained = json_object_get(d, "drained_ms");
        const json_t *cleared = json_object_get(d, "cleared_ms");
        const json_t *remaining = json_object_get(d, "remaining");
        int64_t started_ms = json_get_int(d, "started_ms", DOC_UNKNOWN);
        const char *verdict = json_get_text(d, "verdict");
        char started[32], took[32] = "";

        format_time_utc(started_ms, started);
        if (json_is_integer(cleared))
                ended = cleared;
        if (json_is_integer(drained) || json_is_integer(ended))
                admin_format_ms(
                        MAX(json_integer_value(json_is_integer(drained) ? drained : ended) - started_ms,
                            (json_int_t)0),
                        took);
        printf("%s  broker %s  %s  moved %s of %s", started,
               COUNT_TEXT(json_get_int(d, "broker", DOC_UNKNOWN)),
               verdict[0]                 ? verdict
               : json_is_integer(drained) ? "drained, still there"
               : json_is_integer(cleared) ? "cleared to stop"
                                          : "under way",
               COUNT_TEXT(json_get_int(d, "moved", DOC_UNKNOWN)),
               COUNT_TEXT(json_get_int(d, "leaders", DOC_UNKNOWN)));
        if (json_is_integer(remaining))
                printf(", %" PRId64 " remained", (int64_t)json_integer_value(remaining));
        printf("%s%s\n", took[0] ? ", in " : "", took);
        print_words("  drain ", json_get_text(d, "drain_id"));
        print_words(" by ", json_get_text(d, "requested_by"));
        print_words(": ", json_get_text(d, "reason"));
        printf("\n");
        if (ruling_from_json(d).gap != GAP_NONE)
                printf("  unprotected: %s\n", stop_gap_text(ruling_from_json(d).gap));
        print_reasons(d);
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = ADMIN_DEFAULTS, .broker = -1};
        cleanup_with(document_done) struct document doc = {0};
        const json_t *d;
        int r;
        size_t i;

        if (!cli_begin(self, argc, argv, &o, NULL, &r))
                return r;
        r = admin_ask_document(self->name, &o.where,
                               (struct driver_request){.op = DRIVER_DRAINS, .broker = o.broker}, &doc);
        if (r != CLI_OK)
                return r;
        json_array_foreach(json_object_get(doc.json, "drains"), i, d) print_drain(d);
        if (json_array_size(json_object_get(doc.json, "drains")) == 0)
                printf("no drain is on record\n");
        if (json_is_integer(json_object_get(doc.json, "orders_pending_for")))
                printf("the replica orders that the drain of broker %" PRId64
                       " changed are not restored yet\n",
                       json_get_int(doc.json, "orders_pending_for", DOC_UNKNOWN));
        return CLI_OK;
}

const struct cli_verb cli_verb_drains = {
        .name = "drains",
        .synopsis = "[--broker N] [--json] [--endpoints URL,… | --bootstrap-server HOST:PORT,…]",
        .summary = "show the history of recent drains",
        .details = "Newest first. Queries the active controller through any broker's admin listener, or "
                   "Apache Kafka\n"
                   "through any of its brokers.",
        .examples = "stepdown drains --broker 2",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = cli_common_exits,
        .run = run,
};
