/* The background processes of a local cluster.
 *
 * A process runs in its own directory and session, appends its output to NAME.log, and holds a POSIX lock on
 * NAME.pid for as long as it lives. The kernel reports the lock's holder, so a recycled PID, a reboot or a
 * copied directory never makes another process look like the cluster's. Blocks; main thread. */
#pragma once

#include <stdio.h>
#include <sys/types.h>

#include "base/util.h"

struct dev_process {
        char dir[32];     /* relative to the current directory */
        const char *name; /* of its files */
        char label[32];   /* for messages: "broker 2" */
        bool started;     /* by this invocation */
        off_t log_start;  /* size of the log at that start */
};

bool dev_process_is_running(const struct dev_process *p);
/* Returns once @argv, whose first word is an absolute path, is executing. -errno. */
int dev_process_start(struct dev_process *p, const char *const *argv) must_check;
/* Sends SIGTERM, then SIGKILL after a grace period, and waits for the exit. 0 also if it was not running.
 * @hurry adds SIGINT, a second request, on which a broker skips its controlled shutdown but still flushes.
 * -EPERM: it belongs to another user or PID namespace; -ETIMEDOUT: it survived SIGKILL. */
int dev_process_stop(const struct dev_process *p, bool hurry) must_check;
/* Copies the end of what it has logged since dev_process_start(). */
void dev_process_print_log(const struct dev_process *p, FILE *to);
