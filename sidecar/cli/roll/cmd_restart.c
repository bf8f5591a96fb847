/* `stepdown restart`: a roll of this host's broker alone, which takes its turn among other restarts. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/json_get.h"
#include "base/slog.h"
#include "cli/common/verbs.h"
#include "cli/common/force_line.h"
#include "cli/roll/roll_deputy.h"
#include "cli/roll/roll_plan.h"
#include "cli/roll/roll_run.h"
#include "drain/main_process.h"
#include "host/unit.h"
#include "host/unit_core.h"

#define AT(member) offsetof(struct roll_options, member)
#define THIS_HOST  "localhost"

static const struct cli_option options[] = {
        {"deadline", CLI_DURATION_MS, AT(deadline_ms), "TIME",
         "give up if the stop is not safe by then (default: wait as systemctl restart does)", 0, 0},
        {"reason", CLI_STRING, AT(reason), "TEXT", "reason to store in the drain record", 0, 0},
        {"json", CLI_FLAG, AT(json), NULL, "print one JSON object per line", 0, 0},
        {"config", CLI_STRING, AT(target.config), "FILE",
         "the configuration of the broker's sidecar (default " SIDECAR_CONFIG_DEFAULT ")", 0, 0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "the stop was protected, and the broker is in sync again"},
        {CLI_FAILED, "systemctl has failed, and the broker keeps running"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, "the unit is stopped, or no controller responds"},
        {CLI_INCOMPLETE, "the broker keeps running because the stop was not safe in time; or interrupted"},
        {CLI_RISK, "the stop was unprotected or left no record, or the broker has not returned"},
        {0, NULL},
};

struct local_broker {
        int32_t id; /* -1: unknown */
        int64_t main_pid;
        bool is_elsewhere; /* the broker that has responded */
};

/* Returns an exit status. Without systemd's word on the unit, the restart command itself decides. */
static int read_unit(const char *name, bool is_root, struct local_broker *b)
{
        json_auto_t *unit = NULL;
        struct reason why;

        if (unit_load(name, &unit, &why) < 0)
                return CLI_OK;
        /* Otherwise systemctl would fail only after the drain. */
        if (!is_root)
                return cli_fail(CLI_USAGE, "restart", "only root can restart %s: use sudo", name);
        /* There is no stop to protect, and this host's broker cannot say how the cluster is. */
        if (!unit_is_active(unit))
                return cli_fail(CLI_UNAVAILABLE, "restart", "%s is not running: use systemctl start", name);
        b->main_pid = json_get_int(unit, "MainPID", 0);
        return CLI_OK;
}

static void on_own_status(const struct controller_result *r, void *userdata)
{
        const struct broker_answer *a = r->broker;
        struct local_broker *b = userdata;

        if (!a)
                return;
        b->is_elsewhere = (b->id >= 0 && a->broker != b->id) ||
                          (!a->on_this_host &&
                           main_process_is(b->main_pid, a->pid, a->started_real_ms) == MAIN_PROCESS_OTHER);
        b->id = a->broker;
}

/* Returns an exit status. */
static int identify(const struct sidecar_config *config, struct local_broker *ret)
{
        const struct driver_config driver = sidecar_config_driver(config);
        struct driver_request request = {
                .op = DRIVER_OWN_STATUS, .broker = config->broker_id, .local_stop = true};
        struct endpoints endpoints = {0};

        if (config->broker_kind != BROKER_KAFKA && endpoints_parse(&endpoints, config->admin_endpoints) == 0)
                request.endpoint = endpoints_get(&endpoints, 0);
        if (query_run(&driver, &request, (struct query_policy){0}, on_own_status, ret) < 0)
                return cli_fail(CLI_FAILED, "restart", "cannot query the local broker");
        /* The turn would be another broker's, and this one would stop without one. */
        if (ret->is_elsewhere)
                return cli_fail(CLI_USAGE, "restart", "%s", drain_why_text(DRAIN_WHY_WRONG_HOST));
        if (ret->id < 0)
                return cli_fail(CLI_UNAVAILABLE, "restart",
                                "the local broker does not respond, so its ID is unknown: set broker.id in "
                                "sidecar.yaml");
        return CLI_OK;
}

