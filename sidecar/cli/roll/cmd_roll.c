/* stepdown roll: a rolling restart or upgrade of brokers, one after the other (L9). */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "cli/common/admin_ask.h"
#include "cli/protect/drop_in_core.h"
#include "cli/roll/kube_api.h"
#include "cli/roll/probe_topic.h"
#include "cli/roll/roll_deputy.h"
#include "cli/roll/roll_job.h"
#include "cli/roll/roll_plan.h"
#include "cli/roll/roll_reach.h"
#include "cli/roll/roll_run.h"
#include "cli/common/terminal.h"
#include "cli/common/verbs.h"

#define STATE_BYTES  (1 << 20)
#define PROBE_MIN_MS 10000 /* the first measurement takes seven seconds */
#define AT(member)   offsetof(struct roll_options, member)

static const struct cli_option options[] = {
        {"dry-run", CLI_FLAG, AT(dry_run), NULL, "print the plan; change nothing", 0, 0},
        {"resume", CLI_FLAG, AT(resume), NULL,
         "resume a rolling restart that was killed, stopped or interrupted", 0, 0},
        {"abort", CLI_FLAG, AT(abort), NULL,
         "abort the rolling restart: cancel its drain and start the stopped broker", 0, 0},
        {"status", CLI_FLAG, AT(status), NULL, "print the progress of the last rolling restart", 0, 0},
        {"brokers", CLI_STRING, AT(brokers), "ID,…",
         "restart only these brokers (default: all registered brokers)", 0, 0},
        {"reason", CLI_STRING, AT(reason), "TEXT", "reason to store in each drain record", 0, 0},
        {"state", CLI_STRING, AT(state), "FILE", "state file (default ~/.local/state/stepdown/roll.json)", 0,
         0},
        {"json", CLI_FLAG, AT(json), NULL, "print one JSON object per line", 0, 0},
        {"hosts", CLI_STRING, AT(hosts), "FILE",
         "file of \"ID HOST\" lines (default: the brokers' registered hosts)", 0, 0},
        {"host-command", CLI_STRING, AT(host_command), "TEMPLATE",
         "runs a command on a host; {host} and {broker} are replaced, the command is {command} or the last "
         "argument (default 'ssh -o BatchMode=yes {host}')",
         0, 0},
        {"restart", CLI_STRING, AT(restart), "COMMAND",
         "restart command (default 'systemctl restart stepdown-broker'; for Apache Kafka the default "
         "commands use broker.unit, or kafka)",
         0, 0},
        {"between", CLI_STRING, AT(between), "COMMAND",
         "command to run between stopping and starting each broker, e.g. an upgrade; may run twice", 0, 0},
        {"stop", CLI_STRING, AT(stop), "COMMAND",
         "stop command, used with --between (default 'systemctl stop stepdown-broker')", 0, 0},
        {"start", CLI_STRING, AT(start), "COMMAND",
         "start command (default 'systemctl start stepdown-broker')", 0, 0},
        {"verdict", CLI_STRING, AT(verdict), "COMMAND",
         "command that prints the stop record (default '" ROLL_VERDICT_DEFAULT
         "', or the one that `stepdown protect` set up; '': none)",
         0, 0},
        {"statefulset", CLI_STRING, AT(statefulset), "NAME",
         "evict the outdated pods of this StatefulSet (update strategy OnDelete) instead of running commands",
         0, 0},
        {"namespace", CLI_STRING, AT(namespace), "NAME",
         "Kubernetes namespace (default: the context's or this pod's, or 'default')", 0, 0},
        {"kubeconfig", CLI_STRING, AT(kubeconfig), "FILE",
         "kubeconfig (default outside a pod: $KUBECONFIG or ~/.kube/config)", 0, 0},
        {"context", CLI_STRING, AT(context), "NAME", "kubeconfig context (default: the current one)", 0, 0},
        {"kube-server", CLI_STRING, AT(kube_server), "URL",
         "Kubernetes API server, instead of the kubeconfig or the in-cluster address", 0, 0},
        {"kube-token-file", CLI_STRING, AT(kube_token_file), "FILE",
         "bearer token (default: the context's or this pod's)", 0, 0},
        {"kube-ca-file", CLI_STRING, AT(kube_ca_file), "FILE",
         "CA certificate of the API server (default: the context's or this pod's)", 0, 0},
        {"delete", CLI_FLAG, AT(delete), NULL,
         "delete pods instead of evicting them, bypassing the disruption budget", 0, 0},
        {"all-pods", CLI_FLAG, AT(all_pods), NULL, "also restart pods that are up to date", 0, 0},
        {"job", CLI_STRING, AT(job), "NAME",
         "run as this Job of the Helm chart, and roll only to its revision", 0, 0},
        {"max-unavailable", CLI_INT32, AT(max_unavailable), "N",
         "brokers to restart concurrently, if that is safe for every partition (default 1)", 1,
         ROLL_BROKERS_MAX},
        {"deadline", CLI_DURATION_MS, AT(deadline_ms), "TIME", "timeout per drain (default 25min)", 0, 0},
        {"return-timeout", CLI_DURATION_MS, AT(return_ms), "TIME",
         "timeout for reaching a host to start its broker, and for the broker to register (default 15min)", 0,
         0},
        {"heal-timeout", CLI_DURATION_MS, AT(heal_ms), "TIME",
         "how long to wait without progress for replicas to be in sync (default 10min)", 0, 0},
        {"command-timeout", CLI_DURATION_MS, AT(command_ms), "TIME", "timeout per command (default 45min)", 0,
         0},
        {"pause", CLI_DURATION_MS, AT(pause_ms), "TIME", "pause between brokers (default 0)", 0, 0},
        {"refuse-rf1", CLI_FLAG, AT(refuse_rf1), NULL,
         "stop if a restart would take single-replica partitions offline", 0, 0},
        {"degraded", CLI_FLAG, AT(degraded), NULL,
         "tolerate partitions that are under-replicated at the start, but no additional ones", 0, 0},
        {"probe", CLI_FLAG, AT(probe), NULL,
         "write and read through every broker, and continue only when latency and group lag are back to "
         "normal",
         0, 0},
        {"no-probe", CLI_FLAG, AT(no_probe), NULL, "with --resume: continue without the probe", 0, 0},
        {"probe-slack", CLI_DURATION_MS, AT(probe_slack_ms), "TIME",
         "a broker may take twice its latency before the roll, plus this (default 20ms)", 0, 0},
        {"probe-timeout", CLI_DURATION_MS, AT(probe_ms), "TIME",
         "how long to wait for the probe to pass (default 5min, at least 10s)", 0, 0},
        {"probe-groups", CLI_STRING, AT(probe_groups), "GROUP,…",
         "consumer groups to wait for (default: those that keep up before the roll; '': none)", 0, 0},
        {"probe-topic", CLI_STRING, AT(probe_topic), "NAME",
         "topic that the probe writes to (default " PROBE_TOPIC ", which it creates and deletes)", 0, 0},
        {"config", CLI_STRING, AT(target.config), "FILE",
         "configuration file with the endpoints and token (default " SIDECAR_CONFIG_DEFAULT ")", 0, 0},
        {"endpoints", CLI_STRING, AT(target.endpoints), "URL,…",
         "admin listeners (default: $STEPDOWN_ENDPOINTS)", 0, 0},
        CA_FILE_OPTION(AT(target)),
        KAFKA_TARGET_OPTIONS(AT(target)),
};

