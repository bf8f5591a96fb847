#include "host/detach.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/fs.h"
#include "base/process.h"
#include "base/thread.h"

#define BLOCK_BYTES (1 << 20) /* a whole pipe, also with 64 KiB pages */

/* One pipe per standard stream, indexed by its descriptor. */
struct relay {
        int pipes[3][2];
        unsigned char previous[3]; /* the last byte that was copied */
        bool lost_output;
};

static volatile sig_atomic_t child;

/* In the child: where the relay copies each standard stream to. */
static struct {
        bool is_terminal;
        struct winsize size;
} relayed[3];

/* What the program has opened itself is closed on exec, and what it has inherited is not. */
static int close_descriptors(int kept_fd, bool only_inherited)
{
        cleanup_with(globfree) glob_t open_fds = {0};

        if (glob("/proc/self/fd/*", GLOB_NOSORT, NULL, &open_fds) != 0)
                return -EIO;
        for (size_t i = 0; i < open_fds.gl_pathc; i++) {
                int fd = (int)strtol(basename(open_fds.gl_pathv[i]), NULL, 10);

                if (fd != kept_fd && (!only_inherited || (fd > STDERR_FILENO && fcntl(fd, F_GETFD) == 0)))
                        (void)close(fd);
        }
        return 0;
}

int detach_silently(int kept_fd)
{
        if (setsid() < 0 || chdir("/") < 0 || close_descriptors(kept_fd, false) < 0)
                return -EIO;
        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
                if (open("/dev/null", O_RDWR) < 0)
                        return -errno;
        return 0;
}

/* --- the process that stays behind --- */

static void pass_on(int signo)
{
        (void)kill(child, signo);
}

static void *copy_input(void *userdata)
{
        int *to = userdata;
        char block[4096];
        ssize_t n;

        while ((n = read(STDIN_FILENO, block, sizeof(block))) > 0)
                if (fs_write_full(*to, block, (size_t)n) < 0)
                        break;
        closep(to);
        return NULL;
}

/* The length of the sequence at @text if it is one that the live displays use, or else 0. They only move the
 * cursor or erase. */
static size_t measure_redraw(const unsigned char *text, size_t len)
{
        static const char *const sequences[] = {"\r\033[K", "\033[H", "\033[J"};

        for (size_t i = 0; i < ARRAY_SIZE(sequences); i++)
                if (len >= strlen(sequences[i]) && memcmp(text, sequences[i], strlen(sequences[i])) == 0)
                        return strlen(sequences[i]);
        return 0;
}

/* An escape sequence can make a terminal type a response into root's shell. U+0080 to U+009F start such
 * sequences too, and become U+00BF. */
static void replace_controls(unsigned char *text, size_t len, unsigned char *previous)
{
        for (size_t i = 0; i < len; *previous = text[i++]) {
                size_t redraw = text[i] < ' ' ? measure_redraw(text + i, len - i) : 0;

                if (redraw > 0)
                        i += redraw - 1;
                else if (text[i] < ' ' && text[i] != '\n' && text[i] != '\t')
                        text[i] = '?';
                else if (*previous == 0xc2 && text[i] >= 0x80 && text[i] <= 0x9f)
                        text[i] = 0xbf;
        }
}

static void copy_output(struct relay *r, int fd)
{
        static unsigned char block[BLOCK_BYTES];
        ssize_t n = r->pipes[fd][0] < 0 ? 0 : read(r->pipes[fd][0], block, sizeof(block));
        int error = 0;

        if (n > 0 && isatty(fd))
                replace_controls(block, (size_t)n, &r->previous[fd]);
        if (n > 0)
                error = fs_write_full(fd, block, (size_t)n);
        r->lost_output |= fd == STDOUT_FILENO && error < 0 && error != -EPIPE;
        if (n == 0 || error < 0)
                closep(&r->pipes[fd][0]); /* the child's next write fails too */
}

