/* The drain core: plain structs in, plain structs out, a clock that is a number. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "drain_fixture.h"

static void D2_the_broker_is_asked_for_its_epoch_before_the_request(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 3);
        feed_type(&f, DRAIN_EV_START);
        assert_int_equal(f.d.state, DRAIN_REQUESTING);
        assert_int_equal(f.fx.call, DRAIN_CALL_NONE);
        broker_says(&f, EPOCH, 5);
        assert_int_equal(f.fx.call, DRAIN_CALL_PUT);
        assert_int_equal(f.d.epoch, EPOCH);
}

static void a_silent_broker_does_not_keep_the_request_back(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 3);
        feed_type(&f, DRAIN_EV_START);
        feed_type(&f, DRAIN_EV_BROKER_FAILED);
        assert_int_equal(f.fx.call, DRAIN_CALL_PUT);
        assert_int_equal(f.d.epoch, DRAIN_UNKNOWN);
}

static void L1_drained_needs_both_views_at_zero_in_two_rounds(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 3);
        start_accepted(&f, 2);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINED, 0, 2);
        broker_says(&f, EPOCH, 1); /* it has not heard of the last move yet */
        assert_int_equal(f.d.state, DRAIN_DRAINING);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINED, 0, 2);
        broker_says(&f, EPOCH, 0);
        assert_int_equal(f.d.state, DRAIN_CONFIRMING);
        wait_for_tick(&f);
        broker_says(&f, EPOCH, 0);
        assert_int_equal(f.d.state, DRAIN_CONFIRMING);
        controller_says(&f, CONTROLLER_DRAINED, 0, 2);
        assert_int_equal(f.d.state, DRAIN_DRAINED);
        assert_int_equal(drain_phase_exit_status(f.d.state), 0);
        assert_int_equal(f.fx.wake_ms, DRAIN_NEVER);
}

static void L1_a_move_between_the_polls_starts_the_confirmation_anew(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 3);
        start_accepted(&f, 2);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINED, 0, 2);
        broker_says(&f, EPOCH, 0);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINED, 0, 3); /* one came back and was moved again */
        broker_says(&f, EPOCH, 0);
        assert_int_equal(f.d.state, DRAIN_CONFIRMING);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINED, 0, 3);
        broker_says(&f, EPOCH, 0);
        assert_int_equal(f.d.state, DRAIN_DRAINED);
}

static void L1_a_poll_without_an_answer_confirms_nothing(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 2);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINED, 0, 2);
        broker_says(&f, EPOCH, 0);
        assert_int_equal(f.d.state, DRAIN_CONFIRMING);
        wait_for_tick(&f);
        broker_says(&f, EPOCH, 0);
        feed_type(&f, DRAIN_EV_REPLY);
        assert_int_equal(f.d.state, DRAIN_DRAINING);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINED, 0, 2);
        feed_type(&f, DRAIN_EV_BROKER_FAILED);
        assert_int_equal(f.d.state, DRAIN_DRAINING);
        assert_int_equal(f.d.why, DRAIN_WHY_BROKER_SILENT);
}

static void L1_a_partition_that_comes_back_ends_the_confirmation(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 2);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINED, 0, 2);
        broker_says(&f, EPOCH, 0);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_DRAINING, 1, 2);
        assert_int_equal(f.d.state, DRAIN_DRAINING);
}

static void L1_a_controller_without_zookeeper_never_confirms(void **state)
{
        struct fixture f;
        int rounds = 0;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 2);
        while (drain_phase_is_active(f.d.state) && rounds++ < 1000) {
                wait_for_tick(&f);
                if (!drain_phase_is_active(f.d.state))
                        break;
                feed(&f, (struct drain_event){
                                 .type = DRAIN_EV_REPLY,
                                 .reply.kind = RESPONSE_OK,
                                 .endpoint = -1,
                                 .reply.zookeeper_down = true,
                                 .reply.state = CONTROLLER_INCOMPLETE,
                                 .reply.epoch = EPOCH,
                         });
                broker_says(&f, EPOCH, 0);
        }
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_ZOOKEEPER);
        assert_true(f.d.ended_ms - f.d.started_ms <= standard.budgets.no_controller_ms + 1000);
}

