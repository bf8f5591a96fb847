#include "cli/protect/trial_core.h"

#include <inttypes.h>
#include <signal.h>
#include <string.h>

#include "base/json_get.h"
#include "cli/common/hook_dry_run.h"
#include "host/unit_core.h"

#define CHECK               "sandbox"
#define HOOK_VARIABLE       "MAINPID=1"
#define KEY_SIZE            64
#define SYSTEMD_FIRST_ERROR 200 /* of the exit statuses with which systemd reports its own setup */

/* Only settings that confine a process are copied. Others would act on what Kafka uses: when the trial ends,
 * RuntimeDirectory= would delete its directory, and FailureAction= could reboot the host. */
static const char confining_keys[] =
        "User Group DynamicUser SupplementaryGroups UMask WorkingDirectory Environment EnvironmentFile "
        "PassEnvironment UnsetEnvironment Slice RootImage MountAPIVFS BindPaths BindReadOnlyPaths "
        "ReadWritePaths ReadOnlyPaths InaccessiblePaths ExecPaths NoExecPaths ReadWriteDirectories "
        "ReadOnlyDirectories InaccessibleDirectories TemporaryFileSystem MountFlags ProtectSystem "
        "ProtectHome ProtectProc ProcSubset ProtectHostname ProtectClock ProtectKernelTunables "
        "ProtectKernelModules ProtectKernelLogs ProtectControlGroups PrivateTmp PrivateDevices "
        "PrivateNetwork PrivateUsers PrivateIPC PrivateMounts PrivatePIDs NetworkNamespacePath "
        "IPCNamespacePath DevicePolicy DeviceAllow IPAddressAllow IPAddressDeny RestrictNetworkInterfaces "
        "SocketBindAllow SocketBindDeny RestrictAddressFamilies RestrictFileSystems RestrictNamespaces "
        "RestrictRealtime RestrictSUIDSGID LockPersonality MemoryDenyWriteExecute SystemCallFilter "
        "SystemCallErrorNumber SystemCallArchitectures NoNewPrivileges CapabilityBoundingSet "
        "AmbientCapabilities SecureBits SELinuxContext AppArmorProfile SmackProcessLabel LimitAS "
        "LimitDATA LimitFSIZE LimitNOFILE LimitNPROC LimitSTACK MemoryMax MemoryLimit TasksMax PAMName ";

/* The specifiers that stand for the unit's name would stand for the trial's. */
static int write_value(const char *value, const char *name, struct buf *out)
{
        int stem = (int)(strlen(name) - strlen(strrchr(name, '.') ?: ""));
        int prefix = MIN((int)strcspn(name, "@"), stem), instance = MIN(prefix + 1, stem), r = 0;

        for (const char *c = value; *c; c++) {
                char specifier = (char)(c[0] == '%' && c[1] ? *++c : '\0');

                if (!specifier)
                        r |= buf_append(out, c, 1);
                else if (specifier == 'n')
                        r |= buf_append_str(out, name);
                else if (specifier == 'N' || specifier == 'p')
                        r |= buf_printf(out, "%.*s", specifier == 'N' ? stem : prefix, name);
                else if (specifier == 'i' || (specifier == 'I' && !strchr(name + instance, '-')))
                        r |= buf_printf(out, "%.*s", stem - instance, name + instance);
                else
                        r |= buf_printf(out, "%%%c", specifier);
        }
        return r | buf_append_str(out, "\n");
}

/* The values of @key in all of the unit's files. They begin with null unless an empty assignment has reset
 * it. */
static json_t *file_values(const json_t *unit, const char *key)
{
        const json_t *files = json_object_get(unit, "Files");
        json_auto_t *values = json_pack("[n]");

        for (size_t i = 0; i < json_array_size(files); i++)
                if (unit_file_values(json_get_text(json_array_get(files, i), "text"), key, values) < 0)
                        return NULL;
        return TAKE_PTR(values);
}

