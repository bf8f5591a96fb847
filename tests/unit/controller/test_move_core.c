#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "controller/model/move_core.h"

#define START_MS 1000
#define HOUR_MS  3600000

static struct move_facts facts_at(int64_t elapsed_ms)
{
        return (struct move_facts){
                .successor = 2, .leader_epoch = 5, .supported = true, .now_ms = START_MS + elapsed_ms};
}

static enum move_action decide_at(struct move *m, int64_t elapsed_ms)
{
        const struct move_facts f = facts_at(elapsed_ms);

        return move_decide(m, &f);
}

static struct move reported(bool ready, int64_t missing)
{
        struct move m = {0};

        assert_int_equal(decide_at(&m, 0), MOVE_POLL);
        assert_int_equal(decide_at(&m, 0), MOVE_WAIT);
        assert_true(move_on_report(&m, 2, 5, ready, missing, START_MS));
        return m;
}

static void a_move_awaits_a_response_of_the_successor(void **state)
{
        struct move_facts f = facts_at(0);
        struct move m = {0};

        (void)state;
        f.unheard = true;
        assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
        assert_in_range(m.due_ms - START_MS, 1, 10);
        f.now_ms += HOUR_MS;
        assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
        assert_false(move_is_announced(&m));
        assert_int_equal(decide_at(&m, HOUR_MS), MOVE_POLL);
        f.signalled = true;
        assert_int_equal(move_decide(&(struct move){0}, &f), MOVE_WAIT);
}

static void a_move_is_written_once_the_successor_is_ready(void **state)
{
        struct move m = reported(false, 7);

        (void)state;
        assert_int_equal(decide_at(&m, 1), MOVE_WAIT);
        assert_int_equal(decide_at(&m, m.due_ms - START_MS), MOVE_POLL);
        assert_true(move_on_report(&m, 2, 5, true, 0, START_MS + 5));
        assert_false(move_on_report(&m, 2, 5, false, 1, START_MS + 6));
        assert_int_equal(decide_at(&m, 6), MOVE_WRITE);
}

static void a_leader_without_support_is_replaced_immediately(void **state)
{
        struct move m = reported(false, 7);
        struct move_facts f = facts_at(1);

        (void)state;
        f.supported = false;
        assert_int_equal(move_decide(&m, &f), MOVE_FORCE);
        assert_int_equal(m.missing, MOVE_UNKNOWN);
        assert_int_equal(m.state, MOVE_NONE);
}

static void a_report_holds_for_one_successor_and_one_leader_epoch(void **state)
{
        struct move m = reported(true, 0);
        struct move_facts f = facts_at(1);

        (void)state;
        f.successor = 3;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
        assert_false(move_on_report(&m, 2, 5, true, 0, f.now_ms));
        assert_true(move_on_report(&m, 3, 5, true, 0, f.now_ms));
        f.leader_epoch = 6;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
        assert_false(move_on_report(&m, 3, 5, true, 0, f.now_ms));
}

static void a_move_without_a_deadline_is_never_forced(void **state)
{
        struct move m = reported(false, 7);

        (void)state;
        assert_int_equal(decide_at(&m, HOUR_MS), MOVE_POLL);
}

static void a_move_is_forced_shortly_before_the_deadline(void **state)
{
        struct move m = reported(false, 7);
        struct move_facts f = facts_at(56999);

        (void)state;
        f.deadline_ms = START_MS + 60000;
        f.at_limit = LIMIT_STOPS;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
        f.now_ms++;
        assert_int_equal(move_decide(&m, &f), MOVE_FORCE);
        assert_int_equal(m.missing, 7);
}

static void a_passed_deadline_still_gives_the_successor_a_chance(void **state)
{
        struct move m = {0};
        struct move_facts f = facts_at(0);

        (void)state;
        f.deadline_ms = 1;
        f.at_limit = LIMIT_STOPS;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
}

static void after_sigterm_a_move_waits_four_seconds_for_all_successors_together(void **state)
{
        struct move m = reported(false, 7);
        struct move_facts f = facts_at(3999);

        (void)state;
        f.signalled = true;
        f.successor = 3;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
        f.now_ms++;
        assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
        assert_true(move_on_report(&m, 3, 5, false, 7, f.now_ms));
        assert_int_equal(move_decide(&m, &f), MOVE_FORCE);
}

