/* Seeded incidents in a Kafka cluster, with and without Stepdown. See incident.h and search.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "incident.h"

static const char *const tally_names[N_TALLIES] = {
        [EXIT_HUNG] = "stops of hung nodes",
        [EXIT_ISOLATED] = "stops of isolated brokers",
        [EXIT_CYCLE] = "stops that broke a cycle",
        [EXIT_EXPIRED] = "stops with a renewed certificate",
        [EXIT_SLOTLESS_TURN] = "turns by the clock",
        [TALLY_GATE_EXITS] = "exits that the gate has opened",
        [TALLY_BLIND_WAITS] = "waits of blind observers",
        [TALLY_RESTORED] = "outages that ended",
        [TALLY_DECISIONS] = "waits that were left to a person",
};

static void print_plan(uint64_t seed)
{
        incident_plan(seed, false);
        print_message("fault %d, thought %d, %d nodes, layout %d, blindness %d%s%s%s%s\n", incident.fault,
                      incident.thought, cluster.n_nodes, cluster.layout, incident.blindness,
                      incident.has_gate ? ", gate" : "", incident.only_dead ? ", no exits" : "",
                      incident.serial ? ", serial" : "", incident.bad_config ? ", bad configuration" : "");
        fake_for_each_partition (p, &cluster.now) {
                print_message("leader %d, replicas", p->leader);
                for (int32_t r = 0; r < p->n_replicas; r++)
                        print_message(" %d%s%s", p->order[r], fake_in_isr(p, p->order[r]) ? "" : " (out)",
                                      fake_has_bit(p->eligible, p->order[r]) ? " (eligible)" : "");
                print_message("%s\n", p->unclean ? ", unclean" : "");
        }
}

static void no_schedule_fails_the_judge(void **state)
{
        uint64_t runs = sim_runs(), totals[N_TALLIES] = {0}, failures = 0;

        (void)state;
        for (uint64_t seed = sim_first_seed(); seed < sim_first_seed() + runs; seed++) {
                if (runs == 1)
                        print_plan(seed);
                judge_seed(seed, runs == 1);
                if (incident.violation && failures++ < 200)
                        print_message("fault %d: %s; see STEPDOWN_SIM_RUNS=1 STEPDOWN_SIM_SEED=%llu\n",
                                      incident.fault, incident.violation, (unsigned long long)seed);
                for (int t = 0; t < N_TALLIES; t++)
                        totals[t] += incident.tallies[t];
        }
        assert_int_equal(failures, 0);
        /* A simulation in which nothing happens proves nothing. */
        for (int t = 0; runs >= 1000 && t < N_TALLIES; t++) {
                /* test_stops.c has the dead brokers and the dedicated controllers. */
                if (!tally_names[t])
                        continue;
                print_message("%s: %llu\n", tally_names[t], (unsigned long long)totals[t]);
                assert_true(totals[t] >= runs / 500);
        }
}

static const char *run(uint64_t seed)
{
        judge_seed(seed, false);
        return incident.violation;
}

static void without_any_one_rule_a_schedule_fails(void **state)
{
        (void)state;
        assert_int_equal(sim_count_idle_rules(incident_remove_rule, run), 0);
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
