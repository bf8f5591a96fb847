/* stepdown check: what would happen if a broker stopped now (D10). Changes nothing. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/admin_ask.h"
#include "cli/common/verbs.h"
#include "drain/sidecar_config.h"

#define LISTED 10 /* partitions a risk; --json has up to 100 */

struct options {
        struct admin_options where;
        const char *rack;
        int32_t broker;
        int64_t deadline_ms;
        bool ignore_rf1, strict;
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

/* Worst first. */
static const char *const risks[] = {"unavailable", "single_replica", "below_min_isr", "one_copy_left"};

static const struct {
        const char *name, *text;
        bool by_itself; /* it goes away when one waits */
} waits[] = {
        {"catch_up", "until live replicas are in sync", true},
        {"drained_return", "until draining brokers are back in sync", true},
        {"offline_return", "until offline replicas return", false},
        {"never", "always: there are too few replicas", false},
};

/* --- what is asked --- */

static int load_budget(const struct cli_verb *self, struct options *o)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        cleanup_with(freep) char *error = NULL;
        const char *path = o->where.target.config ? o->where.target.config : SIDECAR_CONFIG_DEFAULT;
        struct drain_params params;

        if (!o->where.target.config && access(path, R_OK) < 0)
                return 0;
        if (sidecar_config_load(path, NULL, &config, &error) < 0) {
                (void)fprintf(stderr, "stepdown %s: %s\n", self->name, error ? error : "out of memory");
                return -1;
        }
        if (config.broker_id >= 0 && config.broker_id != o->broker)
                return 0; /* it is another broker's limit */
        sidecar_config_params(&config, o->deadline_ms, &params);
        o->deadline_ms = params.deadline_ms; /* cut to what the platform's limit leaves (L2) */
        return 0;
}

static bool is_check(const json_t *v)
{
        return json_is_integer(json_object_get(v, "broker")) && json_is_object(json_object_get(v, "risks")) &&
               json_is_object(json_object_get(v, "estimate"));
}

static bool is_cluster(const json_t *v)
{
        return json_is_array(json_object_get(v, "brokers"));
}

/* Sets o->broker to any broker in the rack. Returns an exit status. */
static int find_rack(const struct cli_verb *self, struct options *o)
{
        cleanup_with(json_decrefp) json_t *cluster = NULL;
        struct admin_options quiet = o->where;
        const json_t *b;
        size_t i;
        int r;

        quiet.json = false;
        r = admin_ask(self->name, &quiet, (struct driver_request){.op = DRIVER_CLUSTER, .broker = -1},
                      is_cluster, &cluster);
        if (r != CLI_OK)
                return r;
        json_array_foreach(json_object_get(cluster, "brokers"), i,
                           b) if (o->rack[0] && strcmp(admin_text(b, "rack"), o->rack) == 0)
        {
                o->broker = (int32_t)admin_int(b, "id");
                return CLI_OK;
        }
        (void)fprintf(stderr, "stepdown %s: no online broker has broker.rack '%s'; see stepdown cluster\n",
                      self->name, o->rack);
        return CLI_FAILED;
}

/* An older controller ignores the scope and judges one broker. */
static bool is_rack_check(const json_t *v)
{
        return is_check(v) && json_is_string(json_object_get(v, "rack"));
}

/* --- what is said --- */

static bool counts(const struct options *o, const char *risk)
{
        if (strcmp(risk, "one_copy_left") == 0)
                return o->strict;
        return strcmp(risk, "single_replica") != 0 || !o->ignore_rf1;
}

/* The exit status that follows from the risks alone. */
static int judge_risks(const struct options *o, const json_t *v)
{
        int status = CLI_OK;

        for (size_t i = 0; i < ARRAY_SIZE(risks); i++) {
                const json_t *risk = json_object_get(json_object_get(v, "risks"), risks[i]);
                int64_t by_itself = 0;

                if (!risk || !counts(o, risks[i]))
                        continue;
                for (size_t w = 0; w < ARRAY_SIZE(waits); w++)
                        if (waits[w].by_itself)
                                by_itself += admin_int(json_object_get(risk, "goes_away"), waits[w].name);
                if (by_itself < admin_int(risk, "partitions"))
                        return CLI_RISK;
                status = CLI_INCOMPLETE;
        }
        return status;
}

