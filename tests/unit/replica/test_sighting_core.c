#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/sighting_core.h"
#include "stop/copying_core.h"

static struct sighting seen;
static struct copying_pace other_partitions;
static int64_t steady_ms, n_unprotected;

static bool is_behind(int64_t roll_call, int64_t now_ms, int64_t leader_end, int64_t follower_end)
{
        const struct copying_ends ends = {leader_end, follower_end, n_unprotected};
        struct copying_pace pace = other_partitions;

        sighting_add_pace(&seen, ends, &pace);
        return sighting_update(&seen, &(struct sighting_poll){roll_call, 1000, now_ms}, ends, &pace,
                               steady_ms);
}

static void given_ends(int64_t leader_end, int64_t follower_end)
{
        seen = (struct sighting){0};
        steady_ms = n_unprotected = 0;
        other_partitions = (struct copying_pace){0};
        assert_false(is_behind(1, 0, leader_end, follower_end));
        assert_int_equal(seen.passed, 0);
}

static void given_a_mark_at(int64_t offset)
{
        given_ends(offset, offset);
}

static void given_a_fetching_follower_that_lacks(int64_t records)
{
        given_ends(records, 0);
        seen.owes_fetch = false;
}

static void an_idle_follower_passes_only_with_a_new_fetch(void **state)
{
        (void)state;
        given_a_mark_at(10);
        assert_false(is_behind(1, 1000, 10, 10));
        assert_int_equal(seen.passed, 0);
        assert_true(is_behind(1, 1001, 10, 10));
        given_a_mark_at(10);
        seen.owes_fetch = false;
        assert_false(is_behind(1, 5, 10, 10));
        assert_int_equal(seen.passed, 1);
}

static void neither_writes_nor_later_roll_calls_move_the_mark(void **state)
{
        (void)state;
        given_a_mark_at(10);
        seen.owes_fetch = false;
        assert_false(is_behind(2, 5, 50, 9));
        assert_false(is_behind(3, 9, 90, 10));
        assert_int_equal(seen.passed, 1);
        assert_int_equal(seen.mark, 90);
}

static void a_stuck_follower_is_behind_in_later_roll_calls_without_a_wait(void **state)
{
        (void)state;
        given_a_mark_at(10);
        seen.owes_fetch = false;
        assert_true(is_behind(2, 5000, 10, 9));
}

static void a_late_follower_has_to_reach_a_new_mark(void **state)
{
        (void)state;
        given_a_mark_at(10);
        seen.owes_fetch = false;
        assert_false(is_behind(1, 5000, 90, 10));
        assert_int_equal(seen.passed, 0);
        seen.owes_fetch = false;
        assert_false(is_behind(1, 5100, 99, 90));
        assert_int_equal(seen.passed, 1);
}

static void the_limit_outlasts_a_fetch_that_waits(void **state)
{
        (void)state;
        assert_int_equal(copying_limit_ms(1), 1000);
        assert_int_equal(copying_limit_ms(500), 1000);
        assert_int_equal(copying_limit_ms(2000), 2500);
}

static void a_follower_that_keeps_pace_passes_when_it_reaches_the_mark(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(300);
        assert_false(is_behind(1, 1500, 450, 150));
        assert_int_equal(seen.passed, 0);
        assert_false(is_behind(1, 3000, 600, 300));
        assert_int_equal(seen.passed, 1);
}

static void any_other_follower_is_behind_after_the_usual_limit(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(300);
        assert_true(is_behind(1, 1001, 300, 0));    /* it has stopped */
        assert_true(is_behind(1, 1001, 1300, 200)); /* it would need five seconds */
        assert_true(is_behind(1, 1001, 300, 20));   /* it would need 15 seconds */
}

static void a_follower_whose_backlog_has_been_creeping_up_gets_no_more_time(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(300);
        steady_ms = -COPYING_PACE_LIMIT_MS;
        assert_false(is_behind(1, 1500, 462, 150));
        steady_ms--;
        assert_true(is_behind(1, 1500, 462, 150));
}

static void growth_from_writes_with_acks_all_decides_nothing(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(300);
        n_unprotected = 10;
        assert_false(is_behind(1, 1001, 450, 100));
}

/* The follower copies one record per millisecond. The rule for the ISR has not noticed the flood yet. */
static void a_flood_with_acks_1_gets_only_the_usual_limit_however_recently_it_began(void **state)
{
        (void)state;
        for (int64_t percent = 110; percent <= 500; percent += 10)
                for (int64_t began_ms = -4000; began_ms < 0; began_ms += 100) {
                        int64_t backlog = -began_ms * (percent - 100) / 100;

                        given_a_fetching_follower_that_lacks(backlog);
                        steady_ms = began_ms;
                        n_unprotected = 1001 * percent / 100;
                        assert_int_equal(is_behind(1, 1001, backlog + n_unprotected, 1001), backlog > 1001);
                }
}

static void a_backlog_that_the_window_bounds_need_only_be_copied_in_time(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(300);
        steady_ms = SIGHTING_BOUNDED;
        assert_true(is_behind(1, 1001, 300, 0));
        assert_false(is_behind(1, 1001, 500, 100));
        assert_true(is_behind(1, COPYING_PACE_LIMIT_MS + 1, 500, 200));
}

static void a_partition_may_await_its_turn_on_a_busy_link_but_not_for_long(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(10);
        other_partitions = (struct copying_pace){.copied = 1000, .backlog = 500};
        assert_false(is_behind(1, COPYING_PACE_LIMIT_MS, 10, 0));
        assert_true(is_behind(1, COPYING_PACE_LIMIT_MS + 1, 10, 0));
        seen.owes_fetch = true;
        assert_true(is_behind(1, 1001, 10, 0));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(an_idle_follower_passes_only_with_a_new_fetch),
                cmocka_unit_test(neither_writes_nor_later_roll_calls_move_the_mark),
                cmocka_unit_test(a_stuck_follower_is_behind_in_later_roll_calls_without_a_wait),
                cmocka_unit_test(a_late_follower_has_to_reach_a_new_mark),
                cmocka_unit_test(the_limit_outlasts_a_fetch_that_waits),
                cmocka_unit_test(a_follower_that_keeps_pace_passes_when_it_reaches_the_mark),
                cmocka_unit_test(any_other_follower_is_behind_after_the_usual_limit),
                cmocka_unit_test(a_follower_whose_backlog_has_been_creeping_up_gets_no_more_time),
                cmocka_unit_test(growth_from_writes_with_acks_all_decides_nothing),
                cmocka_unit_test(a_flood_with_acks_1_gets_only_the_usual_limit_however_recently_it_began),
                cmocka_unit_test(a_backlog_that_the_window_bounds_need_only_be_copied_in_time),
                cmocka_unit_test(a_partition_may_await_its_turn_on_a_busy_link_but_not_for_long),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
