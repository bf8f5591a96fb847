/* Seeded schedules in which a whole fleet of Stepdown or Kafka brokers stops. See fleet.h and search.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fleet.h"
#include "search.h"

static const struct {
        const char *name;
        uint64_t every; /* each backend must count one per so many schedules */
} counters[N_COUNTS] = {
        [COUNT_PROTECTED] = {"protected stops", 1},
        [COUNT_HARMFUL] = {"harmful stops that were reported", 20},
        [COUNT_OUTLASTED] = {"protected after an extended deadline", 50},
        [COUNT_EXPIRED] = {"expired waits", 20},
        [COUNT_BLOCKED] = {"protected after a long block", 50},
        [COUNT_JOINED] = {"stops beside their rack", 500},
        [COUNT_FORCED] = {"forced stops", 100},
        [COUNT_DECLARED] = {"stops in a declared shutdown", 20},
        [COUNT_DETECTED] = {"stops in a detected shutdown", 50},
        [COUNT_DEAD] = {"stops of dead nodes", 50},
        [COUNT_HUNG] = {"stops of hung nodes", 100},
        [COUNT_VANISHED] = {"vanished waiters", 50},
        [COUNT_PREDICTED] = {"predictions", 1},
        [COUNT_LARGEST] = {"fleets of 200 brokers", 10000},
};

static void print_plan(void)
{
        print_message("%s: %d brokers, %d nodes, %d voters, %d holders, story %d, pace %d; replicas/min ISR:",
                      fleet.kafka ? "Kafka" : "Stepdown", fleet.n_brokers, fleet.n_nodes, fleet.n_voters,
                      fleet.max_holders, fleet.story, fleet.pace);
        fake_for_each_partition (p, fleet.state)
                print_message(" %d/%d", p->n_replicas, p->min_isr);
        print_message("%s\n", members[1].partner ? "; hosts reboot" : "");
}

static void no_schedule_fails_the_judge(void **state)
{
        uint64_t runs = sim_runs(), first = sim_first_seed();
        uint64_t totals[N_COUNTS][2] = {0}, failures = 0;

        (void)state;
        for (uint64_t seed = first; seed < first + runs; seed++) {
                fleet_plan(seed);
                fleet.trace = runs == 1;
                if (fleet.trace)
                        print_plan();
                fleet_run();
                if (fleet.violation && failures++ < 20)
                        print_message("%s; see STEPDOWN_SIM_RUNS=1 STEPDOWN_SIM_SEED=%llu\n", fleet.violation,
                                      (unsigned long long)seed);
                for (int c = 0; c < N_COUNTS; c++)
                        totals[c][fleet.kafka] += fleet.counts[c];
        }
        assert_int_equal(failures, 0);
        /* A simulation in which nothing happens proves nothing. */
        for (int c = 0; runs >= 1000 && c < N_COUNTS; c++) {
                print_message("%s: %llu on Stepdown, %llu on Kafka\n", counters[c].name,
                              (unsigned long long)totals[c][0], (unsigned long long)totals[c][1]);
                assert_true(MIN(totals[c][0], totals[c][1]) >= runs / counters[c].every);
        }
}

static const char *run_if_small(uint64_t seed)
{
        fleet_plan(seed);
        if (fleet.n_brokers < 10)
                fleet_run();
        return fleet.violation;
}

static void without_any_one_rule_a_schedule_fails(void **state)
{
        (void)state;
        assert_int_equal(sim_count_idle_rules(fleet_remove_rule, run_if_small), 0);
}

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_schedule_fails_the_judge),
                cmocka_unit_test(without_any_one_rule_a_schedule_fails),
        };

        if (argc > 1)
                cmocka_set_test_filter(argv[1]);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
