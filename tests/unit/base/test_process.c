/* The tests run with pidfd_open(2), and again with each error that an old kernel or a filter gives. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/process.h"
#include "testing.h"

#define PATIENCE_MS 20000

static struct buf out, errors;

static int shell(const char *script, int timeout_ms, size_t output_max_bytes)
{
        out.len = errors.len = 0;
        return process_run(&(struct process_command){.argv = (const char *[]){"sh", "-c", script, NULL},
                                                     .timeout_ms = timeout_ms,
                                                     .output_max_bytes = output_max_bytes,
                                                     .errors = &errors},
                           &out);
}

static bool is_readable(int fd, int timeout_ms)
{
        return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) == 1;
}

static pid_t printed_pid(void)
{
        return (pid_t)strtol(buf_cstr(&out), NULL, 10);
}

static void assert_exits(pid_t pid)
{
        cleanup_with(closep) int fd = process_open(pid);

        assert_true(fd < 0 ? errno == ESRCH : is_readable(fd, PATIENCE_MS));
}

static void a_command_yields_its_status_and_both_streams(void **state)
{
        (void)state;
        assert_int_equal(shell("printf abc; printf oops >&2; exit 3", PATIENCE_MS, 3), 3);
        assert_string_equal(buf_cstr(&out), "abc");
        assert_string_equal(buf_cstr(&errors), "oops");
        assert_int_equal(shell("head -c 300000 /dev/zero && head -c 300000 /dev/zero >&2", PATIENCE_MS, 0),
                         0);
        assert_int_equal(out.len, 0);
        assert_int_equal(errors.len, PROCESS_ERRORS_MAX_BYTES);
}

static void a_command_has_its_own_session_and_no_other_descriptors(void **state)
{
        cleanup_with(closep) int inheritable = dup2(STDERR_FILENO, 77);

        (void)state;
        assert_int_equal(inheritable, 77);
        assert_int_equal(shell("[ ! -e /proc/self/fd/77 ]", PATIENCE_MS, 0), 0);
        assert_int_equal(shell("[ $(cut -d' ' -f6 /proc/self/stat) = $$ ]", PATIENCE_MS, 0), 0);
}

static void a_limit_kills_the_command_with_its_children(void **state)
{
        (void)state;
        assert_int_equal(shell("sleep 100", 50, 100), -ETIMEDOUT);
        assert_int_equal(shell("yes >&2", 50, 100), -ETIMEDOUT);
        assert_int_equal(shell("sleep 100 & echo $!; yes", PATIENCE_MS, 100), -EMSGSIZE);
        assert_int_equal(out.len, 100);
        assert_exits(printed_pid());
}

static void a_command_ends_with_its_caller(void **state)
{
        pid_t caller;
        int status;

        (void)state;
        assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
        caller = fork();
        /* The output exceeds a pipe's capacity, so the caller is waiting when it is killed. */
        if (caller == 0)
                _exit(shell("head -c 2000000 /dev/zero; kill -9 $PPID; exec sleep 20", PATIENCE_MS, 0));
        assert_int_equal(waitpid(caller, NULL, 0), caller);
        assert_true(wait(&status) > 0);
        assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 0), 0);
        assert_true(WIFSIGNALED(status));
}

static void an_agent_outlives_its_command_and_can_be_watched_and_signalled(void **state)
{
        cleanup_with(closep) int fd = -1;

        (void)state;
        assert_int_equal(shell("sleep 100 & echo $!", PATIENCE_MS, 100), 0);
        fd = process_open(printed_pid());
        assert_int_equal(process_signal(fd, SIGCONT), 0);
        assert_false(is_readable(fd, 100));
        assert_int_equal(process_signal(fd, SIGTERM), 0);
        assert_true(is_readable(fd, PATIENCE_MS));
}

static void a_reaped_process_cannot_be_opened(void **state)
{
        (void)state;
        assert_int_equal(shell("echo $$", PATIENCE_MS, 100), 0);
        assert_true(process_open(printed_pid()) == -1 && errno == ESRCH);
}

static bool deny_pidfd_open(unsigned error)
{
        struct sock_filter code[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pidfd_open, 0, 1),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        };

        return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
               prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){ARRAY_SIZE(code), code}) == 0;
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_command_yields_its_status_and_both_streams),
                cmocka_unit_test(a_command_has_its_own_session_and_no_other_descriptors),
                cmocka_unit_test(a_limit_kills_the_command_with_its_children),
                cmocka_unit_test(an_agent_outlives_its_command_and_can_be_watched_and_signalled),
                cmocka_unit_test(a_reaped_process_cannot_be_opened),
        };
        /* It forks, so it runs once, before any thread exists. */
        const struct CMUnitTest first[] = {cmocka_unit_test(a_command_ends_with_its_caller)};

        return cmocka_run_group_tests(first, NULL, NULL) || cmocka_run_group_tests(tests, NULL, NULL) ||
               !deny_pidfd_open(ENOSYS) || cmocka_run_group_tests(tests, NULL, NULL) ||
               !deny_pidfd_open(EPERM) || cmocka_run_group_tests(tests, NULL, NULL);
}
