/* Commands of a rolling restart: what their templates become, and that none runs before it is written down.
 */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/json_get.h"
#include "cli/common/deputy.h"
#include "cli/roll/roll_command.h"

static const struct command_place place = {
        .host = "h1.example", .broker = 7, .command = "systemctl stop 'a b'"};

static void expect_words(const char *template, const char *const *words)
{
        struct command_words w;

        assert_int_equal(command_split(template, &place, &w), 0);
        for (int i = 0; i < w.n; i++)
                assert_string_equal(w.words[i], words[i]);
        assert_null(words[w.n]);
        command_words_done(&w);
}

static void the_command_is_one_argument_whatever_it_holds(void **state)
{
        (void)state;
        expect_words(
                "ssh -o BatchMode=yes {host}",
                (const char *[]){"ssh", "-o", "BatchMode=yes", "h1.example", "systemctl stop 'a b'", NULL});
        expect_words("  sh -c ", (const char *[]){"sh", "-c", "systemctl stop 'a b'", NULL});
        expect_words("run '{host}' --id=b{broker} -- sh -c \"cd /; {command}\" x\\ y",
                     (const char *[]){"run", "h1.example", "--id=b7", "--", "sh", "-c",
                                      "cd /; systemctl stop 'a b'", "x y", NULL});
}

static void a_template_that_is_none_is_refused(void **state)
{
        char many[COMMAND_WORDS_MAX * 2 + 20] = "";
        struct command_words w;

        (void)state;
        assert_int_equal(command_split("", &place, &w), -EINVAL);
        assert_int_equal(command_split(" \t", &place, &w), -EINVAL);
        assert_int_equal(command_split("ssh '{host}", &place, &w), -EINVAL);
        for (int i = 0; i < COMMAND_WORDS_MAX + 1; i++)
                memcpy(many + 2 * i, "a ", 3);
        assert_int_equal(command_split(many, &place, &w), -E2BIG);
}

static void a_host_cannot_be_an_option_or_a_command(void **state)
{
        static const char *const bad[] = {"", "-oProxyCommand=x", "a b", "a;b", "$(x)", "a'b", "a/b"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_false(command_host_is_sane(bad[i]));
        assert_true(command_host_is_sane("broker-0.brokers.ns.svc"));
        assert_true(command_host_is_sane("fe80::1%eth0"));
        assert_true(command_host_is_sane("admin@h1"));
}

struct ended {
        struct loop *loop;
        int status;
        char output[200];
};

static void on_end(int status, const char *output, void *userdata)
{
        struct ended *e = userdata;

        e->status = status;
        (void)snprintf(e->output, sizeof(e->output), "%s", output);
        loop_stop(e->loop);
}

static int serve(const json_t *request, json_t *response, void *userdata)
{
        const struct command_place p = {.host = "", .command = json_get_text(request, "command")};
        cleanup_with(command_words_done) struct command_words w = {0};

        (void)userdata;
        if (!json_has_text(request, "op", "fork"))
                return command_serve(request, response);
        return command_split("sh -c", &p, &w) ?: command_serve_fork(&w, response);
}

static struct command *make(struct ended *e, const char *command, int64_t timeout_ms)
{
        const struct command_place p = {.host = "", .command = command};
        struct command *c;

        deputy_appoint(&(struct deputy_work){.serve = serve});
        assert_int_equal(command_new(e->loop, &p, timeout_ms, on_end, e, &c), 0);
        return c;
}

static int run(const char *command, int64_t timeout_ms, char output[200])
{
        struct ended e = {0};
        struct command *c;

        assert_int_equal(loop_new("test", &e.loop), 0);
        c = make(&e, command, timeout_ms);
        command_go(c);
        assert_int_equal(loop_run(e.loop), 0);
        memcpy(output, e.output, sizeof(e.output));
        (void)command_free(c);
        (void)loop_free(e.loop);
        return e.status;
}

static void its_status_and_the_end_of_its_output_come_back(void **state)
{
        char output[200];

        (void)state;
        assert_int_equal(run("echo out; echo err >&2; exit 3", 60000, output), 3);
        assert_string_equal(output, "out\nerr\n");
        assert_int_equal(run("kill -9 $$", 60000, output), 128 + 9);
        assert_int_equal(run("exec sleep 100", 50, output), -ETIMEDOUT);
        /* A daemon that keeps the output open is not waited for. */
        assert_int_equal(run("sleep 1 & echo started", 60000, output), 0);
        assert_string_equal(output, "started\n");
        assert_int_equal(run("yes 1234567 | head -c 100000; echo; echo last", 60000, output), 0);
}

static void it_does_not_run_before_it_is_let_go(void **state)
{
        char path[] = "/tmp/stepdown-command-XXXXXX";
        int fd = mkstemp(path), pidfd;
        struct ended e = {0};
        struct command_process p;
        struct command *c;
        struct pollfd wait;
        char command[100];

        (void)state;
        assert_true(fd >= 0);
        (void)snprintf(command, sizeof(command), "rm %s", path);
        assert_int_equal(loop_new("test", &e.loop), 0);
        c = make(&e, command, 60000);
        p = command_process(c);
        pidfd = command_process_open(&p);
        assert_true(pidfd >= 0);
        (void)command_free(c); /* as if we had been killed: the gate closes */
        wait = (struct pollfd){.fd = pidfd, .events = POLLIN};
        assert_int_equal(poll(&wait, 1, 60000), 1);
        assert_int_equal(access(path, F_OK), 0);
        (void)close(pidfd);
        p.born++; /* another process with the same number */
        assert_int_equal(command_process_open(&p), -ESRCH);
        assert_int_equal(command_process_open(&(struct command_process){0}), -ESRCH);
        (void)loop_free(e.loop);
        (void)close(fd);
        (void)unlink(path);
}

static void it_goes_on_and_may_speak_when_nobody_listens_any_more(void **state)
{
        char path[] = "/tmp/stepdown-command-XXXXXX", command[200], text[8] = "";
        int fd = mkstemp(path), pidfd;
        struct ended e = {0};
        struct command_process p;
        struct command *c;
        struct pollfd wait;

        (void)state;
        assert_true(fd >= 0);
        (void)snprintf(command, sizeof(command), "sleep 0.1; echo aloud && echo aloud >&2 && echo done > %s",
                       path);
        assert_int_equal(loop_new("test", &e.loop), 0);
        c = make(&e, command, 60000);
        p = command_process(c);
        pidfd = command_process_open(&p);
        command_go(c);
        (void)command_free(c); /* as if we had been killed */
        wait = (struct pollfd){.fd = pidfd, .events = POLLIN};
        assert_int_equal(poll(&wait, 1, 60000), 1);
        assert_int_equal(pread(fd, text, 5, 0), 5);
        assert_string_equal(text, "done\n");
        (void)close(pidfd);
        (void)loop_free(e.loop);
        (void)close(fd);
        (void)unlink(path);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_command_is_one_argument_whatever_it_holds),
                cmocka_unit_test(a_template_that_is_none_is_refused),
                cmocka_unit_test(a_host_cannot_be_an_option_or_a_command),
                cmocka_unit_test(its_status_and_the_end_of_its_output_come_back),
                cmocka_unit_test(it_does_not_run_before_it_is_let_go),
                cmocka_unit_test(it_goes_on_and_may_speak_when_nobody_listens_any_more),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
