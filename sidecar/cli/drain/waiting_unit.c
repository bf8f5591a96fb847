#include "cli/drain/waiting_unit.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>

#include "base/json_get.h"
#include "base/text.h"
#include "cli/common/verbs.h"
#include "cli/common/force_line.h"
#include "io/json_lines.h"

#define TIMEOUT_MS 3500

static bool stop_waits(const char *config_path)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        json_auto_t *response = NULL;
        const json_t *status;

        if (force_line_is_open(config_path))
                return true;
        /* A file with a problem still names its socket. */
        (void)!sidecar_config_load(config_path, NULL, &config, NULL);
        if (!config.filled ||
            json_exchange(config.control_socket, "{\"op\":\"status\"}\n", TIMEOUT_MS, &response) < 0)
                return false;
        status = json_object_get(response, "status");
        return json_get_flag(status, "local_stop") && json_is_null(json_object_get(status, "verdict"));
}

int waiting_unit_find(char path[PATH_MAX], const char **ret)
{
        cleanup_with(globfree) glob_t instances = {0};
        const char *found = NULL;

        if (glob(SIDECAR_CONFIG_INSTANCES, 0, NULL, &instances) != 0 || stop_waits(SIDECAR_CONFIG_DEFAULT))
                return 0;
        for (size_t i = 0; i < instances.gl_pathc; i++) {
                const char *candidate = instances.gl_pathv[i];

                if (!stop_waits(candidate))
                        continue;
                if (found)
                        return cli_fail(-ENOTUNIQ, "drain",
                                        "several stops wait on this host; add --config %s or --config %s",
                                        found, candidate);
                found = candidate;
        }
        if (!found)
                return 0;
        text_copy(path, PATH_MAX, found);
        *ret = path;
        (void)fprintf(stderr, "Using %s, whose unit is stopping.\n", path);
        return 0;
}
