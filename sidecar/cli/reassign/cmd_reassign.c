/* stepdown reassign: give partitions other replicas (R60–R62). A dry run unless --execute is given.
 *
 * Like the tool of Kafka 0.8 it only starts the move and leaves; --verify tells how far it is, --cancel stops
 * it. */
#include <stdio.h>

#include "base/parse.h"
#include "cli/reassign/reassign_list.h"
#include "cli/reassign/reassign_plan.h"
#include "cli/reassign/reassign_run.h"
#include "cli/common/verbs.h"

#define AT(m) offsetof(struct reassign_options, m)

static const struct cli_option options[] = {
        {"manual-assignment-json-file", CLI_STRING, AT(manual_file), "FILE",
         "new replicas, as {\"partitions\":[{\"topic\":\"t\", \"partition\":0, \"replicas\":[1,2]}]}", 0, 0},
        {"reassignment-json-file", CLI_STRING, AT(manual_file), "FILE", "the same, under Kafka's name", 0, 0},
        {"topics-to-move-json-file", CLI_STRING, AT(topics_file), "FILE",
         "topics to spread over --broker-list, as {\"topics\":[{\"topic\":\"t\"}]}", 0, 0},
        {"broker-list", CLI_STRING, AT(broker_list), "0,1,2", "brokers to spread the topics over", 0, 0},
        {"generate", CLI_FLAG, AT(generate), NULL,
         "dry run that prints the current and the proposed assignment as Kafka does", 0, 0},
        {"execute", CLI_MAYBE, AT(execute), NULL, "start the reassignment (default: dry run)", 0, 0},
        {"list", CLI_FLAG, AT(list), NULL, "list the reassignments in progress, and how much is left to copy",
         0, 0},
        {"verify", CLI_FLAG, AT(verify), NULL,
         "report the progress of the assignment in --manual-assignment-json-file", 0, 0},
        {"status-check-json-file", CLI_STRING, AT(status_file), "FILE",
         "like --verify, for the assignment in this file", 0, 0},
        {"cancel", CLI_FLAG, AT(cancel), NULL,
         "cancel the reassignments in --manual-assignment-json-file, or all without a file", 0, 0},
        {"additional", CLI_FLAG, AT(additional), NULL,
         "with --execute: start even if other reassignments are in progress", 0, 0},
        {"throttle", CLI_STRING, AT(throttle), "BYTES",
         "limit copying to this many bytes per second to and from each broker (with --additional, also for "
         "running reassignments); a dry run estimates the duration",
         0, 0},
        {"preserve-throttles", CLI_FLAG, AT(preserve_throttles), NULL,
         "with --verify or --cancel: do not remove the throttle; a Stepdown controller still does", 0, 0},
        FORCE_MOVE_OPTION(AT(where.force)),
        CLUSTER_OPTIONS(struct reassign_options, where),
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "success; dry run: printed; --verify: completed"},
        {CLI_FAILED, "rejected, or failed for some partitions; the others were started"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "--verify: still in progress; otherwise, a new leader would lack records"},
        {0, NULL},
};

/* Before anything is asked: malformed files need no cluster. */
static int read_files(struct reassign *x)
{
        const char *file = x->o->status_file ? x->o->status_file : x->o->manual_file;
        char error[JSON_FILE_TEXT_SIZE];
        int r = 0;

        if (x->o->topics_file)
                r = json_file_topics(x->o->topics_file, &x->topics, error);
        else if (file)
                r = json_file_partitions(file, true, &x->list, error);
        if (r < 0)
                return cli_fail(CLI_USAGE, "reassign", "%s", error);
        if ((file && x->list.n == 0) || (x->o->topics_file && x->topics.n == 0))
                return cli_fail(CLI_USAGE, "reassign", "Partition reassignment data file %s is empty",
                                file ? file : x->o->topics_file);
        return CLI_OK;
}

/* --execute takes an argument that the old tool ignored; here one that says no is not ignored. */
static int choose_mode(const struct cli_verb *self, const struct reassign_options *o, enum reassign_mode *ret)
{
        bool yes = true;

        if (o->execute && o->execute[0] && parse_bool(o->execute, &yes) < 0)
                return cli_usage(self, "--execute accepts only true or false");
        if ((o->status_file || o->verify) + o->cancel + o->generate + (o->execute && yes) > 1)
                return cli_usage(self, "specify only one of --generate, --execute, --verify and --cancel");
        *ret = o->status_file || o->verify ? MODE_VERIFY
               : o->cancel                 ? MODE_CANCEL
               : o->execute && yes         ? MODE_EXECUTE
                                           : MODE_PLAN;
        return CLI_OK;
}