static void L1_the_controllers_zero_without_the_brokers_ends_as_incomplete(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 2);
        while (drain_phase_is_active(f.d.state)) {
                wait_for_tick(&f);
                if (!drain_phase_is_active(f.d.state))
                        break;
                controller_says(&f, CONTROLLER_DRAINED, 0, 2);
                feed_type(&f, DRAIN_EV_BROKER_FAILED);
        }
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_BROKER_SILENT);
        assert_in_range(f.d.ended_ms - f.d.started_ms, standard.budgets.silent_ms,
                        standard.budgets.silent_ms + 1000);
}

static void R8_the_isr_work_of_the_controller_is_waited_for_but_not_for_ever(void **state)
{
        struct fixture f;
        int64_t zero_at;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 2);
        wait_for_tick(&f);
        zero_at = f.now;
        controller_says(&f, CONTROLLER_DRAINING, 0, 2);
        broker_says(&f, EPOCH, 0);
        assert_int_equal(f.d.state, DRAIN_DRAINING);
        while (drain_phase_is_active(f.d.state)) {
                wait_for_tick(&f);
                controller_says(&f, CONTROLLER_DRAINING, 0, 2);
                broker_says(&f, EPOCH, 0);
        }
        assert_int_equal(f.d.state, DRAIN_DRAINED);
        assert_in_range(f.now - zero_at, standard.settle_ms, standard.settle_ms + 1000);
}

static void controller_needs_it(struct fixture *f, int32_t needed)
{
        wait_for_tick(f);
        feed(f, (struct drain_event){
                        .type = DRAIN_EV_REPLY,
                        .reply.kind = RESPONSE_OK,
                        .endpoint = -1,
                        .reply.state = needed ? CONTROLLER_INCOMPLETE : CONTROLLER_DRAINED,
                        .reply.epoch = EPOCH,
                        .reply.generation = 3,
                        .reply.moved = 2,
                        .reply.ruling.decision = needed ? RULING_WAIT : RULING_NONE,
                });
        broker_says(f, EPOCH, 0);
}

/* The gate was open when it began; then another replica was lost. */
static void D4_a_broker_that_isrs_need_by_now_is_not_drained_until_the_limit_is_near(void **state)
{
        struct drain_params p = standard;
        struct fixture f;
        int64_t limit_ms = 1000000 + DEADLINE_MS;

        (void)state;
        p.force_ms = 15000;
        init(&f, &p, 3);
        start_accepted(&f, 2);
        while (f.d.state == DRAIN_DRAINING && f.now < limit_ms)
                controller_needs_it(&f, 4);
        assert_int_equal(f.d.state, DRAIN_CONFIRMING);
        assert_in_range(limit_ms - f.now, 10000, 15000);

        init(&f, &p, 3);
        start_accepted(&f, 2);
        controller_needs_it(&f, 4);
        controller_needs_it(&f, 0); /* another is in sync */
        assert_int_equal(f.d.state, DRAIN_CONFIRMING);
}

static void L3_every_endpoint_is_tried_before_a_sleep(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 3);
        feed_type(&f, DRAIN_EV_START);
        broker_says(&f, EPOCH, 5);
        assert_int_equal(f.d.endpoint, 0);
        for (int i = 1; i < 3; i++) {
                feed_type(&f, DRAIN_EV_REPLY);
                assert_int_equal(f.fx.call, DRAIN_CALL_PUT);
                assert_int_equal(f.d.endpoint, i);
        }
        feed_type(&f, DRAIN_EV_REPLY);
        assert_int_equal(f.fx.call, DRAIN_CALL_NONE);
        assert_true(f.fx.wake_ms > f.now);
}

static void L3_the_sleep_is_decorrelated_jitter_between_100_ms_and_5_s(void **state)
{
        static const uint32_t randoms[] = {0, UINT32_MAX / 2, UINT32_MAX};
        struct fixture f;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(randoms); i++) {
                int64_t last = 100;

                init(&f, &standard, 1);
                f.random = randoms[i];
                feed_type(&f, DRAIN_EV_START);
                broker_says(&f, EPOCH, 5);
                while (drain_phase_is_active(f.d.state)) {
                        int64_t sleep;

                        feed_type(&f, DRAIN_EV_REPLY);
                        if (f.d.broker_asked)
                                feed_type(&f, DRAIN_EV_BROKER_FAILED);
                        sleep = f.d.backoff_ms;
                        assert_in_range(sleep, 100, MIN(last * 3, INT64_C(5000)));
                        last = sleep;
                        wait_for_tick(&f);
                }
        }
}

