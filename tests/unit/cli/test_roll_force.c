/* What --force does to the state machine of `stepdown restart`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/roll/roll_core.h"

static struct roll r;
static struct roll_look look;

static enum roll_job next_job(void)
{
        struct roll_order o;

        return roll_next(&r, &look, 1000, &o) ? o.job : ROLL_JOB_NONE;
}

static int begin_drain(void **state)
{
        const struct roll_params p = {.max_away = 1, .any_restart = true, .takes_turn = true};

        (void)state;
        look = (struct roll_look){.answered = true, .n = 1};
        look.brokers[0] = (struct roll_sight){.id = 2, .registered = true, .epoch = 5, .life = 50};
        return roll_begin(&r, &p, (int32_t[]){2}, 1, &look, 0) < 0 || next_job() != ROLL_JOB_DRAIN;
}

static void the_restart_replaces_the_drain_even_without_a_controller(void **state)
{
        (void)state;
        look.answered = false;
        assert_int_equal(next_job(), ROLL_JOB_NONE);

        roll_force(&r);
        assert_int_equal(next_job(), ROLL_JOB_RESTART);
        assert_int_equal(next_job(), ROLL_JOB_NONE);
        /* The hook has yet to take the force, but no later stop may. */
        assert_non_null(roll_find_forceable(&r));
        roll_on_result(&r, 2, ROLL_JOB_RESTART, ROLL_OK, 1000);
        assert_null(roll_find_forceable(&r));
}

static void a_process_that_has_started_meanwhile_is_not_restarted(void **state)
{
        (void)state;
        roll_force(&r);
        look.brokers[0].epoch++;
        look.brokers[0].life++;
        assert_int_equal(next_job(), ROLL_JOB_NONE);
}

static void an_interruption_takes_the_force_back(void **state)
{
        (void)state;
        roll_force(&r);
        roll_end(&r, ROLL_INTERRUPTED, ROLL_UNKNOWN, 1000);
        assert_int_equal(next_job(), ROLL_JOB_UNDO);
        assert_null(roll_find_forceable(&r));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(the_restart_replaces_the_drain_even_without_a_controller, begin_drain),
                cmocka_unit_test_setup(a_process_that_has_started_meanwhile_is_not_restarted, begin_drain),
                cmocka_unit_test_setup(an_interruption_takes_the_force_back, begin_drain),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
