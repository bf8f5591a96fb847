/* Tells logged-in operators why a stop waits. systemctl itself prints nothing while its job runs. */
#pragma once

#include "drain/drain_status.h"

/* Logs the event `stop-waits`. If a user is logged in, it has the priority that journald forwards to all
 * terminals. Does nothing without journald. Main thread. */
void terminals_announce_wait(const struct stop_status *s);