static void L5_no_controller_ends_the_drain_within_its_own_budget(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 2);
        feed_type(&f, DRAIN_EV_START);
        feed_type(&f, DRAIN_EV_BROKER_FAILED);
        while (drain_phase_is_active(f.d.state))
                nobody_answers(&f);
        assert_int_equal(f.d.state, DRAIN_NO_CONTROLLER);
        assert_int_equal(f.now - f.d.started_ms, standard.budgets.no_controller_ms);
        assert_int_equal(drain_phase_exit_status(f.d.state), 69);
}

static void L5_a_hanging_call_does_not_outlive_the_budget(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 2);
        feed_type(&f, DRAIN_EV_START);
        feed_type(&f, DRAIN_EV_BROKER_FAILED);
        assert_int_equal(f.fx.call, DRAIN_CALL_PUT);
        wait_for_tick(&f); /* nothing came of it */
        assert_int_equal(f.d.state, DRAIN_NO_CONTROLLER);
        assert_true(f.fx.cancel_calls);
}

static void L5_zookeeper_named_as_the_cause_makes_it_incomplete(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 4);
        while (drain_phase_is_active(f.d.state)) {
                wait_for_tick(&f);
                if (f.d.call == DRAIN_CALL_NONE)
                        continue;
                feed(&f, (struct drain_event){.type = DRAIN_EV_REPLY,
                                              .reply.kind = RESPONSE_UNAVAILABLE,
                                              .endpoint = -1,
                                              .reply.zookeeper_down = true});
                feed(&f, (struct drain_event){.type = DRAIN_EV_BROKER_ANSWER,
                                              .broker = {.epoch = EPOCH, .zookeeper_down = true}});
        }
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_ZOOKEEPER);
}

static void R28_a_new_controller_that_knows_nothing_is_asked_again(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 2);
        start_accepted(&f, 4);
        wait_for_tick(&f);
        assert_int_equal(f.fx.call, DRAIN_CALL_GET);
        feed(&f, (struct drain_event){
                         .type = DRAIN_EV_REPLY,
                         .reply.kind = RESPONSE_OK,
                         .endpoint = 1,
                         .reply.state = CONTROLLER_NONE,
                         .reply.epoch = EPOCH,
                         .reply.generation = 4,
                 });
        assert_int_equal(f.d.state, DRAIN_REQUESTING);
        assert_int_equal(f.fx.call, DRAIN_CALL_PUT);
        assert_int_equal(f.d.endpoint, 1);
}

static void a_drain_that_its_controller_forgot_was_cancelled(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 2);
        start_accepted(&f, 4);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_NONE, 0, 0); /* same generation as the one that accepted it */
        assert_int_equal(f.d.state, DRAIN_ABORTED);
        assert_int_equal(f.d.why, DRAIN_WHY_CANCELLED);
        assert_int_equal(drain_phase_exit_status(f.d.state), 75);
}

static void D2_a_newer_incarnation_makes_the_drain_stale(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 4);
        wait_for_tick(&f);
        broker_says(&f, EPOCH + 1, 9);
        assert_int_equal(f.d.state, DRAIN_STALE);
        assert_int_equal(drain_phase_exit_status(f.d.state), 0);
}

static void L3_each_refusal_has_its_meaning(void **state)
{
        static const struct {
                enum response_kind refusal;
                enum drain_phase phase;
        } rows[] = {
                {RESPONSE_UNKNOWN_NODE, DRAIN_UNKNOWN_BROKER},
                {RESPONSE_STALE, DRAIN_STALE},
                {RESPONSE_INVALID, DRAIN_INCOMPLETE},
                {RESPONSE_UNAUTHENTICATED, DRAIN_INCOMPLETE},
                {RESPONSE_DENIED, DRAIN_INCOMPLETE},
                {RESPONSE_UNEXPECTED, DRAIN_REQUESTING},
                {RESPONSE_UNDONE, DRAIN_ABORTED},
                {RESPONSE_BUSY, DRAIN_REQUESTING},
                {RESPONSE_WAIT, DRAIN_REQUESTING},
                {RESPONSE_UNAVAILABLE, DRAIN_REQUESTING},
        };
        struct fixture f;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                init(&f, &standard, 1);
                feed_type(&f, DRAIN_EV_START);
                feed_type(&f, DRAIN_EV_BROKER_FAILED);
                controller_refuses(&f, rows[i].refusal);
                assert_int_equal(f.d.state, rows[i].phase);
        }
}

