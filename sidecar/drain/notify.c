#include "drain/notify.h"

#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-daemon.h>

#include "base/util.h"

#define BARRIER_MS 1000

/* Results are ignored throughout: without systemd there is nobody to tell, and nothing depends on it. */

void notify_ready(const char *status)
{
        (void)sd_notifyf(0, "READY=1\nSTATUS=%s", status);
}

void notify_status(const char *status)
{
        (void)sd_notifyf(0, "STATUS=%s", status);
}

void notify_extend(void)
{
        (void)sd_notifyf(0, "EXTEND_TIMEOUT_USEC=%" PRId64, (int64_t)NOTIFY_EXTEND_MS * 1000);
}

void notify_drain(const struct drain_status *s)
{
        char line[DRAIN_LINE_SIZE] = NOTIFY_UNPROTECTED;
        size_t prefix = drain_status_unprotected(s) ? strlen(line) : 0;

        drain_status_line(s, line + prefix, sizeof(line) - prefix);
        notify_status(line);
        if (s->may_extend)
                notify_extend();
}

/* sd_notify_barrier() needs systemd 246. Older versions also close a descriptor that they do not store. */
void notify_barrier(void)
{
        int ends[2], sent;

        if (pipe2(ends, O_CLOEXEC) < 0)
                return;
        sent = sd_pid_notify_with_fds(0, 0, "BARRIER=1", &ends[1], 1);
        closep(&ends[1]);
        if (sent > 0)
                (void)poll(&(struct pollfd){.fd = ends[0]}, 1, BARRIER_MS);
        closep(&ends[0]);
}
