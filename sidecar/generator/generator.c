/* The systemd generator. systemd runs it as root during every reload, before it reads the units again.
 *
 * A reload forgets EXTEND_TIMEOUT_USEC=, so a stop that has waited for longer than TimeoutStopSec= would time
 * out. But systemd reads its queued notifications before its timers, so the generator queues an extension for
 * each of Stepdown's processes, and for a stop command that follows the hook. It also keeps the stop commands
 * behind the hook current. */
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sysexits.h>
#include <systemd/sd-login.h>

#include "base/clock.h"
#include "base/fs.h"
#include "drain/main_process.h"
#include "drain/notify.h"
#include "host/unit_core.h"
#include "host/unit_files.h"

#define STAT_BYTES             2048
#define ENVIRONMENT_BYTES      ((size_t)1 << 20)
#define DEFAULT_TIMEOUT_MS     90000  /* systemd's */
#define INIT_SCRIPT_TIMEOUT_MS 300000 /* of the unit that systemd generates for one */

/* --- timeouts --- */

/* Not sd_pid_notify(): it blocks on a full queue, which systemd cannot empty before this program exits. */
static int extend_for(int fd, pid_t pid, int64_t ms)
{
        const struct ucred sender = {.pid = pid};
        _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(sender))] = {0};
        char text[64];
        struct iovec data = {text,
                             (size_t)snprintf(text, sizeof(text), "EXTEND_TIMEOUT_USEC=%" PRId64, ms * 1000)};
        struct msghdr message = {
                .msg_iov = &data, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof(control)};
        struct cmsghdr *header = CMSG_FIRSTHDR(&message);

        *header = (struct cmsghdr){
                .cmsg_len = CMSG_LEN(sizeof(sender)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_CREDENTIALS};
        memcpy(CMSG_DATA(header), &sender, sizeof(sender));
        return sendmsg(fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? -errno : 0;
}

/* Sending for another process needs CAP_SYS_ADMIN, which a container's systemd may lack. */
static bool may_send_for_others(void)
{
        int pair[2], r;

        if (socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) < 0)
                return false;
        r = extend_for(pair[0], 1, 0);
        closep(&pair[0]);
        closep(&pair[1]);
        return r == 0;
}

/* After a reload, systemd counts such a command's timeout from the start of the hook. 0: @pid is none. */
static int64_t stop_command_left_ms(pid_t pid)
{
        static const char marker[] = "\0SERVICE_RESULT=";
        cleanup_with(buf_donep) struct buf variables = {0};
        cleanup_with(freep) char *name = NULL;
        json_auto_t *unit = NULL;
        char path[PATH_MAX];
        int64_t limit_ms, age_ms;

        if (sd_pid_get_unit(pid, &name) < 0 || !unit_files_have_hook(name))
                return 0;
        (void)snprintf(path, sizeof(path), "/proc/%d/environ", (int)pid);
        if (fs_read_file(path, ENVIRONMENT_BYTES, &variables) < 0 || variables.len == 0 ||
            !memmem(variables.data, variables.len, marker, sizeof(marker) - 1))
                return 0;
        unit = unit_files_find(name);
        limit_ms = unit ? unit_own_stop_timeout_ms(unit, DEFAULT_TIMEOUT_MS) : INIT_SCRIPT_TIMEOUT_MS;
        age_ms = clock_boot_ms() - process_start_ticks(pid) * 1000 / sysconf(_SC_CLK_TCK);
        return limit_ms > INT32_MAX ? DEFAULT_TIMEOUT_MS : limit_ms - age_ms;
}

/* How much longer the process may take; not positive if it needs no extension. An impostor gains only a
 * message that it could have sent itself. */
static int64_t extension_ms(const char *stat_path, pid_t pid)
{
        cleanup_with(buf_donep) struct buf content = {0};
        const char *text = fs_read_file(stat_path, STAT_BYTES, &content) < 0 ? NULL : buf_cstr(&content);
        const char *name_end = text ? strrchr(text, ')') : NULL;
        bool is_child_of_systemd = name_end && strlen(name_end) > 3 && strncmp(name_end + 3, " 1 ", 3) == 0;

        /* Reading the memory of a JVM on a hung disk could block, and the reload with it. */
        if (!is_child_of_systemd || strstr(text, " (java) "))
                return 0;
        return strstr(text, " (stepdown") ? NOTIFY_EXTEND_MS : stop_command_left_ms(pid);
}

/* False if a waiting stop would not survive a reload. */
static bool extend_timeouts(void)
{
        const struct sockaddr_un address = {AF_UNIX, "/run/systemd/notify"};
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
        cleanup_with(globfree) glob_t found = {0};

        if (fd < 0 || !may_send_for_others())
                return false;
        /* At boot there is no socket yet, and no stop. */
        if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
                return errno == ENOENT || errno == ECONNREFUSED;
        if (glob("/proc/[0-9]*/stat", GLOB_NOSORT, NULL, &found) != 0)
                return false;
        for (size_t i = 0; i < found.gl_pathc; i++) {
                pid_t pid = (pid_t)strtol(found.gl_pathv[i] + strlen("/proc/"), NULL, 10);
                int64_t ms = extension_ms(found.gl_pathv[i], pid);
                int r = ms > 0 ? extend_for(fd, pid, ms) : 0;

                if (r < 0 && r != -ESRCH)
                        return false;
        }
        return true;
}

/* --- stop commands --- */

static int follow_edits(const char *drop_in, const char *output)
{
        const char *start = drop_in + strlen(UNIT_DIR);
        cleanup_with(freep) char *name = strndup(start, strcspn(start, "/") - strlen(".d"));
        json_auto_t *unit = name ? unit_files_find(name) : NULL;
        cleanup_with(buf_donep) struct buf text = {0};
        char path[PATH_MAX];
        int r = unit_write_current_drop_in(unit, &text);

        if (r < 0 || text.len == 0)
                return r;
        (void)snprintf(path, sizeof(path), "%s/%s.d", output, name);
        r = fs_mkdir_p(path, 0755);
        (void)snprintf(path, sizeof(path), "%s/%s.d/" UNIT_CURRENT_DROP_IN, output, name);
        return r < 0 ? r : fs_write_atomic(path, text.data, text.len);
}

int main(int argc, char **argv)
{
        cleanup_with(globfree) glob_t drop_ins = {0};
        char proof[PATH_MAX];
        int r = 0;

        if (argc < 2 || argv[1][0] != '/') {
                (void)fputs(
                        "usage: generator DIRECTORY\nsystemd runs this program; see systemd.generator(7).\n",
                        stderr);
                return EX_USAGE;
        }
        (void)snprintf(proof, sizeof(proof), "%s/" UNIT_RELOAD_PROOF, argv[1]);
        if (extend_timeouts())
                r = fs_write_atomic(proof, "", 0);
        (void)glob(UNIT_DIR "*.service.d/" UNIT_DROP_IN, 0, NULL, &drop_ins);
        for (size_t i = 0; i < drop_ins.gl_pathc; i++)
                r = follow_edits(drop_ins.gl_pathv[i], argv[1]) ?: r;
        if (r < 0)
                (void)fprintf(stderr, "stepdown generator: cannot write to %s: %s\n", argv[1], strerror(-r));
        return r < 0 ? EX_CANTCREAT : EX_OK;
}
