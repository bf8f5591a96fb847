/* process_open() and process_signal(). Linux before 5.3 has no pidfd_open(2), and a system call filter may
 * forbid it. The descriptor is then one end of a socket pair. A thread at the other end polls the process,
 * sends it the signals that are requested, and shuts the socket down when it has exited. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/process.h"
#include "base/thread.h"

#define POLL_MS 20

struct watch {
        pid_t pid;
        int socket;
        int stat_fd; /* keeps referring to this process if its PID is reused; -1 if /proc hides it */
};

static struct watch *watch_free(struct watch *w)
{
        if (!w)
                return NULL;
        closep(&w->socket);
        closep(&w->stat_fd);
        free(w);
        return NULL;
}
DEFINE_FREEP(struct watch, watch_free)

/* Fields 3 and 20 of /proc/PID/stat. The main thread can be a zombie while other threads still run. */
static bool is_zombie(const char *stat)
{
        const char *at = strrchr(stat, ')');

        if (!at || strncmp(at, ") Z", 3) != 0)
                return false;
        for (int field = 2; at && field < 20; field++)
                at = strchr(at + 1, ' ');
        return at && strtol(at, NULL, 10) <= 1;
}

static bool has_exited(const struct watch *w)
{
        siginfo_t child = {0};
        char stat[1024] = "";

        if (w->stat_fd >= 0 && pread(w->stat_fd, stat, sizeof(stat) - 1, 0) < 0 && errno == ESRCH)
                return true;
        if (waitid(P_PID, (id_t)w->pid, &child, WEXITED | WNOHANG | WNOWAIT) == 0)
                return child.si_pid != 0;
        return is_zombie(stat) || (kill(w->pid, 0) < 0 && errno == ESRCH);
}

static void *watch_run(void *userdata)
{
        cleanup_with(watch_freep) struct watch *w = userdata;
        int signo, error;

        while (!has_exited(w)) {
                if (poll(&(struct pollfd){.fd = w->socket, .events = POLLIN}, 1, POLL_MS) <= 0)
                        continue;
                if (recv(w->socket, &signo, sizeof(signo), 0) <= 0 || has_exited(w))
                        break;
                error = kill(w->pid, signo) < 0 ? errno : 0;
                (void)send(w->socket, &error, sizeof(error), MSG_NOSIGNAL); /* the next recv() fails too */
        }
        (void)shutdown(w->socket, SHUT_RDWR); /* a forked child may hold a copy of the descriptor */
        return NULL;
}

static int watch_start(pid_t pid)
{
        cleanup_with(closep) int fd = -1;
        struct watch *w;
        char path[32];
        int pair[2], r;

        if (pid <= 0)
                return -EINVAL;
        if (kill(pid, 0) < 0 && errno == ESRCH)
                return -ESRCH;
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
                return -errno;
        fd = pair[0];
        w = malloc(sizeof(*w));
        if (!w) {
                closep(&pair[1]);
                return -ENOMEM;
        }
        (void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
        *w = (struct watch){.pid = pid, .socket = pair[1], .stat_fd = open(path, O_RDONLY | O_CLOEXEC)};
        r = thread_detached(watch_run, w);
        if (r < 0)
                watch_free(w);
        return r < 0 ? r : TAKE_FD(fd);
}

int process_open(pid_t pid)
{
        /* A filter may kill the caller instead of returning an error, as @system-service does before systemd
         * 244, and nothing reveals what it allows. */
        bool is_filtered = prctl(PR_GET_SECCOMP) > 0;
        int fd = is_filtered ? -1 : (int)syscall(SYS_pidfd_open, pid, 0);

        if (fd >= 0 || (!is_filtered && errno == ESRCH))
                return fd;
        fd = watch_start(pid);
        if (fd < 0)
                errno = -fd;
        return MAX(fd, -1);
}

int process_signal(int fd, int signo)
{
        int error = ESRCH;

        if (send(fd, &signo, sizeof(signo), MSG_NOSIGNAL) >= 0)
                (void)TEMP_FAILURE_RETRY(recv(fd, &error, sizeof(error), 0)); /* no response: it has exited */
        else if (errno == ENOTSOCK)
                return (int)syscall(SYS_pidfd_send_signal, fd, signo, NULL, 0);
        errno = error;
        return error == 0 ? 0 : -1;
}
