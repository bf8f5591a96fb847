#include "base/process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>

int process_open(pid_t pid)
{
        return (int)syscall(SYS_pidfd_open, pid, 0);
}

int process_signal(int pidfd, int signo)
{
        return (int)syscall(SYS_pidfd_send_signal, pidfd, signo, NULL, 0);
}

static int spawn(const struct process_command *c, int output_fd, pid_t *ret)
{
        posix_spawn_file_actions_t files;
        posix_spawnattr_t attributes;
        sigset_t none;
        int r;

        /* The caller blocks the signals that it handles, but Ctrl-C must end the program. */
        (void)sigemptyset(&none);
        (void)posix_spawnattr_init(&attributes);
        (void)posix_spawnattr_setsigmask(&attributes, &none);
        (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
        (void)posix_spawn_file_actions_init(&files);
        r = posix_spawn_file_actions_adddup2(&files, output_fd, STDOUT_FILENO);
        if (r == 0 && !c->interactive)
                r = posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
        if (r == 0)
                r = posix_spawnp(ret, c->argv[0], &files, &attributes, (char *const *)c->argv,
                                 c->envp ? (char *const *)c->envp : environ);
        (void)posix_spawn_file_actions_destroy(&files);
        (void)posix_spawnattr_destroy(&attributes);
        return -r;
}

static int await_exit(pid_t pid, int timeout_ms)
{
        cleanup_with(closep) int pidfd = process_open(pid);
        struct pollfd exited = {.fd = pidfd, .events = POLLIN};
        bool late = pidfd >= 0 && TEMP_FAILURE_RETRY(poll(&exited, 1, timeout_ms)) == 0;
        int status = 0;

        if (late)
                (void)kill(pid, SIGKILL);
        (void)TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)); /* without a status, the output decides */
        if (late)
                return -ETIMEDOUT;
        return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int process_run(const struct process_command *c, struct buf *out)
{
        cleanup_with(closep) int output_fd = memfd_create("output", MFD_CLOEXEC);
        pid_t pid = 0;
        ssize_t len;
        int r = output_fd < 0 ? -errno : buf_reserve(out, c->output_max_bytes);

        if (r == 0)
                r = spawn(c, output_fd, &pid);
        if (r < 0)
                return r;
        r = await_exit(pid, c->timeout_ms);
        len = pread(output_fd, out->data + out->len, c->output_max_bytes, 0);
        out->len += len > 0 ? (size_t)len : 0;
        return r;
}
