/* stepdown rebalance: even out replicas and leaders, or change a topic's replication factor. */
#include <inttypes.h>
#include <stdio.h>

#include "base/parse.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "cli/kafka/config_change.h"
#include "cli/kafka/successors.h"
#include "cli/reassign/decommission_run.h"
#include "cli/reassign/move_show.h"
#include "wire/internal_topics.h"

struct options {
        struct cluster_options where;
        const char *topic, *throttle;
        int32_t factor;
        bool execute;
};

#define AT(m) offsetof(struct options, m)

static const struct cli_option options[] = {
        {"execute", CLI_FLAG, AT(execute), NULL, "move the replicas and wait (default: only print the plan)",
         0, 0},
        {"topic", CLI_STRING, AT(topic), "TOPIC", "even out only this topic", 0, 0},
        {"replication-factor", CLI_INT32, AT(factor), "N",
         "give that topic N replicas per partition, and move no others", 1, INT16_MAX},
        {"throttle", CLI_STRING, AT(throttle), "BYTES",
         "limit copying to this many bytes per second to and from each broker", 0, 0},
        FORCE_MOVE_OPTION(AT(where.force)),
        COMMAND_CONFIG_OPTION(AT(where.command_config)),
        BOOTSTRAP_OPTIONS(AT(where.bootstrap), true),
        {"timeout", CLI_DURATION_MS, AT(where.timeout_ms), "TIME",
         "how long to wait for a response and to retry errors; copying has no limit (default 30s)", 0, 0},
        {"json", CLI_FLAG, AT(where.json), NULL, "print one JSON document; progress goes to standard error",
         0, 0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "the replicas and leaders are in place; without --execute: the plan can run"},
        {CLI_FAILED, "too few brokers or too little disk space, a setting forbids the factor, or a "
                     "reassignment was rejected"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "a needed replica is offline or behind, or a preferred replica cannot lead"},
        {0, NULL},
};

/* --- a lower factor --- */

/* The built-in minimum follows the factor. One that was chosen would be broken, or would reject acks=all. */
static int require_min_isr(struct cluster *c, const struct options *o)
{
        struct config_number min_isr;
        int r = config_get_number(c, CONFIG_ENTITY_TOPIC, o->topic, "min.insync.replicas", &min_isr);

        if (r < 0)
                return cluster_fail(c, r);
        if (min_isr.is_default || min_isr.value <= o->factor)
                return CLI_OK;
        return cli_fail(CLI_FAILED, c->verb,
                        "topic %s has min.insync.replicas=%" PRId64
                        ", which %d replica(s) cannot satisfy: lower it first with "
                        "stepdown configs alter",
                        o->topic, min_isr.value, o->factor);
}

/* Stepdown's coordinators add replicas to their topics until these have the configured factor. */
static int require_coordinator_factor(struct decommission *d, const struct options *o)
{
        static const char *const keys[N_INTERNAL_TOPICS] = {
                [INTERNAL_OFFSETS] = "offsets.topic.replication.factor",
                [INTERNAL_TRANSACTIONS] = "transaction.state.log.replication.factor"};
        const enum internal_topic which = internal_topic_find(wire_str(o->topic));
        struct config_number configured = {0};
        struct metadata_response *kafka = NULL;
        char broker[16];
        int r;

        if (which == N_INTERNAL_TOPICS || d->plan.n_shares <= (size_t)o->factor)
                return CLI_OK;
        (void)snprintf(broker, sizeof(broker), "%d", d->in.metadata->controller_id);
        r = successors_metadata(d->c, &kafka);
        if (r == 0 && !kafka)
                r = config_get_number(d->c, CONFIG_ENTITY_BROKER, broker, keys[which], &configured);
        if (r < 0)
                return cluster_fail(d->c, r);
        if (configured.value <= o->factor)
                return CLI_OK;
        return cli_fail(CLI_FAILED, d->c->verb,
                        "the brokers would give %s its replicas back: first set %s to %d on all of them",
                        o->topic, keys[which], o->factor);
}

/* --- the plan, and its execution --- */

