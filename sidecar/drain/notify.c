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

static void notify_drain_after(const char *note, const struct stop_status *s)
{
        char line[DRAIN_LINE_SIZE];

        drain_status_line(s, line, sizeof(line));
        (void)sd_notifyf(0, "STATUS=%s%s%s", drain_status_unprotected(s) ? NOTIFY_UNPROTECTED : "", note,
                         line);
        if (s->may_extend)
                notify_extend();
}

void notify_drain(const struct stop_status *s)
{
        notify_drain_after("", s);
}

void notify_cancelled_stop(const struct stop_status *s, const char *unit)
{
        char note[512];

        (void)snprintf(note, sizeof(note),
                       NOTIFY_CANCELLED "; to start it: systemctl start %.256s" NOTIFY_NOTE_END,
                       unit[0] ? unit : "UNIT");
        notify_drain_after(note, s);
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
