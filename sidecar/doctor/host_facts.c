#include "doctor/host_facts.h"

#include <string.h>
#include <sys/stat.h>

#include "base/json_get.h"
#include "base/process.h"
#include "base/text.h"
#include "host/model.h"
#include "host/server_core.h"
#include "host/server_expand.h"
#include "host/unit.h"
#include "host/unit_core.h"

#define ERROR_PREFIX "stepdown topics: "
#define LOGIN_MS     60000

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

/* Root has written the drop-in, so it can be read whichever user runs the node. */
static void describe_by_drop_in(const json_t *unit, json_t *process)
{
        json_auto_t *marks = json_array(), *clusters = json_array();
        const char *text = unit_drop_in_text(unit) ?: "";

        if (unit_file_values(text, UNIT_IS_CONTROLLER, marks) < 0 || json_array_size(marks) == 0 ||
            unit_file_values(text, UNIT_CLUSTER, clusters) < 0)
                return;
        (void)json_object_update_missing_new(process, json_pack("{s:b, s:O*}", "is_broker", false, "cluster",
                                                                json_array_get(clusters, 0)));
}

static void note_other_unit(json_t *process, struct doctor_host *host)
{
        const char *name = json_get_text(process, "unit");
        json_auto_t *unit = NULL;
        struct reason why;

        if (!name[0] || json_has_text(host->unit, "Id", name) || unit_load(name, &unit, &why) < 0)
                return;
        if (unit_find_hook(unit) < 0)
                text_copy(host->unprotected_unit, sizeof(host->unprotected_unit), name);
        describe_by_drop_in(unit, process);
}

/* Another user's process could name a file that only this user may read, or one that blocks. */
static void describe_node(json_t *process)
{
        json_auto_t *written = NULL, *environment = NULL, *settings = NULL;
        struct reason why;
        char cluster[KAFKA_CLUSTER_ID_SIZE];
        const char *roles;

        if (json_get_int(process, "uid", -1) != geteuid() ||
            kafka_process_settings(process, &written, &why) < 0)
                return;
        environment = kafka_process_environment(process);
        if (server_settings_expand(written, environment, process, &settings, &why) < 0)
                return;
        kafka_process_cluster(process, settings, cluster);
        roles = server_setting(settings, "process.roles", "");
        (void)json_object_update_new(process,
                                     json_pack("{s:s, s:i, s:b, s:b}", "cluster", cluster, "node_id",
                                               server_node_id(settings), "is_kraft", roles[0] != '\0',
                                               "is_broker", !roles[0] || strstr(roles, "broker")));
}

/* Logs in from a new process, which has no connection, token, ticket or previous settings to fall back on. */
static void try_login(const char *config_path, struct reason *ret_failure)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config c = {0};
        cleanup_with(buf_donep) struct buf output = {0}, errors = {0};
        const char *message;
        int r;

        if (sidecar_config_load(config_path, NULL, &c, NULL) < 0 || c.broker_kind != BROKER_KAFKA ||
            !c.client_properties[0])
                return;
        r = process_run(
                &(struct process_command){
                        .argv = (const char *const[]){(STEPDOWN_BINDIR "/stepdown"), "topics", "list",
                                                      "--bootstrap-server", c.bootstrap_servers,
                                                      "--command-config", c.client_properties, NULL},
                        .timeout_ms = LOGIN_MS,
                        .errors = &errors},
                &output);
        if (r == 0)
                return;
        message = strstr(buf_cstr(&errors) ?: "", ERROR_PREFIX);
        message = message ? message + strlen(ERROR_PREFIX) : strerrordesc_np(r < 0 ? -r : EIO);
        reason_format(ret_failure, "%.*s", (int)strcspn(message, "\n"), message);
}

void host_facts_collect(const char *unit, const char *config_path, struct doctor_host *host)
{
        const json_t *own;

        if (unit_load(unit, &host->unit, &host->unit_why) < 0)
                return;
        host->hook_reads_config = hook_reads(host->unit, config_path);
        host->hook_is_executable = hook_is_executable(host->unit);
        host->hook_may_connect = hook_may_connect(host->unit);
        host->reload_ends_wait = access(UNIT_RELOAD_PROOF_PATH, F_OK) < 0;
        (void)json_object_set_new(host->unit, "Processes", host_processes()); /* released with it */
        host->processes = json_object_get(host->unit, "Processes");
        for (size_t i = 0; i < json_array_size(host->processes); i++) {
                json_t *process = json_array_get(host->processes, i);

                if (!host_is_kafka(process))
                        continue;
                describe_node(process);
                note_other_unit(process, host);
        }
        own = host_kafka_of(host->processes, host->unit);
        host->kafka_pid = json_get_int(own, "pid", 0);
        host->node_id = (int32_t)json_get_int(own, "node_id", -1);
        try_login(config_path, &host->login_failure);
}