static json_t *shares_json(const struct decommission_plan *p, bool is_plan)
{
        json_t *rows = json_array();

        for (const struct broker_share *s = p->shares; s < p->shares + p->n_shares; s++) {
                json_t *row =
                        json_pack("{s:i, s:o, s:I, s:I}", "broker", s->id, "rack",
                                  s->rack.len > 0 ? json_out_str(s->rack) : json_null(), "replicas",
                                  (json_int_t)s->before.replicas, "leaders", (json_int_t)s->before.leaders);

                if (is_plan) {
                        (void)json_object_set_new(row, "planned_replicas", json_integer(s->after.replicas));
                        (void)json_object_set_new(row, "planned_leaders", json_integer(s->after.leaders));
                }
                (void)json_array_append_new(rows, row);
        }
        return rows;
}

static void print_plan(const struct decommission *d, const struct options *o,
                       const struct reassign_size *size)
{
        json_auto_t *rows = shares_json(&d->plan, true);

        if (!o->execute && o->where.json) {
                json_out_print(
                        move_show_plan_json(json_pack("{s:s, s:O}", "result", "planned", "brokers", rows),
                                            &d->plan, size, d->rate));
                return;
        }
        if (!o->execute)
                move_show_plan(&d->plan);
        TABLE_PRINT(rows, "broker", "rack", "replicas", "planned_replicas", "leaders", "planned_leaders");
        if (d->plan.moves.n > 0)
                reassign_size_print(size, d->rate, stdout);
        if (o->execute)
                return;
        if (d->plan.remaining == 0 && d->plan.misled == 0)
                puts("Nothing to move.");
        else
                printf("Dry run: %zu partition(s) to reassign, %zu in progress, %zu not led by their "
                       "preferred replica. Add --execute to proceed.\n",
                       d->plan.moves.n, d->in.n_moving, d->plan.misled);
}

static int show_plan(struct decommission *d, const struct options *o)
{
        struct reassign_size size;
        int status = decommission_prepare(d, &size);

        if (status == CLI_OK && d->plan.lowers_factor)
                status = require_min_isr(d->c, o) ?: require_coordinator_factor(d, o);
        if (status != CLI_OK)
                return status;
        /* A resume must still wait for its moves, and remove their throttle. */
        if (!o->execute || d->in.n_moving == d->plan.unrelated)
                status = decommission_require_progress(d);
        if (status == CLI_OK)
                print_plan(d, o, &size);
        return status;
}

static int execute(struct decommission *d, const struct options *o)
{
        int status;

        if (d->plan.remaining > 0)
                decommission_print(d,
                                   "Moving replicas. After an interruption, run the same command to resume.");
        status = decommission_run(d, false);
        if (status != CLI_OK)
                return status;
        if (o->where.json)
                json_out_print(json_pack("{s:s, s:I, s:o}", "result", "complete", "started",
                                         (json_int_t)d->started, "brokers", shares_json(&d->plan, false)));
        else
                printf("The rebalance is complete: this command reassigned %zu partition(s).\n", d->started);
        return CLI_OK;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = CLUSTER_DEFAULTS};
        cleanup_with(cluster_closep) struct cluster c = {0};
        struct decommission d = {.c = &c};
        int n = 0, status;

        if (!cli_begin(self, argc, argv, &o, &n, &status))
                return status;
        if (n != 0)
                return cli_usage(self, "expected at most one topic");
        if (o.factor > 0 && !o.topic)
                return cli_usage(self, "--replication-factor requires --topic");
        if (o.throttle && parse_int64(o.throttle, 1, INT64_MAX, &d.rate) < 0)
                return cli_usage(self, "--throttle '%s' is not a positive number of bytes per second",
                                 o.throttle);
        d.in.topic = o.topic;
        d.in.factor = o.factor;
        status = cluster_open(&c, self->name, &o.where);
        if (status == CLI_OK)
                status = show_plan(&d, &o);
        return status != CLI_OK || !o.execute ? status : execute(&d, &o);
}

const struct cli_verb cli_verb_rebalance = {
        .name = "rebalance",
        .synopsis = "[--topic TOPIC [--replication-factor N]] [--execute] [--throttle BYTES] [OPTIONS]",
        .summary = "even out replicas and leaders, or change a replication factor",
        .details = "Plans the fewest moves that give the brokers equal numbers of replicas and leaders, as "
                   "far as\n"
                   "racks allow. With --execute it waits for the moves, then removes the throttle.\n"
                   "After an interruption, run the same command to resume.",
        .examples = "stepdown rebalance                                # preview\n"
                    "stepdown rebalance --execute --throttle 50000000  # move at 50 MB/s\n"
                    "stepdown rebalance --topic orders --replication-factor 3 --execute",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
