/* systemctl is asked, not D-Bus: the same three lines an operator would look at. It gets two seconds. */
#include "platform.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "base/buf.h"
#include "base/clock.h"
#include "host/unit_core.h"

#define ASK_MS       2000
#define ANSWER_BYTES 4096

static int read_answer(int fd, struct buf *out)
{
        int64_t end_ms = clock_mono_ms() + ASK_MS;

        for (;;) {
                struct pollfd p = {.fd = fd, .events = POLLIN};
                char chunk[512];
                ssize_t n;

                if (poll(&p, 1, (int)MAX(end_ms - clock_mono_ms(), INT64_C(0))) != 1)
                        return -ETIMEDOUT;
                n = read(fd, chunk, sizeof(chunk));
                if (n == 0)
                        return 0;
                if (n < 0 || buf_append(out, chunk, (size_t)n) < 0)
                        return -EIO;
        }
}

/* Its output; -errno when it cannot be run, fails, or takes too long. */
static int systemctl_show(const char *unit, struct buf *out)
{
        const char *const argv[] = {"systemctl", "show", "--property=LoadState,TimeoutStopUSec,NotifyAccess",
                                    "--",        unit,   NULL};
        posix_spawn_file_actions_t actions;
        int fds[2], status = -1, r;
        pid_t pid;

        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;
        (void)posix_spawn_file_actions_init(&actions);
        (void)posix_spawn_file_actions_adddup2(&actions, fds[1], STDOUT_FILENO);
        (void)posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
        r = -posix_spawnp(&pid, argv[0], &actions, NULL, (char *const *)(uintptr_t)argv, environ);
        (void)posix_spawn_file_actions_destroy(&actions);
        (void)close(fds[1]);
        if (r == 0) {
                r = read_answer(fds[0], out);
                if (r < 0)
                        (void)kill(pid, SIGKILL);
                if (waitpid(pid, &status, 0) != pid || status != 0)
                        r = r < 0 ? r : -EIO;
        }
        (void)close(fds[0]);
        return r;
}

/* The value of "@key=" on a line of its own, cut out of @text; "" without one. */
static void value_of(const char *text, const char *key, char out[64])
{
        size_t len = strlen(key);

        out[0] = '\0';
        for (const char *line = text; line; line = strchr(line, '\n')) {
                line += *line == '\n';
                if (strncmp(line, key, len) == 0 && line[len] == '=') {
                        (void)snprintf(out, 64, "%.*s", (int)strcspn(line + len + 1, "\n"), line + len + 1);
                        return;
                }
        }
}

int platform_check(const struct sidecar_config *c, char **ret_error)
{
        cleanup_with(buf_donep) struct buf answer = {0};
        char load[64], limit[64], access[64];
        struct drain_params params;
        const char *text;
        int64_t limit_ms;

        *ret_error = NULL;
        buf_init(&answer, ANSWER_BYTES);
        if (c->broker_unit[0] == '\0' || systemctl_show(c->broker_unit, &answer) < 0)
                return 0; /* no systemd here, or none that tells */
        text = buf_cstr(&answer);
        if (!text)
                return -ENOMEM;
        value_of(text, "LoadState", load);
        value_of(text, "TimeoutStopUSec", limit);
        value_of(text, "NotifyAccess", access);
        sidecar_config_params(c, 0, &params); /* 0 stands for all that stop.timeout leaves */
        /* Where ExecStop= may speak to systemd it extends the limit itself (L6), up to stop.timeout. */
        if (strcmp(load, "loaded") != 0 || strcmp(access, "exec") == 0 || strcmp(access, "all") == 0 ||
            unit_parse_span(limit, &limit_ms) < 0 || params.deadline_ms <= limit_ms)
                return 0;
        if (asprintf(ret_error,
                     "drain.deadline (%" PRId64 " s) is longer than TimeoutStopSec= of %s (%" PRId64
                     " s): systemd would kill the drain first; set NotifyAccess=exec in the unit, which lets "
                     "the drain extend the timeout, or shorten the deadline",
                     params.deadline_ms / 1000, c->broker_unit, limit_ms / 1000) < 0)
                *ret_error = NULL;
        return -EINVAL;
}
