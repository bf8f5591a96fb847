/* Which clock limits expiry. Every reading is taken at CLOCK_BOOTTIME 0, so that times are origins. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "server/clock_check_core.h"

#define NOW_MS   INT64_C(1800000000000)
#define AHEAD_MS (NOW_MS + (INT64_C(30) * 86400000))

static struct reference_clock surveyed(int64_t zookeeper_ms)
{
        struct reference_clock c = {0};

        reference_clock_on_reading(&c, zookeeper_ms, 0);
        reference_clock_begin_survey(&c);
        return c;
}

static void a_single_host_goes_by_zookeeper(void **state)
{
        struct reference_clock c = surveyed(NOW_MS);

        (void)state;
        assert_int_equal(reference_clock_limit(&c, NOW_MS), NOW_MS);
        reference_clock_on_witness(&c, 1000, 0, false);
        assert_int_equal(reference_clock_limit(&c, NOW_MS), NOW_MS);
}

static void a_clock_that_is_shared_with_zookeeper_yields_to_another_host(void **state)
{
        struct reference_clock c = surveyed(AHEAD_MS);

        (void)state;
        reference_clock_on_witness(&c, NOW_MS, 0, true);
        assert_false(reference_clock_is_confirmed(&c, AHEAD_MS));
        assert_int_equal(reference_clock_limit(&c, AHEAD_MS), NOW_MS + CLOCK_WITNESS_MS);
}

static void one_recent_witness_is_enough(void **state)
{
        struct reference_clock c = surveyed(NOW_MS);

        (void)state;
        reference_clock_on_witness(&c, NOW_MS - 60000, 0, true);
        reference_clock_on_witness(&c, 1000, 0, true);
        assert_true(reference_clock_is_confirmed(&c, NOW_MS));
        assert_int_equal(reference_clock_limit(&c, NOW_MS), NOW_MS);
}

static void a_witness_that_is_ahead_hastens_nothing(void **state)
{
        struct reference_clock c = surveyed(NOW_MS);

        (void)state;
        reference_clock_on_witness(&c, AHEAD_MS, 0, true);
        assert_int_equal(reference_clock_limit(&c, AHEAD_MS), NOW_MS);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_single_host_goes_by_zookeeper),
                cmocka_unit_test(a_clock_that_is_shared_with_zookeeper_yields_to_another_host),
                cmocka_unit_test(one_recent_witness_is_enough),
                cmocka_unit_test(a_witness_that_is_ahead_hastens_nothing),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
