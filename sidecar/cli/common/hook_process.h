/* Prepares a hook that systemd has started as root for a change of user within its process. systemd accepts
 * notifications from that process only, and without them it would end a wait at the unit's timeout. Main
 * thread, while it is the only one. */
#pragma once

#include "base/util.h"

/* Whether systemd has started this process beside or after a unit's main process. */
bool hook_process_is_systemds(void);
/* Unless the unit runs as @uid, whose processes then have the same, gives up the terminal and the inherited
 * descriptors, and erases the environment except for a few harmless variables. -errno. */
int hook_process_prepare(uid_t uid) must_check;
