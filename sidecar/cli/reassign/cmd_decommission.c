/* stepdown decommission: move all replicas off some brokers, then retire them. */
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "base/parse.h"
#include "cli/reassign/decommission_run.h"
#include "cli/common/deputy.h"
#include "cli/common/json_out.h"
#include "cli/reassign/move_show.h"
#include "cli/reassign/reassign_plan.h"
#include "cli/common/verbs.h"

struct options {
        struct cluster_options where;
        const char *brokers;
        const char *throttle, *stop_command;
        bool dry_run;
};

#define AT(m) offsetof(struct options, m)

static const struct cli_option options[] = {
        {"broker", CLI_STRING, offsetof(struct options, brokers), "N,…",
         "the brokers, instead of the argument", 0, 0},
        {"dry-run", CLI_FLAG, AT(dry_run), NULL, "print the plan and its size; change nothing", 0, 0},
        {"throttle", CLI_STRING, AT(throttle), "BYTES",
         "limit copying to this many bytes per second to and from each broker", 0, 0},
        {"stop-command", CLI_STRING, AT(stop_command), "COMMAND",
         "shell command that stops the brokers once they have no replicas (default: leave them running)", 0,
         0},
        FORCE_MOVE_OPTION(AT(where.force)),
        COMMAND_CONFIG_OPTION(AT(where.command_config)),
        BOOTSTRAP_OPTIONS(AT(where.bootstrap), true),
        {"timeout", CLI_DURATION_MS, AT(where.timeout_ms), "TIME",
         "how long to wait for a response and to retry errors; copying has no limit (default 30s)", 0, 0},
        {"json", CLI_FLAG, AT(where.json), NULL, "print one JSON document; progress goes to standard error",
         0, 0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "the brokers have no replicas; dry run: every replica can move"},
        {CLI_FAILED, "too few brokers or too little disk space would remain, a reassignment was rejected, or "
                     "the stop command failed"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "a needed replica is offline or behind, or a stopped broker is still registered"},
        {0, NULL},
};

static json_t *result_json(const struct decommission *d, const char *result)
{
        return json_pack("{s:o, s:s, s:I, s:I}", "brokers", json_of_ids(d->in.leaving, d->in.n_leaving),
                         "result", result, "started", (json_int_t)d->started, "remaining",
                         (json_int_t)d->plan.remaining);
}

static int show_plan(struct decommission *d, const struct options *o)
{
        struct reassign_size size;
        int status = decommission_prepare(d, &size);

        if (status != CLI_OK)
                return status;
        if (d->plan.remaining == 0 && !decommission_is_online(d))
                decommission_print(
                        d, "No such broker is in the cluster: it is already retired, or the ID is wrong.");
        if (o->dry_run) {
                move_show_plan(&d->plan);
                printf("Dry run: %zu partition(s) to move, %zu blocked, %zu reassignment(s) in progress.\n",
                       d->plan.moves.n, d->plan.blocked, d->in.n_moving);
        }
        if (d->plan.moves.n > 0)
                reassign_size_print(&size, d->rate, stdout);
        status = o->dry_run ? decommission_require_progress(d) : CLI_OK;
        if (status == CLI_OK && o->dry_run && o->where.json)
                json_out_print(move_show_plan_json(result_json(d, "planned"), &d->plan, &size, d->rate));
        return status;
}

/* With the operator's rights, and only once. Returns a wait status. The command's output goes to stderr, so
 * that stdout stays one JSON document. */
static int run_stop_command(const json_t *request, json_t *response, void *userdata)
{
        struct options *o = userdata;
        const char *argv[] = {"sh", "-c", "eval \"$1\" >&2", "sh", o->stop_command, NULL};
        int status = 0, error;
        pid_t pid;

        (void)request;
        (void)response;
        if (!TAKE_PTR(o->stop_command))
                return -EALREADY;
        error = posix_spawn(&pid, "/bin/sh", NULL, NULL, (char **)argv, environ);
        if (error != 0)
                return -error;
        return waitpid(pid, &status, 0) < 0 ? -errno : status;
}