static const struct cli_section sections[] = {
        {"hosts", "on hosts"},     {"statefulset", "on Kubernetes"}, {"max-unavailable", "pace and safety"},
        {"probe", "client probe"}, {"config", "cluster selection"},  {0},
};

static const char *const not_kept[] = {"dry-run", "resume",   "abort", "status", "state",
                                       "json",    "no-probe", "job",   NULL};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "all brokers were restarted and are in sync; --abort: aborted"},
        {CLI_FAILED, ""},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "interrupted; --dry-run: not safe yet, retry later"},
        {CLI_RISK, "stopped because continuing is unsafe; fix the cause, then use --resume"},
        {0, NULL},
};

/* --- files --- */

static char *default_state_file(void)
{
        const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
        char *path = NULL, *slash;
        int n;

        if (state && state[0] == '/')
                n = asprintf(&path, "%s/stepdown/roll.json", state);
        else
                n = asprintf(&path, "%s/.local/state/stepdown/roll.json", home && home[0] ? home : "/root");
        if (n < 0)
                return NULL;
        slash = strrchr(path, '/');
        *slash = '\0';
        (void)!fs_mkdir_p(path, 0700); /* a failure shows when the file is written */
        *slash = '/';
        return path;
}

/* -ENOENT: there was no roll. */
static int read_state(const char *path, struct roll_record *ret)
{
        cleanup_with(buf_donep) struct buf b = {0};
        int r;

        buf_init(&b, STATE_BYTES + 1);
        r = fs_read_file(path, STATE_BYTES, &b);
        return r < 0 ? r : roll_record_parse((const char *)b.data, b.len, ret);
}

