/* `stepdown protect`: adds the sidecar and the stop hook to the systemd unit of an Apache Kafka node. */
#include <limits.h>
#include <string.h>

#include "base/json_get.h"
#include "base/process.h"
#include "base/text.h"
#include "cli/common/json_out.h"
#include "cli/common/verbs.h"
#include "cli/protect/findings_print.h"
#include "cli/protect/install.h"
#include "host/unit_core.h"

#define VERIFY_MS    (10 * 60 * 1000)
#define REPORT_BYTES ((size_t)1 << 20)

struct options {
        bool dry_run, remove, no_verify, json;
        const char *unit, *properties, *bootstrap, *command_config;
        struct cli_list settings;
};

#define AT(member) offsetof(struct options, member)

static const struct cli_option options[] = {
        {"dry-run", CLI_FLAG, AT(dry_run), NULL, "show the changes, and make none", 0, 0},
        {"remove", CLI_FLAG, AT(remove), NULL, "remove the hook and the sidecar from the unit", 0, 0},
        {"properties", CLI_STRING, AT(properties), "FILE",
         "Kafka's server.properties (default: the file on its command line)", 0, 0},
        {"bootstrap-server", CLI_STRING, AT(bootstrap), "HOST:PORT,…",
         "brokers, the local one first (default: the inter-broker listener)", 0, 0},
        {"command-config", CLI_STRING, AT(command_config), "FILE",
         "client.properties for the sidecar (default: the broker's inter-broker settings)", 0, 0},
        {"set", CLI_LIST, AT(settings), "KEY=VALUE", "a setting of sidecar.yaml; may be repeated", 0, 0},
        {"no-verify", CLI_FLAG, AT(no_verify), NULL, "do not connect to the cluster, which may be down", 0,
         0},
        {"json", CLI_FLAG, AT(json), NULL, "print the changes and the verification as JSON", 0, 0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "protected or removed, whether or not anything changed"},
        {CLI_FAILED, ""},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, "the cluster does not respond with these settings; nothing was changed"},
        {CLI_INCOMPLETE, "the unit is stopping; nothing was changed"},
        {CLI_RISK, "installed, but the verification failed for another reason than an outage"},
        {0, NULL},
};

static const char *const action_names[] = {"keep", "create", "update", "delete"};

static int fail(int status, const struct reason *why)
{
        char line[sizeof(why->text)];

        text_copy(line, sizeof(line), why->text);
        return cli_fail(status, "protect", "%s", line);
}

/* --- output --- */

static json_t *shown_text(const struct plan_file *f)
{
        const struct buf *text = f->shown.len > 0 ? &f->shown : &f->text;

        return text->len > 0 ? json_stringn_nocheck((const char *)text->data, text->len) : json_null();
}

static void print_steps(const struct plan *p, const struct install_steps *s)
{
        if (s->stop_sidecar)
                printf("stop %s\n", p->names.sidecar);
        for (int i = 0; i < N_PLAN_FILES; i++) {
                json_auto_t *text = shown_text(&p->files[i]);

                if (s->files[i] == ACTION_NONE)
                        continue;
                printf("%s %s\n", action_names[s->files[i]], p->files[i].path);
                text_print_lines(stdout, "    ", json_string_value(text) ?: "");
        }
        if (s->make_record_dir)
                printf("create %s/\n", p->names.record_dir);
        if (s->reload)
                printf("reload systemd\n");
        if (s->start_sidecar)
                printf("start %s\n", p->names.sidecar);
        (void)fflush(stdout);
}

static json_t *steps_json(const struct options *o, const struct plan *p, const struct install_steps *s)
{
        json_t *files = json_array();

        for (int i = 0; i < N_PLAN_FILES; i++) {
                json_auto_t *text = shown_text(&p->files[i]);

                /* A text that is not UTF-8 becomes null. */
                if (s->files[i] != ACTION_NONE)
                        (void)json_array_append_new(files,
                                                    json_pack("{s:s, s:s, s:o?}", "path", p->files[i].path,
                                                              "action", action_names[s->files[i]], "content",
                                                              json_string(json_string_value(text))));
        }
        return json_pack("{s:b, s:b, s:s, s:s, s:s, s:o, s:n}", "changed", install_changes(s), "dry_run",
                         o->dry_run, "unit", p->names.unit, "sidecar", p->names.sidecar, "config",
                         p->names.config, "files", files, "doctor");
}

