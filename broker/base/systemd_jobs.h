/* Reads systemd's job list to distinguish a restart from a stop. Needs the system D-Bus, but no privileges.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct systemd_jobs {
        bool restarts;       /* the caller's unit, or the host */
        bool host_goes_down; /* a reboot or a poweroff, which systemd does not delay indefinitely */
};

/* Both are false outside a systemd unit, and if the query fails, which logs a warning the first time. Blocks
 * for at most five seconds. */
struct systemd_jobs systemd_pending_jobs(void);

struct sd_bus;

/* Completes the handshake and limits the next call to the time left until @deadline_us, on the monotonic
 * clock. sd-bus would wait 90 s for the handshake, and during a shutdown the bus socket can outlive its
 * daemon. -errno. */
int systemd_prepare_call(struct sd_bus *bus, int64_t deadline_us);
