/* The check of drain.deadline against the broker's unit, with a fake unit_load(). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "host/unit.h"
#include "platform.h"

static const char *notify_access; /* NULL: there is no such unit */
static json_int_t timeout_us;
static char *error;

int __wrap_unit_load(const char *name, json_t **ret, struct reason *why);
int __wrap_unit_load(const char *name, json_t **ret, struct reason *why)
{
        (void)why;
        assert_string_equal(name, SIDECAR_BROKER_UNIT);
        if (!notify_access)
                return -ENOENT;
        *ret = json_pack("{s:s, s:I}", "NotifyAccess", notify_access, "TimeoutStopUSec", timeout_us);
        return 0;
}

static int check(const char *setting)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};

        free(error);
        assert_int_equal(sidecar_config_load(NULL, (const char *[]){setting, NULL}, &config, NULL), 0);
        return platform_check(&config, &error);
}

static void only_a_timeout_that_the_hook_cannot_extend_bounds_the_drain(void **state)
{
        static const char *const words[] = {"1500 s", "90 s", SIDECAR_BROKER_UNIT, "NotifyAccess=exec"};

        (void)state;
        notify_access = "main";
        timeout_us = 90000000;
        assert_int_equal(check("drain.deadline=25min"), -EINVAL);
        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                assert_non_null(strstr(error, words[i]));
        assert_int_equal(check("drain.deadline=0"), -EINVAL);
        assert_non_null(strstr(error, "1770 s"));
        assert_int_equal(check("drain.deadline=80s"), 0);
        assert_int_equal(check("broker.unit="), 0);

        notify_access = "exec";
        assert_int_equal(check("drain.deadline=25min"), 0);
        notify_access = NULL;
        assert_int_equal(check("drain.deadline=25min"), 0);
        notify_access = "main";
        timeout_us = INT64_MAX;
        assert_int_equal(check("drain.deadline=25min"), 0);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_a_timeout_that_the_hook_cannot_extend_bounds_the_drain),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
