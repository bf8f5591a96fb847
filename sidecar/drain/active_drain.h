/* The drain in progress, on disk: a sidecar that crashed takes it up again under the same id (L10).
 * The epoch in it binds it to one incarnation of the broker: after a reboot the controller answers "stale"
 * (D2). */
#pragma once

#include "drain/drain_status.h"

struct active_drain {
        struct stop_request request; /* without its service, whose hook repeats its request */
        int32_t broker;
        int64_t deadline_real_ms;
};

int active_drain_write(const char *path, const struct active_drain *a) must_check; /* atomic; -errno */
int active_drain_read(const char *path, struct active_drain *ret) must_check; /* -ENOENT, -EBADMSG, -errno */
/* Until its deadline; no more than it had in all, if the clock was set back meanwhile. */
int64_t active_drain_left_ms(const struct active_drain *a, int64_t now_real_ms);
int active_drain_remove(const char *path) must_check; /* 0 if there is none */
