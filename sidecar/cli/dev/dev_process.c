#include "cli/dev/dev_process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>

#include "base/process.h"

#define GRACE_MS       30000
#define LOG_TAIL_BYTES 2000

static int open_file(const struct dev_process *p, const char *suffix, int flags)
{
        char path[64];
        int fd;

        (void)snprintf(path, sizeof(path), "%s/%s.%s", p->dir, p->name, suffix);
        fd = open(path, flags | O_CLOEXEC, 0600);
        return fd < 0 ? -errno : fd;
}

/* The PID, 0 if no process holds the lock, or -errno. */
static pid_t find_holder(const struct dev_process *p)
{
        cleanup_with(closep) int fd = open_file(p, "pid", O_RDONLY);
        struct flock lock = {.l_type = F_WRLCK};

        if (fd < 0)
                return fd == -ENOENT ? 0 : fd;
        if (fcntl(fd, F_GETLK, &lock) < 0)
                return -errno;
        if (lock.l_type == F_UNLCK)
                return 0;
        return lock.l_pid > 0 ? lock.l_pid : -EPERM;
}

bool dev_process_is_running(const struct dev_process *p)
{
        return find_holder(p) != 0;
}

/* Runs in the child. Returns only on failure, with errno set. */
static void execute(const struct dev_process *p, const char *const *argv, int pid_fd, int log_fd)
{
        static const char *const service_variables[] = {"NOTIFY_SOCKET", "WATCHDOG_USEC", "JOURNAL_STREAM"};
        struct flock lock = {.l_type = F_WRLCK};
        int null_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
        sigset_t none;

        /* An inherited pipe would keep the caller's reader waiting until the cluster stops. */
        (void)close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
        for (size_t i = 0; i < ARRAY_SIZE(service_variables); i++)
                (void)unsetenv(service_variables[i]);
        (void)sigemptyset(&none);
        if (setsid() < 0 || chdir(p->dir) < 0 || fcntl(pid_fd, F_SETLK, &lock) < 0 ||
            fcntl(pid_fd, F_SETFD, 0) < 0 || ftruncate(pid_fd, 0) < 0 ||
            dprintf(pid_fd, "%d\n", getpid()) < 0 || null_fd < 0 || dup2(null_fd, STDIN_FILENO) < 0 ||
            dup2(log_fd, STDOUT_FILENO) < 0 || dup2(log_fd, STDERR_FILENO) < 0 ||
            sigprocmask(SIG_SETMASK, &none, NULL) < 0)
                return;
        (void)execv(argv[0], (char *const *)argv);
}

int dev_process_start(struct dev_process *p, const char *const *argv)
{
        cleanup_with(closep) int pid_fd = open_file(p, "pid", O_WRONLY | O_CREAT);
        cleanup_with(closep) int log_fd = open_file(p, "log", O_WRONLY | O_CREAT | O_APPEND);
        int report[2], error = 0;
        pid_t pid;

        if (pid_fd < 0 || log_fd < 0)
                return MIN(pid_fd, log_fd);
        if (pipe2(report, O_CLOEXEC) < 0)
                return -errno;
        p->log_start = lseek(log_fd, 0, SEEK_END);
        pid = fork();
        if (pid == 0) {
                execute(p, argv, pid_fd, log_fd);
                error = errno;
                _exit(write(report[1], &error, sizeof(error)) < 0 ? 126 : 127);
        }
        if (pid < 0)
                error = errno;
        (void)close(report[1]);
        if (pid > 0 && read(report[0], &error, sizeof(error)) < 0)
                error = errno;
        (void)close(report[0]);
        p->started = pid > 0;
        return -error;
}

static int signal_and_wait(int pidfd, int signo)
{
        struct pollfd exited = {.fd = pidfd, .events = POLLIN};

        if (process_signal(pidfd, signo) < 0)
                return errno == ESRCH ? 0 : -errno;
        (void)process_signal(pidfd, SIGCONT); /* in case it was paused */
        return TEMP_FAILURE_RETRY(poll(&exited, 1, GRACE_MS)) > 0 ? 0 : -ETIMEDOUT;
}

int dev_process_stop(const struct dev_process *p, bool hurry)
{
        cleanup_with(closep) int pidfd = -1;
        pid_t pid = find_holder(p);
        int r;

        if (pid <= 0)
                return pid;
        pidfd = process_open(pid);
        if (pidfd < 0)
                return errno == ESRCH ? 0 : -errno;
        /* The PID may have been recycled before pidfd_open() pinned it. */
        if (find_holder(p) != pid)
                return 0;
        if (hurry)
                (void)process_signal(pidfd, SIGINT); /* SIGTERM would fail likewise */
        r = signal_and_wait(pidfd, SIGTERM);
        return r == -ETIMEDOUT ? signal_and_wait(pidfd, SIGKILL) : r;
}

void dev_process_print_log(const struct dev_process *p, FILE *to)
{
        cleanup_with(closep) int fd = open_file(p, "log", O_RDONLY);
        char text[LOG_TAIL_BYTES + 1] = "";
        const char *newline;
        off_t from;

        if (fd < 0)
                return;
        from = MAX(p->log_start, lseek(fd, 0, SEEK_END) - LOG_TAIL_BYTES);
        if (pread(fd, text, LOG_TAIL_BYTES, from) <= 0)
                return;
        newline = from > p->log_start ? strchr(text, '\n') : NULL;
        (void)fputs(newline ? newline + 1 : text, to);
}