static const char *why_no_state(int r)
{
        return r == -EBADMSG ? "not a rolling restart state file; choose another file with --state"
                             : strerrordesc_np(-r);
}

/* --- the command line --- */

static int check_usage(const struct cli_verb *self, const struct roll_options *o)
{
        const struct command_place place = {.host = "host", .broker = 1, .command = "true"};
        struct command_words words;
        const struct roll_options defaults = roll_default_options();

        if (o->dry_run + o->resume + o->abort + o->status > 1)
                return cli_usage(self, "specify only one of --dry-run, --resume, --abort, --status");
        if (o->no_probe && (o->probe || !o->resume))
                return cli_usage(self, "--no-probe requires --resume, and cannot be combined with --probe");
        if (!o->probe && !o->resume &&
            (o->probe_groups || strcmp(o->probe_topic, PROBE_TOPIC) != 0 ||
             o->probe_slack_ms != defaults.probe_slack_ms || o->probe_ms != defaults.probe_ms))
                return cli_usage(self, "the --probe-* options require --probe");
        if (o->probe_ms < PROBE_MIN_MS)
                return cli_usage(self, "--probe-timeout must be at least 10s");
        if (o->job && (!o->statefulset || !kube_is_name(o->job) || o->resume || o->abort))
                return cli_usage(self,
                                 "--job takes the name of a Job, and requires a new roll with --statefulset");
        if (o->kube_server && (o->kubeconfig || o->context))
                return cli_usage(self, "--kube-server cannot be combined with --kubeconfig or --context");
        if ((o->kubeconfig || o->context) && !o->statefulset && !o->resume && !o->abort && !o->status)
                return cli_usage(self, "--kubeconfig and --context require --statefulset");
        if (command_split(o->host_command, &place, &words) < 0)
                return cli_usage(self, "--host-command '%s': expected a program and its arguments",
                                 o->host_command);
        command_words_done(&words);
        return CLI_OK;
}

/* Who is restarted is settled when a roll begins. */
static int check_same(const struct cli_verb *self, const json_t *kept, const struct roll_options *o)
{
        const struct {
                const char *name, *now;
        } settled[] = {{"brokers", o->brokers}, {"statefulset", o->statefulset}, {"context", o->context}};

        for (size_t i = 0; i < ARRAY_SIZE(settled); i++) {
                const char *then = json_string_value(json_object_get(kept, settled[i].name));

                if (settled[i].now && (!then || strcmp(then, settled[i].now) != 0))
                        return cli_usage(self,
                                         "--%s cannot change during a rolling restart: use --abort, then "
                                         "start a new one",
                                         settled[i].name);
        }
        return CLI_OK;
}

/* What was asked for then, changed by what is asked for now. */
static int parse_over(const struct cli_verb *self, int argc, char **argv, const json_t *kept,
                      struct roll_options *o)
{
        int n;

        *o = roll_default_options();
        roll_options_restore(self, kept, o);
        return cli_parse(self, argc, argv, o, &n);
}

/* --- verbs --- */

static int do_status(const struct roll_options *o, const char *path)
{
        cleanup_with(freep) struct roll_record *record = calloc(1, sizeof(*record));
        int r = record ? read_state(path, record) : -ENOMEM;

        if (r < 0)
                return cli_fail(CLI_FAILED, "roll", "%s: %s", path,
                                r == -ENOENT ? "no rolling restart is recorded" : why_no_state(r));
        roll_show_record(record, o->json);
        roll_record_done(record);
        return CLI_OK;
}

/* A roll that has neither reached its end nor been given up. */
static bool is_open(const struct roll_record *r)
{
        return r->roll.state != ROLL_COMPLETE && r->roll.state != ROLL_ABORTED;
}

static int run_with_probe_topic(const struct roll_setup *s)
{
        int status = probe_topic_prepare(s->options, s->config, s->record);

        if (status != CLI_OK)
                return status;
        status = roll_run(s);
        if (!is_open(s->record))
                probe_topic_remove(s->record);
        return status;
}

