#include "cli/drain/restart_report.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>

#include "base/clock.h"
#include "drain/drain_run.h"
#include "io/json_lines.h"

#define SIDECAR_START_MS 5000 /* at boot, systemd starts both units together */
#define RETRY_MS         100

struct attempt {
        struct loop *loop;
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

static void on_reply(const struct http_reply *reply, void *userdata)
{
        struct attempt *a = userdata;

        a->result = reply->error == 0 && reply->status == DRIVER_OK ? 0 : -EIO;
        driver_explain(reply, a->why->text, sizeof(a->why->text));
        loop_stop(a->loop);
}

static int tell_cluster(const struct sidecar_config *config, int32_t broker, struct reason *why)
{
        cleanup_with(loop_freep) struct loop *loop = NULL;
        cleanup_with(drain_run_freep) struct drain_run *run = NULL;
        struct attempt a = {.why = why};
        struct driver_call *call;
        int r = loop_new("restart", &loop);

        reason_format(why, "out of memory");
        a.loop = loop;
        if (r == 0)
                r = drain_run_new(loop, config, NULL, NULL, &run);
        if (r == 0 && broker >= 0)
                drain_run_set_broker(run, broker);
        if (r == 0)
                r = drain_run_send(run, DRIVER_RESTARTED, on_reply, &a, &call);
        if (r == 0)
                r = loop_run(loop);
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
