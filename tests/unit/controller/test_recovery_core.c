#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "controller/model/recovery_core.h"

/* Brokers 0 to 2 are offline. Broker 0 is the ISR, broker 1 is eligible, broker 2 is not. */
struct fixture {
        struct election_replica replicas[3];
        int32_t isr[3];
        struct election_input in;
        struct election_result out;
};

static void given(struct fixture *f)
{
        *f = (struct fixture){.isr = {0, 1, 2}};
        for (int i = 0; i < 3; i++)
                f->replicas[i] = (struct election_replica){.id = i,
                                                           .assigned = true,
                                                           .bounced = true,
                                                           .eligible = i < 2,
                                                           .min_isr = 2,
                                                           .broker_epoch = 20,
                                                           .in_sync_epoch = 10};
        f->in = (struct election_input){.has_state = true,
                                        .leader = -1,
                                        .leader_epoch = 9,
                                        .isr = f->isr,
                                        .n_isr = 1,
                                        .replicas = f->replicas,
                                        .n_replicas = 3};
}

static void reports(struct fixture *f, int id, int8_t integrity, int32_t epoch, int64_t end, int64_t hw)
{
        f->replicas[id].alive = f->replicas[id].reports = true;
        f->replicas[id].report = (struct log_report){integrity, epoch, end, hw, false};
}

static int32_t elected(struct fixture *f)
{
        election_decide(&f->in, &f->out);
        return f->out.leader;
}

static void only_the_new_leader_gets_its_current_broker_epoch_recorded(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        reports(&f, 0, LOG_UNVERIFIED, 3, 50, 0);
        reports(&f, 1, LOG_INTACT, 3, 50, 50);
        assert_int_equal(elected(&f), 1);
        assert_int_equal(f.out.eligibility.n, 2);
        assert_int_equal(f.out.eligibility.replicas[0].broker_epoch, 10);
        assert_int_equal(f.out.eligibility.replicas[1].broker_epoch, 20);
}

static void an_online_isr_member_reports_before_another_replica_is_elected(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        reports(&f, 0, LOG_UNREPORTED, 0, 0, 0);
        reports(&f, 1, LOG_INTACT, 3, 50, 50);
        assert_int_equal(elected(&f), -1);
        assert_true(f.out.reports_due);
        reports(&f, 0, LOG_INTACT, 3, 60, 50);
        assert_int_equal(elected(&f), 0);
}

static void a_later_epoch_beats_a_longer_log_only_among_eligible_replicas(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        reports(&f, 0, LOG_UNVERIFIED, 3, 60, 40);
        reports(&f, 1, LOG_UNVERIFIED, 4, 50, 40);
        reports(&f, 2, LOG_UNVERIFIED, 5, 70, 40);
        assert_int_equal(elected(&f), 1);
        assert_false(f.out.new_history);
}

static void a_higher_watermark_outside_the_eligible_replicas_proves_their_loss(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        reports(&f, 0, LOG_UNVERIFIED, 3, 30, 0);
        reports(&f, 1, LOG_UNVERIFIED, 3, 20, 0);
        reports(&f, 2, LOG_UNVERIFIED, 5, 70, 40);
        assert_int_equal(elected(&f), 2);
        assert_int_equal(f.out.eligibility.n, 1);
        assert_int_equal(f.out.eligibility.unclean_epoch, 0);
}

static void a_draining_replica_with_the_best_log_is_awaited(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        reports(&f, 0, LOG_UNVERIFIED, 3, 30, 0);
        reports(&f, 1, LOG_INTACT, 3, 50, 0);
        f.replicas[1].draining = true;
        assert_int_equal(elected(&f), -1);
        f.in.unclean = true;
        assert_int_equal(elected(&f), 0);
        assert_int_equal(f.out.eligibility.unclean_epoch, f.out.leader_epoch);
}

static void a_state_older_than_a_log_is_not_trusted(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        reports(&f, 0, LOG_INTACT, 3, 30, 0);
        reports(&f, 1, LOG_INTACT, 15, 50, 0);
        assert_int_equal(elected(&f), -1);
        reports(&f, 2, LOG_UNVERIFIED, 16, 60, 0);
        assert_int_equal(elected(&f), 2);
        assert_int_equal(f.out.leader_epoch, 17);
}

static void without_all_replicas_each_leader_gets_epochs_of_its_own(void **state)
{
        static const int32_t expected[] = {3000, 4000, 2000};
        struct fixture f;

        (void)state;
        for (int id = 0; id < 3; id++) {
                given(&f);
                f.replicas[id].eligible = true;
                reports(&f, id, LOG_INTACT, 3, 30, 0);
                assert_int_equal(elected(&f), id);
                assert_int_equal(f.out.leader_epoch, expected[id]);
        }
        f.in.leader_epoch = ZNODE_MAX_EPOCH / 2;
        assert_int_equal(elected(&f), 2);
        assert_int_equal(f.out.leader_epoch, f.in.leader_epoch + 1);
}

