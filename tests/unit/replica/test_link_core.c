#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/link_core.h"

#define MB         INT64_C(1000000)
#define LAG_MAX_MS 30000

static const struct link_limits limits = {.lag_max_ms = LAG_MAX_MS, .response_bytes = 4 * MB};
static int64_t now_us;

/* For @ms, each response has @bytes and takes @took_ms, and the next one follows after @idle_ms. */
static void copy(struct link *k, int64_t bytes, int64_t took_ms, int64_t idle_ms, int64_t ms,
                 bool is_outpaced)
{
        for (int64_t until_us = now_us + ms * 1000; now_us < until_us; now_us += idle_ms * 1000) {
                struct link_response r = link_on_send(k, bytes, now_us);

                now_us += took_ms * 1000;
                k->fetched_ms = now_us / 1000;
                link_on_fetch(k, &r, limits, now_us);
                k->was_outpaced = is_outpaced;
        }
}

static void the_speed_excludes_idle_time_and_distance(void **)
{
        struct link near = {0}, far = {.round_trip_us = 150000};

        copy(&near, MB, 40, 160, 6000, false);
        copy(&far, MB, 190, 0, 6000, false);
        assert_int_equal(near.speed, 25 * MB);
        assert_int_equal(far.speed, 25 * MB);
        assert_false(near.is_full || far.is_full);
}

static void a_turn_covers_four_round_trips_within_the_limit(void **)
{
        static const int64_t cases[][2] = {{1, 0}, {10, MB}, {20, 2 * MB}, {150, 4 * MB}};

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct link k = {.round_trip_us = cases[i][0] * 1000};

                copy(&k, MB, 40 + cases[i][0], 0, 6000, false);
                assert_int_equal(k.turn_bytes, cases[i][1]);
        }
}

static void overlapping_connections_are_busy_only_once(void **)
{
        struct link k = {0};

        for (int round = 0; round < 20; round++) {
                struct link_response large = link_on_send(&k, 9 * MB, now_us);

                copy(&k, MB / 10, 5, 35, 400, false);
                link_on_fetch(&k, &large, limits, now_us);
        }
        assert_in_range(k.speed, 20 * MB, 30 * MB);
        assert_true(k.is_full);
}

static void a_quick_connection_does_not_hide_the_long_responses_of_others(void **)
{
        for (int n = 1; n <= 4; n++) {
                struct link_response large[4] = {0};
                struct link k = {0};

                for (int turn = 0; turn < 12 * n; turn++) {
                        link_on_fetch(&k, &large[turn % n], limits, now_us);
                        large[turn % n] = link_on_send(&k, 4 * MB, now_us);
                        copy(&k, 1000, 5, 495, 8000 / n, true);
                }
                assert_int_equal(k.slow_ms, LAG_MAX_MS);
                assert_in_range(k.speed, n * MB * 4 / 10, n * MB * 7 / 10);
        }
}

static void a_copy_that_may_be_throttled_adds_to_the_speed_but_never_fills_the_link(void **)
{
        struct link shared = {0}, alone = {0};

        for (int round = 0; round < 10; round++) {
                struct link_response large = link_on_send(&shared, 4 * MB, now_us);

                large.may_be_throttled = true;
                copy(&shared, MB / 10, 100, 0, 1000, false);
                link_on_fetch(&shared, &large, limits, now_us);
                large.busy_before_us = 0;
                link_on_fetch(&alone, &large, limits, now_us);
        }
        assert_in_range(shared.speed, 4 * MB, 6 * MB);
        assert_false(alone.is_full);
}

static void slowness_outlasts_a_good_period_and_ends_when_the_link_recovers(void **)
{
        struct link k = {0};

        copy(&k, MB, 1000, 0, 26000, true);
        copy(&k, MB, 1000, 0, 2000, false);
        assert_in_range(k.slow_ms, 18000, 26000);
        copy(&k, MB, 1000, 0, 60000, true);
        assert_int_equal(k.slow_ms, LAG_MAX_MS);
        assert_true(link_is_notably_slow(&k, LAG_MAX_MS, now_us / 1000));
        assert_false(link_is_notably_slow(&k, LAG_MAX_MS, now_us / 1000 + LAG_MAX_MS + 1));
        copy(&k, MB, 40, 160, 20000, true);
        assert_int_equal(k.slow_ms, 0);
}

static void a_short_pause_costs_a_slow_follower_no_more_than_its_period(void **)
{
        struct link k = {0};
        int64_t before_ms;

        copy(&k, MB, 1000, 0, 10000, true);
        before_ms = k.slow_ms;
        copy(&k, MB, 1000, 600, 1600, true);
        copy(&k, MB, 1000, 0, 3000, true);
        assert_true(k.slow_ms > before_ms);
}

static void an_absence_is_no_slowness(void **)
{
        struct link k = {0};

        copy(&k, MB, 3 * LAG_MAX_MS, 0, 3 * LAG_MAX_MS, true);
        assert_false(k.is_condemned || k.is_full);
        assert_int_equal(k.slow_ms, 0);
}

static void each_follower_has_its_own_entry_until_the_table_is_full(void **)
{
        static struct links all;

        for (int32_t i = 0; i < LINKS_MAX; i++)
                links_get(&all, i * LINKS_MAX)->speed = i;
        for (int32_t i = 0; i < LINKS_MAX; i++)
                assert_int_equal(links_get(&all, i * LINKS_MAX)->speed, i);
        assert_null(links_get(&all, INT32_MAX));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_speed_excludes_idle_time_and_distance),
                cmocka_unit_test(a_turn_covers_four_round_trips_within_the_limit),
                cmocka_unit_test(overlapping_connections_are_busy_only_once),
                cmocka_unit_test(a_quick_connection_does_not_hide_the_long_responses_of_others),
                cmocka_unit_test(a_copy_that_may_be_throttled_adds_to_the_speed_but_never_fills_the_link),
                cmocka_unit_test(slowness_outlasts_a_good_period_and_ends_when_the_link_recovers),
                cmocka_unit_test(a_short_pause_costs_a_slow_follower_no_more_than_its_period),
                cmocka_unit_test(an_absence_is_no_slowness),
                cmocka_unit_test(each_follower_has_its_own_entry_until_the_table_is_full),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