static void L3_an_unknown_broker_that_leads_partitions_is_not_done(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        feed_type(&f, DRAIN_EV_START);
        broker_says(&f, EPOCH, 7);
        while (drain_phase_is_active(f.d.state)) {
                if (f.d.call != DRAIN_CALL_NONE)
                        controller_refuses(&f, RESPONSE_UNKNOWN_NODE);
                else if (f.d.broker_asked)
                        broker_says(&f, EPOCH, 7);
                else
                        wait_for_tick(&f);
        }
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_DISAGREE);
}

static void L3_what_a_broker_said_before_it_fell_silent_does_not_keep_an_unknown_one(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 7);
        wait_for_tick(&f);
        feed_type(&f, DRAIN_EV_BROKER_FAILED); /* it has crashed, and its session expires */
        controller_refuses(&f, RESPONSE_UNKNOWN_NODE);
        assert_int_equal(f.d.state, DRAIN_UNKNOWN_BROKER);
}

static void L2_the_deadline_ends_it_as_incomplete_by_default(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 4);
        while (drain_phase_is_active(f.d.state)) {
                wait_for_tick(&f);
                if (f.d.call == DRAIN_CALL_NONE)
                        continue;
                controller_says(&f, CONTROLLER_INCOMPLETE, 4, 0);
                broker_says(&f, EPOCH, 4);
        }
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_DEADLINE);
        assert_int_equal(f.now - f.d.started_ms, DEADLINE_MS);
        assert_int_equal(f.d.remaining, 4);
        assert_int_equal(drain_phase_exit_status(f.d.state), 75);
}

static void a_caller_that_withdraws_undoes_the_drain_at_the_deadline(void **state)
{
        struct drain_params p = standard;
        struct fixture f;

        (void)state;
        init(&f, &p, 1);
        f.d.request.terms.at_limit = LIMIT_WITHDRAWS;
        start_accepted(&f, 4);
        while (f.d.state == DRAIN_DRAINING) {
                wait_for_tick(&f);
                if (f.d.state == DRAIN_UNDOING)
                        break;
                controller_says(&f, CONTROLLER_DRAINING, 4, 0);
                broker_says(&f, EPOCH, 4);
        }
        assert_int_equal(f.now - f.d.started_ms, DEADLINE_MS);
        assert_int_equal(f.d.state, DRAIN_UNDOING);
        assert_int_equal(f.fx.call, DRAIN_CALL_DELETE);
        controller_says(&f, CONTROLLER_NONE, 0, 0);
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_DEADLINE);
}

static void R27_incomplete_is_asked_for_again_by_put(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 4);
        wait_for_tick(&f);
        controller_says(&f, CONTROLLER_INCOMPLETE, 1, 3);
        broker_says(&f, EPOCH, 1);
        wait_for_tick(&f);
        assert_int_equal(f.fx.call, DRAIN_CALL_PUT);
        controller_says(&f, CONTROLLER_DRAINED, 0, 4);
        broker_says(&f, EPOCH, 0);
        assert_int_equal(f.d.state, DRAIN_CONFIRMING);
}

static void an_undo_cancels_what_is_in_flight_and_deletes(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 2);
        start_accepted(&f, 4);
        wait_for_tick(&f);
        feed_type(&f, DRAIN_EV_UNDO);
        assert_int_equal(f.d.state, DRAIN_UNDOING);
        assert_true(f.fx.cancel_calls);
        assert_int_equal(f.fx.call, DRAIN_CALL_DELETE);
        controller_refuses(&f, RESPONSE_UNAVAILABLE);
        assert_int_equal(f.fx.call, DRAIN_CALL_DELETE); /* the other endpoint */
        controller_refuses(&f, RESPONSE_STALE);
        assert_int_equal(f.d.state, DRAIN_ABORTED);
        assert_int_equal(f.d.why, DRAIN_WHY_UNDONE);

        feed_type(&f, DRAIN_EV_UNDO);
        controller_refuses(&f, RESPONSE_UNKNOWN_NODE);
        assert_int_equal(f.d.state, DRAIN_UNKNOWN_BROKER);
}