static void the_minimum_of_the_leader_decides_which_replicas_stay_eligible(void **state)
{
        struct fixture f;

        (void)state;
        for (int32_t min_isr = 0; min_isr <= 2; min_isr++) {
                given(&f);
                f.in.leader = 0;
                f.in.n_isr = 3;
                f.replicas[0] =
                        (struct election_replica){.assigned = true, .alive = true, .min_isr = min_isr};
                assert_int_equal(elected(&f), 0);
                assert_int_equal(f.out.eligibility.n, min_isr == 2 ? 3 : 1);
        }
}

/* Broker 0 leads, is isolated, and has removed the others from the ISR. */
static void given_an_isolated_leader(struct fixture *f)
{
        given(f);
        f->in.leader = 0;
        for (int i = 0; i < 3; i++) {
                f->replicas[i].alive = true;
                f->replicas[i].bounced = false;
                f->replicas[i].broker_epoch = 10;
        }
        f->replicas[0].sick = true;
        f->replicas[0].health = HEALTH_ISOLATED;
}

static void an_eligible_replica_replaces_a_leader_that_it_cannot_reach(void **state)
{
        struct fixture f;

        (void)state;
        given_an_isolated_leader(&f);
        f.replicas[1].leaders = 9; /* broker 2 leads less, but is not eligible */
        assert_int_equal(elected(&f), 1);
        assert_int_equal(f.out.n_isr, 1);
        assert_int_equal(f.out.leader_epoch, 10);
        assert_int_equal(f.out.eligibility.n, 2);
}

static void an_unreachable_leader_stays_unless_its_successor_is_known_to_be_complete(void **state)
{
        struct fixture f;

        (void)state;
        for (int obstacle = 0; obstacle < 10; obstacle++) {
                given_an_isolated_leader(&f);
                f.replicas[0].sick = obstacle != 0; /* a shared fault */
                f.replicas[0].health =
                        obstacle == 1 ? HEALTH_DISK_FULL : HEALTH_DISK_HUNG; /* can be fetched from */
                f.replicas[0].min_isr = obstacle == 2 ? 1 : 2;               /* commits alone */
                f.replicas[1].broker_epoch += obstacle == 3;
                f.replicas[1].alive = obstacle != 4;
                f.replicas[1].sick = obstacle == 5;
                f.replicas[1].draining = obstacle == 6;
                f.replicas[1].voice = obstacle == 7 ? VOICE_SILENT : VOICE_HEARD;
                f.replicas[1].bounced = obstacle == 8;
                f.in.has_uncopied = obstacle == 9;
                assert_int_equal(elected(&f), 0);
        }
}

static void an_isr_member_that_may_still_respond_precedes_an_eligible_replica(void **state)
{
        struct fixture f;

        (void)state;
        given_an_isolated_leader(&f);
        f.replicas[0].min_isr = 3;
        f.in.n_isr = 2;
        f.replicas[1].voice = VOICE_ASKED;
        f.replicas[2].eligible = true;
        assert_int_equal(elected(&f), 0);
}

static void a_replica_whose_disk_hangs_is_awaited_like_an_offline_one(void **state)
{
        struct fixture f;

        (void)state;
        for (int hung = 1; hung < 3; hung++) {
                given(&f);
                for (int i = 0; i < 3; i++)
                        reports(&f, i, i == hung ? LOG_UNREPORTED : LOG_UNVERIFIED, 3, 50, 50);
                f.replicas[hung].sick = true;
                f.replicas[hung].health = HEALTH_DISK_HUNG;
                assert_int_equal(elected(&f), f.replicas[hung].eligible ? -1 : 0);
                f.in.unclean = true;
                assert_int_equal(elected(&f), 0);
        }
}

static void an_empty_replica_that_is_being_added_is_forced_only_by_hand(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        reports(&f, 2, LOG_UNVERIFIED, -1, 0, 0);
        f.replicas[2].adding = f.in.unclean = true;
        assert_int_equal(elected(&f), -1);
        f.in.unclean_by_hand = true;
        assert_int_equal(elected(&f), 2);
}

static void a_missing_log_is_awaited_unless_another_eligible_one_may_be_complete(void **state)
{
        struct recovery recovery;
        struct fixture f;

        (void)state;
        given(&f);
        for (int id = 0; id < 2; id++) {
                reports(&f, id, LOG_DAMAGED, -1, 0, 0);
                f.replicas[id].report.is_missing = true;
        }
        reports(&f, 2, LOG_INTACT, 3, 30, 30);
        recovery_decide(&f.in, &recovery);
        assert_int_equal(recovery.verdict, RECOVERY_WAITING);
        assert_int_equal(recovery.n_awaited, 2);
        f.in.unclean = true;
        assert_int_equal(elected(&f), 2);
        f.in.unclean = false;
        reports(&f, 1, LOG_UNVERIFIED, 3, 20, 0); /* it has lost committed records */
        assert_int_equal(elected(&f), -1);
        reports(&f, 1, LOG_UNVERIFIED, 3, 50, 0);
        assert_int_equal(elected(&f), 1);
        reports(&f, 1, LOG_UNVERIFIED, 15, 50, 0); /* ZooKeeper was restored */
        assert_int_equal(elected(&f), 1);
}