/* Risks that concern no partition, such as the loss of the controller quorum. */
static int judge_conditions(const json_t *v)
{
        const json_t *conditions = json_object_get(v, "conditions");
        int status = CLI_OK;

        for (size_t i = 0; i < json_array_size(conditions); i++) {
                bool by_itself = false;

                for (size_t w = 0; w < ARRAY_SIZE(waits); w++)
                        by_itself |= waits[w].by_itself &&
                                     strcmp(admin_text(json_array_get(conditions, i), "goes_away"),
                                            waits[w].name) == 0;
                status = MAX(status, by_itself ? (int)CLI_INCOMPLETE : (int)CLI_RISK);
        }
        return status;
}

static int judge(const struct options *o, const json_t *v)
{
        const json_t *budget = json_object_get(v, "budget");
        int status = MAX(judge_risks(o, v), judge_conditions(v));

        if (status == CLI_RISK || (budget && strcmp(admin_text(budget, "why"), "too_short") == 0))
                return CLI_RISK;
        if (admin_flag(v, "needs_no_slot"))
                return status; /* it serves nothing that another drain could rely on */
        if (json_array_size(json_object_get(v, "draining")) > 0 || admin_flag(v, "waits_for_slot"))
                return CLI_INCOMPLETE; /* one at a time (D3) */
        return status;
}

static void print_ids(const json_t *list)
{
        json_t *id;
        size_t i;

        json_array_foreach(list, i, id)
                printf(i > 0 ? ",%" PRId64 : "%" PRId64, (int64_t)json_integer_value(id));
}

static void print_item(const json_t *p)
{
        printf("    [%s,%" PRId64 "] leader %" PRId64 " isr ", admin_text(p, "topic"),
               admin_int(p, "partition"), admin_int(p, "leader"));
        print_ids(json_object_get(p, "isr"));
        printf(" replicas ");
        print_ids(json_object_get(p, "replicas"));
        printf(" min.insync.replicas %" PRId64 "%s\n", admin_int(p, "min_isr"),
               admin_flag(p, "already") ? ", so already" : "");
}

static void print_risk(const char *name, const json_t *risk, bool of_rack)
{
        const json_t *list = json_object_get(risk, "list"), *p;
        int64_t n = admin_int(risk, "partitions");
        size_t i;

        printf("%s: %" PRId64 " partition%s: %s\n", name, n, n == 1 ? "" : "s",
               admin_text(risk, "explanation"));
        for (i = 0; i < ARRAY_SIZE(waits); i++) {
                int64_t of = admin_int(json_object_get(risk, "goes_away"), waits[i].name);

                if (of > 0)
                        printf("  %" PRId64 " %s%s\n", of, waits[i].text,
                               of_rack && strcmp(waits[i].name, "never") == 0 ? " outside the rack" : "");
        }
        json_array_foreach(list, i, p)
        {
                if (i == LISTED)
                        break;
                print_item(p);
        }
        if (n > (int64_t)MIN(json_array_size(list), (size_t)LISTED))
                printf("    and %" PRId64 " more\n", n - (int64_t)MIN(json_array_size(list), (size_t)LISTED));
}

static void print_estimate(const json_t *v)
{
        const json_t *e = json_object_get(v, "estimate"), *b = json_object_get(v, "budget");
        static const struct {
                const char *why, *text;
        } budgets[] = {
                {"", "it suffices"},
                {"too_short", "it is too short"},
                {"stuck", "not known to suffice: some leaderships cannot move now"},
                {"another_drain", "not known to suffice: another broker drains first"},
        };
        char time[32];

        if (!json_object_get(e, "ms"))
                return;
        admin_format_ms(admin_int(e, "ms"), time);
        printf("drain: %" PRId64 " leaders to move, %" PRId64 " replicas to leave, about %s (",
               admin_int(v, "leaders"), admin_int(v, "replicas"), time);
        if (strcmp(admin_text(e, "source"), "measured") == 0)
                printf("measured: %.0f replicas a second in the last %" PRId64 " drains)\n",
                       json_number_value(json_object_get(e, "replicas_per_second")), admin_int(e, "drains"));
        else
                printf("assumed: no drain of this cluster has been measured)\n");
        if (admin_int(v, "stuck") > 0)
                printf("  %" PRId64 " of them cannot move before other replicas are in sync\n",
                       admin_int(v, "stuck"));
        if (!b)
                return;
        admin_format_ms(admin_int(b, "ms"), time);
        for (size_t i = 0; i < ARRAY_SIZE(budgets); i++)
                if (strcmp(admin_text(b, "why"), budgets[i].why) == 0)
                        printf("budget: %s; %s\n", time, budgets[i].text);
}

