/* `stepdown doctor`: is a stop of this host's broker protected?
 *
 * It takes the path of the stop hook: it becomes the unit's user, reads the configuration and connects to the
 * sidecar. The sidecar then examines the rest, with its own credentials and inside its own sandbox. */
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "cli/common/json_out.h"
#include "cli/common/kafka_user.h"
#include "cli/common/table.h"
#include "cli/common/target.h"
#include "cli/common/verbs.h"
#include "cli/protect/drop_in_core.h"
#include "cli/protect/exposure.h"
#include "cli/protect/findings_print.h"
#include "cli/protect/install.h"
#include "cli/protect/local_brokers.h"
#include "cli/protect/trial.h"
#include "cli/protect/trial_core.h"
#include "doctor/doctor.h"
#include "doctor/doctor_core.h"
#include "host/model.h"
#include "host/unit.h"
#include "host/unit_core.h"
#include "io/json_lines.h"

#define SILENCE_MS 10000
#define POLL_NS    200000000
#define EXAMINE_MS 300000

struct options {
        const char *config;
        bool json;
};

static const struct cli_option options[] = {
        {"config", CLI_STRING, offsetof(struct options, config), "FILE",
         "the sidecar's configuration (default: the one that UNIT's hook reads, or " SIDECAR_CONFIG_DEFAULT
         ")",
         0, 0},
        {"json", CLI_FLAG, offsetof(struct options, json), NULL, "print the checks as JSON", 0, 0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "protected, perhaps with warnings"},
        {CLI_FAILED, ""},
        {CLI_USAGE, ""},
        {CLI_RISK, "not protected"},
        {0, NULL},
};

struct session {
        const char *path; /* of the configuration; NULL: there is none */
        json_t *unit;     /* the broker's, if it is known */
        struct sidecar_config config;
        struct loop *loop;
        struct findings findings;
        json_t *pods; /* of the stand-alone gate, or NULL */
        bool wants_trial;
        int local_broker; /* the ID, in the cluster of `stepdown dev`; 0: the broker is an installed one */
        char local_path[PATH_MAX];
        json_t *trial; /* from trial_run() */
};

/* --- the path of the hook --- */

/* Follows the hook of the unit @name to its configuration. False after a failed check. */
static bool follow_hook(struct session *s, const char *name)
{
        struct reason why, fix;

        reason_format(&fix, "beside Apache Kafka, run: stepdown protect %s", name);
        if (unit_load(name, &s->unit, &why) < 0) {
                findings_add(&s->findings, "hook", FINDING_FAILED,
                             "name the broker's service, and check that D-Bus runs", "%s", why.text);
                return false;
        }
        if (unit_find_hook(s->unit) < 0) {
                json_auto_t *processes = host_processes();

                if (doctor_judge_manager(processes, s->unit, &s->findings))
                        doctor_judge_missing_hook(s->unit, name, fix.text, &s->findings);
                return false;
        }
        s->path = s->path ? s->path : unit_hook_config(s->unit);
        return true;
}

static bool find_configuration(struct session *s, const char *unit)
{
        bool has_default = access(SIDECAR_CONFIG_DEFAULT, F_OK) == 0 || errno != ENOENT;
        json_auto_t *processes = unit || s->path || has_default ? NULL : host_processes();
        const char *running = "";

        for (size_t i = 0; !running[0] && i < json_array_size(processes); i++)
                if (host_is_kafka(json_array_get(processes, i)))
                        running = json_get_text(json_array_get(processes, i), "unit");

        if ((unit || running[0]) && !follow_hook(s, unit ? unit : running))
                return false;
        if (!s->path && has_default)
                s->path = SIDECAR_CONFIG_DEFAULT;
        if (!s->path && !s->unit && local_brokers_enter(1, s->local_path)) {
                s->path = s->local_path;
                s->local_broker = 1;
        }
        return true;
}