static void nothing_forces_a_move_that_the_leader_has_not_confirmed(void **state)
{
        const struct move_facts hurries[] = {
                {0}, {.at_limit = LIMIT_STOPS, .deadline_ms = 1}, {.signalled = true}, {.sick = true}};

        (void)state;
        for (size_t i = 0; i < sizeof(hurries) / sizeof(hurries[0]); i++) {
                struct move_facts f = hurries[i];
                struct move m = {0};

                f.supported = true;
                assert_int_equal(move_decide(&m, &f), MOVE_POLL);
                f.now_ms += HOUR_MS;
                assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
        }
}

static void a_leader_that_has_stepped_down_leaves_the_risk_unknown(void **state)
{
        struct move m = reported(true, MOVE_UNKNOWN);

        (void)state;
        assert_int_equal(decide_at(&m, 1), MOVE_FORCE);
        assert_true(move_is_cut_short(&m, 2, false));
}

static void a_sick_leader_waits_four_seconds_for_its_successor(void **state)
{
        struct move m = reported(false, 7);
        struct move_facts f = facts_at(3999);

        (void)state;
        f.sick = true;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
        f.now_ms++;
        assert_int_equal(move_decide(&m, &f), MOVE_FORCE);
        assert_int_equal(m.missing, 7);
}

static void the_wait_for_an_unverified_successor_is_bounded(void **state)
{
        const struct {
                struct move_facts facts;
                int64_t wait_ms;
        } cases[] = {
                {{0}, 30000},
                {{.at_limit = LIMIT_STOPS, .deadline_ms = START_MS + 203000}, 100000},
                {{.at_limit = LIMIT_STOPS, .deadline_ms = HOUR_MS, .signalled = true}, 1000},
                {{.sick = true}, 0},
        };

        (void)state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                struct move_facts f = cases[i].facts;
                struct move m = {0};

                f.supported = f.unverified = true;
                for (f.now_ms = START_MS; f.now_ms < START_MS + cases[i].wait_ms; f.now_ms += 100) {
                        assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
                        assert_false(move_is_announced(&m));
                }
                assert_int_equal(move_decide(&m, &f), MOVE_POLL);
                f.now_ms += 3999; /* the transfer still has its whole time */
                assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
                assert_true(move_is_announced(&m));
        }
}

static void a_wait_for_verification_releases_the_leader_from_its_promise(void **state)
{
        struct move m = reported(true, 0);
        struct move_facts f = facts_at(1);

        (void)state;
        f.successor = 3;
        f.unverified = true;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
        assert_false(move_is_announced(&m));
        f.unverified = false;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
        assert_true(move_is_announced(&m));
}

static void a_cut_off_successor_holds_up_writes_only_if_the_leader_must_go(void **state)
{
        const struct move_facts urgent[] = {{.signalled = true}, {.sick = true}};

        (void)state;
        for (size_t i = 0; i < sizeof(urgent) / sizeof(urgent[0]); i++) {
                struct move m = reported(false, 7);
                struct move_facts f = facts_at(1);

                f.cut_off = true;
                f.deadline_ms = START_MS;
                f.at_limit = LIMIT_STOPS;
                assert_int_equal(move_decide(&m, &f), MOVE_POLL);
                assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
                assert_false(move_is_announced(&m));
                f.signalled = urgent[i].signalled;
                f.sick = urgent[i].sick;
                assert_int_equal(move_decide(&m, &f), MOVE_POLL);
                assert_true(move_is_announced(&m));
        }
}

static void a_forced_drain_takes_a_cut_off_successor_only_if_it_lacks_nothing(void **state)
{
        struct move complete = reported(false, 0), lacking = reported(false, 7);
        struct move_facts f = facts_at(1);

        (void)state;
        f.cut_off = f.overruled = true;
        assert_int_equal(move_decide(&complete, &f), MOVE_FORCE);
        assert_int_equal(move_decide(&lacking, &f), MOVE_POLL);
        assert_int_equal(move_decide(&lacking, &f), MOVE_WAIT);
        assert_false(move_is_announced(&lacking));
}

static void a_leaders_failure_forces_a_move_that_is_not_ready(void **state)
{
        struct move none = {0}, ready = reported(true, 0), lagging = reported(false, 7);

        (void)state;
        assert_false(move_is_cut_short(&none, 2, false));
        assert_true(move_is_cut_short(&none, 0, true));
        assert_int_equal(none.missing, MOVE_UNKNOWN);
        assert_false(move_is_cut_short(&ready, 2, false));
        assert_true(move_is_cut_short(&lagging, 2, false));
        assert_int_equal(lagging.missing, 7);
        assert_true(move_is_cut_short(&ready, 3, false));
        assert_int_equal(ready.missing, MOVE_UNKNOWN);
}