static int log_in(const struct roll_options *o, struct target *ret)
{
        if (target_open("roll", &o->target, TARGET_CHANGE, ret) < 0)
                return -EINVAL;
        return o->statefulset ? target_check_operator("roll") : 0;
}

static int run_record(struct roll_options *given, const char *path, int *lock, struct roll_record *record)
{
        struct roll_options adapted, *o = &adapted;
        struct roll_kafka_commands commands;
        cleanup_with(buf_donep) struct buf hosts = {0};
        cleanup_with(target_done) struct target t = {0};
        cleanup_with(freep) struct roll_show *show = calloc(1, sizeof(*show));
        struct roll_setup setup = {o, &t.config, record, show};
        struct roll_mandate mandate = {given, &t.config, record, path, lock};
        bool reads_hosts = given->hosts && !given->resume && !given->abort;
        int r, reached;

        if (!show)
                return CLI_FAILED;
        if (reads_hosts && roll_plan_read_hosts(given->hosts, &hosts) != CLI_OK)
                return CLI_USAGE;
        given->hosts_text = reads_hosts ? buf_cstr(&hosts) : NULL;
        adapted = *given;
        roll_deputy_appoint(&mandate);
        if (log_in(o, &t) < 0)
                return CLI_USAGE;
        if (!driver_has(t.config.broker_kind, DRIVER_COUNTS_RESTARTS))
                return cli_fail(CLI_FAILED, "roll",
                                "broker.kind %s does not report restarts, so a roll cannot "
                                "verify them; "
                                "restart each broker's unit instead",
                                driver_of(t.config.broker_kind)->name);
        if (t.config.broker_kind == BROKER_KAFKA)
                roll_use_kafka_unit(o, &t.config, &commands);
        if (!roll_deputy_accepts(o))
                return cli_fail(CLI_USAGE, "roll",
                                "root does not restart a broker.unit that another user can choose: let only "
                                "root change the configuration, or pass --restart, --stop, --start and "
                                "--verdict");
        show->mode = o->json                           ? ROLL_SHOW_JSON
                     : terminal_is_live(STDOUT_FILENO) ? ROLL_SHOW_LIVE
                                                       : ROLL_SHOW_LINES;
        slog_set_default_level(SLOG_ERROR); /* what happens is told by the roll itself */
        if (o->job && !o->dry_run)
                return roll_job_run(&setup, run_with_probe_topic);
        if (!o->resume && !o->abort) {
                r = o->statefulset && !o->brokers ? roll_job_renew_zookeeper(&setup) : CLI_OK;
                r = r ?: roll_plan(o, &t.config, record);
                if (r != CLI_OK || record->roll.n == 0)
                        return r;
                reached = o->statefulset ? CLI_OK : roll_reach(record);
                if (o->dry_run)
                        r = roll_plan_show(o, &t.config, record);
                if (o->dry_run || reached != CLI_OK)
                        return r != CLI_OK ? r : reached;
        }
        return run_with_probe_topic(&setup);
}

/* The record names the files, the context and the namespace, so that `kubectl config use-context` or another
 * $KUBECONFIG cannot redirect the roll, or its --resume, to another cluster. @o then points into *ret. */
static int pin_context(struct roll_options *o, struct kubeconfig *ret)
{
        struct reason why;

        if (kubeconfig_load(o->kubeconfig, o->context, ret, &why) < 0)
                return cli_fail(-EINVAL, "roll", "%s", why.text);
        o->kubeconfig = kubeconfig_text(ret->origin, "files");
        o->context = kubeconfig_text(ret->origin, "context");
        o->namespace = o->namespace ?: kubeconfig_text(ret->origin, "namespace");
        return 0;
}

static int do_new(const struct cli_verb *self, struct roll_options *o, const char *path, int *lock,
                  struct roll_record *record)
{
        cleanup_with(kubeconfig_done) struct kubeconfig pinned = {0};
        int r = o->dry_run ? -ENOENT : read_state(path, record);
        bool open = r == 0 && is_open(record);

        if (r == 0)
                roll_record_done(record);
        if (open || (r < 0 && r != -ENOENT))
                return cli_fail(CLI_FAILED, "roll", "%s: %s", path,
                                open ? "a rolling restart is unfinished: use --resume or --abort"
                                     : why_no_state(r));
        memset(record, 0, sizeof(*record));
        if (o->statefulset && kube_uses_kubeconfig(o) && pin_context(o, &pinned) < 0)
                return CLI_USAGE;
        record->options = roll_options_keep(self, o, not_kept);
        return record->options ? run_record(o, path, lock, record) : CLI_FAILED;
}

