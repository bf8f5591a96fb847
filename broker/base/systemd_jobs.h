/* Reads systemd's job list to distinguish a restart from a stop. Needs the system D-Bus, but no privileges.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct systemd_jobs {
        bool known;
        bool has_job;        /* the caller's unit */
        bool restarts;       /* the caller's unit, or the host */
        bool host_goes_down; /* a reboot or a poweroff, which systemd does not delay indefinitely */
};

/* All are false outside a systemd unit, and if the query fails, which logs a warning the first time. Blocks
 * for at most five seconds. */
struct systemd_jobs systemd_pending_jobs(void);

/* The start of the caller's unit. */
struct systemd_start {
        bool known;
        bool was_active; /* the start has completed */
        int64_t age_ms;
};

/* Zeroed outside a systemd unit, and if the query fails. Blocks for at most five seconds. */
struct systemd_start systemd_own_start(void);

struct sd_bus;
struct sd_bus_message;

struct systemd_method {
        const char *path, *interface, *name;
        const char *arguments[2]; /* NULL if unused */
};

/* Calls a method of systemd, and hands the response to the caller. The handshake and the call end by
 * @deadline_us, on the monotonic clock. sd-bus would wait 90 s for the handshake, and during a shutdown the
 * bus socket can outlive its daemon. -errno. */
int systemd_call(struct sd_bus *bus, const struct systemd_method *method, int64_t deadline_us,
                 struct sd_bus_message **ret);

/* Closes the connection without flushing it, which could block, and sets *bus to NULL. */
void systemd_closep(struct sd_bus **bus);
