/* `stepdown drain`: for people, and what ExecStop= and preStop run. */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/json_get.h"
#include "base/parse.h"
#include "base/slog.h"

#include "cli/common/admin_ask.h"
#include "cli/common/kafka_user.h"
#include "cli/drain/drain_session.h"
#include "cli/common/force_line.h"
#include "cli/drain/restart_report.h"
#include "cli/common/hook_dry_run.h"
#include "cli/common/json_out.h"
#include "cli/common/terminal.h"
#include "cli/common/verbs.h"
#include "cli/common/stop_record.h"
#include "cli/drain/stop_subject.h"
#include "cli/drain/waiting_unit.h"
#include "drain/notify.h"
#include "drain/sidecar_config.h"
#include "host/unit.h"
#include "io/json_lines.h"

struct options {
        int32_t broker;
        bool wait, status, json, undo, clear_stale, record_exit, force, cluster_shutdown, restart,
                before_stop, dry_run;
        int64_t deadline_ms;
        const char *socket, *reason, *result_file;
        struct admin_target target;
        const char *line_key; /* see force_line.h */
        bool is_this_hosts;   /* the options name no other broker or cluster */
        const char *hint;     /* follows "no response" */
        bool needs_broker;    /* unless the sidecar knows it */
        struct stop_subject subject;
};

#define AT(member) offsetof(struct options, member)

static const struct cli_option options[] = {
        {"broker", CLI_INT32, AT(broker), "N", "broker ID (default: broker.id, otherwise the local broker)",
         0, INT32_MAX},
        {"wait", CLI_FLAG, AT(wait), NULL,
         "wait until the broker leads no partitions or the deadline expires", 0, 0},
        {"deadline", CLI_DURATION_MS, AT(deadline_ms), "TIME",
         "drain timeout, e.g. 25min (default: drain.deadline)", 0, 0},
        {"status", CLI_FLAG, AT(status), NULL, "print the drain status; change nothing", 0, 0},
        {"undo", CLI_FLAG, AT(undo), NULL, "undo the drain: the broker may lead again", 0, 0},
        {"reason", CLI_STRING, AT(reason), "TEXT", "reason to store in the drain record", 0, 0},
        {"force", CLI_FLAG, AT(force), NULL,
         "take the drain slot, undoing its holder's drain, and skip the safety wait; requires --reason", 0,
         0},
        {"cluster-shutdown", CLI_FLAG, AT(cluster_shutdown), NULL,
         "the whole cluster is shutting down: move no leaders and do not wait for other brokers", 0, 0},
        {"restart", CLI_FLAG, AT(restart), NULL,
         "the broker will start again: never count this drain toward a cluster shutdown", 0, 0},
        {"json", CLI_FLAG, AT(json), NULL, "print the status as JSON", 0, 0},
        {"config", CLI_STRING, AT(target.config), "FILE",
         "configuration file with the endpoints, token and deadline (default " SIDECAR_CONFIG_DEFAULT ")", 0,
         0},
        {"socket", CLI_STRING, AT(socket), "PATH", "the sidecar's control socket; '': bypass the sidecar", 0,
         0},
        {"endpoints", CLI_STRING, AT(target.endpoints), "LIST",
         "admin listeners, http://host:port,… (default: $STEPDOWN_ENDPOINTS, then the configuration's)", 0,
         0},
        CA_FILE_OPTION(AT(target)),
        KAFKA_TARGET_OPTIONS(AT(target)),
        {"before-stop", CLI_FLAG, AT(before_stop), NULL,
         "SIGTERM follows, so Apache Kafka needs only clearance (see stop.mode); implied under ExecStop=", 0,
         0},
        {"clear-stale", CLI_FLAG, AT(clear_stale), NULL,
         "for ExecStartPost=: undo a drain left over from the previous broker process", 0, 0},
        {"result-file", CLI_STRING, AT(result_file), "FILE",
         "with --wait: write the stop record to this file (default under ExecStop=: result.file)", 0, 0},
        {"record-exit", CLI_FLAG, AT(record_exit), NULL,
         "for ExecStopPost=: add the service's result to the record", 0, 0},
        {"dry-run", CLI_FLAG, AT(dry_run), NULL,
         "for stepdown doctor: test what a stop hook needs; start no drain", 0, 0},
};

