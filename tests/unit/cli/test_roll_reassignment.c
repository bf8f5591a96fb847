/* When a rolling restart of broker 1 waits for a reassignment, and how it reports that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/roll/roll_core.h"
#include "cli/roll/roll_show.h"

#define HEAL_MS 30000

static struct roll roll;
static struct roll_look look;
static int64_t now_ms;

static void set_partitions(int32_t in_transit, int32_t degraded)
{
        look.reassigning = look.in_transit = in_transit;
        look.under_replicated = in_transit + degraded;
}

static void begin(int32_t in_transit, bool degraded)
{
        const struct roll_params params = {.max_away = 1, .degraded = degraded, .heal_ms = HEAL_MS};

        look = (struct roll_look){
                .answered = true, .n = 1, .brokers = {{.id = 1, .registered = true, .epoch = 1, .life = 1}}};
        set_partitions(in_transit, 0);
        assert_int_equal(roll_begin(&roll, &params, (int32_t[]){1}, 1, &look, now_ms), 0);
}

/* Returns whether the roll has checked the broker's stop, which is never safe. */
static bool checks_after(int64_t ms)
{
        struct roll_order order;

        now_ms += ms;
        if (!roll_next(&roll, &look, now_ms, &order))
                return false;
        assert_int_equal(order.job, ROLL_JOB_CHECK);
        roll_on_result(&roll, 1, ROLL_JOB_CHECK, ROLL_NOT_YET, now_ms);
        return true;
}

static void assert_trouble(const char *expected)
{
        char text[300];

        roll_describe_trouble(&roll, text, sizeof(text));
        assert_string_equal(text, expected);
}

static void new_copies_do_not_delay_the_check(void **state)
{
        (void)state;
        begin(5, false);
        assert_true(checks_after(1));
}

static void they_are_no_allowance_for_a_degraded_roll(void **state)
{
        (void)state;
        begin(50, true);
        set_partitions(1, 2);
        assert_false(checks_after(1));
        assert_trouble("2 partitions are not in sync; a reassignment of 1 partition is running: see stepdown "
                       "reassign --list");
}

static void an_unsafe_stop_waits_while_partitions_complete(void **state)
{
        (void)state;
        begin(5, false);
        for (int32_t left = 5; left > 0; left--) {
                set_partitions(left, 0);
                assert_true(checks_after(HEAL_MS - 1));
        }
        assert_int_equal(roll.state, ROLL_GOING);
        assert_true(checks_after(HEAL_MS));
        assert_int_equal(roll.trouble, ROLL_UNSAFE);
}

static bool checks_after_copying(enum catch_up_state state, int64_t bytes)
{
        const struct catch_up_forecast f = {.state = state, .bytes = bytes, .reassignment = true};

        roll_on_backlog(&roll, 2, &f, now_ms);
        return checks_after(HEAL_MS / 2);
}

static void begin_waiting_for_a_copy(void)
{
        begin(1, false);
        roll.brokers[roll.n++] = (struct roll_broker){.id = 2, .epoch = 1, .life = 1};
        look.brokers[look.n++] = (struct roll_sight){.id = 2, .registered = true, .epoch = 1, .life = 1};
        assert_true(checks_after(1));
}

static void an_unsafe_stop_waits_while_the_backlog_falls(void **state)
{
        (void)state;
        begin_waiting_for_a_copy();
        for (int64_t bytes = 100; bytes > 90; bytes--)
                assert_true(checks_after_copying(CATCH_UP_MOVING, bytes));
        assert_int_equal(roll.state, ROLL_GOING);
        assert_true(checks_after_copying(CATCH_UP_MOVING, 95));
        assert_int_equal(roll.trouble, ROLL_UNSAFE);
}

static void a_copy_that_keeps_starting_over_is_no_progress(void **state)
{
        (void)state;
        begin_waiting_for_a_copy();
        assert_true(checks_after_copying(CATCH_UP_MEASURING, 100));
        assert_true(checks_after_copying(CATCH_UP_MEASURING, 50));
        assert_int_equal(roll.trouble, ROLL_UNSAFE);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(new_copies_do_not_delay_the_check),
                cmocka_unit_test(they_are_no_allowance_for_a_degraded_roll),
                cmocka_unit_test(an_unsafe_stop_waits_while_partitions_complete),
                cmocka_unit_test(an_unsafe_stop_waits_while_the_backlog_falls),
                cmocka_unit_test(a_copy_that_keeps_starting_over_is_no_progress),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