static void no_move_is_forced_to_a_silent_successor_or_by_a_caller_that_may_decline(void **state)
{
        struct move m = reported(false, 7);
        struct move_facts f = facts_at(HOUR_MS);

        (void)state;
        f.deadline_ms = START_MS;
        f.at_limit = LIMIT_WITHDRAWS;
        assert_int_equal(move_decide(&m, &f), MOVE_POLL);
        f.signalled = f.unheard = true;
        assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
        f.unheard = false;
        assert_int_equal(move_decide(&m, &f), MOVE_FORCE);
}

static void no_hurry_forces_a_move_before_its_time(void **state)
{
        const struct {
                struct move_facts facts;
                int64_t missing;
        } cases[] = {
                {{.signalled = true}, 7},
                {{.at_limit = LIMIT_STOPS, .deadline_ms = 1}, 7},
                {{.overruled = true}, 0},
                {{.signalled = true, .cut_off = true}, 0},
                {{.signalled = true, .cut_off = true, .overruled = true}, 7},
        };

        (void)state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                struct move m = reported(false, cases[i].missing);
                struct move_facts f = cases[i].facts;

                f.successor = 2;
                f.leader_epoch = 5;
                f.supported = true;
                f.now_ms = START_MS + 1;
                assert_int_equal(move_decide(&m, &f), MOVE_WAIT);
        }
}

static void a_force_asks_about_a_cut_off_successor_unless_it_is_known_to_lag(void **state)
{
        struct move fresh = {0}, lagging = reported(false, 7), healed = lagging;
        struct move_facts f = facts_at(1);

        (void)state;
        f.cut_off = true;
        assert_int_equal(move_decide(&fresh, &f), MOVE_WAIT);
        assert_false(move_on_report(&fresh, 2, 0, true, 0, f.now_ms));
        assert_int_equal(move_decide(&healed, &f), MOVE_POLL);
        f.cut_off = false;
        f.unheard = true;
        assert_int_equal(move_decide(&healed, &f), MOVE_WAIT);
        f.unheard = false;
        f.cut_off = f.overruled = true;
        assert_int_equal(move_decide(&fresh, &f), MOVE_POLL);
        assert_int_equal(move_decide(&healed, &f), MOVE_POLL);
        f.successor = 3;
        (void)move_decide(&lagging, &f);
        assert_true(move_is_announced(&lagging));
}

static void only_a_reported_lag_becomes_slow(void **state)
{
        struct move polling = {0}, lagging = reported(false, 7);

        (void)state;
        assert_int_equal(decide_at(&polling, 0), MOVE_POLL);
        assert_true(polling.due_ms > START_MS); /* or its timer would spin */
        assert_false(move_is_slow(&polling, START_MS + HOUR_MS));
        assert_false(move_is_slow(&lagging, START_MS + 1));
        assert_true(move_is_slow(&lagging, START_MS + 1000));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_move_is_written_once_the_successor_is_ready),
                cmocka_unit_test(a_leader_without_support_is_replaced_immediately),
                cmocka_unit_test(a_report_holds_for_one_successor_and_one_leader_epoch),
                cmocka_unit_test(a_move_without_a_deadline_is_never_forced),
                cmocka_unit_test(a_move_is_forced_shortly_before_the_deadline),
                cmocka_unit_test(a_passed_deadline_still_gives_the_successor_a_chance),
                cmocka_unit_test(after_sigterm_a_move_waits_four_seconds_for_all_successors_together),
                cmocka_unit_test(nothing_forces_a_move_that_the_leader_has_not_confirmed),
                cmocka_unit_test(a_leader_that_has_stepped_down_leaves_the_risk_unknown),
                cmocka_unit_test(a_cut_off_successor_holds_up_writes_only_if_the_leader_must_go),
                cmocka_unit_test(a_forced_drain_takes_a_cut_off_successor_only_if_it_lacks_nothing),
                cmocka_unit_test(a_leaders_failure_forces_a_move_that_is_not_ready),
                cmocka_unit_test(a_move_awaits_a_response_of_the_successor),
                cmocka_unit_test(a_sick_leader_waits_four_seconds_for_its_successor),
                cmocka_unit_test(the_wait_for_an_unverified_successor_is_bounded),
                cmocka_unit_test(a_wait_for_verification_releases_the_leader_from_its_promise),
                cmocka_unit_test(no_move_is_forced_to_a_silent_successor_or_by_a_caller_that_may_decline),
                cmocka_unit_test(no_hurry_forces_a_move_before_its_time),
                cmocka_unit_test(a_force_asks_about_a_cut_off_successor_unless_it_is_known_to_lag),
                cmocka_unit_test(only_a_reported_lag_becomes_slow),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
