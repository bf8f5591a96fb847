#include "cli/common/hook_process.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>

#include "host/privilege.h"

static const char *const needed[] = {"SERVICE_RESULT=*",
                                     "EXIT_CODE=*",
                                     "EXIT_STATUS=*",
                                     "MAINPID=*",
                                     "INVOCATION_ID=*",
                                     "NOTIFY_SOCKET=*",
                                     "JOURNAL_STREAM=*",
                                     "PATH=*",
                                     "LANG=*",
                                     "LC_*",
                                     "TZ=*",
                                     "STEPDOWN_*",
                                     "SSL_CERT_*",
                                     "*SAN_OPTIONS=*"};

static void erase_environment(void)
{
        char **kept = environ;

        for (char **e = environ; *e; e++) {
                if (privilege_passes_variable(*e, needed, ARRAY_SIZE(needed)))
                        *kept++ = *e;
                else
                        explicit_bzero(*e, strlen(*e));
        }
        *kept = NULL;
}

static int leave_terminal(void)
{
        cleanup_with(closep) int tty = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        sighandler_t previous;
        int r;

        if (tty < 0)
                return 0;
        previous = signal(SIGHUP, SIG_IGN); /* the leader of a session would hang itself up */
        r = ioctl(tty, TIOCNOTTY) < 0 ? -errno : 0;
        (void)signal(SIGHUP, previous);
        return r;
}

/* The output stays, unless it is a terminal. What the program has opened itself is closed on exec. */
static int close_inherited(void)
{
        cleanup_with(closep) int null = open("/dev/null", O_RDWR | O_CLOEXEC);
        cleanup_with(globfree) glob_t open_fds = {0};

        if (null < 0 || glob("/proc/self/fd/*", GLOB_NOSORT, NULL, &open_fds) != 0)
                return -EIO;
        for (size_t i = 0; i < open_fds.gl_pathc; i++) {
                int fd = (int)strtol(basename(open_fds.gl_pathv[i]), NULL, 10);

                if (fd > STDERR_FILENO && fcntl(fd, F_GETFD) == 0)
                        (void)close(fd);
                if (fd <= STDERR_FILENO && (fd == STDIN_FILENO || isatty(fd)) && dup2(null, fd) < 0)
                        return -errno;
        }
        return 0;
}

bool hook_process_is_systemds(void)
{
        return getenv("SERVICE_RESULT") || getenv("MAINPID");
}

int hook_process_prepare(uid_t uid)
{
        /* systemd sets $USER from User=, even for a command that it starts as root. */
        const struct passwd *entry = getpwnam(getenv("USER") ?: "");

        if (entry && entry->pw_uid == uid)
                return 0;
        erase_environment();
        entry = getpwuid(uid);
        if (setenv("HOME", entry ? entry->pw_dir : "/", 1) < 0)
                return -errno;
        return leave_terminal() ?: close_inherited();
}
