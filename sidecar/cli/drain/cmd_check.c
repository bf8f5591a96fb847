/* stepdown check: what would happen if a broker stopped now (D10). Changes nothing. */
#include <stdio.h>
#include <string.h>

#include "cli/common/admin_ask.h"
#include "cli/common/verbs.h"
#include "cli/drain/document_print.h"
#include "cli/drain/forecast_print.h"
#include "stop/wait_core.h"
#include "driver/check_facts_core.h"

struct options {
        struct admin_options where;
        const char *rack;
        int32_t broker;
        int64_t deadline_ms;
        bool ignore_rf1, strict, forecast;
        bool outlasts_deadline; /* the broker's stop hook may wait longer than deadline_ms */
};

static const struct cli_option options[] = {
        {"rack", CLI_STRING, offsetof(struct options, rack), "RACK",
         "instead of BROKER: all brokers with this broker.rack stop together", 0, 0},
        {"deadline", CLI_DURATION_MS, offsetof(struct options, deadline_ms), "TIME",
         "time budget for the drain, e.g. 25min (default: drain.deadline of this broker's local sidecar, if "
         "any)",
         0, 0},
        {"ignore-rf1", CLI_FLAG, offsetof(struct options, ignore_rf1), NULL,
         "treat single-replica partitions as safe", 0, 0},
        {"strict", CLI_FLAG, offsetof(struct options, strict), NULL,
         "treat a partition left with one in-sync replica as unsafe", 0, 0},
        FORECAST_OPTION(struct options, forecast),
        {"broker", CLI_INT32, offsetof(struct options, broker), "N", NULL, 0, INT32_MAX},
        ADMIN_OPTIONS(struct options, where),
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "safe to stop: clients see only leader changes"},
        {CLI_FAILED, "no such broker or rack"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "not safe yet, retry later: replicas are catching up, another broker holds the "
                         "drain slot, or ZooKeeper or the controller quorum is unreachable"},
        {CLI_RISK, "unsafe, or the time budget is too short; operator action required"},
        {0, NULL},
};

static const char *const wait_texts[N_STOP_WAITS] = {
        [STOP_WAIT_CATCH_UP] = "until live replicas are in sync",
        [STOP_WAIT_DRAINED] = "until draining brokers are back in sync",
        [STOP_WAIT_OFFLINE] = "until offline replicas return",
        [STOP_WAIT_NEVER] = "always: there are too few replicas",
};

static const struct {
        int status;
        const char *text;
} levels[] = {
        [RULING_GO] = {CLI_OK, "it can be stopped"},
        [RULING_WAIT] = {CLI_INCOMPLETE, "not now; waiting helps"},
        [RULING_REJECT] = {CLI_RISK, "stopping it does harm"},
};

/* --- what is asked --- */

static int load_budget(const struct cli_verb *self, struct options *o)
{
        cleanup_with(target_done) struct target t = {0};
        struct stop_terms terms;

        if (!target_file(&o->where.target, TARGET_QUERY))
                return 0;
        if (target_load(self->name, &o->where.target, TARGET_CHANGE, &t) < 0)
                return -1;
        if (t.match != CLUSTER_SAME || (t.config.broker_id >= 0 && t.config.broker_id != o->broker))
                return 0; /* it is another broker's limit */
        terms = stop_plan(getenv("KUBERNETES_SERVICE_HOST") ? BY_POD_HOOK : BY_SERVICE,
                          &(struct stop_options){.deadline_ms = o->deadline_ms}, &t.config.limits)
                        .terms;
        o->outlasts_deadline = stop_deadline_moves(&terms);
        o->deadline_ms = terms.deadline_ms;
        return 0;
}

/* Sets o->broker to any broker in the rack. Returns an exit status. */
static int find_rack(const struct cli_verb *self, struct options *o)
{
        cleanup_with(document_done) struct document d = {0};
        struct admin_options quiet = o->where;
        int r;

        quiet.json = false;
        r = admin_ask_document(self->name, &quiet,
                               (struct driver_request){.op = DRIVER_CLUSTER, .broker = -1}, &d);
        if (r != CLI_OK)
                return r;
        for (size_t i = 0; i < d.cluster.brokers.n; i++)
                if (o->rack[0] && strcmp(d.cluster.brokers.items[i].rack, o->rack) == 0) {
                        o->broker = d.cluster.brokers.items[i].id;
                        return CLI_OK;
                }
        return cli_fail(CLI_FAILED, self->name, "no online broker has broker.rack '%s'; see stepdown cluster",
                        o->rack);
}

/* --- what is said --- */

static void print_risk(const char *name, const struct doc_risk *risk, bool of_rack)
{
        printf("%s: %d partition%s: %s\n", name, risk->partitions, risk->partitions == 1 ? "" : "s",
               risk->explanation);
        for (enum stop_wait w = STOP_WAIT_CATCH_UP; w < N_STOP_WAITS; w++)
                if (risk->by_wait[w] > 0)
                        printf("  %d %s%s\n", risk->by_wait[w], wait_texts[w],
                               of_rack && w == STOP_WAIT_NEVER ? " outside the rack" : "");
        print_partitions(risk->listed.items, risk->listed.n, risk->partitions, true);
}

