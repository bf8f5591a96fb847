#include "cli/protect/trial.h"

#include <stdio.h>

#include "base/fs.h"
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
        if (trial_write_unit(unit, &text) < 0 || fs_write_private(path, text.data, text.len) < 0)
                return NULL;
        systemctl("start", name);
        (void)!unit_load(name, &trial, &ignored); /* the judge reports that there is none */
        systemctl("stop", name);
        systemctl("reset-failed", name);
        (void)unlink(path);
        return trial;
}
