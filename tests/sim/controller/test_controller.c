/* Seeded schedules for the real controller. See world.h and ../search.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "../search.h"
#include "world.h"

#define PRINTED_PER_RULE 20

static char hint[128];

/* An assertion of the product is a finding too. */
static void on_abort(int signal_number)
{
        (void)signal_number;
        (void)!write(STDERR_FILENO, hint, strlen(hint));
}

/* Returns how many violations of the same rule there have been. */
static int count(const char *violation)
{
        static struct {
                char rule[32];
                int n;
        } rules[32];
        int length = (int)strcspn(violation, ":");
        size_t i = 0;

        while (rules[i].n > 0 && strncmp(rules[i].rule, violation, (size_t)length) != 0)
                i++;
        (void)snprintf(rules[i].rule, sizeof(rules[i].rule), "%.*s", length, violation);
        return ++rules[i].n;
}

static void no_schedule_fails_the_judge(void **state)
{
        uint64_t runs = sim_runs(), first = sim_first_seed(), failures = 0, stops[2] = {0};

        (void)state;
        (void)signal(SIGABRT, on_abort);
        for (uint64_t seed = first; seed < first + runs; seed++) {
                const char *violation;

                (void)snprintf(hint, sizeof(hint), "see STEPDOWN_SIM_RUNS=1 STEPDOWN_SIM_SEED=%llu\n",
                               (unsigned long long)seed);
                is_tracing = runs == 1;
                violation = schedule_run(seed);
                failures += violation != NULL;
                if (violation && count(violation) <= PRINTED_PER_RULE)
                        print_message("%s; %s", violation, hint);
                if (world.operations[0].exited_ms != NEVER)
                        stops[world.operations[0].is_protected]++;
        }
        print_message("%llu protected and %llu unprotected stops\n", (unsigned long long)stops[1],
                      (unsigned long long)stops[0]);
        assert_int_equal(failures, 0);
        /* A simulation in which nothing happens proves nothing. */
        assert_true(runs < 500 || (stops[1] > runs / 10 && stops[0] > runs / 50));
}

/* Broker 4 joins the ISR behind a lagging follower, which completes the drain of a broker that has SIGTERM.
 */
static void an_exit_relies_on_no_follower_that_joined_after_the_roll_call(void **state)
{
        (void)state;
        is_tracing = false;
        assert_null(schedule_run(980481));
}

static void a_seed_repeats_exactly(void **state)
{
        (void)state;
        for (uint64_t seed = 1; seed <= 20; seed++) {
                int64_t ended_ms;
                int32_t next;

                (void)schedule_run(seed);
                ended_ms = time_ms;
                next = draw(INT32_MAX);
                (void)schedule_run(seed + 100);
                (void)schedule_run(seed);
                assert_int_equal(time_ms, ended_ms);
                assert_int_equal(draw(INT32_MAX), next);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_schedule_fails_the_judge),
                cmocka_unit_test(an_exit_relies_on_no_follower_that_joined_after_the_roll_call),
                cmocka_unit_test(a_seed_repeats_exactly),
        };

        (void)setvbuf(stdout, NULL, _IOLBF, 0);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
