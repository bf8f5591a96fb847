#include "cli/drain/restart_report.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>

#include "base/clock.h"
#include "io/json_lines.h"

#define SIDECAR_START_MS 5000 /* at boot, systemd starts both units together */
#define RETRY_MS         100

struct attempt {
        struct reason *why;
        int result;
};

/* The sidecar reads a request even if its client has gone, so no response is awaited. */
static int tell_sidecar(const char *socket, int32_t broker)
{
        cleanup_with(closep) int fd = json_connect(socket);
        char line[64];
        int n = snprintf(line, sizeof(line), "{\"op\":\"restarted\",\"broker\":%d}\n", (int)broker);

        if (fd < 0)
                return fd;
        return send(fd, line, (size_t)n, MSG_NOSIGNAL) == n ? 0 : -EIO;
}

static void on_reply(const struct controller_result *reply, void *userdata)
{
        struct attempt *a = userdata;

        a->result = reply->doc ? 0 : -EIO;
        reason_format(a->why, "%s", reply->message);
}

static int tell_cluster(const struct sidecar_config *config, int32_t broker, struct reason *why)
{
        const struct driver_config driver = sidecar_config_driver(config);
        const struct driver_request request = {.op = DRIVER_RESTARTED,
                                               .broker = broker >= 0 ? broker : config->broker_id};
        /* Without an ID, the next endpoint would report the restart of its own broker. */
        const struct query_policy first_only = {.last_start_ms = 1};
        struct attempt a = {.why = why};
        int r;

        reason_format(why, "out of memory");
        r = query_run(&driver, &request, first_only, on_reply, &a);
        return r < 0 ? r : a.result;
}

int restart_report(const struct sidecar_config *config, const char *socket, int32_t broker,
                   struct reason *why)
{
        bool told = tell_sidecar(socket, broker) == 0;
        int r = tell_cluster(config, broker, why);
        int64_t until_ms = clock_mono_ms() + SIDECAR_START_MS;

        while (r < 0 && !told && socket[0] && clock_mono_ms() < until_ms) {
                (void)nanosleep(&(struct timespec){.tv_nsec = RETRY_MS * 1000000L}, NULL);
                told = tell_sidecar(socket, broker) == 0;
        }
        return told ? 0 : r;
}
