#include "doctor/host_facts.h"

#include <string.h>
#include <sys/stat.h>

#include "base/json_get.h"
#include "base/text.h"
#include "host/kafka_process.h"
#include "host/server_core.h"
#include "host/unit.h"
#include "host/unit_core.h"

static bool hook_reads(const json_t *unit, const char *path)
{
        const char *named = unit_hook_config(unit);
        struct stat hook, ours;

        if (stat(named ? named : SIDECAR_CONFIG_DEFAULT, &hook) < 0)
                return !named && !path[0];
        return stat(path, &ours) == 0 && hook.st_dev == ours.st_dev && hook.st_ino == ours.st_ino;
}

static bool hook_is_executable(const json_t *unit)
{
        const char *program =
                json_string_value(json_array_get(json_array_get(json_object_get(unit, "ExecStop"), 0), 0));

        return program && (program[0] != '/' || access(program, X_OK) == 0);
}

static bool hook_may_connect(const json_t *unit)
{
        struct unit_user user;

        return unit_find_user(unit, &user) == 0 && (user.uid == 0 || user.uid == geteuid());
}

static void note_other_unit(const char *name, struct doctor_host *host)
{
        json_auto_t *unit = NULL;
        struct reason why;

        if (name[0] && strcmp(name, json_get_text(host->unit, "Id")) != 0 &&
            unit_load(name, &unit, &why) == 0 && unit_find_hook(unit) < 0)
                text_copy(host->unprotected_unit, sizeof(host->unprotected_unit), name);
}

void host_facts_collect(const char *unit, const char *config_path, struct doctor_host *host)
{
        json_auto_t *processes = NULL, *settings = NULL;
        const json_t *own;
        struct reason why;

        if (unit_load(unit, &host->unit, &host->unit_why) < 0)
                return;
        host->hook_reads_config = hook_reads(host->unit, config_path);
        host->hook_is_executable = hook_is_executable(host->unit);
        host->hook_may_connect = hook_may_connect(host->unit);
        processes = kafka_processes();
        own = kafka_process_of(processes, host->unit);
        host->kafka_pid = json_get_int(own, "pid", 0);
        host->kafka_has_left_unit =
                own && strcmp(json_get_text(own, "unit"), json_get_text(host->unit, "Id")) != 0;
        if (own && kafka_process_settings(own, &settings, &why) == 0)
                host->node_id = server_node_id(settings);
        for (size_t i = 0; i < json_array_size(processes); i++)
                note_other_unit(json_get_text(json_array_get(processes, i), "unit"), host);
}