static void an_isr_with_uncopied_records_is_awaited(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        f.in.has_uncopied = true;
        reports(&f, 1, LOG_INTACT, 3, 50, 50);
        assert_int_equal(elected(&f), -1);
        assert_true(f.out.eligibility.has_uncopied);
        reports(&f, 0, LOG_UNVERIFIED, 4, 60, 0);
        assert_int_equal(elected(&f), 0);
        assert_true(f.out.eligibility.has_uncopied);
        reports(&f, 0, LOG_DAMAGED, 4, 60, 0);
        assert_int_equal(elected(&f), 1);
        assert_false(f.out.eligibility.has_uncopied);
}

static void the_volume_with_the_uncopied_records_is_awaited(void **state)
{
        struct fixture f;

        (void)state;
        for (int is_intact = 0; is_intact < 2; is_intact++) {
                given(&f);
                reports(&f, 0, LOG_DAMAGED, -1, 0, 0);
                f.replicas[0].report.is_missing = true;
                reports(&f, 1, is_intact ? LOG_INTACT : LOG_UNVERIFIED, 3, 50, 50);
                assert_int_equal(elected(&f), 1);
                f.in.has_uncopied = true;
                assert_int_equal(elected(&f), -1);
        }
}

static void an_unclean_election_ends_the_wait_for_uncopied_records(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        f.in.has_uncopied = f.in.unclean = true;
        reports(&f, 1, LOG_INTACT, 3, 50, 50);
        assert_int_equal(elected(&f), 1);
        assert_false(f.out.eligibility.has_uncopied);
}

static void a_crashed_leader_that_is_back_with_more_precedes_an_intact_replica(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        f.in.has_uncopied = true;
        reports(&f, 1, LOG_INTACT, 3, 50, 50);
        reports(&f, 0, LOG_UNVERIFIED, 4, 60, 0);
        assert_int_equal(elected(&f), 0);
        assert_false(f.out.new_history);
        for (int condition = 0; condition < 4; condition++) {
                f.replicas[0].draining = condition < 2;
                f.replicas[0].mute = condition == 1;
                f.replicas[0].sick = condition == 2;
                f.replicas[0].health = HEALTH_DISK_FULL;
                assert_int_not_equal(elected(&f), 1);
                reports(&f, 0, LOG_INTACT, 4, 60, 0);
                assert_int_not_equal(elected(&f), 1);
                reports(&f, 0, LOG_UNVERIFIED, 4, 60, 0);
        }
        reports(&f, 1, LOG_INTACT, 3, 70, 50); /* with records that were never committed */
        assert_int_equal(elected(&f), 0);
        reports(&f, 1, LOG_INTACT, 3, 50, 50);
        reports(&f, 0, LOG_UNVERIFIED, 2, 60, 0);
        assert_int_equal(elected(&f), 1);
        reports(&f, 0, LOG_DAMAGED, 4, 60, 0);
        assert_int_equal(elected(&f), 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_the_new_leader_gets_its_current_broker_epoch_recorded),
                cmocka_unit_test(an_online_isr_member_reports_before_another_replica_is_elected),
                cmocka_unit_test(a_later_epoch_beats_a_longer_log_only_among_eligible_replicas),
                cmocka_unit_test(a_higher_watermark_outside_the_eligible_replicas_proves_their_loss),
                cmocka_unit_test(a_draining_replica_with_the_best_log_is_awaited),
                cmocka_unit_test(without_all_replicas_each_leader_gets_epochs_of_its_own),
                cmocka_unit_test(a_replica_whose_disk_hangs_is_awaited_like_an_offline_one),
                cmocka_unit_test(an_empty_replica_that_is_being_added_is_forced_only_by_hand),
                cmocka_unit_test(a_state_older_than_a_log_is_not_trusted),
                cmocka_unit_test(the_minimum_of_the_leader_decides_which_replicas_stay_eligible),
                cmocka_unit_test(an_eligible_replica_replaces_a_leader_that_it_cannot_reach),
                cmocka_unit_test(an_unreachable_leader_stays_unless_its_successor_is_known_to_be_complete),
                cmocka_unit_test(an_isr_member_that_may_still_respond_precedes_an_eligible_replica),
                cmocka_unit_test(a_missing_log_is_awaited_unless_another_eligible_one_may_be_complete),
                cmocka_unit_test(an_isr_with_uncopied_records_is_awaited),
                cmocka_unit_test(the_volume_with_the_uncopied_records_is_awaited),
                cmocka_unit_test(an_unclean_election_ends_the_wait_for_uncopied_records),
                cmocka_unit_test(a_crashed_leader_that_is_back_with_more_precedes_an_intact_replica),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
