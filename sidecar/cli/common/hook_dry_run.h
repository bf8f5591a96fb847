/* `stepdown drain --dry-run`: does what a stop hook needs from its host, but starts no drain. The doctor runs
 * it in the sandbox of Kafka's unit. Main thread. */
#pragma once

#include "cli/common/cli.h"
#include "drain/sidecar_config.h"

/* Its exit statuses, beside CLI_OK and CLI_USAGE for unusable settings. */
#define DRY_RUN_NO_SYSTEMD CLI_FAILED      /* it cannot notify or query systemd, or watch a process */
#define DRY_RUN_NO_CLUSTER CLI_UNAVAILABLE /* without the sidecar, as in a reboot */
#define DRY_RUN_NO_RECORD  CLI_INCOMPLETE

/* Call it after the login. Returns an exit status, after a line on stderr unless it is CLI_OK. */
int hook_dry_run(const struct sidecar_config *config, const char *record) must_check;