static const struct cli_section sections[] = {
        {"config", "cluster selection"},
        {"before-stop", "for stop hooks and unit files"},
        {0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "drained or cleared, nothing to drain, or cluster shutdown; --status and --undo: success"},
        {CLI_FAILED, ""},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "incomplete: the deadline expired, the drain was cancelled, or the wait was "
                         "interrupted; without --wait: the drain cannot start yet"},
        {CLI_BROKER_GONE, "the broker exited before it was drained, or no online broker has that ID"},
        {0, NULL},
};

/* How systemd runs us. In ExecStop= and ExecStopPost= it sets SERVICE_RESULT. */
static bool under_exec_stop(void)
{
        return getenv("SERVICE_RESULT") != NULL;
}

static void print_affected(const struct stop_status *st)
{
        const struct affected_topics *t = &st->affected;

        if (!drain_status_affects_topics(st))
                return;
        if (t->unavailable[0])
                printf("Topics with unavailable partitions while the broker is stopped: %s\n",
                       t->unavailable);
        if (t->unwritable[0])
                printf("Topics that reject acks=all writes while the broker is stopped: %s\n", t->unwritable);
        if (t->omitted > 0)
                printf("Affected topics not listed: %" PRId32 "\n", t->omitted);
}

static void print_not_started(const struct stop_status *st, bool by_sidecar)
{
        if (by_sidecar)
                printf("The drain has not started; the sidecar keeps retrying. Follow it with --wait, or "
                       "cancel it with: stepdown drain --undo --broker %" PRId32 "\n",
                       st->broker);
        else
                printf("The drain has not started and is not queued. Retry later, or use --wait.\n");
}

static void print_status(const struct options *o, const struct stop_status *st)
{
        char line[DRAIN_LINE_SIZE];

        if (o->json) {
                json_out_print(drain_status_to_json(st));
                return;
        }
        drain_status_line(st, line, sizeof(line));
        printf("%s%s\n", drain_status_unprotected(st) ? NOTIFY_UNPROTECTED : "", line);
}

static void print_blocked(const struct stop_status *st)
{
        cleanup_with(buf_donep) struct buf text = {0};

        buf_init(&text, 0);
        if (drain_status_print_blocked(st, &text) == 0 && text.len > 0)
                printf("%s", buf_cstr(&text));
}

static void print_details(const struct stop_status *st, const struct sidecar_config *config, bool by_sidecar)
{
        if (st->state == DRAIN_DRAINED && !by_sidecar && driver_has(config->broker_kind, DRIVER_NEEDS_UPKEEP))
                printf("No sidecar holds this drain. After the restart, restore the replica order with: "
                       "stepdown drain "
                       "--undo --broker %" PRId32 "\n",
                       st->broker);
        if (st->state == DRAIN_INCOMPLETE)
                print_blocked(st);
        print_affected(st);
        if (drain_phase_is_waiting(st->state))
                print_not_started(st, by_sidecar);
}

static bool writes_record(const struct options *o)
{
        return o->result_file || o->record_exit || under_exec_stop();
}

static void write_result(const struct options *o, const struct sidecar_config *config, bool by_systemd,
                         const struct stop_status *st)
{
        const char *path = o->result_file ? o->result_file : config->result_file;
        int r;

        if (!o->result_file && !by_systemd)
                return;
        r = stop_record_write(path, st);
        /* An operator's command logs no warnings. */
        if (r < 0 && !by_systemd)
                (void)cli_fail(0, "drain", "cannot write --result-file %s as user %u: %s", path,
                               (unsigned)geteuid(), strerrordesc_np(-r));
        else if (r < 0)
                slog_warning("result-not-written", "cannot write the stop record", SL_STR("path", path),
                             SL_ERR(r));
}

static void record_none(const char *path, const char *why)
{
        int r = stop_record_none(path, why);

        if (r < 0)
                slog_warning("result-not-written", "cannot write the stop record", SL_STR("path", path),
                             SL_ERR(r));
}

static void record_begin(const struct options *o, const struct sidecar_config *config)
{
        (void)!stop_record_begin(o->result_file ?: config->result_file); /* the record itself will fail too */
}

static void fill_session(const struct options *o, const struct sidecar_config *config,
                         struct drain_session_options *ret)
{
        bool by_systemd = under_exec_stop();

