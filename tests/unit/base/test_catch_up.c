#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/catch_up_core.h"

#define MB INT64_C(1000000)

static void assert_text(struct catch_up_forecast f, const char *expected)
{
        char text[CATCH_UP_TEXT_SIZE];
        json_auto_t *json = catch_up_to_json(&f);
        struct catch_up_forecast again = catch_up_from_json(json);

        catch_up_text(&again, text);
        assert_string_equal(text, expected);
}

static void a_steady_catch_up_is_unknown_at_first_and_then_exact(void **state)
{
        struct catch_up c = {0};

        (void)state;
        for (int64_t s = 0; s < 600; s += 2) {
                struct catch_up_forecast f = catch_up_note(&c, (600 - s) * MB, s * 1000);

                if (s * 1000 < CATCH_UP_MEASURE_MS)
                        assert_int_equal(f.left_ms, CATCH_UP_UNKNOWN);
                else
                        assert_in_range(f.left_ms, (600 - s) * 1000 - 1, (600 - s) * 1000 + 1);
                assert_int_equal(f.peak_bytes, 600 * MB);
        }
        assert_text(catch_up_note(&c, 0, 600000), "caught up");
}

static void bursts_even_out(void **state)
{
        struct catch_up c = {0};

        (void)state;
        for (int64_t s = 0; s < 550; s += 2) {
                struct catch_up_forecast f = catch_up_note(&c, (660 - s / 11 * 11) * MB, s * 1000);

                if (s >= 34)
                        assert_in_range(f.left_ms, (660 - s) * 850, (660 - s) * 1150);
        }
}

static void a_backlog_that_stays_or_grows_is_stalled_until_it_shrinks(void **state)
{
        (void)state;
        for (int64_t growth = 0; growth <= MB; growth += MB) {
                struct catch_up_forecast f;
                struct catch_up c = {0};
                int64_t s = 0, bytes = 900 * MB;

                for (; s < 60; s += 2)
                        f = catch_up_note(&c, bytes -= 10 * MB, s * 1000);
                assert_int_equal(f.state, CATCH_UP_MOVING);
                for (; s < 92; s += 2)
                        f = catch_up_note(&c, bytes += growth, s * 1000);
                assert_int_equal(f.state, CATCH_UP_STALLED);
                assert_int_equal(f.left_ms, CATCH_UP_UNKNOWN);
                for (; s < 100; s += 2)
                        f = catch_up_note(&c, bytes -= 10 * MB, s * 1000);
                assert_int_equal(f.state, CATCH_UP_MOVING);
        }
}

static void a_missing_sample_is_unknown_and_a_long_pause_starts_anew(void **state)
{
        struct catch_up c = {0};

        (void)state;
        for (int64_t s = 0; s <= 20; s += 2)
                (void)catch_up_note(&c, (40000 - s * 58) * MB, s * 1000);
        assert_text(catch_up_note(&c, CATCH_UP_UNKNOWN, 22000), "an unknown amount behind, time unknown");
        assert_text(catch_up_note(&c, (40000 - 34 * 58) * MB, 34000), "38 GB behind, about 11 minutes");
        assert_text(catch_up_note(&c, 1500, 100000), "1.5 kB behind, time unknown");
}

static void a_backlog_is_unknown_if_any_part_is_and_never_zero_while_a_replica_is_out_of_sync(void **state)
{
        struct backlog b = {0};

        (void)state;
        assert_int_equal(backlog_bytes(&b), 0);
        backlog_add(&b, 0, 0);
        assert_int_equal(backlog_bytes(&b), 1);
        backlog_add(&b, 10, 0);
        assert_int_equal(backlog_bytes(&b), CATCH_UP_UNKNOWN);
        backlog_add(&b, 5, 100);
        assert_int_equal(backlog_bytes(&b), 1500);
        backlog_add(&b, CATCH_UP_UNKNOWN, 100);
        assert_int_equal(backlog_bytes(&b), CATCH_UP_UNKNOWN);
}

static void a_forecast_counts_down_between_samples_but_unknown_stays_unknown(void **state)
{
        const struct catch_up_forecast f = {.state = CATCH_UP_MOVING, .left_ms = 5000};

        (void)state;
        assert_int_equal(catch_up_aged(f, 2000).left_ms, 3000);
        assert_int_equal(catch_up_aged(f, 9000).left_ms, 1);
        assert_int_equal(catch_up_aged(catch_up_from_json(NULL), 2000).left_ms, CATCH_UP_UNKNOWN);
}

static void a_reassignment_is_named_and_has_a_series_of_its_own(void **state)
{
        struct catch_up c = {0};

        (void)state;
        for (int64_t s = 0; s < 40; s += 2)
                (void)catch_up_note(&c, (40 - s) * MB, s * 1000);
        catch_up_select(&c, true);
        for (int64_t s = 40; s < 60; s += 2)
                (void)catch_up_note(&c, (160 - s) * MB, s * 1000);
        assert_text(catch_up_note(&c, 100 * MB, 60000), "100 MB of a reassignment to copy, about 100 s");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_reassignment_is_named_and_has_a_series_of_its_own),
                cmocka_unit_test(a_steady_catch_up_is_unknown_at_first_and_then_exact),
                cmocka_unit_test(a_forecast_counts_down_between_samples_but_unknown_stays_unknown),
                cmocka_unit_test(bursts_even_out),
                cmocka_unit_test(a_backlog_that_stays_or_grows_is_stalled_until_it_shrinks),
                cmocka_unit_test(a_missing_sample_is_unknown_and_a_long_pause_starts_anew),
                cmocka_unit_test(
                        a_backlog_is_unknown_if_any_part_is_and_never_zero_while_a_replica_is_out_of_sync),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
