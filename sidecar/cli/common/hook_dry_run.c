#include "cli/common/hook_dry_run.h"

#include <string.h>
#include <systemd/sd-daemon.h>

#include "base/process.h"
#include "base/systemd_jobs.h"
#include "cli/common/stop_record.h"
#include "drain/notify.h"
#include "driver/query.h"
#include "host/model.h"
#include "io/json_lines.h"

#define QUERY_MS      15000
#define JOBS_ATTEMPTS 3
#define BODY_BYTES    ((size_t)16 << 20)

/* A hook copes if these fail, but a system call filter can kill it here. */
static void use_optional_services(const struct sidecar_config *config)
{
        int sidecar = json_connect(config->control_socket);

        closep(&sidecar);
        json_decref(host_processes());
        notify_barrier();
}

/* Without systemd's job list, a hook takes a restart or a reboot for a plain stop. */
static bool reads_jobs(void)
{
        /* Outside a unit there is no job to find. */
        if (!getenv("INVOCATION_ID"))
                return true;
        /* A hook repeats the query too, so a single timeout proves nothing. */
        for (int i = 0; i < JOBS_ATTEMPTS; i++)
                if (systemd_pending_jobs().known)
                        return true;
        return false;
}

static bool reaches_cluster(const struct sidecar_config *config)
{
        const struct driver_request request = {.op = DRIVER_CLUSTER, .broker = -1};
        struct driver_config driver = sidecar_config_driver(config);
        cleanup_with(document_done) struct document cluster = {0};

        driver.state_dir = NULL;
        driver.call_timeout_ms = QUERY_MS;
        driver.limits.body_bytes = BODY_BYTES;
        return query_run(&driver, &request, (struct query_policy){0}, query_keep_document, &cluster) == 0 &&
               cluster.json;
}

int hook_dry_run(const struct sidecar_config *config, const char *record)
{
        cleanup_with(closep) int watch = process_open(getpid());
        int r = watch < 0 ? -errno : sd_notify(0, "STATUS=Dry run of the stop hook");

        if (r < 0)
                return cli_fail(DRY_RUN_NO_SYSTEMD, "drain", "cannot watch a process or notify systemd: %s",
                                strerrordesc_np(-r));
        if (!reads_jobs())
                return cli_fail(DRY_RUN_NO_SYSTEMD, "drain", "cannot read systemd's job list over D-Bus");
        use_optional_services(config);
        if (!reaches_cluster(config))
                return cli_fail(DRY_RUN_NO_CLUSTER, "drain", "no response from the cluster");
        r = stop_record_try(record);
        if (r < 0)
                return cli_fail(DRY_RUN_NO_RECORD, "drain", "cannot write beside %s: %s", record,
                                strerrordesc_np(-r));
        /* In the doctor's trial, the output may be Kafka's log. */
        if (!getenv("MAINPID"))
                printf("A stop hook can run here. To learn whether a stop is safe now, use stepdown "
                       "check.\n");
        return CLI_OK;
}