        *ret = (struct drain_session_options){
                .broker = o->broker,
                .named = !by_systemd && o->needs_broker,
                .socket = o->socket ? o->socket : config->control_socket,
                .caller = by_systemd       ? BY_SERVICE
                          : o->before_stop ? BY_SCRIPT
                                           : BY_OPERATOR,
                .deadline_ms = o->deadline_ms,
                .main_pid = o->subject.pid,
                .reason = o->reason
                                  ?: by_systemd ? "systemd stop"
                                                : "",
                .requested_by = by_systemd ? "systemd" : "stepdown drain",
                .force = o->force,
                .cluster_stop = o->cluster_shutdown,
                .restart = o->restart,
                .config_path = by_systemd && !o->target.endpoints && !o->target.bootstrap
                                       ? target_file(&o->target, TARGET_HOOK)
                                       : NULL,
                .line_key =
                        (by_systemd || o->before_stop) && o->wait && !o->undo && (by_systemd || o->broker < 0)
                                ? o->line_key
                                : NULL,
                .undo = o->undo,
                .wait = o->wait,
                .live = !by_systemd && !o->json && terminal_is_live(STDERR_FILENO),
                .progress_lines = !by_systemd && !o->json,
        };
}

/* Only the hook knows that its unit's job was cancelled, and it reports that in the unit's status. */
static void print_cancelled(const struct sidecar_config *config)
{
        json_auto_t *unit = NULL;
        const char *note, *end;
        struct reason why;

        if (!config->broker_unit[0] || unit_load(config->broker_unit, &unit, &why) < 0)
                return;
        note = strstr(json_get_text(unit, "StatusText"), NOTIFY_CANCELLED);
        end = note ? strstr(note, NOTIFY_NOTE_END) : NULL;
        if (end)
                printf("%.*s\n", (int)(end - note), note);
}

static int do_status(const struct options *o, const struct sidecar_config *config, struct stop_status *st)
{
        struct drain_session_options session;
        int r;

        fill_session(o, config, &session);
        session.line_key = o->is_this_hosts ? o->line_key : NULL;
        r = drain_session_status(&session, config, st);
        if (r == -EKEYREJECTED)
                return cli_fail(CLI_UNAVAILABLE, "drain", "%s; " QUERY_TOKEN_FIX, st->message);
        if (r < 0)
                return cli_fail(CLI_UNAVAILABLE, "drain", "no response: %s%s",
                                st->message[0] ? st->message : strerrordesc_np(-r), o->hint);
        if (!o->json && st->intent != STOP_INTENT_RESTART && drain_phase_is_active(st->state) &&
            (o->broker < 0 || o->broker == config->broker_id))
                print_cancelled(config);
        print_status(o, st);
        if (!o->json) {
                print_blocked(st);
                print_affected(st);
        }
        return st->state == DRAIN_UNKNOWN_BROKER && o->broker >= 0 ? CLI_BROKER_GONE : CLI_OK;
}

static int undo_exit_status(const struct options *o, const struct stop_status *st)
{
        if (st->state == DRAIN_UNKNOWN_BROKER)
                return o->broker >= 0 ? CLI_BROKER_GONE : CLI_OK;
        return st->state == DRAIN_ABORTED && st->why == DRAIN_WHY_UNDONE ? CLI_OK : CLI_UNAVAILABLE;
}

static int exit_status(const struct options *o, const struct stop_status *st)
{
        if (o->undo)
                return undo_exit_status(o, st);
        if (!drain_phase_is_ended(st->state))
                return o->wait || drain_phase_is_waiting(st->state)
                               ? CLI_INCOMPLETE
                               : CLI_OK; /* without --wait: accepted is all that was asked for */
        /* Who stops with its broker is done. Who named one may have mistyped it, and go on to stop another.
         */
        if (st->state == DRAIN_UNKNOWN_BROKER && o->broker >= 0 && !under_exec_stop())
                return CLI_BROKER_GONE;
        /* 400, 401, 403: the request or the credentials need a correction. */
        if (st->why == DRAIN_WHY_REFUSED && !under_exec_stop())
                return CLI_FAILED;
        return drain_phase_exit_status(st->state);
}

/* Is the broker still out of duty, or about to be, though nobody waits any more? What the controller refused
 * has not begun. */