static int do_again(const struct cli_verb *self, int argc, char **argv, struct roll_options *o,
                    const char *path, int *lock, struct roll_record *record)
{
        cleanup_with(json_decrefp) json_t *kept = NULL; /* @o points into it */
        int r = read_state(path, record);

        if (r < 0)
                return cli_fail(CLI_FAILED, "roll", "%s: %s", path,
                                r == -ENOENT ? "no rolling restart is in progress" : why_no_state(r));
        if (record->roll.state == ROLL_COMPLETE) { /* a caller that goes on until it succeeds is done */
                roll_show_record(record, o->json);
                return CLI_OK;
        }
        kept = TAKE_PTR(record->options);
        if (parse_over(self, argc, argv, kept, o) != 0 || check_same(self, kept, o) != CLI_OK)
                return CLI_USAGE;
        if (o->kube_server && (o->kubeconfig || o->context))
                return cli_usage(self,
                                 "a rolling restart cannot switch between --kube-server and a kubeconfig");
        o->probe &= !o->no_probe;
        record->options = roll_options_keep(self, o, not_kept);
        if (!record->options)
                return CLI_FAILED;
        if (o->hosts && o->hosts == json_string_value(json_object_get(kept, "hosts")) &&
            access(o->hosts, R_OK) < 0)
                o->hosts = NULL; /* what it said then is in the record */
        r = roll_plan_resume(o, record);
        if (r != CLI_OK)
                return r;
        roll_fill_params(o, &record->roll.params);
        roll_resume(&record->roll, clock_mono_ms());
        if (o->abort)
                roll_end(&record->roll, ROLL_INTERRUPTED, ROLL_UNKNOWN, clock_mono_ms());
        return run_record(o, path, lock, record);
}

static int run_locked(const struct cli_verb *self, int argc, char **argv, struct roll_options *o,
                      const char *path)
{
        cleanup_with(freep) struct roll_record *record = calloc(1, sizeof(*record));
        cleanup_with(closep) int lock = o->dry_run ? -1 : roll_lock(path);
        int r;

        if (!record || (lock < 0 && !o->dry_run))
                return cli_fail(CLI_FAILED, "roll", "%s: %s", path,
                                !record                ? "out of memory"
                                : lock == -EWOULDBLOCK ? "locked by another stepdown roll process"
                                : lock == -ENOENT      ? "no such directory; choose another file with --state"
                                                       : strerrordesc_np(-lock));
        r = o->resume || o->abort ? do_again(self, argc, argv, o, path, &lock, record)
                                  : do_new(self, o, path, &lock, record);
        roll_record_done(record);
        return r;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        cleanup_with(freep) char *path = NULL;
        struct roll_options o = roll_default_options();
        int r;

        if (!cli_begin(self, argc, argv, &o, NULL, &r))
                return r;
        r = check_usage(self, &o);
        if (r != CLI_OK)
                return r;
        path = o.state ? strdup(o.state) : default_state_file();
        if (!path)
                return CLI_FAILED;
        if (o.status)
                return do_status(&o, path);
        (void)signal(SIGPIPE, SIG_IGN); /* a reader of what we say may go away; the roll goes on */
        return run_locked(self, argc, argv, &o, path);
}

const struct cli_verb cli_verb_roll = {
        .name = "roll",
        .synopsis = "[--dry-run | --resume | --abort | --status] [--host-command TEMPLATE] [--between "
                    "COMMAND] [OPTIONS]",
        .summary = "perform a rolling restart or upgrade, stopping if it becomes unsafe",
        .details = "Checks, drains and restarts each broker, then waits until its replicas are in sync. The "
                   "active\n"
                   "controller restarts last. Any other failure in the cluster pauses the rolling restart; "
                   "if it\n"
                   "persists, the command starts the brokers that it stopped and exits. Ctrl-C stops it "
                   "gracefully.\n"
                   "Use --resume after any interruption.",
        .examples = "stepdown roll --dry-run                       # print the plan\n"
                    "stepdown roll --between 'apt-get -y upgrade'  # upgrade each host\n"
                    "stepdown roll --statefulset stepdown          # on Kubernetes",
        .sections = sections,
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
        .json_lines = true,
};