static _Noreturn void exit_as_child(const struct relay *r)
{
        int status;

        if (TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) < 0)
                _exit(1);
        if (WIFSIGNALED(status)) {
                (void)signal(WTERMSIG(status), SIG_DFL);
                (void)raise(WTERMSIG(status));
                _exit(128 + WTERMSIG(status));
        }
        if (r->lost_output)
                (void)dprintf(STDERR_FILENO, "stepdown: cannot write to standard output\n");
        _exit(WEXITSTATUS(status) ?: r->lost_output);
}

static _Noreturn void run_relay(struct relay *r, bool with_input)
{
        static const int signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
        int exit_fd = process_open(child);
        sigset_t none;

        for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
                (void)signal(signals[i], pass_on);
        (void)signal(SIGPIPE, SIG_IGN);
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        if (exit_fd < 0 || (with_input && thread_detached(copy_input, &r->pipes[STDIN_FILENO][1]) < 0)) {
                (void)dprintf(STDERR_FILENO, "stepdown: cannot watch the unprivileged process\n");
                _exit(1);
        }
        if (!with_input)
                closep(&r->pipes[STDIN_FILENO][1]);
        /* Not until the pipes close: a program that the child has started may hold them open. */
        for (bool exited = false; !exited;) {
                struct pollfd fds[] = {{.fd = exit_fd, .events = POLLIN},
                                       {.fd = r->pipes[STDOUT_FILENO][0], .events = POLLIN},
                                       {.fd = r->pipes[STDERR_FILENO][0], .events = POLLIN}};

                exited = poll(fds, ARRAY_SIZE(fds), -1) > 0 && fds[0].revents;
                copy_output(r, STDOUT_FILENO);
                copy_output(r, STDERR_FILENO);
        }
        exit_as_child(r);
}

/* --- the child --- */

static void relay_done(struct relay *r)
{
        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
                closep(&r->pipes[fd][0]);
                closep(&r->pipes[fd][1]);
        }
}

static bool outputs_share_a_file(void)
{
        struct stat out, err;

        return fstat(STDOUT_FILENO, &out) == 0 && fstat(STDERR_FILENO, &err) == 0 &&
               out.st_dev == err.st_dev && out.st_ino == err.st_ino;
}

static int enter_child(const struct relay *r)
{
        /* One pipe keeps the order of the two streams. */
        int errors = r->pipes[outputs_share_a_file() ? STDOUT_FILENO : STDERR_FILENO][1];

        for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
                relayed[fd].is_terminal = ioctl(fd, TIOCGWINSZ, &relayed[fd].size) == 0;
        if (isatty(STDOUT_FILENO))
                (void)setvbuf(stdout, NULL, _IOLBF, 0);
        if (setsid() < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
            dup2(r->pipes[STDIN_FILENO][0], STDIN_FILENO) < 0 ||
            dup2(r->pipes[STDOUT_FILENO][1], STDOUT_FILENO) < 0 || dup2(errors, STDERR_FILENO) < 0)
                return -errno;
        return close_descriptors(-1, true);
}

int detach_behind_relay(bool with_input)
{
        cleanup_with(relay_done) struct relay r = {.pipes = {{-1, -1}, {-1, -1}, {-1, -1}}};

        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
                if (pipe2(r.pipes[fd], O_CLOEXEC) < 0 ||
                    (fd != STDIN_FILENO && fcntl(r.pipes[fd][0], F_SETFL, O_NONBLOCK) < 0))
                        return -errno;
        (void)fflush(NULL);
        (void)signal(SIGCHLD, SIG_DFL); /* if it were ignored, the child's status would be lost */
        child = fork();
        if (child <= 0)
                return child < 0 ? -errno : enter_child(&r);
        closep(&r.pipes[STDIN_FILENO][0]);
        closep(&r.pipes[STDOUT_FILENO][1]);
        closep(&r.pipes[STDERR_FILENO][1]);
        run_relay(&r, with_input);
}

bool detach_reaches_terminal(int fd, struct winsize *ret)
{
        assert(fd == STDOUT_FILENO || fd == STDERR_FILENO);
        if (!relayed[fd].is_terminal)
                return ioctl(fd, TIOCGWINSZ, ret) == 0;
        *ret = relayed[fd].size;
        return true;
}
