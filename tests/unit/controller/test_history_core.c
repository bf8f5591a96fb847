#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "controller/model/history_core.h"

/* A partition without a state that the controller has found in ZooKeeper, on the online brokers 0 to 2. */
struct fixture {
        struct election_replica replicas[3];
        struct election_input in;
        struct election_result out, written;
};

static void given(struct fixture *f)
{
        *f = (struct fixture){
                .in = {.may_have_logs = true, .leader = -1, .replicas = f->replicas, .n_replicas = 3}};
        for (int i = 0; i < 3; i++)
                f->replicas[i] = (struct election_replica){.id = i,
                                                           .assigned = true,
                                                           .alive = true,
                                                           .reports = true,
                                                           .min_isr = 3,
                                                           .broker_epoch = 20};
}

static int32_t elected(struct fixture *f)
{
        election_decide(&f->in, &f->out);
        return f->out.leader;
}

static void expect_reset(struct fixture *f, int32_t epoch)
{
        assert_int_equal(elected(f), -1);
        assert_true(f->out.is_reset);
        assert_int_equal(f->out.leader_epoch, epoch);
        assert_int_equal(f->out.n_isr, 3);
        f->written = f->out;
        f->in.has_state = true;
        f->in.reset_epoch = 0;
        f->in.leader = -1;
        f->in.leader_epoch = epoch;
        f->in.isr = f->written.isr;
        f->in.n_isr = 3;
        for (int i = 0; i < 3; i++) {
                assert_int_equal(f->out.eligibility.replicas[i].broker_epoch, 0);
                f->replicas[i].report.integrity = LOG_UNREPORTED;
                f->replicas[i].bounced = f->replicas[i].eligible = true;
        }
}

static void reports(struct fixture *f, int id, int64_t end)
{
        f->replicas[id].report = (struct log_report){LOG_UNVERIFIED, end > 0 ? 0 : -1, end, end, false};
}

static void the_only_log_with_records_leads_wherever_it_is(void **state)
{
        struct fixture f;

        (void)state;
        for (int used = 0; used < 3; used++) {
                given(&f);
                assert_int_equal(elected(&f), -1);
                reports(&f, used, 5);
                expect_reset(&f, 0);
                for (int i = 0; i < 3; i++) {
                        assert_int_equal(elected(&f), -1);
                        reports(&f, i, i == used ? 5 : 0);
                }
                assert_int_equal(elected(&f), used);
                assert_int_equal(f.out.n_isr, 1);
        }
}

static void an_offline_replica_is_awaited_unless_the_other_logs_are_empty(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        reports(&f, 0, 0);
        reports(&f, 1, 0);
        assert_int_equal(elected(&f), -1);
        f.replicas[2].sick = true;
        f.replicas[2].health = HEALTH_DISK_HUNG;
        assert_int_equal(elected(&f), 0);
        f.replicas[2].alive = f.replicas[2].sick = false;
        assert_int_equal(elected(&f), 0);
        assert_int_equal(f.out.n_isr, 2);
        assert_int_equal(f.out.leader_epoch, 0);

        reports(&f, 1, 5);
        expect_reset(&f, 0);
        reports(&f, 0, 0);
        reports(&f, 1, 5);
        assert_int_equal(elected(&f), -1);
}

static void a_partition_with_empty_logs_begins_like_any_new_one(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        for (int i = 0; i < 3; i++) {
                assert_int_equal(elected(&f), -1);
                assert_int_equal(f.out.kind, ELECTION_NONE);
                reports(&f, i, 0);
        }
        assert_int_equal(elected(&f), 0);
        assert_int_equal(f.out.leader_epoch, 0);
        assert_int_equal(f.out.n_isr, 3);
}

static void a_state_that_has_gone_back_loses_its_leader_and_its_isr(void **state)
{
        struct fixture f;

        (void)state;
        given(&f);
        f.in.has_state = true;
        f.in.leader = 0;
        f.in.isr = &f.replicas[0].id;
        f.in.n_isr = 1;
        f.in.reset_epoch = 7;
        expect_reset(&f, 7);
        for (int i = 0; i < 3; i++)
                reports(&f, i, 1 + i);
        assert_int_equal(elected(&f), 2);
        assert_int_equal(f.out.leader_epoch, 8);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_only_log_with_records_leads_wherever_it_is),
                cmocka_unit_test(an_offline_replica_is_awaited_unless_the_other_logs_are_empty),
                cmocka_unit_test(a_partition_with_empty_logs_begins_like_any_new_one),
                cmocka_unit_test(a_state_that_has_gone_back_loses_its_leader_and_its_isr),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
