/* When a stop waits although the ISR alone would not show that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/model/stop_check_core.h"

static struct election_replica replicas[3];
static struct stop_check_partition partition;

/* Broker 1 leads alone, broker 2 catches up and would stop, and broker 3 is dead. */
static void given(void)
{
        static const int32_t isr[] = {1, 3};

        for (int32_t i = 0; i < 3; i++)
                replicas[i] = (struct election_replica){
                        .id = i + 1, .assigned = true, .alive = i < 2, .copies = true, .reports = true};
        partition = (struct stop_check_partition){.state = {.has_state = true,
                                                            .leader = 1,
                                                            .isr = isr,
                                                            .n_isr = 1,
                                                            .replicas = replicas,
                                                            .n_replicas = 3},
                                                  .broker_id = 2,
                                                  .min_isr = 2};
}

static struct ruling rule(void)
{
        struct stop_check_item item = {.min_isr = partition.min_isr};
        struct stop_check sum = {0};
        struct stop_facts facts;

        stop_check_judge(&partition, &item.verdict);
        stop_check_add(&sum, &item);
        facts = stop_facts_of_partitions(&sum);
        return stop_ruling(&facts, (struct stop_policy){0});
}

static void a_needed_replica_waits_until_its_stop_is_released(void **state)
{
        (void)state;
        given();
        assert_int_equal(rule().decision, RULING_WAIT);
        replicas[1].draining = replicas[1].recallable = true;
        assert_int_equal(rule().decision, RULING_WAIT);
        replicas[1].recallable = false;
        assert_int_equal(rule().decision, RULING_GO);
}

static void a_released_stop_reports_the_partitions_that_needed_it(void **state)
{
        (void)state;
        for (int n_replicas = 2; n_replicas <= 3; n_replicas++) {
                struct stop_check_item item = {.min_isr = 2};
                struct stop_check sum = {0};

                given();
                replicas[1].draining = true;
                partition.state.n_replicas = n_replicas;
                stop_check_judge(&partition, &item.verdict);
                stop_check_add(&sum, &item);
                assert_int_equal(sum.awaited, n_replicas == 3);
        }
}

static void a_sick_or_stuck_broker_can_be_restarted(void **state)
{
        (void)state;
        given();
        replicas[1].copies = false;
        assert_int_equal(rule().decision, RULING_GO);
        given();
        replicas[1].health = HEALTH_DISK_HUNG;
        assert_int_equal(rule().decision, RULING_GO);
}

static void of_two_that_catch_up_the_second_may_stop_once_the_first_has_joined(void **state)
{
        (void)state;
        given();
        replicas[2].alive = true;
        assert_int_equal(rule().decision, RULING_WAIT);
        partition.state.n_isr = 2;
        assert_int_equal(rule().decision, RULING_GO);
}

static void it_waits_for_an_election_but_not_for_a_dead_leader(void **state)
{
        (void)state;
        given();
        partition.state.leader = -1;
        assert_int_equal(rule().decision, RULING_WAIT);
        replicas[0].alive = false;
        replicas[2].alive = true;
        assert_int_equal(rule().decision, RULING_GO);
        assert_int_equal(rule().gap, GAP_UNSAFE);
        replicas[1].has_waited = true;
        assert_int_equal(rule().decision, RULING_WAIT);
        replicas[2].alive = false;
        partition.min_isr = 1;
        assert_int_equal(rule().decision, RULING_WAIT);
}

static void without_a_replica_to_spare_it_stops_unprotected(void **state)
{
        (void)state;
        given();
        partition.state.n_replicas = 2;
        assert_int_equal(rule().decision, RULING_GO);
        assert_int_equal(rule().gap, GAP_TOO_FEW_REPLICAS);
}

static void given_a_full_isr(int32_t stopping)
{
        static const int32_t isr[] = {1, 2, 3};

        given();
        replicas[2].alive = true;
        partition.state.isr = isr;
        partition.state.n_isr = 3;
        partition.broker_id = stopping;
}

static void a_follower_that_is_behind_is_no_spare_but_may_stop(void **state)
{
        (void)state;
        for (int32_t id = 1; id <= 3; id++) {
                given_a_full_isr(id);
                replicas[2].behind = true;
                assert_int_equal(rule().cause, id == 3 ? CAUSE_NONE : CAUSE_SPARE_BEHIND);
                partition.min_isr = 1;
                assert_int_equal(rule().cause, CAUSE_NONE);
        }
}

static void a_leader_with_which_no_follower_keeps_up_may_begin_its_drain(void **state)
{
        (void)state;
        given_a_full_isr(1);
        replicas[1].behind = replicas[2].behind = true;
        assert_int_equal(rule().decision, RULING_GO);
}

enum failure { NO_FAILURE, LAGS, LEAVES_ISR, STUCK, SILENT, HANGS, DIES, N_FAILURES };

static void inflict(struct election_replica *r, enum failure f, int32_t *isr)
{
        struct election_input *s = &partition.state;
        bool follows = r->id != s->leader;
        int kept = 0;

        r->behind |= f == LAGS && follows;
        r->copies &= f != STUCK;
        r->voice = f == SILENT ? VOICE_SILENT : r->voice;
        r->health = f == HANGS ? HEALTH_DISK_HUNG : r->health;
        r->alive &= f != DIES || r->id == partition.broker_id;
        for (int i = 0; i < s->n_isr; i++)
                if (isr[i] != r->id || !follows || (f != LEAVES_ISR && r->alive))
                        isr[kept++] = isr[i];
        s->n_isr = kept;
}

