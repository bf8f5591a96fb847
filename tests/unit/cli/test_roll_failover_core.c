#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/roll/roll_failover_core.h"

static struct roll roll;

/* No controller has responded since 1000 ms. Broker 1 was the last one, and the roll has restarted it. */
static int restart_the_controller(void **state)
{
        (void)state;
        roll = (struct roll){.state = ROLL_GOING, .trouble = ROLL_NO_CONTROLLER, .trouble_ms = 1000, .n = 2};
        roll.brokers[0] =
                (struct roll_broker){.id = 1, .ours = true, .phase = ROLL_RESTARTING, .now.controller = true};
        roll.brokers[1] = (struct roll_broker){.id = 2, .ours = true, .phase = ROLL_DONE};
        return 0;
}

static void a_failover_that_takes_too_long_becomes_an_outage(void **state)
{
        (void)state;
        assert_true(roll_failover_is_planned(&roll, 1000 + ROLL_FAILOVER_MS - 1));
        assert_false(roll_failover_is_planned(&roll, 1000 + ROLL_FAILOVER_MS));
}

static void the_loss_of_another_broker_as_controller_is_not_planned(void **state)
{
        (void)state;
        roll.brokers[0].now.controller = false;
        roll.brokers[1].now.controller = true;
        assert_false(roll_failover_is_planned(&roll, 1000));
}

static void a_roll_that_has_ended_reports_its_cause(void **state)
{
        (void)state;
        roll.state = ROLL_STOPPED;
        assert_false(roll_failover_is_planned(&roll, 1000));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(a_failover_that_takes_too_long_becomes_an_outage,
                                       restart_the_controller),
                cmocka_unit_test_setup(the_loss_of_another_broker_as_controller_is_not_planned,
                                       restart_the_controller),
                cmocka_unit_test_setup(a_roll_that_has_ended_reports_its_cause, restart_the_controller),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
