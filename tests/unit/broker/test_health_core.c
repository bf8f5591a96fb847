#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "health/health_core.h"

#define PEER .best_peer = HEALTH_HEALTHY

static const struct health_facts sound = {PEER}, hung = {PEER, .disk_wait_ticks = HEALTH_TIMEOUT_TICKS},
                                 full = {PEER, .disk_full = true},
                                 cut_off = {PEER, .isolation = ISOLATION_BLAMED},
                                 slow = {PEER, .disk_slow = true};

static void ticks(struct health *h, struct health_facts f, int n)
{
        while (n-- > 0)
                health_step(h, &f, true);
}

/* Returns how many ticks it took. */
static int recover(struct health *h)
{
        int n = 0;

        for (; h->stepped_down && n < 1000; n++)
                ticks(h, sound, 1);
        return n;
}

static void the_worst_fault_names_the_state(void **state)
{
        struct health_facts f = {PEER};
        struct health h = {0};

        (void)state;
        ticks(&h, f, 2);
        assert_int_equal(h.state, HEALTH_HEALTHY);
        f.disk_slow = true;
        ticks(&h, f, 2);
        assert_int_equal(h.state, HEALTH_DISK_SLOW);
        f.damaged_replicas = 1;
        ticks(&h, f, 2);
        assert_int_equal(h.state, HEALTH_REPLICAS_DAMAGED);
        f.disk_failed = true;
        ticks(&h, f, 2);
        assert_int_equal(h.state, HEALTH_DISK_FAILED);
        f.disk_full = true;
        ticks(&h, f, 2);
        assert_int_equal(h.state, HEALTH_DISK_FULL);
        f.isolation = ISOLATION_BLAMED;
        ticks(&h, f, 2);
        assert_int_equal(h.state, HEALTH_ISOLATED);
        f.disk_wait_ticks = HEALTH_TIMEOUT_TICKS;
        ticks(&h, f, 2);
        assert_int_equal(h.state, HEALTH_DISK_HUNG);
}

static void slowness_and_damage_give_up_nothing(void **state)
{
        struct health h = {0};

        (void)state;
        ticks(&h, (struct health_facts){PEER, .disk_slow = true, .disk_wait_ticks = HEALTH_TIMEOUT_TICKS - 1},
              100);
        assert_int_equal(h.state, HEALTH_DISK_SLOW);
        ticks(&h, (struct health_facts){PEER, .damaged_replicas = 5}, 100);
        assert_false(h.stepped_down || h.candidacy == CANDIDACY_YIELDS);
}

static void one_slow_probe_is_no_slow_disk_and_one_fast_probe_is_no_recovery(void **state)
{
        struct health h = {0};

        (void)state;
        ticks(&h, slow, 1);
        assert_int_equal(h.state, HEALTH_HEALTHY);
        ticks(&h, slow, 1);
        ticks(&h, sound, 7);
        assert_int_equal(h.state, HEALTH_DISK_SLOW);
        ticks(&h, sound, 1);
        assert_int_equal(h.state, HEALTH_HEALTHY);
}

static void a_disk_fault_is_reported_first_and_steps_down_two_ticks_later(void **state)
{
        const struct health_facts faults[] = {hung, full};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
                struct health h = {0};

                ticks(&h, faults[i], 2);
                assert_true(health_is_sick(h.state));
                assert_false(h.stepped_down || h.candidacy == CANDIDACY_YIELDS);
                ticks(&h, faults[i], 1);
                assert_true(h.stepped_down && h.candidacy == CANDIDACY_YIELDS);
        }
}

static void changed_facts_do_not_advance_time(void **state)
{
        const struct health_facts faults[] = {full, cut_off, slow};
        struct health h = {0};

        (void)state;
        for (size_t i = 0; i < 30; i++)
                health_step(&h, &faults[i / 10], false);
        assert_int_equal(h.state, HEALTH_HEALTHY);
        ticks(&h, full, 3);
        for (int i = 0; i < 100; i++)
                health_step(&h, &sound, false);
        assert_true(h.stepped_down);
}

static void no_broker_steps_down_without_a_peer_that_can_serve(void **state)
{
        const enum health_state peers[] = {HEALTH_DISK_FULL, HEALTH_ISOLATED, HEALTH_DISK_HUNG,
                                           N_HEALTH_STATES};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(peers); i++) {
                struct health_facts shared = hung;
                struct health h = {0};

                ticks(&h, hung, 2); /* the others notice it later */
                shared.best_peer = peers[i];
                ticks(&h, shared, 100);
                ticks(&h, hung, 2); /* and recover earlier */
                assert_true(health_is_hung(&h));
                assert_false(h.stepped_down || h.candidacy == CANDIDACY_YIELDS);
                health_step(&h, &sound, false);
                assert_int_equal(h.state, HEALTH_HEALTHY);
        }
}