static int copy_key(const json_t *unit, const char *key, struct buf *out)
{
        json_auto_t *values = file_values(unit, key);
        int r = values ? 0 : -ENOMEM;

        /* An empty CapabilityBoundingSet= is not the default. */
        if (!json_is_null(json_array_get(values, 0)))
                r |= buf_printf(out, "%s=\n", key);
        for (size_t i = 0; i < json_array_size(values); i++) {
                if (json_is_null(json_array_get(values, i)))
                        continue;
                r |= buf_printf(out, "%s=", key);
                r |= write_value(json_string_value(json_array_get(values, i)), json_get_text(unit, "Id"),
                                 out);
        }
        return r;
}

static const char *last_value(const json_t *values)
{
        return json_string_value(json_array_get(values, json_array_size(values) - 1));
}

/* systemd opens the file of a standard stream again for each command, and skips the command if it cannot.
 * Any @mode but append: would overwrite Kafka's output. */
static int copy_stream(const json_t *unit, const char *key, const char *mode, struct buf *out)
{
        json_auto_t *values = file_values(unit, key);
        const char *path = strstr(last_value(values) ?: "", ":/");

        if (!path)
                return values ? 0 : -ENOMEM;
        return buf_printf(out, "%s=%s", key, mode) ?: write_value(path, json_get_text(unit, "Id"), out);
}

/* systemd still honours this deprecated setting, but leaves it out of the unit's properties. */
static bool hook_is_unconfined(const json_t *unit)
{
        json_auto_t *values = file_values(unit, "PermissionsStartOnly");
        const char *last = last_value(values);

        return last && (strchr("1yYtT", last[0]) || strcasecmp(last, "on") == 0);
}

static bool has_own_control_command(const json_t *unit)
{
        static const char *const keys[] = {"ExecCondition", "ExecStartPre", "ExecStartPost",
                                           "ExecReload",    "ExecStop",     "ExecStopPost"};

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
                json_auto_t *values = file_values(unit, keys[i]);

                for (size_t k = 0; k < json_array_size(values); k++)
                        if (!strstr(json_string_value(json_array_get(values, k)) ?: "/stepdown", "/stepdown"))
                                return true;
        }
        return false;
}

/* An environment chooses the programs and libraries that run, and Kafka's user often owns its file or a
 * directory in it. If the unit runs a command of its own as root, it has already trusted that environment. */
int trial_check_rights(const json_t *unit, struct reason *why)
{
        const char *user = json_get_text(unit, "User");
        bool is_roots = !user[0] || strcmp(user, "root") == 0 || strcmp(user, "0") == 0;
        bool has_environment = json_array_size(json_object_get(unit, "Environment")) > 0 ||
                               json_array_size(json_object_get(unit, "EnvironmentFiles")) > 0;

        if (is_roots || !has_environment || !hook_is_unconfined(unit) || has_own_control_command(unit))
                return 0;
        return reason_set(why,
                          "PermissionsStartOnly= of %s makes root run the hooks in Kafka's environment, and "
                          "affects no other command; delete that line, and run: systemctl daemon-reload",
                          json_get_text(unit, "Id"));
}

int trial_write_unit(const json_t *unit, struct buf *out)
{
        const json_t *hook = json_array_get(json_object_get(unit, "ExecStop"), 0);
        int r = buf_printf(
                out,
                "[Unit]\nDescription=Dry run of the stop hook of %s\nDefaultDependencies=no\n"
                "[Service]\nType=oneshot\nRemainAfterExit=yes\nTimeoutStartSec=120\nNotifyAccess=exec\n"
                "LimitCORE=0\nSyslogIdentifier=stepdown-trial\nStandardError=journal\n"
                "# As a hook, it keeps the unit's environment if it changes its user.\n"
                "Environment=" HOOK_VARIABLE "\nExecStart=%s",
                json_get_text(unit, "Id"), hook_is_unconfined(unit) ? "+" : "");

        for (size_t i = 0; i < json_array_size(hook); i++)
                r |= buf_printf(out, "%s ", json_string_value(json_array_get(hook, i)));
        r |= buf_append_str(out, "--before-stop --dry-run\n");
        r |= copy_stream(unit, "StandardInput", "file", out);
        r |= copy_stream(unit, "StandardOutput", "append", out);
        r |= copy_stream(unit, "StandardError", "append", out);
        if (!json_get_int(unit, "RootDirectoryStartOnly", 0))
                r |= copy_key(unit, "RootDirectory", out);
        for (const char *at = confining_keys; *at; at = strchr(at, ' ') + 1) {
                char key[KEY_SIZE];

                (void)snprintf(key, sizeof(key), "%.*s", (int)strcspn(at, " "), at);
                r |= copy_key(unit, key, out);
        }
        return r < 0 || !buf_cstr(out) ? -ENOMEM : 0;
}

