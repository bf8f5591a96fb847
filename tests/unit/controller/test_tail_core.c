#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/model/tail_core.h"

static const int32_t isr[] = {0, 1, 2};
static struct election_replica replicas[3];
static struct election_input in;
static struct tail_wait wait;

/* Broker 0 was the leader. */
static int set_up(void **state)
{
        (void)state;
        for (int i = 0; i < 3; i++)
                replicas[i] =
                        (struct election_replica){.id = i, .assigned = true, .alive = true, .reports = true};
        in = (struct election_input){
                .has_state = true, .isr = isr, .n_isr = 3, .replicas = replicas, .n_replicas = 3};
        wait = (struct tail_wait){0};
        return 0;
}

static void the_wait_ends_with_the_last_report(void **state)
{
        (void)state;
        assert_true(tail_wait_continues(&wait, &in, 0));
        replicas[1].tail.integrity = LOG_INTACT;
        assert_true(tail_wait_continues(&wait, &in, 1));
        replicas[2].tail.integrity = LOG_INTACT;
        assert_false(tail_wait_continues(&wait, &in, 2));
}

static void a_silent_member_adds_less_than_half_a_second_to_the_first_report(void **state)
{
        (void)state;
        assert_true(tail_wait_continues(&wait, &in, 0));
        replicas[1].tail.integrity = LOG_INTACT;
        assert_true(tail_wait_continues(&wait, &in, 1000));
        assert_true(tail_wait_continues(&wait, &in, 1300));
        assert_false(tail_wait_continues(&wait, &in, 1450));
}

static void the_wait_ends_even_without_a_report(void **state)
{
        (void)state;
        assert_true(tail_wait_continues(&wait, &in, 0));
        assert_true(tail_wait_continues(&wait, &in, TAIL_PATIENCE_MS - 1));
        assert_false(tail_wait_continues(&wait, &in, TAIL_PATIENCE_MS));
}

static void a_single_candidate_is_not_asked(void **state)
{
        for (int obstacle = 0; obstacle < 6; obstacle++) {
                (void)set_up(state);
                in.n_isr -= obstacle == 0;
                replicas[2].alive = obstacle != 1;
                replicas[2].bounced = obstacle == 2;
                replicas[2].reports = obstacle != 3;
                replicas[2].draining = obstacle == 4;
                replicas[2].sick = obstacle == 5;
                replicas[2].health = HEALTH_DISK_HUNG;
                assert_false(tail_wait_continues(&wait, &in, 0));
                assert_false(wait.is_open);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(the_wait_ends_with_the_last_report, set_up),
                cmocka_unit_test_setup(a_silent_member_adds_less_than_half_a_second_to_the_first_report,
                                       set_up),
                cmocka_unit_test_setup(the_wait_ends_even_without_a_report, set_up),
                cmocka_unit_test_setup(a_single_candidate_is_not_asked, set_up),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
