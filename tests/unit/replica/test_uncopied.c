/* How a leader reports the acks=1 records that eligible replicas outside its ISR lack. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "replica/leader_core.h"
#include "wire/error.h"

#define LAG 1000

static const int32_t three[] = {1, 2, 3};

/* Broker 1 leads, the ISR is the first @n_isr replicas, and the high watermark is 10. */
static struct leader_start start_of(int32_t epoch, int32_t n_isr, int64_t leo)
{
        return (struct leader_start){.self = 1,
                                     .epoch = epoch,
                                     .min_isr = 1,
                                     .replicas = three,
                                     .n_replicas = 3,
                                     .isr = three,
                                     .n_isr = n_isr,
                                     .lag_max_ms = LAG,
                                     .leo = leo,
                                     .hw = 10,
                                     .may_commit = true};
}

static struct leader leading(int32_t n_isr)
{
        const struct leader_start s = start_of(5, n_isr, 10);
        struct leader_effects e;
        struct leader l = {};

        assert_int_equal(leader_begin(&l, &s, &e), 0);
        return l;
}

/* The controller's response, with the leader alone in the ISR. */
static struct leader_effects answer(struct leader *l, int16_t error)
{
        const struct leader_isr_result a = {.proposal = l->proposal,
                                            .error = error,
                                            .leader_epoch = l->epoch,
                                            .partition_epoch = l->partition_epoch + 1,
                                            .isr = three,
                                            .n_isr = 1};
        struct leader_effects e;

        leader_on_isr_result(l, &a, &e);
        return e;
}

static struct leader_effects append_unprotected(struct leader *l, int64_t leo)
{
        struct leader_effects e;

        leader_on_append(l, leo, 0, &e);
        leader_on_unprotected_append(l, &e);
        return e;
}

static void below_the_minimum_acks_1_waits_once_for_the_controller(void **state)
{
        struct leader l = leading(1);
        struct leader_effects e;

        (void)state;
        leader_set_min_isr(&l, 2, 0, &e);
        leader_on_append(&l, 11, 0, &e);
        assert_false(e.propose);
        assert_true(append_unprotected(&l, 12).propose && l.proposes_uncopied &&
                    leader_find_replica(&l, 1)->in_proposal);
        assert_true(answer(&l, KAFKA_NOT_CONTROLLER).retry && leader_owes_uncopied(&l));
        assert_false(answer(&l, KAFKA_NONE).propose || leader_owes_uncopied(&l));
        assert_false(append_unprotected(&l, 13).propose || leader_owes_uncopied(&l));
        leader_done(&l);
}

static void earlier_records_are_reported_when_the_isr_falls_below_the_minimum(void **state)
{
        (void)state;
        for (int cause = 0; cause < 3; cause++) {
                struct leader l = leading(2);
                struct leader_start s = start_of(6, 1, 12);
                struct leader_effects e;

                leader_set_min_isr(&l, 2, 0, &e);
                assert_false(append_unprotected(&l, 12).propose || leader_owes_uncopied(&l));
                s.min_isr = 2;
                s.was_leader = true;
                if (cause == 0) {
                        assert_int_equal(leader_begin(&l, &s, &e), 0);
                } else if (cause == 1) {
                        leader_set_min_isr(&l, 3, 0, &e);
                } else {
                        l.ticked_ms = LAG;
                        leader_on_tick(&l, LAG + 1, &e);
                        assert_true(e.propose);
                        e = answer(&l, KAFKA_NONE);
                }
                assert_true(e.propose && l.proposes_uncopied && leader_owes_uncopied(&l));
                leader_done(&l);
        }
}

static void inherited_records_are_reported_if_a_follower_leaves_without_them(void **state)
{
        (void)state;
        for (int is_unprotected = 0; is_unprotected < 2; is_unprotected++) {
                struct leader_start s = start_of(5, 2, 12);
                struct leader_effects e;
                struct leader l = {};

                s.min_isr = 2;
                s.unprotected_end = is_unprotected ? 12 : 0;
                assert_int_equal(leader_begin(&l, &s, &e), 0);
                assert_false(e.propose);
                s.epoch++;
                s.n_isr = 1;
                s.was_leader = true;
                assert_int_equal(leader_begin(&l, &s, &e), 0);
                assert_int_equal(e.propose, is_unprotected);
                leader_done(&l);
        }
}

static void a_new_controller_gets_the_report_again(void **state)
{
        struct leader l = leading(1);
        struct leader_effects e;

        (void)state;
        leader_set_min_isr(&l, 2, 0, &e);
        (void)append_unprotected(&l, 12);
        (void)answer(&l, KAFKA_NONE);
        leader_on_controller(&l, 0, &e);
        assert_false(e.propose);
        leader_on_controller(&l, 1, &e);
        assert_true(e.propose && l.proposes_uncopied && leader_owes_uncopied(&l));
        leader_done(&l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(below_the_minimum_acks_1_waits_once_for_the_controller),
                cmocka_unit_test(earlier_records_are_reported_when_the_isr_falls_below_the_minimum),
                cmocka_unit_test(inherited_records_are_reported_if_a_follower_leaves_without_them),
                cmocka_unit_test(a_new_controller_gets_the_report_again),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