static bool includes(const json_t *all, const json_t *part);

static bool is_equivalent(const json_t *a, const json_t *b)
{
        return a == b || (includes(a, b) && includes(b, a));
}

/* systemd reports some lists in no fixed order, and applies a drop-in for all services to the trial twice. */
static bool includes(const json_t *all, const json_t *part)
{
        if (!json_is_array(all) || !json_is_array(part))
                return json_equal(all, part);
        for (size_t i = 0; i < json_array_size(part); i++) {
                const json_t *item = json_array_get(part, i);
                bool found = strcmp(json_string_value(item) ?: "", HOOK_VARIABLE) == 0;

                for (size_t k = 0; !found && k < json_array_size(all); k++)
                        found = is_equivalent(json_array_get(all, k), item);
                if (!found)
                        return false;
        }
        return true;
}

/* The trial's settings come from Stepdown's reading of the files. If systemd reports another value for one
 * than for Kafka's unit, the trial has tested another sandbox. Returns whether it did, and that setting. */
static bool find_difference(const json_t *unit, const json_t *trial, char ret_key[KEY_SIZE])
{
        for (const char *at = confining_keys; *at; at = strchr(at, ' ') + 1) {
                const char *property;

                (void)snprintf(ret_key, KEY_SIZE, "%.*s", (int)strcspn(at, " "), at);
                property = strcmp(ret_key, "EnvironmentFile") == 0 ? "EnvironmentFiles" : ret_key;
                /* The default slice depends on the unit's name. */
                if (strcmp(property, "Slice") != 0 &&
                    !is_equivalent(json_object_get(unit, property), json_object_get(trial, property)))
                        return true;
        }
        return false;
}

static void report_failure(const json_t *unit, const char *what, const char *settings, struct findings *f)
{
        struct reason fix;

        reason_format(&fix, "check %s in the unit, and see: journalctl -t stepdown-trial", settings);
        findings_add(f, CHECK, FINDING_FAILED, fix.text, "in the sandbox of %s, the stop hook %s",
                     json_get_text(unit, "Id"), what);
}

/* By the exit statuses in systemd.exec(5). */
static const char *settings_to_blame(int64_t status)
{
        static const struct {
                int status;
                const char *settings;
        } steps[] = {{200, "WorkingDirectory="},
                     {208, "StandardInput="},
                     {209, "StandardOutput="},
                     {216, "Group= and SupplementaryGroups="},
                     {217, "User="},
                     {222, "StandardError="},
                     {224, "PAMName="},
                     {226, "the paths of ReadWritePaths= and similar settings"},
                     {238, "StateDirectory="},
                     {239, "CacheDirectory="},
                     {240, "LogsDirectory="}};

        for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
                if (steps[i].status == status)
                        return steps[i].settings;
        return "InaccessiblePaths=, NoExecPaths= and RootDirectory=";
}

