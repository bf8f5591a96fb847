#include "base/systemd_jobs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-bus.h>

#include "base/clock.h"
#include "base/slog.h"
#include "base/util.h"

#define TIMEOUT_US   5000000
#define SYSTEMD      "org.freedesktop.systemd1"
#define SYSTEMD_PATH "/org/freedesktop/systemd1"

static int await_handshake(sd_bus *bus, int64_t deadline_us)
{
        for (;;) {
                int64_t left_us = deadline_us - clock_mono_us();
                int r;

                if (left_us <= 0)
                        return -ETIMEDOUT;
                if (sd_bus_is_ready(bus) > 0)
                        return 0;
                r = sd_bus_process(bus, NULL);
                if (r == 0)
                        r = sd_bus_wait(bus, (uint64_t)left_us);
                if (r < 0 && r != -EINTR)
                        return r;
        }
}

int systemd_call(sd_bus *bus, const struct systemd_method *method, int64_t deadline_us, sd_bus_message **ret)
{
        cleanup_with(sd_bus_message_unrefp) sd_bus_message *m = NULL;
        int r = await_handshake(bus, deadline_us);

        if (r >= 0)
                r = sd_bus_message_new_method_call(bus, &m, SYSTEMD, method->path, method->interface,
                                                   method->name);
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(method->arguments) && method->arguments[i]; i++)
                r = sd_bus_message_append(m, "s", method->arguments[i]);
        if (r < 0)
                return r;
        /* A timeout of 0 would mean the default. */
        return sd_bus_call(bus, m, (uint64_t)MAX(deadline_us - clock_mono_us(), 1), NULL, ret);
}

void systemd_closep(sd_bus **bus)
{
        sd_bus_close(*bus);
        *bus = sd_bus_unref(*bus);
}

static bool job_restarts(const char *unit, const char *type, const char *own_unit)
{
        static const char *const reboots[] = {"reboot.target", "kexec.target", "soft-reboot.target"};
        bool starts = strcmp(type, "start") == 0;

        for (size_t i = 0; i < ARRAY_SIZE(reboots); i++)
                if (strcmp(unit, reboots[i]) == 0)
                        return starts;
        /* `systemctl start` during a stop replaces the stop job. */
        return strcmp(unit, own_unit) == 0 && (starts || strcmp(type, "restart") == 0);
}

static int read_jobs(struct systemd_jobs *ret)
{
        /* Not sd_pid_get_unit(): it reads /proc/1, which ProtectProc= hides. */
        static const struct systemd_method get_id = {
                SYSTEMD_PATH "/unit/self", "org.freedesktop.DBus.Properties", "Get", {SYSTEMD ".Unit", "Id"}};
        static const struct systemd_method list_jobs = {SYSTEMD_PATH, SYSTEMD ".Manager", "ListJobs", {NULL}};
        cleanup_with(systemd_closep) sd_bus *bus = NULL;
        cleanup_with(sd_bus_message_unrefp) sd_bus_message *id = NULL, *jobs = NULL;
        int64_t deadline_us = clock_mono_us() + TIMEOUT_US;
        const char *own_unit = "", *unit, *type;
        int r = sd_bus_open_system(&bus);

        if (r >= 0)
                r = systemd_call(bus, &get_id, deadline_us, &id);
        if (r >= 0)
                r = sd_bus_message_read(id, "v", "s", &own_unit);
        if (r >= 0)
                r = systemd_call(bus, &list_jobs, deadline_us, &jobs);
        if (r >= 0)
                r = sd_bus_message_enter_container(jobs, 'a', "(usssoo)");
        if (r < 0)
                return r;
        while ((r = sd_bus_message_read(jobs, "(usssoo)", NULL, &unit, &type, NULL, NULL, NULL)) > 0) {
                ret->has_job |= strcmp(unit, own_unit) == 0;
                ret->restarts |= job_restarts(unit, type, own_unit);
                ret->host_goes_down |= strcmp(unit, "shutdown.target") == 0 && strcmp(type, "start") == 0;
        }
        return r;
}

struct systemd_jobs systemd_pending_jobs(void)
{
        static bool warned;
        struct systemd_jobs jobs = {0};
        const char *invocation = getenv("INVOCATION_ID");
        sd_id128_t id;
        int r;

        if (!invocation || sd_id128_from_string(invocation, &id) < 0)
                return jobs;
        r = read_jobs(&jobs);
        jobs.known = r >= 0;
        if (r < 0 && !warned)
                slog_warning("stop-intent-unknown",
                             "cannot read systemd's job list, so a restart counts as a stop; check that "
                             "D-Bus is running",
                             SL_ERR(r));
        warned |= r < 0;
        return jobs;
}

static int read_own_time(sd_bus *bus, const char *property, int64_t deadline_us, uint64_t *ret_us)
{
        const struct systemd_method get = {SYSTEMD_PATH "/unit/self",
                                           "org.freedesktop.DBus.Properties",
                                           "Get",
                                           {SYSTEMD ".Unit", property}};
        cleanup_with(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        int r = systemd_call(bus, &get, deadline_us, &reply);

        return r < 0 ? r : sd_bus_message_read(reply, "v", "t", ret_us);
}

struct systemd_start systemd_own_start(void)
{
        cleanup_with(systemd_closep) sd_bus *bus = NULL;
        int64_t deadline_us = clock_mono_us() + TIMEOUT_US;
        uint64_t began_us = 0, active_us = 0;
        sd_id128_t id;

        if (sd_id128_from_string(getenv("INVOCATION_ID") ?: "", &id) < 0 || sd_bus_open_system(&bus) < 0)
                return (struct systemd_start){0};
        if (read_own_time(bus, "InactiveExitTimestampMonotonic", deadline_us, &began_us) < 0 ||
            read_own_time(bus, "ActiveEnterTimestampMonotonic", deadline_us, &active_us) < 0)
                return (struct systemd_start){0};
        return (struct systemd_start){.known = true,
                                      .was_active = active_us >= began_us,
                                      .age_ms = (clock_mono_us() - (int64_t)began_us) / 1000};
}
