#include "platform.h"

#include <inttypes.h>

#include "base/json_get.h"
#include "host/unit.h"
#include "host/unit_core.h"

int platform_check(const struct sidecar_config *c, char **ret_error)
{
        json_auto_t *unit = NULL;
        int64_t wanted_ms = stop_plan_deadline_ms(&c->limits, 0);
        struct reason ignored;
        char name[320];
        int64_t limit_ms;

        *ret_error = NULL;
        (void)snprintf(name, sizeof(name), "%s%s", c->broker_unit,
                       strstr(c->broker_unit, ".service") ? "" : ".service");
        if (c->broker_unit[0] == '\0' || unit_load(name, &unit, &ignored) < 0)
                return 0; /* no systemd here, or none that tells */
        limit_ms = json_get_int(unit, "TimeoutStopUSec", INT64_MAX) / 1000;
        /* Where ExecStop= may speak to systemd it extends the limit itself (L6), up to stop.timeout. */
        if (!unit_timeout_is_fixed(unit) || wanted_ms <= limit_ms)
                return 0;
        return config_problem(
                ret_error,
                "drain.deadline (%" PRId64 " s) is longer than TimeoutStopSec= of %s (%" PRId64
                " s): systemd would kill the drain first; set NotifyAccess=exec in the unit, which lets "
                "the drain extend the timeout, or shorten the deadline",
                wanted_ms / 1000, c->broker_unit, limit_ms / 1000);
}