static void judge_exit(const json_t *unit, int64_t status, struct findings *f)
{
        bool needs_cluster = status == CLI_USAGE || status == DRY_RUN_NO_CLUSTER;
        struct reason what;

        reason_format(&what, "cannot run (status %" PRId64 ")", status);
        /* The sandbox is to blame only if the same settings work outside it. */
        if (needs_cluster && !findings_are_protected(f))
                findings_add(
                        f, CHECK, FINDING_UNKNOWN, "",
                        "the stop hook starts in the unit's sandbox, but another failure ends its dry run");
        else if (status == CLI_USAGE)
                report_failure(unit, "cannot use its configuration or credentials",
                               "InaccessiblePaths=, ProtectHome= and Environment=", f);
        else if (status == DRY_RUN_NO_CLUSTER)
                report_failure(unit, "cannot reach the cluster, as it must in a reboot",
                               "IPAddressDeny=, RestrictAddressFamilies= and TasksMax=", f);
        else if (status == DRY_RUN_NO_SYSTEMD)
                report_failure(
                        unit, "cannot extend its timeout, query systemd over D-Bus or watch Kafka's process",
                        "RestrictAddressFamilies=, InaccessiblePaths=, TemporaryFileSystem= and TasksMax=",
                        f);
        /* The stop still waits. */
        else if (status == DRY_RUN_NO_RECORD)
                findings_add(f, CHECK, FINDING_WARNING, "add the record's directory to ReadWritePaths=",
                             "in the sandbox of %s, the stop hook cannot write the stop record",
                             json_get_text(unit, "Id"));
        else
                report_failure(unit, what.text, settings_to_blame(status), f);
}

/* The hook after Kafka's exit would erase the reason for a crash. */
static void judge_stream(const json_t *unit, const char *key, struct findings *f)
{
        if (json_has_text(unit, key, "truncate") || json_has_text(unit, key, "file"))
                findings_add(f, "output", FINDING_WARNING, "use append: instead",
                             "with %s=%s:, each hook of %s overwrites Kafka's output", key,
                             json_get_text(unit, key), json_get_text(unit, "Id"));
}

void trial_judge(const json_t *unit, const json_t *trial, struct findings *f)
{
        int64_t code = json_get_int(trial, "ExecMainCode", 0),
                status = json_get_int(trial, "ExecMainStatus", 0);
        bool has_exited = code == CLD_EXITED, was_killed = code == CLD_KILLED || code == CLD_DUMPED;
        /* The sandbox may name directories that exist only while Kafka runs. */
        bool may_lack_paths = has_exited && status >= SYSTEMD_FIRST_ERROR && !unit_is_active(unit);
        bool has_run = has_exited || was_killed;
        struct reason what, why;
        char key[KEY_SIZE];

        judge_stream(unit, "StandardOutput", f);
        judge_stream(unit, "StandardError", f);
        reason_format(&what, "is killed by signal %" PRId64, status);
        if (trial_check_rights(unit, &why) < 0)
                findings_add(f, CHECK, FINDING_FAILED, "correct the unit, and check again", "%s", why.text);
        /* systemd has failed before it created the process, as it would in a stop. */
        else if (!has_run && json_has_text(trial, "ActiveState", "failed") && unit_is_active(unit))
                findings_add(f, CHECK, FINDING_FAILED,
                             "restore the file of each EnvironmentFile=, and see: journalctl -u "
                             "'stepdown.trial.*'",
                             "systemd cannot start the stop hook of %s (result '%s')",
                             json_get_text(unit, "Id"), json_get_text(trial, "Result"));
        else if (!has_run || may_lack_paths)
                findings_add(f, CHECK, FINDING_UNKNOWN, "",
                             "the stop hook's dry run did not start; check again as root, while %s is active",
                             json_get_text(unit, "Id"));
        else if (find_difference(unit, trial, key))
                findings_add(f, CHECK, FINDING_FAILED,
                             "run: systemctl daemon-reload; if that does not help, compare `systemctl cat` "
                             "with `systemctl show`",
                             "systemd reports another %s= for %s than its files have, so the stop hook's dry "
                             "run proves nothing",
                             key, json_get_text(unit, "Id"));
        else if (json_has_text(trial, "Result", "timeout"))
                judge_exit(unit, DRY_RUN_NO_CLUSTER, f);
        else if (was_killed)
                report_failure(unit, what.text, "SystemCallFilter= and the resource limits", f);
        else if (status != CLI_OK)
                judge_exit(unit, status, f);
        else
                findings_add(f, CHECK, FINDING_OK, "", "the stop hook passed a dry run in the sandbox of %s",
                             json_get_text(unit, "Id"));
}
