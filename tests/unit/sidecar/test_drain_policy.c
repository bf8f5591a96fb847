/* What a drain does where somebody has to choose: L4's policies, little time, and what comes after the end.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "drain_fixture.h"
#include "drain/drain_hold.h"
#include "drain/sidecar_config.h"

static void controller_waits(struct fixture *f, bool slot_held, int32_t remaining)
{
        feed(f, (struct drain_event){
                        .type = DRAIN_EV_REPLY,
                        .reply.kind = RESPONSE_WAIT,
                        .endpoint = -1,
                        .reply.ruling = ruling_of_refusal((struct ruling){0}, slot_held),
                        .reply.remaining = remaining,
                });
}

static void begin(struct fixture *f, int32_t leaders, int32_t single)
{
        feed_type(f, DRAIN_EV_START);
        feed(f, (struct drain_event){.type = DRAIN_EV_BROKER_ANSWER,
                                     .broker = {.epoch = EPOCH, .leaders = leaders, .single = single}});
}

static void start(struct fixture *f, const struct drain_params *p, int32_t leaders, int32_t single)
{
        init(f, p, 3);
        begin(f, leaders, single);
}

static void start_as(struct fixture *f, enum stop_caller caller, int64_t deadline_ms, int32_t leaders)
{
        const struct stop_settings s = {.limits = {.stop_timeout_ms = PLATFORM_MS,
                                                   .short_deadline_ms = 30000,
                                                   .budgets = standard.budgets},
                                        .pace = standard};
        const struct stop_request r =
                stop_plan(caller, &(struct stop_options){.deadline_ms = deadline_ms}, &s.limits);

        init(f, &standard, 3);
        drain_prepare(&f->d, &s, &r, 0);
        begin(f, leaders, 0);
}

/* One round in which both count zero, with @single partitions of one replica. */
static void round_at_zero(struct fixture *f, int32_t single)
{
        feed(f, (struct drain_event){.type = DRAIN_EV_REPLY,
                                     .reply.kind = RESPONSE_OK,
                                     .endpoint = -1,
                                     .reply.state = CONTROLLER_DRAINED,
                                     .reply.epoch = EPOCH,
                                     .reply.generation = 3,
                                     .reply.rf1_led = single});
        if (f->d.broker_asked)
                feed(f, (struct drain_event){.type = DRAIN_EV_BROKER_ANSWER,
                                             .broker = {.epoch = EPOCH, .single = single}});
}

static void D4_it_waits_until_it_is_safe_and_forces_shortly_before_the_deadline(void **state)
{
        struct drain_params p = standard;
        struct fixture f;

        (void)state;
        p.force_ms = 15000;
        start(&f, &p, 5, 0);
        controller_waits(&f, false, 5);
        assert_int_equal(f.d.state, DRAIN_WAITING_SAFE);
        assert_int_equal(f.fx.call, DRAIN_CALL_NONE);
        assert_false(drain_must_force(&f.d, f.now));
        assert_true(drain_must_force(&f.d, f.now + DEADLINE_MS - p.force_ms));
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINING, 5, 0);
        assert_int_equal(f.d.state, DRAIN_DRAINING);
}

static void L2_with_little_time_it_does_not_wait_even_for_the_next_poll(void **state)
{
        struct fixture f;

        (void)state;
        start_as(&f, BY_OPERATOR, 10000, 5);
        controller_waits(&f, false, 5);
        assert_int_equal(f.d.state, DRAIN_WAITING_SAFE);
        assert_int_equal(f.fx.call, DRAIN_CALL_PUT);
        assert_true(drain_must_force(&f.d, f.now)); /* the request says so */
        assert_int_equal(f.d.params.settle_ms, 2000);
        start_as(&f, BY_OPERATOR, 60000, 5); /* time enough */
        controller_waits(&f, false, 5);
        assert_int_equal(f.fx.call, DRAIN_CALL_NONE);
}