static int check_usage(const struct cli_verb *self, const struct reassign_options *o, enum reassign_mode mode)
{
        if ((o->manual_file != NULL) + (o->topics_file != NULL) + (o->status_file != NULL) > 1)
                return cli_usage(self, "Only one of the json files should be specified");
        if (!o->manual_file && !o->topics_file && !o->status_file && mode != MODE_CANCEL)
                return cli_usage(self, "Missing json file. One of the files needs to be specified");
        if (o->topics_file && (mode == MODE_VERIFY || mode == MODE_CANCEL))
                return cli_usage(self, "--verify and --cancel require --manual-assignment-json-file");
        if ((o->topics_file != NULL) != (o->broker_list != NULL))
                return cli_usage(self, "--topics-to-move-json-file and --broker-list must be used together");
        if (o->where.zookeeper && (mode == MODE_CANCEL || o->additional))
                return cli_usage(self, "--cancel and --additional require --bootstrap");
        return CLI_OK;
}

static int check_throttle(const struct cli_verb *self, struct reassign *x)
{
        if (x->o->throttle && parse_int64(x->o->throttle, 1, INT64_MAX, &x->rate) < 0)
                return cli_usage(self, "--throttle '%s' is not a number of bytes per second", x->o->throttle);
        if (x->o->throttle && (x->mode == MODE_VERIFY || x->mode == MODE_CANCEL))
                return cli_usage(
                        self, "--throttle applies to --execute; --verify and --cancel remove the throttle");
        if (x->o->preserve_throttles && x->mode != MODE_VERIFY && x->mode != MODE_CANCEL)
                return cli_usage(self, "--preserve-throttles requires --verify or --cancel");
        return CLI_OK;
}

static int prepare(const struct cli_verb *self, struct reassign *x)
{
        int status;

        status = choose_mode(self, x->o, &x->mode);
        if (status == CLI_OK)
                status = check_usage(self, x->o, x->mode);
        if (status == CLI_OK)
                status = check_throttle(self, x);
        if (status == CLI_OK)
                status = read_files(x);
        if (status == CLI_OK && x->o->broker_list &&
            reassign_parse_brokers(&x->arena, x->o->broker_list, &x->brokers, &x->n_brokers) < 0)
                status = cli_usage(self, "--broker-list '%s' is not of the form 0,1,2 (distinct broker IDs)",
                                   x->o->broker_list);
        if (status == CLI_OK)
                status = cluster_open(x->c, self->name, &x->o->where);
        return status;
}

static int list(const struct cli_verb *self, struct cluster *c, const struct reassign_options *o)
{
        int status;

        if (o->manual_file || o->topics_file || o->status_file || o->broker_list || o->execute ||
            o->throttle || o->generate || o->verify || o->cancel || o->additional || o->preserve_throttles)
                return cli_usage(self, "--list takes no file and no other action");
        if (o->where.zookeeper)
                return cli_usage(self, "--list requires --bootstrap");
        status = cluster_open(c, self->name, &o->where);
        return status == CLI_OK ? reassign_list(c) : status;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct reassign_options o = {.where = CLUSTER_DEFAULTS};
        cleanup_with(cluster_closep) struct cluster c = {0};
        struct reassign x = {.c = &c, .o = &o};
        int status;

        if (!cli_begin(self, argc, argv, &o, NULL, &status))
                return status;
        if (o.list)
                return list(self, &c, &o);
        arena_init(&x.arena, 0);
        status = prepare(self, &x);
        if (status == CLI_OK)
                status = reassign_run(&x);
        znode_partitions_done(&x.list);
        znode_partitions_done(&x.before);
        topic_names_done(&x.topics);
        arena_done(&x.arena);
        return status;
}

const struct cli_verb cli_verb_reassign = {
        .name = "reassign",
        .synopsis = "[PLAN] [--execute | --verify | --cancel | --list] [OPTIONS]",
        .summary = "reassign partition replicas to other brokers",
        .details = "PLAN is --reassignment-json-file FILE, or --topics-to-move-json-file FILE with "
                   "--broker-list.\n"
                   "Without --execute, prints the assignment and the amount of data to copy, and changes "
                   "nothing.\n"
                   "With --execute, starts the reassignment and returns; check its progress with --verify.",
        .examples = "stepdown reassign --reassignment-json-file plan.json  # preview\n"
                    "stepdown reassign --reassignment-json-file plan.json --execute\n"
                    "stepdown reassign --reassignment-json-file plan.json --verify",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