static void an_undo_that_nobody_confirms_says_so(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        feed_type(&f, DRAIN_EV_UNDO); /* from idle: the drain may be another process's */
        while (drain_phase_is_active(f.d.state))
                nobody_answers(&f);
        assert_int_equal(f.d.state, DRAIN_ABORTED);
        assert_int_equal(f.d.why, DRAIN_WHY_UNDO_FAILED);
        assert_int_equal(f.now - f.d.started_ms, standard.budgets.no_controller_ms); /* outlasts a failover */
}

/* A stop must not wait for as long as somebody who wants the broker back. */
static void an_undo_waits_for_no_controller_while_a_drain_is_asked_for(void **state)
{
        struct fixture f;
        int64_t asked;

        (void)state;
        init(&f, &standard, 1);
        feed_type(&f, DRAIN_EV_UNDO);
        f.now += 5000;
        asked = f.now;
        drain_hurry_undo(&f.d, f.now);
        feed_type(&f, DRAIN_EV_TICK);
        while (drain_phase_is_active(f.d.state)) {
                drain_hurry_undo(&f.d, f.now); /* it is asked for again and again */
                nobody_answers(&f);
        }
        assert_int_equal(f.d.state, DRAIN_ABORTED);
        assert_int_equal(f.now - asked, standard.undo_ms);
}

static void a_drain_can_follow_an_ended_one(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 4);
        feed_type(&f, DRAIN_EV_WRONG_HOST);
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        f.now += 5000;
        start_accepted(&f, 4);
        assert_int_equal(f.d.started_ms, f.now);
}

static void L10_broker_exit_and_wrong_host_end_a_drain_but_an_undo_outlasts_the_exit(void **state)
{
        static const enum drain_event_type ends[] = {DRAIN_EV_BROKER_GONE, DRAIN_EV_WRONG_HOST};
        struct fixture f;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
                enum drain_phase want = i == 0 ? DRAIN_BROKER_GONE : DRAIN_INCOMPLETE;

                init(&f, &standard, 1);
                feed_type(&f, ends[i]); /* idle: nothing to end */
                assert_int_equal(f.d.state, DRAIN_IDLE);
                feed_type(&f, DRAIN_EV_START);
                feed_type(&f, ends[i]);
                assert_int_equal(f.d.state, want);
                start_accepted(&f, 3);
                feed_type(&f, ends[i]);
                assert_int_equal(f.d.state, want);
                feed_type(&f, DRAIN_EV_UNDO);
                feed_type(&f, ends[i]);
                assert_int_equal(f.d.state, i == 0 ? DRAIN_UNDOING : DRAIN_ABORTED);
        }
}

static void L6_the_timer_is_extended_only_with_progress_or_a_controller_before_the_deadline(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        assert_false(drain_may_extend(&f.d, f.now));
        start_accepted(&f, 4);
        assert_true(drain_may_extend(&f.d, f.now));
        assert_true(
                drain_may_extend(&f.d, f.now + standard.stall_ms)); /* stalled, but the controller is there */
        assert_false(drain_may_extend(&f.d, f.now + standard.budgets.no_controller_ms));
        assert_false(drain_may_extend(&f.d, f.d.started_ms + DEADLINE_MS));
        assert_true(drain_is_stalled(&f.d, f.now + standard.stall_ms));
        feed_type(&f, DRAIN_EV_WRONG_HOST);
        assert_false(drain_may_extend(&f.d, f.now));
}

static void L3_the_sleep_grows_to_its_ceiling(void **state)
{
        static const int64_t want[] = {300, 900, 2700, 5000, 5000};
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        f.random = UINT32_MAX;
        feed_type(&f, DRAIN_EV_START);
        broker_says(&f, EPOCH, 5);
        for (size_t i = 0; i < ARRAY_SIZE(want); i++) {
                feed_type(&f, DRAIN_EV_REPLY);
                if (f.d.broker_asked)
                        broker_says(&f, EPOCH, 5);
                assert_int_equal(f.fx.wake_ms - f.now, want[i]);
                wait_for_tick(&f);
        }
        controller_says(&f, CONTROLLER_DRAINING, 5, 0);
        assert_int_equal(f.d.backoff_ms, 0); /* an answer starts the series anew */
}