static bool load_configuration(struct session *s)
{
        cleanup_with(freep) char *error = NULL;

        sidecar_config_done(&s->config);
        s->config = (struct sidecar_config){0};
        if (sidecar_config_load(s->path, NULL, &s->config, &error) == 0)
                return true;
        findings_add(&s->findings, "configuration", FINDING_FAILED,
                     "correct the file, and let the unit's user read it", "%s",
                     error ? error : "out of memory");
        return false;
}

/* A hook that systemd starts as root would reject the file too. */
static int reject_file(struct session *s, const char *check, const struct reason *why)
{
        findings_add(&s->findings, check, FINDING_FAILED,
                     "name a file that only root or Kafka's user can change", "%s", why->text);
        return -EINVAL;
}

/* -EINVAL after a failed check. */
static int become_hooks_user(struct session *s)
{
        struct account user;
        struct reason why;

        if (!s->unit || unit_find_account(s->unit, &user) < 0)
                user.uid = geteuid();
        /* What another user may not read says nothing about the hook. */
        if (user.uid != geteuid() && geteuid() != 0)
                return privilege_state() == PRIVILEGE_UNCHANGED ? -EPERM : 0;
        if (user.uid != geteuid())
                return privilege_drop(&user, false);
        return kafka_user_enter_for_login(s->config.client_properties, &why) < 0
                       ? reject_file(s, "credentials", &why)
                       : 0;
}

/* The other checks test the present, so a difference is a warning: it takes effect with Kafka's next start.
 */
static void compare_with_new_plan(struct session *s)
{
        cleanup_with(kafka_host_done) struct kafka_host host = {0};
        cleanup_with(plan_done) struct plan plan = {0};
        const char *name = json_get_text(s->unit, "Id");
        json_auto_t *given = json_object();
        struct install_steps steps;
        struct reason why, fix;

        reason_format(&fix, "run: stepdown protect %s", name);
        if (kafka_host_find(name, NULL, &host, &why) < 0 || plan_begin(name, &plan, &why) < 0 ||
            plan_protect(&plan, &host, given, &why) < 0) {
                findings_add(&s->findings, "installation", FINDING_UNKNOWN, "",
                             "cannot make a new plan to compare with: %s", why.text);
                return;
        }
        /* Unlike the sidecar, root sees every process, and has learned the roles of every user's nodes. */
        doctor_judge_processes(&s->config,
                               &(struct doctor_host){.unit = host.unit, .processes = host.processes},
                               host.own.command, &s->findings);
        install_compare(&plan, &host, &steps);
        findings_add(&s->findings, "installation", FINDING_OK, "",
                     "the installed files match the unit and Kafka's settings");
        for (int i = 0; i < N_PLAN_FILES; i++)
                if (steps.files[i] != ACTION_NONE)
                        findings_add(&s->findings, "installation", FINDING_WARNING, fix.text,
                                     "%s differs from what `stepdown protect` would install now",
                                     plan.files[i].path);
}

/* Two units that share a configuration would both stop as one node. */
static void check_unit_is_configured(struct session *s)
{
        struct reason fix;

        if (!s->config.broker_unit[0] ||
            protect_same_unit(s->config.broker_unit, json_get_text(s->unit, "Id")))
                return;
        reason_format(&fix, "run: stepdown protect %s", json_get_text(s->unit, "Id"));
        findings_add(&s->findings, "hook", FINDING_FAILED, fix.text,
                     "the stop hook of %s reads the configuration of %s", json_get_text(s->unit, "Id"),
                     s->config.broker_unit);
}

/* --- the sidecar --- */

