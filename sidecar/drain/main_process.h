/* Whose process is it that a broker's admin listener names? With a sidecar.yaml that was copied from another
 * host, that host's broker would be drained while this one stops. Any thread. */
#pragma once

#include <stdint.h>

#include "stop/machine_core.h"
#include "host/activity.h"

enum main_process {
        MAIN_PROCESS_UNKNOWN, /* not told, or the signs disagree */
        MAIN_PROCESS_OWN,
        MAIN_PROCESS_OTHER, /* of another host */
};

/* @main_pid: of the service that is being stopped; 0: none is. @pid and @started_real_ms: as the listener
 * tells them, 0: it does not. Two signs have to agree: process ids are alike on hosts that are alike, and
 * others in a container; and clocks are set. What the main process started is its own. */
enum main_process main_process_is(int64_t main_pid, int64_t pid, int64_t started_real_ms);
/* When the process started, in clock ticks since boot; 0: there is none. */
int64_t process_start_ticks(int64_t pid);
/* What this host says of the process after a request to its broker has ended with @contact. */
struct node_probe main_process_probe(int64_t main_pid, enum contact contact, struct activity *last);
