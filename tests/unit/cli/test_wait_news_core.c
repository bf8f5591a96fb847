#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/roll/wait_news_core.h"

static struct stop_status status;
static struct wait_news told;

/* The lines of @seconds more seconds in the present status. */
static int lines_in(int seconds)
{
        int n = 0;

        for (int poll = 0; poll < 5 * seconds; poll++, status.elapsed_ms += 200)
                n += wait_news_is_due(&told, &status);
        return n;
}

static void an_estimate_that_is_withdrawn_does_not_stay_the_last_line(void **state)
{
        (void)state;
        told = (struct wait_news){0};
        status = (struct stop_status){.state = DRAIN_WAITING, .queue = {.known = true, .wait_ms = 4000}};
        assert_int_equal(lines_in(20), 1);
        status.queue.wait_ms = QUEUE_UNKNOWN;
        assert_int_equal(lines_in(20), 1);
        assert_int_equal(lines_in(120), 2);
}

static void a_slow_drain_and_a_missing_controller_are_reported(void **state)
{
        (void)state;
        told = (struct wait_news){0};
        status = (struct stop_status){.state = DRAIN_DRAINING};
        assert_int_equal(lines_in(9), 0);
        assert_int_equal(lines_in(9), 1);
        status.why = DRAIN_WHY_ZOOKEEPER;
        assert_int_equal(lines_in(20), 1);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(an_estimate_that_is_withdrawn_does_not_stay_the_last_line),
                cmocka_unit_test(a_slow_drain_and_a_missing_controller_are_reported),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
