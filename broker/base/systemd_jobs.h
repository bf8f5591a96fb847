/* Reads systemd's job list to distinguish a restart from a stop. Needs the system D-Bus, but no privileges.
 */
#pragma once

#include <stdbool.h>

/* True if systemd is restarting the caller's unit or rebooting the host. False outside a systemd unit, and
 * after logging a warning if the query fails. Blocks for at most five seconds. */
bool systemd_restart_pending(void);