static void a_broker_that_reports_no_health_can_take_over(void **state)
{
        struct health h = {0};

        (void)state;
        ticks(&h, (struct health_facts){.disk_full = true, .best_peer = HEALTH_UNKNOWN}, 3);
        assert_true(h.stepped_down);
}

static void isolation_must_last_for_two_ticks_in_a_row(void **state)
{
        struct health_facts alone = {.isolation = ISOLATION_BLAMED, .best_peer = N_HEALTH_STATES};
        struct health h = {0};

        (void)state;
        ticks(&h, alone, 1);
        ticks(&h, sound, 1);
        ticks(&h, alone, 1);
        assert_int_equal(h.state, HEALTH_HEALTHY);
        ticks(&h, alone, 1);
        assert_int_equal(h.state, HEALTH_ISOLATED);
        assert_true(h.stepped_down);
}

static void shared_isolation_is_reported_without_stepping_down(void **state)
{
        struct health h = {0};

        (void)state;
        ticks(&h, (struct health_facts){PEER, .isolation = ISOLATION_SHARED}, 100);
        ticks(&h, cut_off, 1); /* the links return one by one */
        assert_int_equal(h.state, HEALTH_ISOLATED);
        assert_false(h.stepped_down);
        health_step(&h, &sound, false);
        assert_int_equal(h.state, HEALTH_HEALTHY);
}

static void a_failed_directory_gives_up_only_the_controller_role(void **state)
{
        struct health h = {0};

        (void)state;
        ticks(&h, (struct health_facts){PEER, .disk_failed = true}, 100);
        assert_true(h.candidacy == CANDIDACY_YIELDS && !h.stepped_down);
        ticks(&h, (struct health_facts){.disk_failed = true, .best_peer = HEALTH_DISK_FAILED}, 1);
        assert_int_equal(h.candidacy, CANDIDACY_FULL);
}

static void a_fault_during_the_recovery_period_restarts_it(void **state)
{
        struct health h = {0};

        (void)state;
        ticks(&h, hung, 3);
        ticks(&h, sound, 3);
        assert_int_equal(h.state, HEALTH_DISK_HUNG);
        assert_false(health_is_hung(&h));
        ticks(&h, full, 1);
        assert_int_equal(h.state, HEALTH_DISK_FULL);
        assert_int_equal(recover(&h), 4);
        assert_int_equal(h.state, HEALTH_HEALTHY);
        assert_int_equal(h.candidacy, CANDIDACY_FULL);
}

static void each_relapse_doubles_the_recovery_period_until_the_broker_has_been_stable(void **state)
{
        const int expected[] = {4, 8, 16, 32, 32};
        struct health h = {0};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(expected); i++) {
                ticks(&h, sound, 50);
                ticks(&h, full, 100);
                assert_int_equal(recover(&h), expected[i]);
        }
        ticks(&h, sound, 64);
        ticks(&h, full, 3);
        assert_int_equal(recover(&h), 4);
}

static void one_broken_link_moves_only_the_controller_role(void **state)
{
        struct health h = {0};

        (void)state;
        ticks(&h, (struct health_facts){PEER, .isolation = ISOLATION_BYPASSED}, 1);
        assert_int_equal(h.candidacy, CANDIDACY_FULL);
        ticks(&h, (struct health_facts){PEER, .isolation = ISOLATION_BYPASSED}, 100);
        assert_int_equal(h.candidacy, CANDIDACY_YIELDS);
        assert_int_equal(h.state, HEALTH_HEALTHY);
        ticks(&h, (struct health_facts){PEER, .isolation = ISOLATION_SPLIT}, 100);
        assert_int_equal(h.candidacy, CANDIDACY_IN_TURNS);
        assert_int_equal(h.state, HEALTH_HEALTHY);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_worst_fault_names_the_state),
                cmocka_unit_test(slowness_and_damage_give_up_nothing),
                cmocka_unit_test(one_slow_probe_is_no_slow_disk_and_one_fast_probe_is_no_recovery),
                cmocka_unit_test(a_disk_fault_is_reported_first_and_steps_down_two_ticks_later),
                cmocka_unit_test(changed_facts_do_not_advance_time),
                cmocka_unit_test(no_broker_steps_down_without_a_peer_that_can_serve),
                cmocka_unit_test(a_broker_that_reports_no_health_can_take_over),
                cmocka_unit_test(isolation_must_last_for_two_ticks_in_a_row),
                cmocka_unit_test(shared_isolation_is_reported_without_stepping_down),
                cmocka_unit_test(a_failed_directory_gives_up_only_the_controller_role),
                cmocka_unit_test(a_fault_during_the_recovery_period_restarts_it),
                cmocka_unit_test(each_relapse_doubles_the_recovery_period_until_the_broker_has_been_stable),
                cmocka_unit_test(one_broken_link_moves_only_the_controller_role),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