/* Every state of three replicas in which a stop waits, followed by every failure of one of them. */
static void a_further_failure_never_makes_a_waiting_stop_protected(void **state)
{
        static int32_t isr[3];
        int waits = 0;

        (void)state;
        for (int all = 0; all < 3 * 2 * 3 * N_FAILURES * N_FAILURES * N_FAILURES * N_FAILURES; all++) {
                int rest = all / 6;
                struct stop_verdict v;

                given_a_full_isr(all % 3 + 1);
                partition.min_isr = all / 3 % 2 + 1;
                partition.state.isr = isr;
                for (int i = 0; i < 3; i++)
                        isr[i] = i + 1;
                for (int i = 0; i < 3; i++, rest /= N_FAILURES)
                        inflict(&replicas[i], (enum failure)(rest % N_FAILURES), isr);
                if (rule().decision != RULING_WAIT)
                        continue;
                waits++;
                replicas[all % 3].has_waited = true;
                inflict(&replicas[rest % 3], (enum failure)(rest / 3), isr);
                stop_check_judge(&partition, &v);
                /* Such a leader only begins its drain, and is judged again as a follower. */
                if (v.leads && v.left >= partition.min_isr)
                        continue;
                if (rule().gap == GAP_NONE)
                        fail_msg("case %d is protected", all);
        }
        assert_true(waits > 1000);
}

static void a_leader_waits_for_links_that_are_known_to_be_broken(void **state)
{
        static const struct health_peers first = {1, {1}}, second = {1, {2}};

        (void)state;
        given_a_full_isr(1);
        replicas[2].unreachable = &second;
        assert_int_equal(rule().cause, CAUSE_SPARE_BEHIND);
        replicas[1].behind = replicas[2].behind = true;
        replicas[1].unreachable = replicas[2].unreachable = &first;
        assert_int_equal(rule().cause, CAUSE_SPARE_BEHIND);
}

static void an_isolated_leader_with_a_follower_stays_if_the_other_side_could_take_no_writes(void **state)
{
        static const struct health_peers minority = {2, {1, 2}}, majority = {1, {3}};
        struct election_result result;

        (void)state;
        given_a_full_isr(1);
        for (int i = 0; i < 3; i++) {
                replicas[i].sick = replicas[i].only_isolated = i < 2;
                replicas[i].health = i < 2 ? HEALTH_ISOLATED : HEALTH_HEALTHY;
                replicas[i].unreachable = i < 2 ? &majority : &minority;
        }
        for (int32_t min_isr = 1; min_isr <= 2; min_isr++) {
                partition.state.min_isr = min_isr;
                election_decide(&partition.state, &result);
                assert_int_equal(result.leader, min_isr == 1 ? 3 : 1);
        }
}

static void a_move_avoids_broken_links(void **state)
{
        enum cause { NONE, CRASH, DRAIN, DEMOTION };
        static const struct {
                enum cause cause;
                struct health_peers unreachable[3];
                int32_t leader;
        } rows[] = {
                {NONE, {{2, {2, 3}}, {1, {1}}, {1, {1}}}, 1},
                {CRASH, {{0}}, 2},
                {CRASH, {[2] = {1, {2}}}, 3},
                {DRAIN, {{0}}, 2},
                {DRAIN, {[2] = {1, {2}}}, 3},
                {DEMOTION, {{0}}, 2},
                {DEMOTION, {{1, {2}}}, 3},
                {DEMOTION, {[2] = {1, {2}}}, 3},
                {DEMOTION, {{2, {2, 3}}}, 1},
                {DEMOTION, {[1] = {1, {1}}, {1, {1}}}, 1},
        };
        struct election_result result;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                given_a_full_isr(1);
                replicas[0].alive = rows[i].cause != CRASH;
                replicas[0].draining = rows[i].cause == DRAIN;
                replicas[0].rank = rows[i].cause == DEMOTION ? RANK_DEMOTED : RANK_NORMAL;
                for (size_t r = 0; r < ARRAY_SIZE(replicas); r++)
                        replicas[r].unreachable = &rows[i].unreachable[r];
                election_decide(&partition.state, &result);
                assert_int_equal(result.leader, rows[i].leader);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_needed_replica_waits_until_its_stop_is_released),
                cmocka_unit_test(a_released_stop_reports_the_partitions_that_needed_it),
                cmocka_unit_test(a_sick_or_stuck_broker_can_be_restarted),
                cmocka_unit_test(of_two_that_catch_up_the_second_may_stop_once_the_first_has_joined),
                cmocka_unit_test(it_waits_for_an_election_but_not_for_a_dead_leader),
                cmocka_unit_test(without_a_replica_to_spare_it_stops_unprotected),
                cmocka_unit_test(a_follower_that_is_behind_is_no_spare_but_may_stop),
                cmocka_unit_test(a_leader_with_which_no_follower_keeps_up_may_begin_its_drain),
                cmocka_unit_test(a_further_failure_never_makes_a_waiting_stop_protected),
                cmocka_unit_test(a_leader_waits_for_links_that_are_known_to_be_broken),
                cmocka_unit_test(
                        an_isolated_leader_with_a_follower_stays_if_the_other_side_could_take_no_writes),
                cmocka_unit_test(a_move_avoids_broken_links),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
