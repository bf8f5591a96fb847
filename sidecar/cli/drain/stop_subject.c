#include "cli/drain/stop_subject.h"

#include <string.h>
#include <systemd/sd-login.h>

#include "base/parse.h"
#include "host/model.h"

static enum main_exit read_main_exit(void)
{
        const char *code = getenv("EXIT_CODE"), *status = getenv("EXIT_STATUS");

        if (!code)
                return MAIN_NOT_EXITED;
        return strcmp(code, "exited") == 0 && status && strcmp(status, "0") == 0 ? MAIN_SUCCEEDED
                                                                                 : MAIN_FAILED;
}

static enum liveness find_kafka(int64_t *ret_pid)
{
        cleanup_with(freep) char *unit = NULL;
        json_auto_t *processes = NULL;

        /* If systemd did not start this process, the enclosing unit need not be the one that stops. */
        if (getppid() != 1 || sd_pid_get_unit(0, &unit) < 0)
                return LIVENESS_UNKNOWN;
        processes = host_processes();
        return host_liveness(processes, unit, ret_pid);
}

struct stop_subject stop_subject_find(void)
{
        struct stop_subject s = {0};
        enum liveness kafka;

        if (parse_int64(getenv("MAINPID") ?: "", 1, INT32_MAX, &s.pid) == 0)
                return s;
        /* The unit of an init script never has a main process, and a JVM can outlive its wrapper. */
        kafka = find_kafka(&s.pid);
        if (kafka != LIVENESS_ALIVE)
                s.main_exit = read_main_exit();
        s.kafka_is_dead = kafka == LIVENESS_DEAD;
        return s;
}

bool stop_subject_is_gone(const struct stop_subject *s, const struct sidecar_config *config)
{
        bool is_own_unit;

        if (s->main_exit == MAIN_FAILED)
                return true;
        if (!config || config->broker_kind == BROKER_REDPANDA)
                return false;
        if (config->broker_kind == BROKER_KAFKA)
                return s->kafka_is_dead;
        /* In another project's unit, as with Type=oneshot, the main process may only have launched the
         * broker. */
        is_own_unit = !config->broker_unit[0] || strcmp(config->broker_unit, SIDECAR_BROKER_UNIT) == 0;
        return is_own_unit && s->main_exit == MAIN_SUCCEEDED;
}
