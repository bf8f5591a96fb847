#include "cli/protect/trial.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "base/process.h"
#include "cli/protect/trial_core.h"
#include "host/unit.h"

#define SYSTEMCTL_MS 150000

/* The unit's state shows the result, which the exit status could not explain. */
static void systemctl(const char *verb, const char *name)
{
        cleanup_with(buf_donep) struct buf output = {0}, errors = {0};

        (void)!process_run(
                &(struct process_command){.argv = (const char *const[]){"systemctl", verb, name, NULL},
                                          .timeout_ms = SYSTEMCTL_MS,
                                          .errors = &errors},
                &output);
}

/* systemd would give such a directory to @user recursively, although Kafka may still run as its owner. */
static bool has_other_owner(const char *parent, const char *name, const struct unit_user *user)
{
        char path[PATH_MAX];
        struct stat st;

        (void)snprintf(path, sizeof(path), "%s/%s", parent, name);
        return stat(path, &st) == 0 && S_ISDIR(st.st_mode) &&
               (st.st_uid != user->uid || st.st_gid != user->gid);
}

/* systemd prepares these directories for each command, and opens the sandbox for them. They outlast the
 * trial, unlike a RuntimeDirectory=. */
static int add_directories(const json_t *unit, struct buf *out)
{
        static const struct {
                const char *key, *mode, *parent;
        } kinds[] = {{"StateDirectory", "StateDirectoryMode", "/var/lib"},
                     {"LogsDirectory", "LogsDirectoryMode", "/var/log"},
                     {"CacheDirectory", "CacheDirectoryMode", "/var/cache"}};
        struct unit_user user;
        int r = 0;

        /* The trial could have another user than the one that systemd reports. */
        if (json_get_int(unit, "DynamicUser", 0) || json_get_int(unit, "NeedDaemonReload", 0) ||
            unit_find_user(unit, &user) < 0)
                return 0;
        for (size_t k = 0; k < ARRAY_SIZE(kinds); k++) {
                const json_t *names = json_object_get(unit, kinds[k].key);

                for (size_t i = 0; i < json_array_size(names); i++) {
                        const char *name = json_string_value(json_array_get(names, i)) ?: "";

                        if (!strpbrk(name, " \"'\\%:") && !has_other_owner(kinds[k].parent, name, &user))
                                r |= buf_printf(out, "%s=%s\n%s=%04o\n", kinds[k].key, name, kinds[k].mode,
                                                (unsigned)json_get_int(unit, kinds[k].mode, 0755));
                }
        }
        return r;
}

/* systemd loads a new file without a reload. Unlike the properties of a transient unit, the file is parsed
 * just as Kafka's unit is, including the settings that this version of systemd ignores. */
json_t *trial_run(const json_t *unit)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char name[64], path[128];
        json_t *trial = NULL;
        struct reason ignored;

        if (trial_check_rights(unit, &ignored) < 0)
                return NULL;
        (void)snprintf(name, sizeof(name), "stepdown.trial.%d.service", (int)getpid());
        (void)snprintf(path, sizeof(path), "/run/systemd/system/%s", name);
        /* Environment= may hold secrets. */
        if (trial_write_unit(unit, &text) < 0 || add_directories(unit, &text) < 0 ||
            fs_write_private(path, text.data, text.len) < 0)
                return NULL;
        systemctl("start", name);
        (void)!unit_load(name, &trial, &ignored); /* the judge reports that there is none */
        systemctl("stop", name);
        systemctl("reset-failed", name);
        (void)unlink(path);
        return trial;
}