static void D3_the_slot_is_waited_for_however_little_time_there_is(void **state)
{
        struct drain_params p = standard;
        struct fixture f;

        (void)state;
        p.force_ms = DEADLINE_MS;
        start(&f, &p, 5, 0);
        controller_waits(&f, true, 0);
        assert_int_equal(f.d.state, DRAIN_WAITING);
        assert_int_equal(f.fx.call, DRAIN_CALL_NONE);
        assert_false(drain_must_force(&f.d, f.now));
}

static void D3_a_wait_for_the_slot_that_was_too_long_is_the_reason_given(void **state)
{
        (void)state;
        for (enum stop_caller caller = 0; caller < N_STOP_CALLERS; caller++) {
                struct fixture f;

                start_as(&f, caller, DEADLINE_MS, 6);
                while (drain_phase_is_active(f.d.state)) {
                        if (f.d.call == DRAIN_CALL_DELETE)
                                controller_says(&f, CONTROLLER_NONE, 6, 0);
                        else if (f.d.call != DRAIN_CALL_NONE)
                                controller_waits(&f, true, 6);
                        if (f.d.broker_asked)
                                broker_says(&f, EPOCH, 6);
                        if (drain_phase_is_active(f.d.state) && f.d.call == DRAIN_CALL_NONE)
                                wait_for_tick(&f);
                }
                assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
                assert_int_equal(f.d.why, DRAIN_WHY_SLOT);
                assert_int_equal(f.d.remaining, 6);
        }
}

static void L4_single_replicas_are_ignored_by_default(void **state)
{
        struct fixture f;

        (void)state;
        start(&f, &standard, 0, 2);
        round_at_zero(&f, 2);
        wait_for_tick(&f);
        round_at_zero(&f, 2);
        assert_int_equal(f.d.state, DRAIN_DRAINED);
}

static void L4_single_replicas_can_be_waited_for(void **state)
{
        struct drain_params p = standard;
        struct fixture f;

        (void)state;
        p.single = SINGLE_WAIT;
        start(&f, &p, 0, 2);
        for (int i = 0; i < 5; i++) {
                assert_int_equal(f.d.call, DRAIN_CALL_LOOK);
                round_at_zero(&f, 2);
                assert_int_equal(f.d.state, DRAIN_WAITING_SAFE);
                assert_int_equal(f.d.why, DRAIN_WHY_SINGLE);
                wait_for_tick(&f);
        }
        round_at_zero(&f, 0); /* somebody gave them another replica, and they moved */
        wait_for_tick(&f);
        assert_int_equal(f.d.call, DRAIN_CALL_PUT);
        round_at_zero(&f, 0);
        wait_for_tick(&f);
        round_at_zero(&f, 0);
        assert_int_equal(f.d.state, DRAIN_DRAINED);

        start(&f, &p, 0, 2);
        round_at_zero(&f, 2);
        f.now = f.d.deadline_ms;
        feed_type(&f, DRAIN_EV_TICK);
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_SINGLE);
}

static void L4_single_replicas_can_refuse_the_drain_before_anything_moves(void **state)
{
        struct drain_params p = standard;
        struct fixture f;

        (void)state;
        p.single = SINGLE_REFUSE;
        start(&f, &p, 7, 1);
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_SINGLE);
        assert_int_equal(f.fx.call, DRAIN_CALL_NONE);

        init(&f, &p, 3); /* the broker says nothing: then the controller's first answer tells */
        feed_type(&f, DRAIN_EV_START);
        feed_type(&f, DRAIN_EV_BROKER_FAILED);
        assert_int_equal(f.d.call, DRAIN_CALL_LOOK);
        round_at_zero(&f, 1);
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_SINGLE);

        start(&f, &p, 7, 0); /* a topic created meanwhile does not give back what has moved */
        controller_says(&f, CONTROLLER_DRAINING, 7, 0);
        assert_int_equal(f.d.state, DRAIN_DRAINING);
        feed(&f, (struct drain_event){.type = DRAIN_EV_BROKER_ANSWER,
                                      .broker = {.epoch = EPOCH, .leaders = 7, .single = 1}});
        assert_int_equal(f.d.state, DRAIN_DRAINING);
}