static void print_draining(const json_t *v)
{
        const json_t *d;
        size_t i;

        json_array_foreach(json_object_get(v, "draining"), i, d)
                printf("broker %" PRId64 " is %s (drain %s); brokers are drained one at a time\n",
                       admin_int(d, "broker"), admin_text(d, "state"), admin_text(d, "drain_id"));
        if (strcmp(admin_text(v, "drain_state"), "none") != 0)
                printf("its own drain is in progress: %s\n", admin_text(v, "drain_state"));
}

static void print_check(const json_t *v, int status)
{
        const json_t *all = json_object_get(v, "risks"), *conditions = json_object_get(v, "conditions");
        const json_t *unhealthy = json_object_get(v, "unhealthy");

        if (json_object_get(v, "rack")) {
                printf("rack %s (brokers ", admin_text(v, "rack"));
                print_ids(json_object_get(v, "brokers"));
                printf(")");
        } else {
                printf("broker %" PRId64, admin_int(v, "broker"));
        }
        printf(": %s\n", status == CLI_OK           ? "it can be stopped"
                         : status == CLI_INCOMPLETE ? "not now; waiting helps"
                                                    : "stopping it does harm");
        for (size_t i = 0; i < json_array_size(unhealthy); i++)
                admin_print_fault(json_array_get(unhealthy, i),
                                  admin_int(json_array_get(unhealthy, i), "broker"));
        for (size_t i = 0; i < json_array_size(conditions); i++)
                printf("%s: %s\n", admin_text(json_array_get(conditions, i), "name"),
                       admin_text(json_array_get(conditions, i), "message"));
        for (size_t i = 0; i < ARRAY_SIZE(risks); i++)
                if (json_object_get(all, risks[i]))
                        print_risk(risks[i], json_object_get(all, risks[i]), json_object_get(v, "rack"));
        if (admin_int(v, "unclean") > 0)
                printf("unclean.leader.election.enable would lose records in %" PRId64
                       " of these partitions\n",
                       admin_int(v, "unclean"));
        if (admin_int(v, "delays") > 0)
                printf("%" PRId64 " partitions are waiting for its replicas to catch up\n",
                       admin_int(v, "delays"));
        if (json_object_get(v, "rack"))
                printf("not checked: the racks of ZooKeeper servers and controller-only nodes are unknown\n");
        else
                print_estimate(v);
        print_draining(v);
        admin_print_slot(v);
        admin_print_staleness(v, "");
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = ADMIN_DEFAULTS, .broker = -1};
        json_t *v = NULL;
        int n, r;

        if (!cli_begin(self, argc, argv, &o, &n, &r))
                return r;
        if (o.rack && (n > 0 || o.broker >= 0 || o.deadline_ms > 0))
                return cli_usage(self, "--rack cannot be combined with a broker ID or --deadline");
        if (!o.rack && !cli_take_broker(self, n, argv, &o.broker, &r))
                return r;
        r = o.rack ? find_rack(self, &o) : load_budget(self, &o) < 0 ? CLI_USAGE : CLI_OK;
        if (r == CLI_OK)
                r = admin_ask(self->name, &o.where,
                              (struct driver_request){.op = DRIVER_CHECK,
                                                      .broker = o.broker,
                                                      .budget_ms = o.deadline_ms,
                                                      .whole_rack = o.rack != NULL},
                              o.rack ? is_rack_check : is_check, &v);
        if (r != CLI_OK)
                return r;
        r = judge(&o, v);
        if (r == CLI_OK && !admin_is_current(v))
                r = CLI_INCOMPLETE; /* no leader can move, and no ISR can shrink */
        print_check(v, r);
        json_decref(v);
        return r;
}

const struct cli_verb cli_verb_check = {
        .name = "check",
        .synopsis = "BROKER [--deadline TIME] | --rack RACK\n       [--ignore-rf1] [--strict] [--json] "
                    "[--endpoints URL,… | "
                    "--bootstrap-server HOST:PORT,…]",
        .summary = "check whether a broker or a rack can be stopped safely now",
        .details = "Queries the active controller through any broker's admin listener, or Apache Kafka\n"
                   "through any of its brokers. Changes nothing.",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