static int exit_status(struct roll_record *record, int32_t id, int status)
{
        const struct roll_broker *b = roll_find(&record->roll, id);
        bool is_unprotected = roll_record_note(record, id)->is_unprotected;
        bool keeps_running =
                status == CLI_RISK && b->phase == ROLL_WAITING && b->now.registered && !is_unprotected;

        if (status == CLI_UNAVAILABLE) /* roll_run() has no other cause for it */
                return cli_fail(
                        status, "restart",
                        "the unit has stopped meanwhile, so it is not restarted: use systemctl start");
        /* Ctrl-C cannot take back a stop that has begun. */
        if (status == CLI_INCOMPLETE && is_unprotected && b->phase > ROLL_DRAINING)
                return cli_fail(CLI_RISK, "restart", "the stop was unprotected");
        if (keeps_running && record->roll.trouble == ROLL_DRAIN_FAILED)
                return cli_fail(CLI_INCOMPLETE, "restart",
                                "the drain has not succeeded, so the broker keeps running");
        if (keeps_running && record->roll.trouble == ROLL_COMMAND_FAILED)
                return cli_fail(CLI_FAILED, "restart", "systemctl has failed, and the broker keeps running");
        if (status != CLI_OK) {
                char why[300];

                roll_describe_trouble(&record->roll, why, sizeof(why));
                return record->roll.trouble == ROLL_NO_TROUBLE ? status
                                                               : cli_fail(status, "restart", "%s", why);
        }
        /* Nothing is known of the stop that another command has made. */
        if (b->elsewhere)
                return cli_fail(CLI_RISK, "restart",
                                "the broker has restarted, but not by this command; see stepdown drains");
        /* The cluster can change between the drain and SIGTERM, and only the hook sees that. */
        if (!is_unprotected && !roll_record_note(record, id)->has_record)
                return cli_fail(CLI_RISK, "restart",
                                "the broker has restarted, but its hook has left no record in result.file; "
                                "run stepdown doctor");
        /* A roll continues after a gap that no wait avoids, but such a stop is unprotected too. */
        return is_unprotected ? cli_fail(CLI_RISK, "restart", "the stop was unprotected") : CLI_OK;
}

static int restart(struct roll_options o, const struct sidecar_config *config, struct roll_record *record,
                   struct roll_show *show, bool is_root)
{
        const char *unit = roll_unit_of(config);
        struct roll_kafka_commands commands;
        struct local_broker local = {.id = config->broker_id};
        char host[32];
        int r;

        if (config->broker_kind == BROKER_KAFKA || strcmp(unit, SIDECAR_BROKER_UNIT) != 0)
                roll_use_kafka_unit(&o, config, &commands);
        if (!roll_deputy_accepts(&o))
                return cli_fail(CLI_USAGE, "restart",
                                "root does not restart a broker.unit that another user can choose: let only "
                                "root change the configuration");
        r = read_unit(unit, is_root, &local) ?: identify(config, &local);
        if (r != CLI_OK)
                return r;
        (void)snprintf(host, sizeof(host), "%" PRId32 " " THIS_HOST, local.id);
        o.hosts = "the local broker";
        o.hosts_text = host;
        o.line_key = force_line_key(target_file(&o.target, TARGET_HOOK), config);
        o.unit = unit;
        o.record_file = config->result_file;
        r = roll_plan(&o, config, record);
        if (r != CLI_OK)
                return r;
        /* The cluster can neither drain such a node nor say when it is back. */
        if (roll_find(&record->roll, local.id)->was_down)
                return cli_fail(
                        CLI_INCOMPLETE, "restart",
                        "node %" PRId32
                        " is not a registered broker; run systemctl restart %s, whose hook judges its stop",
                        local.id, unit);
        return exit_status(record, local.id, roll_run(&(struct roll_setup){&o, config, record, show}));
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        cleanup_with(freep) struct roll_record *record = calloc(1, sizeof(*record));
        cleanup_with(freep) struct roll_show *show = calloc(1, sizeof(*show));
        cleanup_with(target_done) struct target t = {0};
        struct roll_options o = roll_default_options();
        bool is_root = geteuid() == 0; /* the command may continue as Kafka's user */
        int no_lock = -1, r;
        struct roll_mandate mandate = {
                .options = &o, .config = &t.config, .record = record, .lock_fd = &no_lock};

        o.is_local = o.degraded = true;
        o.deadline_ms = 0;
        o.host_command = "sh -c";
        if (!cli_begin(self, argc, argv, &o, NULL, &r))
                return r;
        if (!record || !show)
                return cli_fail(CLI_FAILED, "restart", "out of memory");
        (void)signal(SIGPIPE, SIG_IGN); /* the reader of the output may exit, and the restart continues */
        roll_deputy_appoint(&mandate);
        if (target_open(self->name, &o.target, TARGET_HOOK, &t) < 0)
                return CLI_USAGE;
        if (!driver_has(t.config.broker_kind, DRIVER_COUNTS_RESTARTS))
                return cli_fail(CLI_FAILED, "restart",
                                "broker.kind %s does not report restarts; use systemctl restart",
                                driver_of(t.config.broker_kind)->name);
        slog_set_default_level(SLOG_ERROR);
        show->mode = o.json ? ROLL_SHOW_JSON : ROLL_SHOW_LINES;
        r = restart(o, &t.config, record, show, is_root);
        roll_record_done(record);
        return r;
}

const struct cli_verb cli_verb_restart = {
        .name = "restart",
        .synopsis = "[--deadline TIME] [OPTIONS]",
        .summary = "restart this host's broker when that is safe, and wait until it is in sync",
        .details = "Waits for the broker's turn, restarts its systemd unit (broker.unit), and waits until "
                   "its replicas\n"
                   "are in sync again. It can run on all hosts concurrently. Before the stop, Ctrl-C or the "
                   "deadline\n"
                   "leaves the broker running.",
        .examples = "stepdown restart                   # wait as long as it takes\n"
                    "stepdown restart --deadline 10min  # or give up",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
        .json_lines = true,
};
