#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/model/successor_core.h"

static const int32_t isr[] = {1, 2, 3};
static const struct health_peers only_leader = {1, {2}}, only_first = {1, {1}};
static struct election_replica replicas[3];
static struct election_replica *const first = &replicas[0], *const leader = &replicas[1],
                                      *const third = &replicas[2];

static struct election_input in;

static int set_up(void **state)
{
        (void)state;
        for (int i = 0; i < 3; i++)
                replicas[i] = (struct election_replica){.id = isr[i], .assigned = true, .alive = true};
        in = (struct election_input){.has_state = true,
                                     .leader = 2,
                                     .isr = isr,
                                     .n_isr = 3,
                                     .replicas = replicas,
                                     .n_replicas = 3};
        return 0;
}

/* 0: none. */
static int32_t chosen(enum move_need need)
{
        const struct election_replica *r;

        leader->alive = need != MOVE_FOR_LOST_LEADER;
        r = choose_successor(&in, need).replica;
        return r ? r->id : 0;
}

static void ends_at(struct election_replica *r, int32_t epoch, int64_t offset)
{
        r->reports = true;
        r->tail = (struct log_report){.integrity = LOG_UNVERIFIED, .last_epoch = epoch, .end_offset = offset};
}

static void a_complete_follower_is_chosen_although_it_is_demoted(void **state)
{
        static const enum move_need needs[] = {MOVE_FOR_SICK_LEADER, MOVE_FOR_DEPARTURE};

        for (size_t i = 0; i < ARRAY_SIZE(needs); i++) {
                (void)set_up(state);
                first->rank = RANK_DEMOTED;
                assert_int_equal(chosen(needs[i]), 3);
                third->behind = true;
                assert_int_equal(chosen(needs[i]), 1);
                third->behind = false;
                third->unreachable = &only_leader;
                assert_int_equal(chosen(needs[i]), 1);
                third->unreachable = NULL;
                third->voice = VOICE_SILENT;
                assert_int_equal(chosen(needs[i]), 1);
        }
}

static void a_follower_that_was_not_awaited_precedes_only_a_demoted_one(void **state)
{
        (void)state;
        leader->draining = leader->recallable = first->behind = first->has_time = true;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 3);
        third->rank = RANK_DEMOTED;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 1);
}

static void a_follower_that_was_not_awaited_is_last_after_a_sigterm(void **state)
{
        (void)state;
        first->behind = first->has_time = true;
        third->rank = RANK_DEMOTED;
        leader->draining = true;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 3);
}

static void a_demotion_waits_for_a_lagging_follower_of_a_better_rank(void **state)
{
        (void)state;
        first->rank = leader->rank = RANK_DEMOTED;
        third->behind = true;
        assert_int_equal(chosen(MOVE_FOR_DEMOTION), 3);
        third->rank = RANK_DEMOTED;
        assert_int_equal(chosen(MOVE_FOR_DEMOTION), 0);
}

static void a_preference_crosses_no_broken_link_but_a_frozen_leader_is_none(void **state)
{
        (void)state;
        first->unreachable = first->unconfirmed = &only_leader;
        assert_int_equal(chosen(MOVE_FOR_PREFERENCE), 1);
        first->unconfirmed = NULL;
        assert_int_equal(chosen(MOVE_FOR_PREFERENCE), 0);
        first->unreachable = NULL;
        leader->unreachable = &only_first;
        assert_int_equal(chosen(MOVE_FOR_PREFERENCE), 0);
}

static void only_a_failover_does_not_wait_for_a_response(void **state)
{
        (void)state;
        first->voice = VOICE_ASKED;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 0);
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
        first->voice = third->voice = VOICE_SILENT;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 0);
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
}

static void in_a_failover_the_longest_log_leads_and_ranks_decide_among_equals(void **state)
{
        (void)state;
        ends_at(first, 4, 90);
        ends_at(third, 4, 91);
        third->rank = RANK_DEMOTED;
        third->behind = third->leaving = third->draining = third->recallable = true;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 3);
        ends_at(third, 3, 200);
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
        ends_at(third, 4, 90);
        first->behind = true;
        first->unreachable = &only_leader;
        *third = (struct election_replica){.id = 3, .assigned = true, .alive = true, .tail = first->tail};
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
        first->rank = RANK_DEMOTED;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 3);
        third->draining = third->recallable = true;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
}

static void a_longer_log_counts_only_if_its_replica_can_serve_it(void **state)
{
        (void)state;
        ends_at(first, 4, 90);
        ends_at(third, 4, 91);
        third->sick = true;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
        first->sick = true;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 3);
        third->draining = true; /* its process is about to exit */
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
}

static void a_member_without_a_report_is_passed_over_unless_it_is_kafka(void **state)
{
        (void)state;
        ends_at(third, -1, 0);
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
        first->reports = true;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 3);
        third->tail.integrity = LOG_UNREPORTED;
        first->voice = VOICE_SILENT;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 3);
        third->draining = third->recallable = true;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
}