/* --- verification --- */

/* In another process, because the doctor assumes the identity of the unit's user. */
static int verify(const struct plan *p, json_t *document)
{
        const char *const argv[] = {"/proc/self/exe", "doctor", "--json", p->names.unit, NULL};
        const struct process_command doctor = {
                .argv = argv, .timeout_ms = VERIFY_MS, .output_max_bytes = REPORT_BYTES};
        cleanup_with(buf_donep) struct buf output = {0};
        json_auto_t *report = process_run(&doctor, &output) < 0
                                      ? NULL
                                      : json_loadb((const char *)output.data, output.len, 0, NULL);
        cleanup_with(freep) struct findings *f = calloc(1, sizeof(*f));

        if (f)
                f->broker = -1;
        if (!f || findings_merge(f, report) < 0)
                return fail(
                        CLI_RISK,
                        &(struct reason){"the files are installed, but `stepdown doctor` gave no result"});
        (void)json_object_set(document, "doctor", report);
        printf("\n");
        findings_print(f);
        if (!findings_blame_outage(f))
                return findings_are_protected(f) ? CLI_OK : CLI_RISK;
        printf("The installation has succeeded: only an outage of the cluster fails these checks. When it is "
               "over, run: stepdown doctor\n");
        return CLI_OK;
}

/* --- the subcommand --- */

/* @host NULL: remove. */
static int carry_out(const struct options *o, const struct plan *p, const struct kafka_host *host)
{
        struct install_steps steps;
        json_auto_t *document = NULL;
        struct reason why;
        int status = CLI_OK;

        install_compare(p, host, &steps);
        print_steps(p, &steps);
        document = steps_json(o, p, &steps);
        if (!o->dry_run && install_apply(p, host, &steps, &why) < 0)
                return fail(CLI_FAILED, &why);
        if (!install_changes(&steps))
                printf("Nothing to change.\n");
        else if (o->dry_run)
                printf("Dry run: nothing was changed.\n");
        else
                printf("%s. Kafka was not restarted.\n", host ? "Installed" : "Removed");
        if (host && !o->dry_run && install_changes(&steps) && unit_is_stopping(host->unit))
                printf("The waiting stop applies the new settings within seconds. Until then, checks may "
                       "fail.\n");
        if (host && !o->dry_run && !o->no_verify)
                status = verify(p, document);
        if (o->json)
                json_out_print(json_incref(document));
        return status;
}

/* Reloading a unit with other stop commands would make systemd lose the one that is running. */
static bool is_stopping(const json_t *unit, struct reason *why)
{
        reason_format(why,
                      "%s is stopping, so its unit files cannot change; retry when it has stopped or "
                      "restarted. To end its wait: stepdown drain --force --reason TEXT",
                      json_get_text(unit, "Id"));
        return unit_is_stopping(unit);
}

/* A stop that waits may need new settings or credentials, and they need no reload. */
static bool needs_reload(const struct plan *p, const struct kafka_host *host)
{
        struct install_steps steps;

        install_compare(p, host, &steps);
        return steps.reload;
}

static int run_remove(const struct options *o)
{
        cleanup_with(plan_done) struct plan plan = {0};
        json_auto_t *unit = NULL;
        char configured[PROTECT_NAME_SIZE];
        const char *name = o->unit;
        struct reason why;

        if (!name)
                name = plan_default_unit(configured) ? configured : "kafka.service";
        /* The unit may have been deleted already. */
        if (unit_load(name, &unit, &why) == 0)
                name = json_get_text(unit, "Id");
        if (is_stopping(unit, &why))
                return fail(CLI_INCOMPLETE, &why);
        return plan_begin(name, &plan, &why) < 0 ? fail(CLI_FAILED, &why) : carry_out(o, &plan, NULL);
}

static int fail_to_plan(const struct reason *why)
{
        struct reason advice;

        if (geteuid() == 0)
                return fail(CLI_FAILED, why);
        reason_format(&advice, "%s (retry as root, who can read Kafka's files and processes)", why->text);
        return fail(CLI_FAILED, &advice);
}

