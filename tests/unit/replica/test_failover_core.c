#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "replica/failover_core.h"

static void a_hold_ends_with_the_failover_and_not_with_the_departure(void **state)
{
        struct failover f = {0};

        (void)state;
        failover_note_break(&f, 1, 1000);
        failover_note_departure(&f);
        failover_note_break(&f, 2, 1200);
        assert_int_equal(f.hold_until_ms, 1500);
        failover_note_replaced(&f);
        assert_int_equal(f.hold_until_ms, 0);
}

static void flapping_links_hold_responses_once_per_minute(void **state)
{
        struct failover f = {0};
        int held_ms = 0;

        (void)state;
        for (int32_t now_ms = 0; now_ms < 180000; now_ms += 100) {
                failover_note_break(&f, now_ms % 3, now_ms);
                held_ms += now_ms < f.hold_until_ms ? 100 : 0;
        }
        assert_int_equal(held_ms, 1500);
}

static void a_recovered_link_ends_the_hold(void **state)
{
        struct failover f = {0};

        (void)state;
        assert_true(failover_note_break(&f, 1, 1000));
        failover_note_recovery(&f, 2);
        assert_int_equal(f.hold_until_ms, 1500);
        failover_note_recovery(&f, 1);
        assert_int_equal(f.hold_until_ms, 0);
        failover_note_departure(&f);
        assert_false(failover_note_break(&f, 1, 2000));
}

static void every_real_crash_holds_responses(void **state)
{
        struct failover f = {0};

        (void)state;
        for (int64_t now_ms = 1000; now_ms < 5000; now_ms += 1000) {
                failover_note_break(&f, 1, now_ms);
                assert_int_equal(f.hold_until_ms, now_ms + 500);
                failover_note_departure(&f);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_hold_ends_with_the_failover_and_not_with_the_departure),
                cmocka_unit_test(flapping_links_hold_responses_once_per_minute),
                cmocka_unit_test(a_recovered_link_ends_the_hold),
                cmocka_unit_test(every_real_crash_holds_responses),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