static bool goes_on(const struct stop_status *st)
{
        return st->state == DRAIN_SKIPPED || (st->state == DRAIN_INCOMPLETE && st->initial != DRAIN_UNKNOWN);
}

static enum host_scope host_scope_of(const struct options *o, const struct sidecar_config *config)
{
        bool is_local = o->broker < 0 || o->broker == config->broker_id;
        bool may_precede_reboot = o->wait && o->restart && o->before_stop && !under_exec_stop();

        return is_local && may_precede_reboot ? HOST_MAY_GO_DOWN : HOST_STAYS;
}

static int do_drain(const struct options *o, const struct sidecar_config *config, struct stop_status *st)
{
        struct drain_session_options session;
        bool by_systemd = under_exec_stop(), by_sidecar;
        int r;

        fill_session(o, config, &session);
        session.host = host_scope_of(o, config);
        if (!by_systemd)
                slog_set_default_level(SLOG_ERROR); /* who asks is answered below */
        if (by_systemd && o->wait && !o->undo && getenv("INVOCATION_ID"))
                record_begin(o, config);
        r = drain_session_run(&session, config, st, &by_sidecar);
        if (r == -EDESTADDRREQ)
                return cli_fail(CLI_USAGE, "drain", "specify the broker with --broker N");
        if (r < 0) {
                (void)fprintf(stderr, "stepdown drain: %s\n", strerrordesc_np(-r));
                if (by_systemd && o->wait)
                        record_none(o->result_file ? o->result_file : config->result_file, "failed");
                return CLI_FAILED;
        }
        if (o->wait && !o->undo)
                write_result(o, config, by_systemd, st);
        /* Under systemd the journal has it as an event, and the unit's status shows it. */
        if (!by_systemd || o->json)
                print_status(o, st);
        if (!by_systemd && !o->json)
                print_details(st, config, by_sidecar);
        if (!by_systemd && exit_status(o, st) == CLI_UNAVAILABLE && o->hint[0])
                (void)fprintf(stderr, "stepdown drain: no response%s\n", o->hint);
        if (session.live && goes_on(st) && st->broker >= 0)
                (void)fprintf(stderr,
                              "A drain that has started continues. To let broker %" PRId32
                              " lead again: stepdown drain --undo --broker %" PRId32 "\n",
                              st->broker, st->broker);
        return exit_status(o, st);
}

/* Is the broker still out of duty, by a drain that goes on or has reached its end? */
static bool is_out_of_duty(enum drain_phase state)
{
        return drain_phase_is_active(state) || state == DRAIN_DRAINED || state == DRAIN_INCOMPLETE;
}

/* A broker that has just started was not asked to hand over in this life: what is there is from the one
 * before. Nobody to ask is no failure; there may be no controller yet. */
static int do_clear_stale(struct options *o, const struct sidecar_config *config, struct stop_status *st)
{
        struct drain_session_options session;

        fill_session(o, config, &session);
        if (driver_has(config->broker_kind, DRIVER_SURVIVES_RESTART)) {
                struct reason why;

                if (restart_report(config, session.socket, o->broker, &why) < 0)
                        (void)fprintf(
                                stderr,
                                "stepdown drain: cannot report the restart, and no sidecar will retry: %s\n",
                                why.text);
                return CLI_OK;
        }
        if (drain_session_status(&session, config, st) < 0 || !is_out_of_duty(st->state))
                return CLI_OK;
        slog_notice("drain-stale", "undoing a drain left over from the previous broker process",
                    SL_INT("broker", st->broker), SL_STR("drain_id", st->drain_id));
        o->undo = true;
        return do_drain(o, config, st);
}

static int check_usage(const struct options *o, int n_args)
{
        int modes = o->status + o->undo + o->clear_stale + o->record_exit;

        if (o->force && (!o->reason || o->reason[0] == '\0'))
                return cli_fail(-EINVAL, "drain", "--force requires --reason TEXT, which is recorded");
        if (o->restart && o->cluster_shutdown)
                return cli_fail(-EINVAL, "drain", "use either --restart or --cluster-shutdown");
        if (n_args == 0 && modes <= 1 && !(modes == 1 && o->wait && !o->undo))
                return 0;
        return cli_fail(
                -EINVAL, "drain", "%s; see stepdown drain --help",
                n_args > 0 ? "unexpected argument (specify the broker with --broker N)"
                           : "specify only one of --wait, --status, --undo, --clear-stale, --record-exit");
}