static int stop_brokers(void)
{
        int status = deputy_call(json_object(), NULL);

        if (status == 0)
                return CLI_OK;
        if (status == -EPIPE)
                (void)fputs("stepdown decommission: the replicas have moved, but the process that runs the "
                            "stop command as root has exited; run this command again\n",
                            stderr);
        else if (status < 0)
                (void)fprintf(stderr, "stepdown decommission: cannot run /bin/sh: %s\n", strerror(-status));
        else
                (void)fprintf(stderr,
                              "stepdown decommission: the replicas have moved, but the stop command failed "
                              "with %s %d: correct it and retry\n",
                              WIFEXITED(status) ? "status" : "signal",
                              WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
        return CLI_FAILED;
}

static int execute(struct decommission *d, const struct options *o)
{
        int status;

        if (d->plan.remaining > 0)
                decommission_print(d,
                                   "Moving replicas. After an interruption, run the same command to resume.");
        status = decommission_run(d, false);
        /* A mistyped ID looks like an offline broker, and must not stop one that still has replicas. */
        if (status == CLI_OK && o->stop_command && decommission_is_online(d)) {
                decommission_print(d, "Running: %s", o->stop_command);
                status = stop_brokers();
                if (status == CLI_OK) /* a topic may have been created just before the stop */
                        status = decommission_run(d, true);
        }
        if (status != CLI_OK)
                return status;
        for (int32_t i = 0; i < d->in.n_leaving; i++)
                if (cluster_is_live(d->in.metadata, d->in.leaving[i]))
                        printf("Broker %d has no replicas. Stop it now, before a new topic uses it: run "
                               "'systemctl disable --now' for its unit, or scale down the "
                               "StatefulSet.\n",
                               d->in.leaving[i]);
                else
                        printf("Broker %d is retired: it is offline and has no replicas.\n",
                               d->in.leaving[i]);
        if (o->where.json)
                json_out_print(result_json(d, decommission_is_online(d) ? "empty" : "retired"));
        return CLI_OK;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = CLUSTER_DEFAULTS};
        cleanup_with(cluster_closep) struct cluster c = {0};
        cleanup_with(arena_donep) struct arena arena = {0};
        struct decommission d = {.c = &c};
        int32_t *leaving = NULL;
        int n = 0, status;

        if (!cli_begin(self, argc, argv, &o, &n, &status))
                return status;
        if (n != 0 || !o.brokers || strchr(o.brokers, ' ') ||
            reassign_parse_brokers(&arena, o.brokers, &leaving, &d.in.n_leaving) < 0)
                return cli_usage(self, "expected a broker ID, or a list of distinct IDs such as 4,5");
        if (o.throttle && parse_int64(o.throttle, 1, INT64_MAX, &d.rate) < 0)
                return cli_usage(self, "--throttle '%s' is not a positive number of bytes per second",
                                 o.throttle);
        d.in.leaving = leaving;
        if (o.stop_command && !o.dry_run)
                deputy_appoint(&(struct deputy_work){.serve = run_stop_command, .userdata = &o});
        status = cluster_open(&c, self->name, &o.where);
        if (status == CLI_OK)
                status = show_plan(&d, &o);
        return status != CLI_OK || o.dry_run ? status : execute(&d, &o);
}

const struct cli_verb cli_verb_decommission = {
        .name = "decommission",
        .synopsis = "BROKER[,BROKER…] [--dry-run] [--throttle BYTES] [--stop-command COMMAND] [OPTIONS]",
        .summary = "move all replicas off a broker and retire it",
        .details =
                "Waits until the replicas have moved, then removes the throttle. The broker may be offline.\n"
                "After an interruption, run the same command to resume.",
        .examples = "stepdown decommission 4 --dry-run            # preview\n"
                    "stepdown decommission 4 --throttle 50000000  # move at 50 MB/s",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