static void only_the_links_of_live_members_count(void **state)
{
        (void)state;
        leader->unreachable = &only_first;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 3);
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
        in.isr = (const int32_t[]){1, 3};
        in.n_isr = 2;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 1);
}

static void an_optional_move_needs_a_fit_successor(void **state)
{
        (void)state;
        leader->rank = third->rank = RANK_DEMOTED;
        assert_int_equal(chosen(MOVE_FOR_DEMOTION), 1);
        first->bounced = true;
        assert_int_equal(chosen(MOVE_FOR_DEMOTION), 0);
        first->bounced = false;
        first->sick = true;
        assert_int_equal(chosen(MOVE_FOR_DEMOTION), 0);
        assert_int_equal(chosen(MOVE_FOR_PREFERENCE), 0);
        leader->sick = true;
        first->voice = VOICE_ASKED;
        assert_int_equal(chosen(MOVE_FOR_PREFERENCE), 1);
}

static void a_leader_that_is_gone_has_no_rank_and_no_links(void **state)
{
        (void)state;
        first->unreachable = &only_leader;
        leader->bounced = true;
        assert_int_equal(chosen(MOVE_FOR_PREFERENCE), 1);
        leader->bounced = leader->alive = false;
        assert_ptr_equal(choose_successor(&in, MOVE_FOR_PREFERENCE).replica, first);
        in.leader = -1;
        assert_int_equal(chosen(MOVE_FOR_PREFERENCE), 1);
        assert_int_equal(chosen(MOVE_FOR_DEMOTION), 0);
}

static void only_a_departure_that_can_wait_excuses_a_busy_follower(void **state)
{
        (void)state;
        first->behind = first->has_time = true;
        third->rank = RANK_DEMOTED;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 1);
        assert_int_equal(chosen(MOVE_FOR_SICK_LEADER), 3);
        first->unreachable = &only_leader;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 3);
}

static void ranks_decide_among_followers_that_all_lag(void **state)
{
        (void)state;
        first->behind = third->behind = true;
        first->rank = RANK_DEMOTED;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 3);
}

static void a_planned_move_breaks_ties_in_order(void **state)
{
        (void)state;
        first->leaders = 1;
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 1);
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 3);
        first->announced = true;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 1);
        first->slow = true;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 3);
        third->unverified = true;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 1);
}

static void a_sound_replica_is_awaited_and_the_likelier_one_is_named(void **state)
{
        (void)state;
        leader->sick = third->sick = true;
        first->voice = VOICE_SILENT;
        assert_int_equal(chosen(MOVE_FOR_DEPARTURE), 0);
        third->sick = false;
        third->voice = VOICE_ASKED;
        assert_ptr_equal(choose_successor(&in, MOVE_FOR_DEPARTURE).unheard, third);
}

static void a_log_that_retention_has_emptied_is_compared_by_its_offset(void **state)
{
        (void)state;
        ends_at(first, 4, 90);
        ends_at(third, -1, 91);
        assert_int_equal(chosen(MOVE_FOR_LOST_LEADER), 3);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(a_complete_follower_is_chosen_although_it_is_demoted, set_up),
                cmocka_unit_test_setup(a_follower_that_was_not_awaited_precedes_only_a_demoted_one, set_up),
                cmocka_unit_test_setup(a_follower_that_was_not_awaited_is_last_after_a_sigterm, set_up),
                cmocka_unit_test_setup(a_demotion_waits_for_a_lagging_follower_of_a_better_rank, set_up),
                cmocka_unit_test_setup(a_preference_crosses_no_broken_link_but_a_frozen_leader_is_none,
                                       set_up),
                cmocka_unit_test_setup(only_a_failover_does_not_wait_for_a_response, set_up),
                cmocka_unit_test_setup(in_a_failover_the_longest_log_leads_and_ranks_decide_among_equals,
                                       set_up),
                cmocka_unit_test_setup(a_longer_log_counts_only_if_its_replica_can_serve_it, set_up),
                cmocka_unit_test_setup(a_member_without_a_report_is_passed_over_unless_it_is_kafka, set_up),
                cmocka_unit_test_setup(only_the_links_of_live_members_count, set_up),
                cmocka_unit_test_setup(an_optional_move_needs_a_fit_successor, set_up),
                cmocka_unit_test_setup(a_leader_that_is_gone_has_no_rank_and_no_links, set_up),
                cmocka_unit_test_setup(only_a_departure_that_can_wait_excuses_a_busy_follower, set_up),
                cmocka_unit_test_setup(ranks_decide_among_followers_that_all_lag, set_up),
                cmocka_unit_test_setup(a_planned_move_breaks_ties_in_order, set_up),
                cmocka_unit_test_setup(a_sound_replica_is_awaited_and_the_likelier_one_is_named, set_up),
                cmocka_unit_test_setup(a_log_that_retention_has_emptied_is_compared_by_its_offset, set_up),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
