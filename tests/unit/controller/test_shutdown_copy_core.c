/* The phases of a cluster shutdown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/model/shutdown_copy_core.h"

static struct shutdown declared(void)
{
        struct shutdown s = {0};

        assert_true(shutdown_follow(&s, SHUTDOWN_COPYING, 0));
        assert_int_equal(copy_tally_at_risk(&s.tally), -1);
        return s;
}

static void stops_are_held_until_the_proof_is_stored(void **state)
{
        struct shutdown s = declared();

        (void)state;
        shutdown_count(&s, (struct copy_tally){.uncopied = 5});
        assert_true(shutdown_holds_stops(&s));
        shutdown_count(&s, (struct copy_tally){0});
        assert_true(shutdown_holds_stops(&s));
        assert_false(shutdown_follow(&s, SHUTDOWN_PROVEN, 1));
        assert_false(shutdown_holds_stops(&s));
}

static void a_late_proof_counts_but_holds_no_stop_again(void **state)
{
        struct shutdown s = declared();

        (void)state;
        (void)shutdown_follow(&s, SHUTDOWN_COPYING, SHUTDOWN_COPY_MS);
        shutdown_count(&s, (struct copy_tally){0});
        assert_int_equal(s.phase, SHUTDOWN_UNPROVEN);
        (void)shutdown_follow(&s, SHUTDOWN_PROVEN, SHUTDOWN_COPY_MS);
        assert_int_equal(s.phase, SHUTDOWN_PROVEN);
}

static void a_failed_leader_leaves_the_risk_unknown(void **state)
{
        struct shutdown s = declared();

        (void)state;
        shutdown_note_failed_leader(&s);
        shutdown_count(&s, (struct copy_tally){0});
        assert_false(shutdown_holds_stops(&s));
        assert_int_equal(copy_tally_at_risk(&s.tally), -1);
}

static void each_shutdown_needs_its_own_proof(void **state)
{
        struct shutdown s = {0};

        (void)state;
        (void)shutdown_follow(&s, SHUTDOWN_PROVEN, 0);
        assert_false(shutdown_needs_count(&s));
        assert_true(shutdown_follow(&s, SHUTDOWN_COPYING, 1));
        assert_true(shutdown_needs_count(&s));
        assert_int_equal(shutdown_next(SHUTDOWN_OFF, SHUTDOWN_STORED), SHUTDOWN_OFF);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(stops_are_held_until_the_proof_is_stored),
                cmocka_unit_test(a_late_proof_counts_but_holds_no_stop_again),
                cmocka_unit_test(a_failed_leader_leaves_the_risk_unknown),
                cmocka_unit_test(each_shutdown_needs_its_own_proof),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