static void print_estimate(const struct check_doc *c, enum ruling_decision level)
{
        static const struct {
                const char *why, *text;
        } budgets[] = {
                {"", "it suffices"},
                {"too_short", "it is too short"},
                {"stuck", "not known to suffice: some leaderships cannot move now"},
                {"another_drain", "not known to suffice: another broker drains first"},
        };
        char time[32];

        if (c->estimate.ms == DOC_UNKNOWN)
                return;
        admin_format_ms(c->estimate.ms, time);
        printf("drain: %s leaders to move, %s replicas to leave, about %s (", COUNT_TEXT(c->leaders),
               COUNT_TEXT(c->replicas), time);
        if (c->estimate.measured)
                printf("measured: %.0f replicas a second in the last %s drains)\n",
                       c->estimate.replicas_per_second, COUNT_TEXT(c->estimate.drains));
        else
                printf("assumed: no drain of this cluster has been measured)\n");
        if (c->stuck > 0)
                printf("  %d of them cannot move before other replicas are in sync\n", c->stuck);
        if (!c->budget_why || c->budget_ms == DOC_UNKNOWN)
                return;
        admin_format_ms(c->budget_ms, time);
        /* The estimate excludes waits, which use up the same budget. */
        if (!c->budget_why[0] && level != RULING_GO) {
                printf("budget: %s; it suffices for the drain alone, without any wait\n", time);
                return;
        }
        for (size_t i = 0; i < ARRAY_SIZE(budgets); i++)
                if (strcmp(c->budget_why, budgets[i].why) == 0)
                        printf("budget: %s; %s\n", time, budgets[i].text);
}

static void print_draining(const struct check_doc *c)
{
        for (size_t i = 0; i < c->draining.n; i++) {
                const struct doc_drain *d = &c->draining.items[i];

                printf("broker %s is %s (drain %s); %s\n", COUNT_TEXT(d->broker), d->state, d->id,
                       c->needs_no_slot          ? "this broker need not wait for it"
                       : c->common.holders.n > 1 ? "this broker waits for it"
                                                 : "brokers are drained one at a time");
        }
        if (strcmp(c->drain_state, "cleared") == 0)
                printf("it was cleared earlier; its stop is checked again when it begins\n");
        else if (c->drain_state[0] && strcmp(c->drain_state, "none") != 0)
                printf("its own drain is in progress: %s\n", c->drain_state);
}

static void print_check(const struct check_doc *c, enum ruling_decision level)
{
        if (c->rack) {
                printf("rack %s (brokers ", c->rack);
                print_ids(c->rack_brokers, ",");
                printf("): %s\n", levels[level].text);
        } else {
                printf("broker %d: %s\n", c->broker, levels[level].text);
        }
        for (size_t i = 0; i < c->unhealthy.n; i++)
                print_fault(c->unhealthy.items[i].id, &c->unhealthy.items[i].health);
        for (size_t i = 0; i < c->conditions.n; i++)
                printf("%s: %s\n", c->conditions.items[i].name, c->conditions.items[i].message);
        for (enum stop_risk k = N_STOP_RISKS - 1; k > STOP_SAFE; k--)
                if (c->risks[k].partitions > 0)
                        print_risk(stop_risk_name(k), &c->risks[k], c->rack);
        if (c->unclean > 0)
                printf("unclean.leader.election.enable would lose records in %d of these partitions\n",
                       c->unclean);
        if (c->delays > 0)
                printf("%d partitions are waiting for its replicas to catch up\n", c->delays);
        if (c->rack)
                printf("not checked: the racks of ZooKeeper servers and controller-only nodes are unknown\n");
        else
                print_estimate(c, level);
        print_draining(c);
        print_slot(&c->common);
        print_staleness(&c->common, "");
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = ADMIN_DEFAULTS, .broker = -1};
        cleanup_with(document_done) struct document d = {0};
        struct stop_facts facts;
        struct ruling ruling;
        int n, r;

        if (!cli_begin(self, argc, argv, &o, &n, &r))
                return r;
        if (o.rack && (n > 0 || o.broker >= 0 || o.deadline_ms > 0))
                return cli_usage(self, "--rack cannot be combined with a broker ID or --deadline");
        if (!o.rack && !cli_take_broker(self, n, argv, &o.broker, &r))
                return r;
        r = o.rack ? find_rack(self, &o) : load_budget(self, &o) < 0 ? CLI_USAGE : CLI_OK;
        if (r == CLI_OK)
                r = admin_ask_document(self->name, &o.where,
                                       (struct driver_request){.op = DRIVER_CHECK,
                                                               .broker = o.broker,
                                                               .budget_ms = o.deadline_ms,
                                                               .whole_rack = o.rack != NULL},
                                       &d);
        if (r != CLI_OK)
                return r;
        facts = check_facts(&d.check);
        ruling = stop_ruling(&facts,
                             (struct stop_policy){.advisory = true,
                                                  .single = o.ignore_rf1 ? SINGLE_IGNORE : SINGLE_REFUSE,
                                                  .one_copy_counts = o.strict});
        print_check(&d.check, ruling.decision);
        if (!o.rack && (ruling.decision == RULING_WAIT || facts.cure[CAUSE_REPLICAS] != STOP_WAIT_NOTHING))
                print_forecast(self->name, &o.where, FORECAST_FOR_STOP, o.broker, o.forecast,
                               o.outlasts_deadline ? 0 : o.deadline_ms);
        return levels[ruling.decision].status;
}

const struct cli_verb cli_verb_check = {
        .name = "check",
        .synopsis = "BROKER [--deadline TIME] | --rack RACK\n       [--ignore-rf1] [--strict] [--json] "
                    "[--endpoints URL,… | "
                    "--bootstrap-server HOST:PORT,…]",
        .summary = "check whether a broker or a rack can be stopped safely now",
        .details = "Queries the active controller through any broker's admin listener, or Apache Kafka\n"
                   "through any of its brokers. Changes nothing.",
        .examples = "stepdown check 2 --bootstrap-server kafka1:9092\n"
                    "stepdown check 2 --bootstrap-server k1:9093 --command-config tls.properties\n"
                    "stepdown check --rack eu-west-1a",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
