#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "replica/transfer_core.h"

struct fixture {
        struct leader_replica replicas[3];
        struct leader leader;
        struct transfer transfer;
};

/* Broker 1 leads with 100 unprotected records. Broker 2 has 60 of them and broker 3 has 50. */
static int set_up(void **state)
{
        static struct fixture f;

        f = (struct fixture){.replicas = {{.id = 1, .leo = 100}, {.id = 2, .leo = 60}, {.id = 3, .leo = 50}},
                             .leader = {.self = 1, .hw = 50, .replicas = f.replicas, .n_replicas = 3}};
        transfer_begin_term(&f.transfer, 0);
        transfer_on_unprotected_append(&f.transfer, 100);
        *state = &f;
        return 0;
}

static struct transfer_progress poll_for(struct fixture *f, int32_t successor, int64_t now_ms)
{
        return transfer_poll(&f->transfer, &f->leader, successor, now_ms);
}

static void acks_do_not_wait_outside_a_transfer(void **state)
{
        struct fixture *f = *state;

        assert_true(transfer_may_ack(&f->transfer, &f->leader, 100));
        (void)poll_for(f, 2, 1);
        transfer_cancel(&f->transfer);
        assert_true(transfer_may_ack(&f->transfer, &f->leader, 100));
        assert_int_equal(transfer_state(&f->transfer, 1), TRANSFER_NONE);
}

static void a_lagging_successor_slows_writes_but_does_not_stop_them(void **state)
{
        struct fixture *f = *state;
        struct transfer_progress p = poll_for(f, 2, 1);

        assert_false(p.ready);
        assert_int_equal(p.missing, 40);
        assert_int_equal(transfer_state(&f->transfer, 1), TRANSFER_CATCHING_UP);
        assert_true(transfer_may_ack(&f->transfer, &f->leader, 60));
        assert_false(transfer_may_ack(&f->transfer, &f->leader, 61));
}

static void records_appended_while_catching_up_are_handed_over_too(void **state)
{
        struct fixture *f = *state;

        (void)poll_for(f, 2, 1);
        transfer_on_unprotected_append(&f->transfer, 110);
        f->replicas[1].leo = 100;
        assert_false(poll_for(f, 2, 2).ready);
        assert_int_equal(transfer_state(&f->transfer, 2), TRANSFER_SEALED);
        f->replicas[1].leo = 110;
        assert_true(poll_for(f, 2, 3).ready);
}

static void records_written_with_acks_all_are_not_waited_for(void **state)
{
        struct fixture *f = *state;

        transfer_begin_term(&f->transfer, 0);
        assert_true(poll_for(f, 3, 1).ready);
}

static void the_records_of_the_previous_leader_are_waited_for(void **state)
{
        struct fixture *f = *state;

        transfer_begin_term(&f->transfer, 100);
        assert_int_equal(poll_for(f, 3, 1).missing, 50);
}

static void a_successor_that_has_not_fetched_yet_has_the_high_watermark(void **state)
{
        struct fixture *f = *state;

        f->replicas[1].leo = LEO_UNKNOWN;
        assert_false(poll_for(f, 2, 1).ready);
        f->leader.hw = 100;
        assert_true(poll_for(f, 2, 2).ready);
}

static void acks_still_wait_for_the_successor_after_the_seal_has_expired(void **state)
{
        struct fixture *f = *state;

        f->replicas[1].leo = 100;
        assert_true(poll_for(f, 2, 1).ready);
        assert_int_equal(transfer_state(&f->transfer, TRANSFER_SEAL_MS), TRANSFER_SEALED);
        assert_int_equal(transfer_state(&f->transfer, TRANSFER_SEAL_MS + 1), TRANSFER_CATCHING_UP);
        transfer_on_unprotected_append(&f->transfer, 101);
        assert_false(transfer_may_ack(&f->transfer, &f->leader, 101));
        assert_false(poll_for(f, 2, TRANSFER_SEAL_MS + 1).ready);
}

static void another_successor_lifts_the_seal_until_it_has_caught_up(void **state)
{
        struct fixture *f = *state;

        f->replicas[1].leo = 100;
        assert_true(poll_for(f, 2, 1).ready);
        assert_false(poll_for(f, 3, 2).ready);
        assert_int_equal(transfer_state(&f->transfer, 2), TRANSFER_CATCHING_UP);
}

#define fixture_test(name) cmocka_unit_test_setup(name, set_up)

static void only_the_announced_successor_of_a_sealed_transfer_lacks_nothing(void **state)
{
        struct fixture *f = *state;

        (void)poll_for(f, 2, 1);
        assert_int_equal(transfer_abandoned(&f->transfer, &f->leader, 2), 40);
        f->replicas[1].leo = 100;
        (void)poll_for(f, 2, 2);
        transfer_on_unprotected_append(&f->transfer, 101); /* not acknowledged yet */
        assert_int_equal(transfer_abandoned(&f->transfer, &f->leader, 2), 0);
        assert_int_equal(transfer_abandoned(&f->transfer, &f->leader, SUCCESSOR_ANNOUNCED), 0);
        assert_int_equal(transfer_abandoned(&f->transfer, &f->leader, 3), 51);
        assert_int_equal(transfer_abandoned(&f->transfer, &f->leader, SUCCESSOR_UNKNOWN), 51);
}

static void a_successor_that_has_every_record_must_still_fetch_after_a_roll_call(void **state)
{
        struct fixture *f = *state;

        f->replicas[1].leo = 100;
        f->replicas[1].sighting.owes_fetch = true;
        assert_false(poll_for(f, 2, 1).ready);
        f->replicas[1].sighting.owes_fetch = false;
        assert_true(poll_for(f, 2, 2).ready);
}

static void the_seal_outlasts_a_constant_backlog(void **state)
{
        struct fixture *f = *state;

        (void)poll_for(f, 2, 0);
        transfer_on_unprotected_append(&f->transfer, 140);
        f->replicas[1].leo = 100;
        assert_false(poll_for(f, 2, 2000).ready);
        assert_false(poll_for(f, 2, 3999).ready);
        assert_int_equal(transfer_state(&f->transfer, 4000), TRANSFER_SEALED);
        f->replicas[1].leo = 140;
        assert_true(poll_for(f, 2, 4000).ready);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(only_the_announced_successor_of_a_sealed_transfer_lacks_nothing,
                                       set_up),
                cmocka_unit_test_setup(a_successor_that_has_every_record_must_still_fetch_after_a_roll_call,
                                       set_up),
                cmocka_unit_test_setup(the_seal_outlasts_a_constant_backlog, set_up),
                fixture_test(acks_do_not_wait_outside_a_transfer),
                fixture_test(a_lagging_successor_slows_writes_but_does_not_stop_them),
                fixture_test(records_appended_while_catching_up_are_handed_over_too),
                fixture_test(records_written_with_acks_all_are_not_waited_for),
                fixture_test(the_records_of_the_previous_leader_are_waited_for),
                fixture_test(a_successor_that_has_not_fetched_yet_has_the_high_watermark),
                fixture_test(acks_still_wait_for_the_successor_after_the_seal_has_expired),
                fixture_test(another_successor_lifts_the_seal_until_it_has_caught_up),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
