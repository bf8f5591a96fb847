/* Schedules by the hundred thousand, and the proof that they would find something: without any one guard they
 * do.
 *
 *   test_sim                  the schedules of the default run
 *   STEPDOWN_SIM_RUNS=N       so many instead
 *   STEPDOWN_SIM_SEED=N       from this seed on; with STEPDOWN_SIM_RUNS=1 this schedule alone, told step by
 * step */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "sim.h"

#define RUNS  200000
#define STEPS 400
#define BOUND 1000000 /* schedules in which the lack of a guard must show */

static uint64_t number(const char *name, uint64_t otherwise)
{
        const char *value = getenv(name);

        return value && *value ? strtoull(value, NULL, 0) : otherwise;
}

static void no_schedule_breaks_an_invariant(void **state)
{
        uint64_t runs = number("STEPDOWN_SIM_RUNS", RUNS), first = number("STEPDOWN_SIM_SEED", 1);
        static struct sim s;

        (void)state;
        sim_init(&s);
        s.trace = runs == 1;
        for (uint64_t seed = first; seed < first + runs; seed++) {
                if (!sim_run(&s, seed, STEPS))
                        continue;
                print_error("step %d: %s\nsee it: STEPDOWN_SIM_RUNS=1 STEPDOWN_SIM_SEED=%llu\n", s.step,
                            s.violation, (unsigned long long)seed);
                fail();
        }
        print_message(
                "%llu schedules: %llu elections, %llu ISR changes, %llu drains, %llu messages acknowledged\n",
                (unsigned long long)runs, (unsigned long long)s.elected, (unsigned long long)s.joined,
                (unsigned long long)s.drained, (unsigned long long)s.acked);
        print_message("%llu data losses, %llu elections by comparing logs, %llu appends without a lease\n",
                      (unsigned long long)s.losses, (unsigned long long)s.compared,
                      (unsigned long long)s.unleased);
        /* A simulation in which nothing happens proves nothing. */
        assert_true(runs < 1000 || (s.elected > runs && s.joined > runs / 4 && s.acked > runs));
        assert_true(runs < 1000 || s.drained > runs / 20);
        assert_true(runs < 1000 ||
                    (s.losses > runs / 20 && s.compared > runs / 50 && s.unleased > runs / 20));
        sim_done(&s);
}

static void without_any_one_guard_a_schedule_breaks_an_invariant(void **state)
{
        static struct sim s;
        int missed = 0;

        (void)state;
        sim_init(&s);
        for (int g = GUARD_NONE + 1; g < N_SIM_GUARDS; g++) {
                uint64_t seed = 1;

                s.without = (enum sim_guard)g;
                while (seed <= BOUND && !sim_run(&s, seed, STEPS))
                        seed++;
                missed += !s.violation;
                print_message("without %-16s (%s): seed %llu, step %d: %s\n", sim_guards[g].name,
                              sim_guards[g].without, (unsigned long long)seed, s.step,
                              s.violation ? s.violation : "NOTHING FOUND");
        }
        sim_done(&s);
        assert_int_equal(missed, 0);
}

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_schedule_breaks_an_invariant),
                cmocka_unit_test(without_any_one_guard_a_schedule_breaks_an_invariant),
        };

        if (argc > 1)
                cmocka_set_test_filter(argv[1]);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