static void R27_asking_again_slows_down_to_five_polls(void **state)
{
        struct fixture f;
        int64_t last = 0;

        (void)state;
        init(&f, &standard, 1);
        f.random = UINT32_MAX;
        start_accepted(&f, 4);
        for (int i = 0; i < 5; i++) {
                wait_for_tick(&f);
                controller_says(&f, CONTROLLER_INCOMPLETE, 4, 0);
                broker_says(&f, EPOCH, 4);
                assert_true(f.fx.wake_ms - f.now >= last);
                last = f.fx.wake_ms - f.now;
        }
        assert_int_equal(last, 5 * standard.poll_ms);
}

static void D2_a_newer_registration_at_the_controller_makes_it_stale(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 4);
        wait_for_tick(&f);
        feed(&f, (struct drain_event){
                         .type = DRAIN_EV_REPLY,
                         .reply.kind = RESPONSE_OK,
                         .endpoint = -1,
                         .reply.state = CONTROLLER_NONE,
                         .reply.epoch = EPOCH + 1,
                         .reply.generation = 9,
                 });
        assert_int_equal(f.d.state, DRAIN_STALE);
}

static void a_controller_that_is_busy_is_a_controller(void **state)
{
        static const enum response_kind kinds[] = {RESPONSE_BUSY, RESPONSE_WAIT};
        struct fixture f;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
                init(&f, &standard, 1);
                feed_type(&f, DRAIN_EV_START);
                broker_says(&f, EPOCH, 5);
                while (f.now - f.d.started_ms < 3 * standard.budgets.no_controller_ms) {
                        controller_refuses(&f, kinds[i]);
                        if (f.d.broker_asked)
                                broker_says(&f, EPOCH, 5);
                        wait_for_tick(&f);
                }
                assert_int_equal(f.d.state, DRAIN_REQUESTING);
        }
}

static void L5_the_brokers_word_on_zookeeper_counts_when_no_controller_is_there_to_ask(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        start_accepted(&f, 4);
        while (drain_phase_is_active(f.d.state)) {
                wait_for_tick(&f);
                if (f.d.call == DRAIN_CALL_NONE)
                        continue;
                feed_type(&f, DRAIN_EV_REPLY);
                feed(&f, (struct drain_event){
                                 .type = DRAIN_EV_BROKER_ANSWER,
                                 .broker = {.epoch = EPOCH, .leaders = 4, .zookeeper_down = true},
                         });
        }
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_ZOOKEEPER);
}

static void L5_a_deadline_before_any_controller_answered_says_so(void **state)
{
        struct drain_params p = standard;
        struct fixture f;

        (void)state;
        init(&f, &p, 1);
        f.d.request.terms.deadline_ms = 5000; /* shorter than the budget for finding a controller */
        feed_type(&f, DRAIN_EV_START);
        broker_says(&f, EPOCH, 4);
        wait_for_tick(&f);
        assert_int_equal(f.d.state, DRAIN_NO_CONTROLLER);
        assert_int_equal(f.now - f.d.started_ms, 5000);
}

static void an_undo_accepted_without_zookeeper_is_not_done(void **state)
{
        struct fixture f;

        (void)state;
        init(&f, &standard, 2);
        start_accepted(&f, 4);
        feed_type(&f, DRAIN_EV_UNDO);
        feed(&f, (struct drain_event){
                         .type = DRAIN_EV_REPLY,
                         .reply.kind = RESPONSE_OK,
                         .endpoint = -1,
                         .reply.zookeeper_down = true,
                         .reply.state = CONTROLLER_DRAINING,
                         .reply.epoch = EPOCH,
                 });
        assert_int_equal(f.d.state, DRAIN_UNDOING);
        assert_int_equal(f.fx.call, DRAIN_CALL_DELETE);
}