static int run_protect(const struct options *o, json_t *given)
{
        cleanup_with(kafka_host_done) struct kafka_host host = {0};
        cleanup_with(plan_done) struct plan plan = {0};
        char path[PATH_MAX];
        struct reason why;
        int status;

        if (kafka_host_find(o->unit, o->properties, &host, &why) < 0 ||
            plan_begin(json_get_text(host.unit, "Id"), &plan, &why) < 0 ||
            plan_protect(&plan, &host, given, &why) < 0)
                return fail_to_plan(&why);
        /* The command also runs from an unpacked tarball, but a unit with a missing hook would not wait. */
        if (!o->dry_run && access(STEPDOWN_LIBEXECDIR "/stepdown/execstop", X_OK) < 0)
                return fail(
                        CLI_FAILED,
                        &(struct reason){"the stop hook is not installed in " STEPDOWN_LIBEXECDIR
                                         "/stepdown; install Stepdown first (docs/operating/install.md)"});
        if (is_stopping(host.unit, &why) && needs_reload(&plan, &host))
                return fail(CLI_INCOMPLETE, &why);
        text_copy(path, sizeof(path), json_get_text(host.own.command, "properties"));
        printf("%s runs a Kafka %s with %s\n", plan.names.unit,
               host.own.node->is_broker ? "broker" : "controller", path);
        (void)fflush(stdout);
        status = o->no_verify ? CLI_OK : plan_try(&plan, &host.own.user);
        if (status != CLI_OK)
                return fail(
                        status,
                        &(struct reason){"nothing was changed; use --bootstrap-server and --command-config "
                                         "to connect in another way, or --no-verify if the cluster is down"});
        return carry_out(o, &plan, &host);
}

static int collect_settings(const struct cli_verb *self, const struct options *o, json_t *given)
{
        char path[PATH_MAX];

        for (size_t i = 0; i < o->settings.n; i++) {
                const char *item = o->settings.items[i];
                size_t len = strspn(item, "abcdefghijklmnopqrstuvwxyz.");

                if (len == 0 || item[len] != '=' ||
                    json_object_setn_new(given, item, len, json_string(item + len + 1)) < 0)
                        return cli_usage(self, "--set needs KEY=VALUE, not '%s'", item);
        }
        if (o->bootstrap && json_object_set_new(given, "bootstrap.servers", json_string(o->bootstrap)) < 0)
                return cli_usage(self, "--bootstrap-server needs a list of host:port");
        if (!o->command_config)
                return CLI_OK;
        /* Not realpath(): a link may be replaced when the secrets are renewed. */
        if (access(o->command_config, R_OK) < 0 || !getcwd(path, sizeof(path)) ||
            json_object_set_new(given, "client.properties",
                                o->command_config[0] == '/'
                                        ? json_string(o->command_config)
                                        : json_sprintf("%s/%s", path, o->command_config)) < 0)
                return cli_usage(self, "cannot read %s: %s", o->command_config, strerror(errno));
        return CLI_OK;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        json_auto_t *given = json_object();
        struct protect_names names;
        struct options o = {0};
        int n_args, status;

        if (!cli_begin(self, argc, argv, &o, &n_args, &status))
                return status;
        if (n_args > 1)
                return cli_usage(self, "specify at most one unit");
        if (n_args == 1 && protect_names_init(argv[1], false, &names) < 0)
                return cli_usage(self, "'%s' is not a service name of at most 64 letters, digits and _.@-",
                                 argv[1]);
        o.unit = n_args == 1 ? names.unit : NULL;
        status = collect_settings(self, &o, given);
        if (status != CLI_OK)
                return status;
        if (o.remove && (o.properties || json_object_size(given) > 0))
                return cli_usage(self, "--remove takes no settings");
        if (!o.dry_run && geteuid() != 0)
                return fail(CLI_FAILED, &(struct reason){"run it as root, or add --dry-run"});
        return o.remove ? run_remove(&o) : run_protect(&o, given);
}

const struct cli_verb cli_verb_protect = {
        .name = "protect",
        .synopsis = "[UNIT] [--dry-run] [--remove] [OPTIONS]",
        .summary = "make the systemd unit of an Apache Kafka node wait until it can stop safely",
        .details = "Finds the unit, its user and its server.properties, installs the sidecar and the stop "
                   "hook, and\n"
                   "verifies them with `stepdown doctor`. It does not restart Kafka, and can be repeated. "
                   "Settings from\n"
                   "options are kept by later runs.",
        .examples = "stepdown protect --dry-run      # show the changes\n"
                    "stepdown protect kafka.service  # make them",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
