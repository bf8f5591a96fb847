#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/sighting_core.h"
#include "stop/copying_core.h"

static struct sighting seen;
static struct copying_pace pace; /* with the records that it has copied in other partitions */

static bool is_behind(int64_t roll_call, int64_t now_ms, int64_t leader_end, int64_t follower_end)
{
        struct copying_pace sum = pace;

        sum.copied += sighting_copied(&seen, follower_end);
        return sighting_update(&seen, &(struct sighting_poll){roll_call, 1000, now_ms},
                               (struct copying_ends){leader_end, follower_end}, &sum);
}

static void given_ends(int64_t leader_end, int64_t follower_end)
{
        seen = (struct sighting){0};
        pace = (struct copying_pace){.backlog.queued = 1000};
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

static void a_follower_that_has_stopped_is_behind_after_the_usual_limit(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(300);
        assert_false(is_behind(1, 1000, 300, 0));
        assert_true(is_behind(1, 1001, 300, 0));
}

static void only_a_backlog_of_writes_with_acks_all_gives_more_time(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(300);
        pace.backlog = (struct copying_backlog){.queued = 1000, .unprotected = 249};
        assert_false(is_behind(1, 1001, 500, 100));
        assert_true(is_behind(1, COPYING_PACE_LIMIT_MS + 1, 500, 200));
        pace.backlog.unprotected = 250;
        assert_false(is_behind(1, 1000, 500, 100));
        assert_true(is_behind(1, 1001, 500, 100));
        pace.backlog = (struct copying_backlog){0}; /* it lacks the records of an earlier leader */
        assert_true(is_behind(1, 1001, 300, 100));
}

static void the_records_that_it_copies_for_another_topic_excuse_no_flood_with_acks_1(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(300);
        pace = (struct copying_pace){.copied = 100000, .backlog = {.queued = 1000, .unprotected = 1000}};
        assert_true(is_behind(1, 1001, 450, 100));
}

static void a_partition_may_await_its_turn_on_a_busy_link_but_not_for_long(void **state)
{
        (void)state;
        given_a_fetching_follower_that_lacks(10);
        pace.copied = 1000;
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
                cmocka_unit_test(a_follower_that_has_stopped_is_behind_after_the_usual_limit),
                cmocka_unit_test(only_a_backlog_of_writes_with_acks_all_gives_more_time),
                cmocka_unit_test(the_records_that_it_copies_for_another_topic_excuse_no_flood_with_acks_1),
                cmocka_unit_test(a_partition_may_await_its_turn_on_a_busy_link_but_not_for_long),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