/* A seeded walk over every event in every order: the invariants of drain_check() hold, budgets bind. */
static void any_sequence_of_events_keeps_the_invariants(void **state)
{
        uint32_t seed = 20261129;

        (void)state;
        for (int walk = 0; walk < 2000; walk++) {
                struct drain_params p = standard;
                struct fixture f;

                p.fails_if_unsafe = walk / 3 % 3 == 1;
                p.single = (enum single_replica_policy)(walk / 9 % 3);
                init(&f, &p, 1 + walk % 4);
                f.d.request.terms.at_limit = (enum at_limit)(walk % LIMIT_NONE);
                f.d.request.terms.force = walk / 3 % 3 == 2 ? FORCE_BY_POLICY : FORCE_NONE;
                feed_type(&f, DRAIN_EV_START);
                for (int i = 0; i < 200; i++) {
                        struct drain_event ev = {.endpoint = -1};
                        bool controller_busy = f.d.call != DRAIN_CALL_NONE;

                        seed = seed * UINT32_C(1664525) + UINT32_C(1013904223);
                        ev.type = (enum drain_event_type)((seed >> 8) % N_DRAIN_EVENTS);
                        if (controller_busy && (seed >> 5) % 4 == 0)
                                ev.type = DRAIN_EV_REPLY;
                        /* the shell delivers results only of calls that were made */
                        if (ev.type == DRAIN_EV_REPLY && !controller_busy)
                                ev.type = DRAIN_EV_TICK;
                        if ((ev.type == DRAIN_EV_BROKER_ANSWER || ev.type == DRAIN_EV_BROKER_FAILED) &&
                            !f.d.broker_asked)
                                ev.type = DRAIN_EV_TICK;
                        ev.reply.kind = (seed >> 7) % 2
                                                ? RESPONSE_OK
                                                : (enum response_kind)((seed >> 12) % N_RESPONSE_KINDS);
                        ev.reply.zookeeper_down = (seed >> 16) % 8 == 0;

                        ev.reply.state =
                                (enum controller_drain_state)((seed >> 20) % N_CONTROLLER_DRAIN_STATES);
                        ev.reply.epoch = EPOCH;
                        ev.reply.remaining = (int32_t)((seed >> 24) % 3);
                        ev.broker.epoch = EPOCH;
                        ev.broker.leaders = (int32_t)((seed >> 26) % 2);
                        ev.broker.single = ev.reply.rf1_led = (int32_t)((seed >> 27) % 2);
                        if (ev.reply.kind == RESPONSE_WAIT && (seed >> 28) % 3 < 2)
                                ev.reply.ruling = ruling_of_refusal(ev.reply.ruling, (seed >> 28) % 3 == 0);
                        f.now += ev.type == DRAIN_EV_TICK && f.fx.wake_ms != DRAIN_NEVER
                                         ? MAX(f.fx.wake_ms - f.now, INT64_C(0))
                                         : (int64_t)((seed >> 10) % 50);
                        feed(&f, ev);
                        if (drain_phase_is_active(f.d.state))
                                assert_true(f.fx.wake_ms != DRAIN_NEVER && f.now <= f.d.deadline_ms);
                }
        }
}

static void a_new_epoch_ends_the_drain_only_if_the_process_has_changed(void **state)
{
        (void)state;
        for (int64_t process_ms = 7; process_ms <= 8; process_ms++) {
                struct drain_event ev = {.type = DRAIN_EV_BROKER_ANSWER,
                                         .broker = {.epoch = EPOCH, .process_ms = 7}};
                struct fixture f;

                init(&f, &standard, 1);
                feed_type(&f, DRAIN_EV_START);
                feed(&f, ev);
                controller_refuses(&f, RESPONSE_STALE);
                wait_for_tick(&f);
                ev.broker.epoch++;
                ev.broker.process_ms = process_ms;
                feed(&f, ev);
                assert_int_equal(f.d.state, process_ms == 7 ? DRAIN_REQUESTING : DRAIN_BROKER_GONE);
                assert_int_equal(f.d.epoch, EPOCH + (process_ms == 7));
        }
}

