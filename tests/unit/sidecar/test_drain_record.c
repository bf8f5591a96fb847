/* The result file, and the record of the drain in progress. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <sys/stat.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "drain/active_drain.h"
#include "base/fs.h"
#include "drain/drain_record.h"

static char dir[] = "/tmp/stepdown-record-XXXXXX";
static char path[64];

static int set_up(void **state)
{
        (void)state;
        (void)unlink(path);
        return setenv("INVOCATION_ID", "aaaa", 1);
}

static struct stop_status ended(void)
{
        return (struct stop_status){
                .drain_id = "id",
                .broker = 1,
                .epoch = 7,
                .state = DRAIN_INCOMPLETE,
                .why = DRAIN_WHY_DEADLINE,
                .remaining = 2,
                .moved = 4,
                .elapsed_ms = 1500,
                .started_real_ms = 1000,
                .ended_real_ms = 2500,
        };
}

static json_t *read_record(void)
{
        json_t *o = json_load_file(path, 0, NULL);

        assert_non_null(o);
        return o;
}

static void assert_text(const json_t *o, const char *key, const char *want)
{
        assert_string_equal(json_string_value(json_object_get(o, key)), want);
}

static void L6_a_record_holds_verdict_counts_and_times(void **state)
{
        struct stop_status s = ended();
        json_t *o;

        (void)state;
        assert_int_equal(drain_record_write(path, &s), 0);
        o = read_record();
        assert_text(o, "verdict", "incomplete");
        assert_text(o, "why", "deadline");
        assert_text(o, "invocation_id", "aaaa");
        assert_text(o, "started_at", "1970-01-01T00:00:01.000Z");
        assert_text(o, "ended_at", "1970-01-01T00:00:02.500Z");
        assert_int_equal(json_integer_value(json_object_get(o, "remaining")), 2);
        assert_int_equal(json_integer_value(json_object_get(o, "moved")), 4);
        assert_true(json_real_value(json_object_get(o, "seconds")) == 1.5);
        json_decref(o);
}

static void the_services_end_is_added_to_this_invocations_record(void **state)
{
        struct stop_status s = ended();
        json_t *o;

        (void)state;
        assert_int_equal(drain_record_write(path, &s), 0);
        assert_int_equal(setenv("SERVICE_RESULT", "exit-code", 1), 0);
        assert_int_equal(setenv("EXIT_CODE", "exited", 1), 0);
        assert_int_equal(setenv("EXIT_STATUS", "75", 1), 0);
        assert_int_equal(drain_record_exit(path), 0);
        o = read_record();
        assert_text(o, "verdict", "incomplete");
        assert_text(o, "service_result", "exit-code");
        assert_text(o, "exit_code", "exited");
        assert_text(o, "exit_status", "75");
        json_decref(o);
}

static void end_service(const char *result, const char *code, const char *status)
{
        assert_int_equal(setenv("SERVICE_RESULT", result, 1), 0);
        assert_int_equal(setenv("EXIT_CODE", code, 1), 0);
        assert_int_equal(setenv("EXIT_STATUS", status, 1), 0);
        assert_int_equal(drain_record_exit(path), 0);
}

static void a_verdict_survives_failed_starts_but_not_a_later_crash(void **state)
{
        const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
        struct stop_status s = ended();
        json_t *o;

        (void)state;
        assert_int_equal(drain_record_write(path, &s), 0);
        for (int i = 0; i < 2; i++) {
                assert_int_equal(setenv("INVOCATION_ID", i == 0 ? "cccc" : "dddd", 1), 0);
                end_service("exit-code", "exited", "1");
        }
        o = read_record();
        assert_text(o, "verdict", "incomplete");
        assert_text(json_object_get(o, "failed_start"), "invocation_id", "dddd");
        assert_text(json_object_get(o, "failed_start"), "exit_status", "1");
        json_decref(o);

        assert_int_equal(utimensat(AT_FDCWD, path, long_ago, 0), 0);
        end_service("exit-code", "exited", "1");
        o = read_record();
        assert_text(o, "verdict", "none");
        assert_text(o, "gap", "unchecked");
        assert_true(json_is_string(json_object_get(o, "unprotected")));
        json_decref(o);
}

static void a_hook_that_dies_is_recorded_as_an_unprotected_stop(void **state)
{
        struct stop_status s = ended();

        (void)state;
        assert_int_equal(drain_record_write(path, &s), 0);
        assert_int_equal(setenv("INVOCATION_ID", "eeee", 1), 0);
        assert_int_equal(drain_record_begin(path), 0);
        end_service("success", "exited", "0");
        assert_int_equal(drain_record_read(path, &s), 0);
        assert_int_equal(s.state, DRAIN_SKIPPED);
        assert_non_null(strstr(drain_status_unprotected(&s), "died"));
}

static void a_record_of_an_earlier_stop_does_not_pass_for_this_ones(void **state)
{
        struct stop_status s = ended();
        json_t *o;

        (void)state;
        assert_int_equal(drain_record_write(path, &s), 0);
        assert_int_equal(setenv("INVOCATION_ID", "bbbb", 1), 0);
        end_service("signal", "killed", "KILL");
        o = read_record();
        assert_text(o, "verdict", "none");
        assert_text(o, "invocation_id", "bbbb");
        assert_null(json_object_get(o, "drain_id"));
        json_decref(o);
}

static void a_damaged_record_is_replaced(void **state)
{
        json_t *o;

        (void)state;
        assert_int_equal(fs_write_atomic(path, "{\"verdict\": \"dra", 16), 0);
        assert_int_equal(drain_record_exit(path), 0);
        o = read_record();
        assert_text(o, "verdict", "none");
        json_decref(o);
}

static void L10_the_active_drain_survives_a_crash_cut_at_any_byte(void **state)
{
        struct active_drain a = {.request = {.drain_id = "id",
                                             .reason = "r",
                                             .requested_by = "b",
                                             .epoch = INT64_C(1) << 40,
                                             .started_real_ms = 5,
                                             .terms = {.at_limit = LIMIT_REPORTS,
                                                       .intent = STOP_INTENT_RESTART,
                                                       .force = FORCE_BY_OPERATOR},
                                             .caller = BY_OPERATOR},
                                 .broker = 1,
                                 .deadline_real_ms = 6};
        json_auto_t *written = NULL, *found = NULL;
        struct active_drain back = {0};
        char text[1024];
        FILE *f;
        size_t n;

        (void)state;
        assert_int_equal(active_drain_write(path, &a), 0);
        assert_int_equal(active_drain_read(path, &back), 0);
        written = stop_request_to_json(&a.request);
        found = stop_request_to_json(&back.request);
        assert_true(json_equal(written, found));
        assert_true(back.broker == 1 && back.request.started_real_ms == 5 && back.deadline_real_ms == 6);
        f = fopen(path, "r");
        n = fread(text, 1, sizeof(text), f);
        (void)fclose(f);
        for (size_t cut = 0; cut < n; cut++) {
                assert_int_equal(fs_write_atomic(path, text, cut), 0);
                assert_int_equal(active_drain_read(path, &back), -EBADMSG);
        }
        assert_int_equal(active_drain_remove(path), 0);
        assert_int_equal(active_drain_remove(path), 0);
        assert_int_equal(active_drain_read(path, &back), -ENOENT);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(L6_a_record_holds_verdict_counts_and_times, set_up),
                cmocka_unit_test_setup(the_services_end_is_added_to_this_invocations_record, set_up),
                cmocka_unit_test_setup(a_record_of_an_earlier_stop_does_not_pass_for_this_ones, set_up),
                cmocka_unit_test_setup(a_hook_that_dies_is_recorded_as_an_unprotected_stop, set_up),
                cmocka_unit_test_setup(a_verdict_survives_failed_starts_but_not_a_later_crash, set_up),
                cmocka_unit_test_setup(a_damaged_record_is_replaced, set_up),
                cmocka_unit_test_setup(L10_the_active_drain_survives_a_crash_cut_at_any_byte, set_up),
        };
        int failed;

        if (!mkdtemp(dir))
                return 1;
        (void)snprintf(path, sizeof(path), "%s/last-stop.json", dir);
        failed = cmocka_run_group_tests(tests, NULL, NULL);
        (void)unlink(path);
        (void)rmdir(dir);
        return failed;
}
