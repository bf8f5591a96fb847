/* Reads systemd's job list to distinguish a restart from a stop. Needs the system D-Bus, but no privileges.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* True if systemd is restarting the caller's unit or rebooting the host. False outside a systemd unit, and
 * after logging a warning if the query fails. Blocks for at most five seconds. */
bool systemd_restart_pending(void);

struct sd_bus;

/* Completes the handshake and limits the next call to the time left until @deadline_us, on the monotonic
 * clock. sd-bus would wait 90 s for the handshake, and during a shutdown the bus socket can outlive its
 * daemon. -errno. */
int systemd_prepare_call(struct sd_bus *bus, int64_t deadline_us);