static void a_stop_that_begins_between_two_sessions_waits_for_the_next(void **state)
{
        struct drain_event ev = {.type = DRAIN_EV_BROKER_ANSWER,
                                 .broker = {.epoch = DRAIN_UNKNOWN, .process_ms = 7}};
        struct fixture f;

        (void)state;
        init(&f, &standard, 1);
        feed_type(&f, DRAIN_EV_START);
        feed(&f, ev);
        controller_refuses(&f, RESPONSE_UNKNOWN_NODE);
        assert_int_equal(f.d.state, DRAIN_REQUESTING);
        wait_for_tick(&f);
        ev.broker.epoch = EPOCH;
        feed(&f, ev);
        assert_int_equal(f.d.state, DRAIN_REQUESTING);
        assert_int_equal(f.d.epoch, EPOCH);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_new_epoch_ends_the_drain_only_if_the_process_has_changed),
                cmocka_unit_test(a_stop_that_begins_between_two_sessions_waits_for_the_next),
                cmocka_unit_test(D2_the_broker_is_asked_for_its_epoch_before_the_request),
                cmocka_unit_test(a_silent_broker_does_not_keep_the_request_back),
                cmocka_unit_test(L1_drained_needs_both_views_at_zero_in_two_rounds),
                cmocka_unit_test(L1_a_move_between_the_polls_starts_the_confirmation_anew),
                cmocka_unit_test(L1_a_poll_without_an_answer_confirms_nothing),
                cmocka_unit_test(L1_a_partition_that_comes_back_ends_the_confirmation),
                cmocka_unit_test(L1_a_controller_without_zookeeper_never_confirms),
                cmocka_unit_test(L1_the_controllers_zero_without_the_brokers_ends_as_incomplete),
                cmocka_unit_test(R8_the_isr_work_of_the_controller_is_waited_for_but_not_for_ever),
                cmocka_unit_test(D4_a_broker_that_isrs_need_by_now_is_not_drained_until_the_limit_is_near),
                cmocka_unit_test(L3_every_endpoint_is_tried_before_a_sleep),
                cmocka_unit_test(L3_the_sleep_is_decorrelated_jitter_between_100_ms_and_5_s),
                cmocka_unit_test(L5_no_controller_ends_the_drain_within_its_own_budget),
                cmocka_unit_test(L5_a_hanging_call_does_not_outlive_the_budget),
                cmocka_unit_test(L5_zookeeper_named_as_the_cause_makes_it_incomplete),
                cmocka_unit_test(R28_a_new_controller_that_knows_nothing_is_asked_again),
                cmocka_unit_test(a_drain_that_its_controller_forgot_was_cancelled),
                cmocka_unit_test(D2_a_newer_incarnation_makes_the_drain_stale),
                cmocka_unit_test(L3_each_refusal_has_its_meaning),
                cmocka_unit_test(L3_an_unknown_broker_that_leads_partitions_is_not_done),
                cmocka_unit_test(L3_what_a_broker_said_before_it_fell_silent_does_not_keep_an_unknown_one),
                cmocka_unit_test(L2_the_deadline_ends_it_as_incomplete_by_default),
                cmocka_unit_test(a_caller_that_withdraws_undoes_the_drain_at_the_deadline),
                cmocka_unit_test(R27_incomplete_is_asked_for_again_by_put),
                cmocka_unit_test(an_undo_cancels_what_is_in_flight_and_deletes),
                cmocka_unit_test(an_undo_that_nobody_confirms_says_so),
                cmocka_unit_test(an_undo_waits_for_no_controller_while_a_drain_is_asked_for),
                cmocka_unit_test(a_drain_can_follow_an_ended_one),
                cmocka_unit_test(L10_broker_exit_and_wrong_host_end_a_drain_but_an_undo_outlasts_the_exit),
                cmocka_unit_test(
                        L6_the_timer_is_extended_only_with_progress_or_a_controller_before_the_deadline),
                cmocka_unit_test(L3_the_sleep_grows_to_its_ceiling),
                cmocka_unit_test(R27_asking_again_slows_down_to_five_polls),
                cmocka_unit_test(D2_a_newer_registration_at_the_controller_makes_it_stale),
                cmocka_unit_test(a_controller_that_is_busy_is_a_controller),
                cmocka_unit_test(L5_the_brokers_word_on_zookeeper_counts_when_no_controller_is_there_to_ask),
                cmocka_unit_test(L5_a_deadline_before_any_controller_answered_says_so),
                cmocka_unit_test(an_undo_accepted_without_zookeeper_is_not_done),
                cmocka_unit_test(any_sequence_of_events_keeps_the_invariants),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
