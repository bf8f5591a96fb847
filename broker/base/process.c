#include "base/process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

#include "base/clock.h"

/* The program's standard output or standard error. */
struct capture {
        int pipe[2];
        struct buf *to;
        size_t left_bytes;
        bool overflowed;
};

struct child {
        pid_t pid;
        struct capture output, errors;
        int lifeline[2]; /* see tie_group() */
};

static void child_done(struct child *p)
{
        for (int i = 0; i < 2; i++) {
                closep(&p->output.pipe[i]);
                closep(&p->errors.pipe[i]);
                closep(&p->lifeline[i]);
        }
}

static int capture_open(struct capture *c, struct buf *to, size_t max_bytes)
{
        c->to = to;
        c->left_bytes = max_bytes;
        if (pipe2(c->pipe, O_CLOEXEC) < 0 || fcntl(c->pipe[0], F_SETFL, O_NONBLOCK) < 0)
                return -errno;
        return buf_reserve(to, max_bytes);
}

/* Keeps what fits, and drops at most one further block, so that an endless writer cannot hold the caller. */
static void capture_read(struct capture *c)
{
        char dropped[16384];

        if (!c->to)
                return;
        while (c->left_bytes > 0) {
                ssize_t n = read(c->pipe[0], c->to->data + c->to->len, c->left_bytes);

                if (n <= 0)
                        return;
                c->to->len += (size_t)n;
                c->left_bytes -= (size_t)n;
        }
        c->overflowed |= read(c->pipe[0], dropped, sizeof(dropped)) > 0;
}

static int spawn(const struct process_command *c, struct child *p)
{
        posix_spawn_file_actions_t files;
        posix_spawnattr_t attributes;
        sigset_t signals;
        int r;

        /* The caller blocks the signals that it handles and ignores SIGPIPE, but the program must not. */
        (void)posix_spawnattr_init(&attributes);
        (void)sigemptyset(&signals);
        (void)posix_spawnattr_setsigmask(&attributes, &signals);
        (void)sigaddset(&signals, SIGPIPE);
        (void)posix_spawnattr_setsigdefault(&attributes, &signals);
        (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                                            (c->interactive ? 0 : POSIX_SPAWN_SETSID));
        (void)posix_spawn_file_actions_init(&files);
        r = posix_spawn_file_actions_adddup2(&files, p->output.pipe[1], STDOUT_FILENO);
        if (r == 0 && c->errors)
                r = posix_spawn_file_actions_adddup2(&files, p->errors.pipe[1], STDERR_FILENO);
        if (r == 0 && !c->interactive)
                r = posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
        if (r == 0 && !c->interactive)
                r = posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
        if (r == 0)
                r = posix_spawnp(&p->pid, c->argv[0], &files, &attributes, (char *const *)c->argv,
                                 c->envp ? (char *const *)c->envp : environ);
        (void)posix_spawn_file_actions_destroy(&files);
        (void)posix_spawnattr_destroy(&attributes);
        return -r;
}

/* Ctrl-C does not reach another session, and no timeout applies once this process has exited. The kernel
 * signals the owner of one end of a pipe when the other end closes, so a pipe that only this process holds
 * kills the group however this process ends. A failure loses only that precaution. */
static void tie_group(const struct child *p, bool tied)
{
        for (int i = 0; i < 2; i++) {
                (void)fcntl(p->lifeline[i], F_SETOWN, -p->pid);
                (void)fcntl(p->lifeline[i], F_SETSIG, SIGKILL);
                (void)fcntl(p->lifeline[i], F_SETFL, tied ? O_ASYNC : 0);
        }
}

/* It waits for the exit and not for the end of the output, which an agent that the program started may hold
 * open. */
static int await_exit(const struct process_command *c, struct child *p)
{
        const int64_t deadline_ms = clock_mono_ms() + c->timeout_ms;
        cleanup_with(closep) int exit_fd = process_open(p->pid);

        if (exit_fd < 0 && errno != ESRCH)
                return -errno;
        /* If SIGCHLD is ignored, the kernel may have reaped the program already. */
        for (bool exited = exit_fd < 0, late = false;;) {
                struct pollfd fds[] = {{.fd = exit_fd, .events = POLLIN},
                                       {.fd = p->output.pipe[0], .events = POLLIN},
                                       {.fd = p->errors.pipe[0], .events = POLLIN}};
                int left_ms = c->timeout_ms < 0 ? -1 : (int)MAX(deadline_ms - clock_mono_ms(), (int64_t)0);

                capture_read(&p->output);
                capture_read(&p->errors);
                if (p->output.overflowed && c->output_max_bytes > 0)
                        return -EMSGSIZE;
                if (exited || late)
                        return exited ? 0 : -ETIMEDOUT;
                if (poll(fds, ARRAY_SIZE(fds), left_ms) < 0 && errno != EINTR)
                        return -errno;
                exited = fds[0].revents != 0;
                late = left_ms == 0;
        }
}

int process_run(const struct process_command *c, struct buf *out)
{
        cleanup_with(child_done) struct child p = {
                .output.pipe = {-1, -1}, .errors.pipe = {-1, -1}, .lifeline = {-1, -1}};
        int status = 0, r = capture_open(&p.output, out, c->output_max_bytes);

        if (r == 0 && c->errors)
                r = capture_open(&p.errors, c->errors, PROCESS_ERRORS_MAX_BYTES);
        if (r == 0)
                r = pipe2(p.lifeline, O_CLOEXEC) < 0 ? -errno : spawn(c, &p);
        if (r < 0)
                return r;
        tie_group(&p, !c->interactive);
        r = await_exit(c, &p);
        if (r < 0)
                (void)kill(c->interactive ? p.pid : -p.pid, SIGKILL);
        tie_group(&p, false);
        (void)TEMP_FAILURE_RETRY(waitpid(p.pid, &status, 0)); /* without a status, the output decides */
        if (r < 0)
                return r;
        return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
