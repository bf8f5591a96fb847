/* The configuration both programs share. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/fs.h"
#include "host/unit_core.h"
#include "drain/sidecar_config.h"

static int load(struct sidecar_config *c, char **error, const char *a, const char *b)
{
        const char *overrides[] = {a, b, NULL};

        return sidecar_config_load(NULL, overrides, c, error);
}

static void the_defaults_are_valid(void **state)
{
        struct sidecar_config c = {0};
        char *error = NULL;

        (void)state;
        assert_int_equal(load(&c, &error, NULL, NULL), 0);
        assert_int_equal(c.limits.deadline_ms, 25 * 60 * 1000);
        assert_int_equal(c.limits.deadline_policy, DEADLINE_BLOCK);
        assert_false(c.shutdown_detect);
        assert_int_equal(c.slot_leaders_wait_ms, 0);
        assert_int_equal(c.limits.budgets.no_controller_ms, 60000);
        assert_int_equal(c.backoff_min_ms, 100);
        assert_int_equal(c.backoff_max_ms, 5000);
        assert_int_equal(c.connect_ms, 2000);
        assert_int_equal(c.request_ms, 5000);
        sidecar_config_done(&c);
}

static void L2_a_deadline_past_the_limit_is_refused_with_both_numbers(void **state)
{
        struct sidecar_config c = {0};
        char *error = NULL;

        (void)state;
        assert_true(load(&c, &error, "drain.deadline=100s", "stop.timeout=90s") < 0);
        assert_non_null(strstr(error, "100 s"));
        assert_non_null(strstr(error, "90 s"));
        free(error);
        sidecar_config_done(&c);
}

static void an_operators_policy_overrides_the_installed_one_in_either_order(void **state)
{
        static const char *const pairs[][2] = {
                {"block", "proceed"}, {"proceed", "block"}, {"proceed", "hold"}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
                struct sidecar_config c = {0};
                FILE *file = tmpfile();
                char path[64];

                assert_non_null(file);
                assert_true(dprintf(fileno(file), "deadline.policy: %s\ndeadline.policy: %s\n", pairs[i][0],
                                    pairs[i][1]) > 0);
                (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fileno(file));
                assert_int_equal(sidecar_config_load(path, NULL, &c, NULL), i < 2 ? 0 : -EINVAL);
                assert_int_equal(c.limits.deadline_policy, DEADLINE_PROCEED);
                sidecar_config_done(&c);
                assert_int_equal(fclose(file), 0);
        }
}

static void L2_the_reserve_is_taken_off_the_limit(void **state)
{
        struct sidecar_config c = {0};
        struct stop_terms p;
        char *error = NULL;

        (void)state;
        assert_int_equal(load(&c, &error, "stop.timeout=1600s", "drain.reserve=100s"), 0);
        p = stop_plan(BY_REBOOT, &(struct stop_options){.deadline_ms = 0}, &c.limits).terms;
        assert_int_equal(p.deadline_ms, 1500000);
        assert_int_equal(p.platform_ms, 1500000);
        p = stop_plan(BY_REBOOT, &(struct stop_options){.deadline_ms = 9999000}, &c.limits)
                    .terms; /* asked for more than there is */
        assert_int_equal(p.deadline_ms, 1500000);
        p = stop_plan(BY_REBOOT, &(struct stop_options){.deadline_ms = 5000}, &c.limits).terms;
        assert_int_equal(p.deadline_ms, 5000);
        sidecar_config_done(&c);

        c = (struct sidecar_config){0}; /* one value for all of it */
        assert_int_equal(load(&c, &error, "stop.timeout=960s", "drain.deadline=0"), 0);
        p = stop_plan(BY_REBOOT, &(struct stop_options){.deadline_ms = 0}, &c.limits).terms;
        assert_int_equal(p.deadline_ms, 930000);
        assert_int_equal(p.platform_ms, 930000);
        sidecar_config_done(&c);
        c = (struct sidecar_config){0};
        assert_true(load(&c, &error, "stop.timeout=30s", "drain.deadline=0") < 0);
        assert_non_null(strstr(error, "drain.reserve (30 s) leaves nothing of stop.timeout (30 s)"));
        free(error);
        sidecar_config_done(&c);
}

static void spans_are_read_as_systemctl_prints_them(void **state)
{
        static const struct {
                const char *text;
                int64_t ms;
        } cases[] = {
                {"1min 30s", 90000},
                {"30min", 1800000},
                {"1.500s", 1000},
                {"2h 5ms 3us", 7200005},
                {"infinity", INT64_MAX},
                {"1month 2d", INT64_MAX},
                {"soon", -1},
                {"", -1},
                {"5 s", -1},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                int64_t ms = -1;

                assert_int_equal(unit_parse_span(cases[i].text, &ms) < 0, cases[i].ms < 0);
                assert_int_equal(ms, cases[i].ms);
        }
}

static void bad_values_are_refused_with_a_sentence(void **state)
{
        static const char *const bad[] = {
                "admin.endpoints=nowhere",
                "admin.endpoints= ,",
                "deadline.policy=maybe",
                "retry.backoff.min=6s",
                "admin.connect.timeout=6s",
                "admin.token.file=/nonexistent",
                "broker.idd=1",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
                struct sidecar_config c = {0};
                char *error = NULL;

                assert_true(load(&c, &error, bad[i], NULL) < 0);
                assert_non_null(error);
                free(error);
                sidecar_config_done(&c);
        }
}

static void the_token_is_one_line(void **state)
{
        char path[] = "/tmp/stepdown-token-XXXXXX", override[64];
        struct sidecar_config c = {0};
        int fd = mkstemp(path);
        char *error = NULL;

        (void)state;
        (void)snprintf(override, sizeof(override), "admin.token.file=%s", path);
        assert_int_equal(fs_write_full(fd, "secret\n", 7), 0);
        assert_int_equal(load(&c, &error, override, NULL), 0);
        assert_string_equal(c.token, "secret");
        sidecar_config_done(&c);
        c = (struct sidecar_config){0};
        assert_int_equal(fs_write_full(fd, "X-Evil: 1\n", 10), 0); /* would be a header line of its own */
        assert_true(load(&c, &error, override, NULL) < 0);
        free(error);
        sidecar_config_done(&c);
        (void)close(fd);
        (void)unlink(path);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_defaults_are_valid),
                cmocka_unit_test(an_operators_policy_overrides_the_installed_one_in_either_order),
                cmocka_unit_test(L2_a_deadline_past_the_limit_is_refused_with_both_numbers),
                cmocka_unit_test(L2_the_reserve_is_taken_off_the_limit),
                cmocka_unit_test(spans_are_read_as_systemctl_prints_them),
                cmocka_unit_test(bad_values_are_refused_with_a_sentence),
                cmocka_unit_test(the_token_is_one_line),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