static int do_record_exit(const struct options *o, const struct sidecar_config *config)
{
        const char *path = o->result_file ? o->result_file : config->result_file;
        int r = stop_record_exit(path);

        if (r < 0)
                (void)fprintf(stderr, "stepdown drain: %s: %s\n", path, strerrordesc_np(-r));
        return r < 0 ? CLI_FAILED : CLI_OK;
}

static int run_with_config(struct options *o, const struct sidecar_config *config)
{
        cleanup_with(freep) struct stop_status *st = calloc(1, sizeof(*st));
        int status;

        (void)signal(SIGPIPE, SIG_IGN); /* a reader of what we say may go away; the drain goes on */
        if (!st)
                return CLI_FAILED;
        status = o->status        ? do_status(o, config, st)
                 : o->clear_stale ? do_clear_stale(o, config, st)
                                  : do_drain(o, config, st);
        return status;
}

/* Waiting would only delay the restart. */
static int nothing_to_drain(void)
{
        slog_info("drain-nothing", "the main process has already exited: nothing to drain");
        return CLI_OK;
}

/* A container's hooks differ from an operator's command only in naming neither a broker nor an address. */
static bool is_hook(const struct options *o)
{
        if (under_exec_stop() || o->record_exit)
                return true;
        if (o->broker >= 0 || o->target.endpoints || o->target.bootstrap)
                return false;
        return o->before_stop || o->clear_stale;
}

/* A hook that gave up for a typo or a missing token would let an unchecked stop through, so it continues with
 * what is valid. A running sidecar still has the last valid settings. The operator needs to see and to end
 * such a wait, and the report of the restart frees the drain slot that such a stop has taken. */
static bool outlasts_bad_config(const struct options *o)
{
        bool precedes_stop = under_exec_stop() || (is_hook(o) && o->wait && !o->restart);
        bool follows_stop = o->record_exit || (is_hook(o) && o->clear_stale);

        if (o->dry_run || o->target.endpoints || o->target.bootstrap)
                return false;
        return precedes_stop || follows_stop || o->force || o->status;
}

static int open_target(const char *verb, const struct options *o, struct target *t)
{
        enum target_use use = is_hook(o) ? TARGET_HOOK : TARGET_CHANGE;
        int r = target_open(verb, &o->target, use, t);

        if (r == 0 || (!is_hook(o) && (t->endpoints || t->bootstrap)) || !outlasts_bad_config(o))
                return r;
        r = target_salvage(&o->target, use, t);
        if (r == 0 && is_hook(o) && o->wait)
                slog_warning("config-invalid", "the configuration is invalid; the stop waits with the last "
                                               "valid settings, or the defaults");
        return r;
}

/* Guessed settings must not make an operator's command act on another broker, so only a sidecar or the stop
 * itself may serve it. */
static bool can_use_salvage(const struct options *o, const struct sidecar_config *config)
{
        cleanup_with(closep) int fd = o->force ? json_connect(o->socket ?: config->control_socket) : -1;

        /* Unless a stop waits, the invalid configuration is what the operator needs to know. */
        return o->force ? fd >= 0 : force_line_is_open(o->line_key);
}

/* Returns whether nothing is left to do, because the stop that waits needs no sidecar. */
static bool force_waiting_stop(const struct options *o, const struct target *t)
{
        enum force_result result;

        if (!o->force || o->undo || is_hook(o) || !o->is_this_hosts)
                return false;
        result = force_line_send(o->line_key, o->reason);
        if (result == FORCE_FINDS_NO_STOP || result == FORCE_REACHES_HOOK)
                return false;
        /* Those two options ask for the drain's own result. Beside Kafka, a second drain would hold
         * elections.
         */
        if (result == FORCE_REACHES_LONE_HOOK && (o->wait || o->json) && !t->config.is_salvaged &&
            t->config.broker_kind != BROKER_KAFKA)
                return false;
        if (o->json)
                json_out_print(json_pack("{s:b}", "forced", 1));
        else
                printf("The waiting stop is forced.\n");
        return true;
}