static int ask_sidecar(struct session *s)
{
        int64_t until_ms = clock_mono_ms() + EXAMINE_MS;
        const char *socket = s->config.control_socket;
        json_auto_t *response = NULL;
        int r = json_exchange(socket, "{\"op\":\"doctor\",\"refresh\":true}\n", SILENCE_MS, &response);

        while (json_get_flag(response, "pending") && clock_mono_ms() < until_ms) {
                (void)nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
                json_decref(TAKE_PTR(response));
                r = json_exchange(socket, "{\"op\":\"doctor\"}\n", SILENCE_MS, &response);
        }
        if (r < 0)
                return r;
        if (json_has_text(response, "error", "permission_denied"))
                return -EACCES;
        if (!json_is_false(json_object_get(response, "pending")))
                return -ETIMEDOUT;
        findings_add(&s->findings, "sidecar", FINDING_OK, "", "the sidecar responds at %s",
                     s->config.control_socket);
        s->pods = json_incref(json_object_get(response, "pods"));
        return findings_merge(&s->findings, json_object_get(response, "protection"));
}

static void note_no_sidecar(struct session *s, int error)
{
        const char *socket = s->config.control_socket;

        if (error == -EACCES)
                findings_add(&s->findings, "sidecar", FINDING_FAILED,
                             "run this command as root, and the sidecar as the broker's user",
                             "user %u may not connect to %s", (unsigned)geteuid(), socket);
        else
                findings_add(
                        &s->findings, "sidecar", FINDING_FAILED,
                        s->local_broker
                                ? "run: stepdown dev up"
                                : "start the sidecar; if it fails, see: journalctl -u 'stepdown-sidecar*'",
                        "no sidecar responds at %s: %s", socket, strerrordesc_np(-error));
}

/* --- without the sidecar, as the hook then drains --- */

static void on_examined(const struct findings *f, void *userdata)
{
        struct session *s = userdata;

        s->findings.broker = f->broker;
        for (const struct finding *item = f->items; item < f->items + f->n; item++)
                findings_add(&s->findings, item->name, item->result, item->fix, "%s", item->message);
        loop_stop(s->loop);
}

static int examine_here(struct session *s)
{
        cleanup_with(loop_freep) struct loop *loop = NULL;
        cleanup_with(doctor_freep) struct doctor *doctor = NULL;
        int r = loop_new("doctor", &loop);

        s->loop = loop;
        if (r == 0)
                r = doctor_new(loop, &s->config, &(struct sidecar_source){.path = s->path}, on_examined, s,
                               &doctor);
        if (r == 0)
                r = doctor_start(doctor);
        return r < 0 ? r : loop_run(loop);
}

static int examine(struct session *s, const char *unit)
{
        cleanup_with(freep) char *error = NULL;
        struct reason ignored, why;
        int r;

        if (!find_configuration(s, unit))
                return 0;
        if (kafka_user_enter(s->path, &why) < 0)
                return reject_file(s, "configuration", &why);
        if (!load_configuration(s))
                return 0;
        if (s->unit)
                check_unit_is_configured(s);
        else if (s->config.broker_unit[0])
                (void)!unit_load(s->config.broker_unit, &s->unit,
                                 &ignored); /* the check of the hook reports it */
        if (drop_in_is_protects(s->unit))
                compare_with_new_plan(s);
        /* Only the hook that `protect` has installed is known to pass --dry-run on. */
        s->wants_trial = drop_in_is_protects(s->unit) && unit_find_hook(s->unit) == 0;
        if (s->wants_trial && geteuid() == 0)
                s->trial = trial_run(s->unit);
        r = become_hooks_user(s);
        if (r < 0 || !load_configuration(s))
                return r;
        /* A running sidecar may still have the previous credentials, but would not survive a restart. */
        if (sidecar_config_log_in(&s->config, &error) < 0) {
                findings_add(&s->findings, "credentials", FINDING_FAILED,
                             "correct client.properties, and let the unit's user read it and the files that "
                             "it names",
                             "%s", error ? error : "out of memory");
                return 0;
        }
        /* That sidecar's findings would be about another cluster, and so would the hook's drain. */
        if (target_match_sidecar(&s->config, s->config.control_socket) == CLUSTER_OTHER) {
                findings_add(
                        &s->findings, "sidecar", FINDING_FAILED,
                        "give each sidecar its own control.socket, or restart it with this configuration",
                        "the sidecar at %s serves another cluster", s->config.control_socket);
                return 0;
        }
        r = ask_sidecar(s);
        if (r == 0)
                return 0;
        note_no_sidecar(s, r);
        /* Nothing takes the place of a gate that does not run. */
        return sidecar_is_gate(&s->config) ? 0 : examine_here(s);
}

