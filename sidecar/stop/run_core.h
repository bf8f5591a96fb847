/* What the owner of a drain does around its state machine: it begins the drain, adds callers to it, and
 * builds each request to the driver. Pure; the sidecar and the simulators share it. Not thread-safe. */
#pragma once

#include "stop/wait_core.h"

/* The configuration of the process that runs a drain. */
struct stop_settings {
        struct wait_limits limits;
        struct drain_params pace;
};

/* Gives @d, which must not be active, its next request. DRAIN_EV_START then begins the drain.
 * @used_ms: how long a drain that is resumed has waited already. */
void drain_prepare(struct stop_machine *d, const struct stop_settings *s, const struct stop_request *r,
                   int64_t used_ms);
/* Adds another caller to an active drain that is not being undone. It may bring more time or force, and a
 * service may bring a limit. */
void drain_join(struct stop_machine *d, const struct stop_settings *s, const struct stop_request *joining,
                int64_t now_ms);
/* The request for the driver's next call. Its deadline is the time that is left, and never LIMIT_NONE. */
struct stop_request drain_next_request(const struct stop_machine *d, int64_t now_ms,
                                       struct stop_attempt *ret);