/* The sidecar acts on its own cluster, whichever one the user has named. */
static void bypass_foreign_sidecar(struct options *o, struct target *t)
{
        const char *socket = o->socket ?: t->config.control_socket;
        int match = target_match_sidecar(&t->config, socket);

        if (match == CLUSTER_SAME)
                return;
        o->socket = "";
        if (match < 0)
                return;
        if (match == CLUSTER_UNPROVEN)
                slog_notice("drain-direct", "continuing without the sidecar",
                            SL_STR("why", "cannot confirm that it serves the named cluster"));
        /* The user may mean the sidecar's broker, so the first address must not take its place. */
        t->needs_broker |= t->first_is_broker;
        free(TAKE_PTR(t->config.state_dir));
}

static bool names_nothing(const struct options *o)
{
        bool names_cluster = o->target.endpoints || o->target.bootstrap || getenv("STEPDOWN_ENDPOINTS") ||
                             getenv("STEPDOWN_BOOTSTRAP");

        return o->broker < 0 && !o->socket && !o->target.config && !names_cluster && !under_exec_stop();
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        cleanup_with(target_done) struct target t = {0};
        struct options o = {.broker = -1};
        struct stop_record_paths paths = {&o.result_file, &t.config.result_file};
        char found[PATH_MAX];
        int n_args, r;

        if (!cli_begin(self, argc, argv, &o, &n_args, &r))
                return r;
        if (check_usage(&o, n_args) < 0)
                return CLI_USAGE;
        if ((o.force || o.status) && names_nothing(&o) && waiting_unit_find(found, &o.target.config) < 0)
                return CLI_USAGE;
        if (under_exec_stop() && !o.record_exit && !o.status && !o.undo)
                o.subject = stop_subject_find();
        if (stop_subject_is_gone(&o.subject, NULL))
                return nothing_to_drain();
        kafka_user_expect_hook();
        stop_record_prepare(writes_record(&o) ? &paths : NULL);
        if (open_target(self->name, &o, &t) < 0)
                return CLI_USAGE;
        o.line_key = force_line_key(target_file(&o.target, TARGET_HOOK), &t.config);
        o.is_this_hosts = !t.endpoints && !t.bootstrap && (o.broker < 0 || o.broker == t.config.broker_id);
        if (force_waiting_stop(&o, &t))
                return CLI_OK;
        if (t.config.is_salvaged && !is_hook(&o) && !can_use_salvage(&o, &t.config))
                return CLI_USAGE;
        if (writes_record(&o))
                stop_record_enter(o.result_file ?: t.config.result_file);
        if (o.dry_run)
                return hook_dry_run(&t.config, o.result_file ?: t.config.result_file);
        if (stop_subject_is_gone(&o.subject, &t.config))
                return nothing_to_drain();
        if (t.named)
                bypass_foreign_sidecar(&o, &t);
        o.hint = t.guessed ? ADMIN_HINT : "";
        o.needs_broker = t.needs_broker;
        return o.record_exit ? do_record_exit(&o, &t.config) : run_with_config(&o, &t.config);
}

const struct cli_verb cli_verb_drain = {
        .name = "drain",
        .synopsis = "[BROKER] [--wait] [--deadline TIME] [--status | --undo] [OPTIONS]",
        .summary = "transfer a broker's partition leadership to in-sync replicas for a graceful shutdown",
        .details = "Starts a drain, or joins the one in progress. The sidecar runs the drain; if it does not "
                   "respond,\n"
                   "this process does. As ExecStop= of a systemd unit with NotifyAccess=exec, it updates the "
                   "unit's\n"
                   "status, extends the stop timeout while the drain makes progress, and exits immediately "
                   "on SIGTERM\n"
                   "or when the main process exits. With deadline.policy: block, an unsafe stop waits until "
                   "it is safe or\n"
                   "forced, or takes an exit. With --wait --restart --before-stop, a drain that fails is "
                   "undone.",
        .examples = "stepdown drain 2 --wait --reason 'new disk'  # before maintenance\n"
                    "stepdown drain 2 --undo                      # let it lead again\n"
                    "stepdown drain --status                      # why does this stop wait?\n"
                    "stepdown drain --force --reason TEXT         # stop anyway\n"
                    "stepdown drain --wait --restart --before-stop --deadline 10min  # a turn only",
        .sections = sections,
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