/* After the first broker of a local cluster. The report is about the first that is not protected, or the
 * last. */
static int examine_other_local_brokers(struct session *s)
{
        int r = 0;

        while (r == 0 && findings_are_protected(&s->findings) &&
               local_brokers_enter(s->local_broker + 1, s->local_path)) {
                s->local_broker++;
                s->findings = (struct findings){.broker = -1};
                r = examine(s, NULL);
        }
        (void)cli_fail(0, "doctor",
                       "no broker is installed, so this examines the local cluster; the report is about %s",
                       s->path);
        return r;
}

static int report(const struct options *o, struct session *s)
{
        struct findings *f = &s->findings;

        if (s->wants_trial)
                trial_judge(s->unit, s->trial, f);
        /* Not in the sidecar, whose regular examinations would fill the brokers' logs with rejections. */
        if (f->broker >= 0 && s->config.broker_kind == BROKER_STEPDOWN)
                exposure_examine(&s->config, f);
        f->checked_real_ms = clock_real_ms();
        if (o->json) {
                json_t *document = findings_to_json(f);

                if (s->pods)
                        (void)json_object_set(document, "pods", s->pods);
                json_out_print(document);
        } else if (s->config.filled && sidecar_is_gate(&s->config)) {
                if (json_array_size(s->pods) > 0) {
                        TABLE_PRINT(s->pods, "pod", "node", "roles", "state", "by_label", "by_host",
                                    "by_name");
                        printf("\n");
                }
                findings_print_about(f, "The cluster");
        } else {
                findings_print(f);
        }
        return findings_are_protected(f) ? CLI_OK : CLI_RISK;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        cleanup_with(freep) struct session *s = calloc(1, sizeof(*s));
        struct protect_names names;
        struct options o = {0};
        int n_args, r;

        if (!cli_begin(self, argc, argv, &o, &n_args, &r))
                return r;
        if (n_args > 1 || (n_args == 1 && protect_names_init(argv[1], false, &names) < 0))
                return cli_usage(self, "specify at most one service, such as kafka.service");
        if (!s)
                return CLI_FAILED;
        s->path = o.config;
        s->findings.broker = -1;
        r = examine(s, n_args == 1 ? names.unit : NULL);
        if (r == 0 && s->local_broker)
                r = examine_other_local_brokers(s);
        if (r == -EINVAL && findings_count(&s->findings, FINDING_FAILED) > 0)
                r = 0;
        if (r < 0)
                (void)fprintf(stderr, "stepdown doctor: cannot run the checks: %s\n",
                              r == -EPERM ? "run it as root" : strerrordesc_np(-r));
        r = r < 0 ? CLI_FAILED : report(&o, s);
        sidecar_config_done(&s->config);
        json_decref(s->unit);
        json_decref(s->pods);
        json_decref(s->trial);
        return r;
}

const struct cli_verb cli_verb_doctor = {
        .name = "doctor",
        .synopsis = "[UNIT] [--config FILE] [--json]",
        .summary = "check that a stop of this host's or pod's broker is protected",
        .details = "Follows the path of a real stop, but stops and changes nothing: the hook, timeouts, "
                   "identity,\n"
                   "credentials, rights and drain slot. Each problem names its fix. Run it as root, or in a "
                   "pod's\n"
                   "sidecar container. In the stand-alone gate's pod, it checks the whole cluster and prints "
                   "each\n"
                   "pod's node ID. Without an installed broker, it checks the cluster of stepdown dev.",
        .examples = "stepdown doctor kafka.service",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
