#include "cli/protect/unprivileged.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/fs.h"

#define TIMEOUT_MS 120000 /* the user can name a pipe, or stop the child */

static int receive(int fd, char *result, size_t size)
{
        int64_t until_ms = clock_mono_ms() + TIMEOUT_MS;

        for (size_t at = 0; at < size;) {
                struct pollfd readable = {.fd = fd, .events = POLLIN};
                ssize_t n;

                if (poll(&readable, 1, (int)MAX(until_ms - clock_mono_ms(), INT64_C(0))) <= 0)
                        return -ETIMEDOUT;
                n = read(fd, result + at, size - at);
                if (n <= 0)
                        return -EPIPE;
                at += (size_t)n;
        }
        return 0;
}

int unprivileged_call(const struct account *user, void (*fn)(void *result, const void *userdata),
                      const void *userdata, void *result, size_t size, struct reason *why)
{
        int ends[2] = {-1, -1};
        pid_t pid = pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
        int r = pid < 0 ? -errno : 0;

        if (pid == 0) {
                if (privilege_drop_in_child(user, ends[1]) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
                        _exit(1);
                fn(result, userdata);
                _exit(fs_write_full(ends[1], result, size) < 0);
        }
        closep(&ends[1]);
        if (pid > 0) {
                r = receive(ends[0], result, size);
                (void)kill(pid, SIGKILL);
                (void)waitpid(pid, NULL, 0);
        }
        closep(&ends[0]);
        if (r < 0)
                return reason_set(why,
                                  "the process that reads Kafka's settings as user %u gave no result: %s",
                                  (unsigned)user->uid, strerrordesc_np(-r));
        return 0;
}