static void L4_they_refuse_it_also_after_a_wait_for_the_slot(void **state)
{
        struct drain_params p = standard;
        struct fixture f;

        (void)state;
        p.single = SINGLE_REFUSE;
        init(&f, &p, 3);
        feed_type(&f, DRAIN_EV_START);
        feed_type(&f, DRAIN_EV_BROKER_FAILED); /* an Apache Kafka broker has no admin listener */
        round_at_zero(&f, 0);
        controller_waits(&f, true, 7);
        wait_for_tick(&f);
        assert_int_equal(f.d.call, DRAIN_CALL_LOOK);
        round_at_zero(&f, 1);
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_SINGLE);
}

static void D3_a_drained_broker_that_the_controller_gave_up_is_not_called_drained(void **state)
{
        struct fixture f;

        (void)state;
        start(&f, &standard, 0, 0);
        round_at_zero(&f, 0);
        wait_for_tick(&f);
        round_at_zero(&f, 0);
        assert_int_equal(f.d.state, DRAIN_DRAINED);
        feed_type(&f, DRAIN_EV_LOST);
        assert_int_equal(f.d.state, DRAIN_LOST);
        assert_int_equal(drain_phase_exit_status(f.d.state), 75);
        feed_type(&f, DRAIN_EV_START); /* and it can be drained again */
        assert_int_equal(f.d.state, DRAIN_REQUESTING);
        feed_type(&f, DRAIN_EV_LOST); /* which is not lost before it has ended */
        assert_int_equal(f.d.state, DRAIN_REQUESTING);
}

static void D3_what_the_controller_says_of_an_ended_drain(void **state)
{
        static const struct {
                struct drain_reply a;
                enum drain_hold_verdict verdict;
        } cases[] = {
                {{.state = CONTROLLER_DRAINED, .epoch = EPOCH}, DRAIN_HOLD_KEPT},
                {{.state = CONTROLLER_INCOMPLETE, .epoch = EPOCH}, DRAIN_HOLD_KEPT},
                {{.state = CONTROLLER_NONE, .epoch = EPOCH}, DRAIN_HOLD_LOST},
                {{.state = CONTROLLER_CANCELLED, .epoch = EPOCH}, DRAIN_HOLD_LOST},
                {{.state = CONTROLLER_NONE, .epoch = EPOCH + 1},
                 DRAIN_HOLD_OVER}, /* restarted, as was meant */
                {{.state = CONTROLLER_NONE, .epoch = EPOCH, .zookeeper_down = true}, DRAIN_HOLD_KEPT},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_int_equal(drain_hold_judge(EPOCH, &cases[i].a), cases[i].verdict);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(D4_it_waits_until_it_is_safe_and_forces_shortly_before_the_deadline),
                cmocka_unit_test(L2_with_little_time_it_does_not_wait_even_for_the_next_poll),
                cmocka_unit_test(D3_the_slot_is_waited_for_however_little_time_there_is),
                cmocka_unit_test(D3_a_wait_for_the_slot_that_was_too_long_is_the_reason_given),
                cmocka_unit_test(L4_single_replicas_are_ignored_by_default),
                cmocka_unit_test(L4_single_replicas_can_be_waited_for),
                cmocka_unit_test(L4_single_replicas_can_refuse_the_drain_before_anything_moves),
                cmocka_unit_test(L4_they_refuse_it_also_after_a_wait_for_the_slot),
                cmocka_unit_test(D3_a_drained_broker_that_the_controller_gave_up_is_not_called_drained),
                cmocka_unit_test(D3_what_the_controller_says_of_an_ended_drain),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
