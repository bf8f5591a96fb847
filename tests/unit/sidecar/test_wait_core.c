/* How long a stop waits, in the cases that the scripted cluster of tests/scenarios cannot produce. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "../../sim/client.h"
#include "stop/wait_core.h"
#include "drain_fixture.h"

#define MINUTE_MS INT64_C(60000)
#define HOUR_MS   (60 * MINUTE_MS)

struct kind {
        enum stop_caller caller;
        enum deadline_policy policy;
        bool deadline_is_set;
};

static const struct kind fixed = {BY_SERVICE, DEADLINE_PROCEED, true},
                         in_reboot = {BY_REBOOT, DEADLINE_BLOCK, false},
                         open = {BY_SERVICE, DEADLINE_PROCEED, false},
                         blocking = {BY_SERVICE, DEADLINE_BLOCK, true};
static const struct drain_event held = {.type = DRAIN_EV_REPLY,
                                        .reply.kind = RESPONSE_WAIT,
                                        .reply.ruling = {RULING_WAIT, CAUSE_SLOT_HELD, GAP_NO_SLOT}};
static const struct drain_event unsafe = {.type = DRAIN_EV_REPLY,
                                          .reply.kind = RESPONSE_WAIT,
                                          .reply.ruling = {RULING_WAIT, CAUSE_REPLICAS, GAP_UNSAFE}};
static const struct drain_event needed = {.type = DRAIN_EV_REPLY,
                                          .reply.kind = RESPONSE_OK,
                                          .reply.state = CONTROLLER_INCOMPLETE,
                                          .reply.epoch = EPOCH,
                                          .reply.ruling = {RULING_WAIT, CAUSE_REPLICAS, GAP_UNSAFE}};
static const struct drain_event drained = {.type = DRAIN_EV_REPLY,
                                           .reply.kind = RESPONSE_OK,
                                           .reply.state = CONTROLLER_DRAINED,
                                           .reply.epoch = EPOCH,
                                           .reply.ruling = {.decision = RULING_GO}};
static const struct drain_event denied = {.type = DRAIN_EV_REPLY, .reply.kind = RESPONSE_DENIED};
static const struct drain_event no_controller = {.type = DRAIN_EV_REPLY};

static struct fixture f;
static struct node_probe broker;

static struct stop_settings settings;

static struct stop_request request_for(struct kind kind)
{
        settings = (struct stop_settings){.limits = {.deadline_ms = DEADLINE_MS,
                                                     .stop_timeout_ms = PLATFORM_MS,
                                                     .deadline_is_set = kind.deadline_is_set,
                                                     .budgets = standard.budgets,
                                                     .deadline_policy = (int)kind.policy},
                                          .pace = standard};
        return stop_plan(kind.caller, &(struct stop_options){0}, &settings.limits);
}

static void begin_with(struct stop_request r)
{
        broker = (struct node_probe){0};
        init(&f, &standard, 1);
        drain_prepare(&f.d, &settings, &r, 0);
        feed_type(&f, DRAIN_EV_START);
}

static void begin(struct kind kind)
{
        begin_with(request_for(kind));
}

/* Returns whether the drain is still active after the controller has given @response for @duration_ms. */
static bool lasts(struct drain_event response, int64_t duration_ms)
{
        for (int64_t end_ms = f.now + duration_ms; f.now < end_ms && drain_phase_is_active(f.d.state);) {
                if (f.d.call != DRAIN_CALL_NONE)
                        feed(&f, response);
                else if (f.d.broker_asked && broker.contact == CONTACT_UNKNOWN)
                        broker_says(&f, EPOCH, 0);
                else if (f.d.broker_asked)
                        feed(&f, (struct drain_event){.type = DRAIN_EV_BROKER_FAILED, .probe = broker});
                else
                        wait_for_tick(&f);
        }
        return drain_phase_is_active(f.d.state);
}

/* How long a stop waits behind twenty restarts of four minutes, the last of which never ends. */
static int64_t wait_in_moving_queue(void)
{
        struct drain_event ev = held;

        for (ev.ahead.turn = 1; ev.ahead.turn < 20; ev.ahead.turn++)
                lasts(ev, 4 * MINUTE_MS);
        assert_false(lasts(ev, HOUR_MS));
        assert_int_equal(hook_outcome(&f.d).gap, GAP_NO_SLOT);
        return f.d.ended_ms - f.d.started_ms;
}

/* An operator's command joins the service's stop. */
static void follow(bool force)
{
        const struct stop_options given = {.deadline_ms = PLATFORM_MS,
                                           .force = force ? FORCE_BY_OPERATOR : FORCE_NONE};
        const struct stop_request r = stop_plan(BY_OPERATOR, &given, &settings.limits);

        drain_join(&f.d, &settings, &r, f.now);
}

static void a_declining_restart_does_not_turn_a_waiting_stop_into_a_restart(void **state)
{
        struct stop_request stop = request_for(blocking);

        (void)state;
        stop_request_merge(&stop,
                           &(struct stop_request){.caller = BY_TURN, .terms.intent = STOP_INTENT_RESTART});
        assert_int_equal(stop.terms.intent, STOP_INTENT_STOP);
}

static void a_moving_queue_extends_only_an_unset_deadline_and_only_within_the_limit(void **state)
{
        (void)state;
        begin(fixed);
        assert_int_equal(wait_in_moving_queue(), DEADLINE_MS);
        begin(in_reboot);
        assert_int_equal(wait_in_moving_queue(), PLATFORM_MS);
        begin(open);
        assert_int_equal(wait_in_moving_queue(), 76 * MINUTE_MS + DEADLINE_MS);
}

static void a_holder_that_restarts_in_a_loop_makes_no_progress(void **state)
{
        struct drain_event ev = held;

        (void)state;
        begin(open);
        for (int minute = 0; minute < 12; minute++) {
                ev.ahead = (struct progress){.turn = 1, .left[PROGRESS_STAGES] = 2 - minute % 2};
                lasts(ev, MINUTE_MS);
        }
        assert_int_equal(f.d.ended_ms - f.d.started_ms, MINUTE_MS + DEADLINE_MS);
}

static void a_stop_that_is_unsafe_at_its_deadline_is_no_success(void **state)
{
        (void)state;
        begin(open);
        assert_false(lasts(needed, HOUR_MS));
        assert_int_equal(f.d.state, DRAIN_INCOMPLETE);
        assert_int_equal(f.d.why, DRAIN_WHY_UNSAFE);
}

static void a_blocked_stop_outlasts_every_cause_and_ends_after_the_repair(void **state)
{
        const struct drain_event causes[] = {held, unsafe, needed, denied, no_controller};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(causes); i++) {
                begin(blocking);
                f.d.params.fails_if_unsafe = i % 2;
                assert_true(lasts(causes[i], HOUR_MS));
                assert_true(drain_may_extend(&f.d, f.now));
                assert_false(drain_must_force(&f.d, f.now));
                assert_false(lasts(drained, MINUTE_MS));
                assert_int_equal(f.d.state, DRAIN_DRAINED);
        }
}

static void an_operator_who_follows_a_blocked_stop_lifts_the_block_only_by_force(void **state)
{
        (void)state;
        begin(blocking);
        follow(false);
        assert_true(lasts(no_controller, HOUR_MS));
        follow(true);
        assert_false(lasts(no_controller, standard.undo_ms + 1));
}

static void a_reboot_limits_a_stop_that_was_blocked(void **state)
{
        const struct stop_request reboot = request_for(in_reboot);

        (void)state;
        begin(blocking);
        assert_true(lasts(held, HOUR_MS));
        drain_join(&f.d, &settings, &reboot, f.now);
        assert_int_equal(wait_in_moving_queue(), HOUR_MS + PLATFORM_MS);
}

static void a_stop_of_all_brokers_is_not_blocked(void **state)
{
        struct drain_event ev = unsafe;

        (void)state;
        begin(blocking);
        ev.reply.queue = (struct queue_report){.known = true, .all_stopping = true};
        assert_false(lasts(ev, DEADLINE_MS + 1));
}

static void a_hung_or_dead_broker_waits_briefly_even_without_a_controller(void **state)
{
        (void)state;
        begin(blocking);
        broker = (struct node_probe){.contact = CONTACT_HANGS, .host = HOST_FINDS_FROZEN};
        assert_true(lasts(held, standard.budgets.silent_ms - 1000));
        assert_false(lasts(no_controller, 2000));
        begin(blocking);
        broker = (struct node_probe){.contact = CONTACT_REFUSED, .host = HOST_FINDS_NO_LISTENER};
        assert_false(lasts(no_controller, 6000));
}

static void a_wrong_address_or_a_remote_timeout_is_not_taken_for_a_hung_broker(void **state)
{
        (void)state;
        begin(blocking);
        broker = (struct node_probe){.contact = CONTACT_REFUSED, .host = HOST_FINDS_NO_LISTENER};
        assert_true(lasts(held, HOUR_MS));
        begin(blocking);
        f.d.request.caller = BY_SUPERVISOR;
        broker = (struct node_probe){.contact = CONTACT_HANGS, .host = HOST_FINDS_FROZEN};
        assert_true(lasts(held, HOUR_MS));
}

static void every_request_means_the_same_after_its_released_form(void **state)
{
        (void)state;
        for (int i = 0; i < 4 * N_STOP_CALLERS; i++) {
                const struct stop_request sent = request_for(
                        (struct kind){(enum stop_caller)(i / 4), (enum deadline_policy)(i % 2), i & 2});
                json_auto_t *json = stop_request_to_json(&sent);
                struct stop_request got;

                /* The gates and the roll run their drains themselves. */
                if (sent.caller < BY_TURN)
                        continue;
                assert_null(stop_request_from_json(json, &got));
                stop_plan_complete(&settings.limits, 0, &got);
                assert_int_equal(got.terms.at_limit, sent.terms.at_limit);
                assert_int_equal(got.terms.progress_extends, sent.terms.progress_extends);
                assert_int_equal(got.terms.deadline_ms, sent.terms.deadline_ms);
                assert_int_equal(got.terms.platform_ms, sent.terms.platform_ms);
                assert_int_equal(stop_limit_of(&got), stop_limit_of(&sent));
                assert_int_equal(stop_is_local(&got), stop_is_local(&sent));
                assert_int_equal(stop_is_unattended(&got), stop_is_unattended(&sent));
        }
}

static void an_undo_during_a_withdrawal_reports_its_own_result(void **state)
{
        (void)state;
        begin((struct kind){BY_ROLL, DEADLINE_BLOCK, true});
        feed_type(&f, DRAIN_EV_WITHDRAW);
        assert_true(f.d.undoes_only_own);
        feed_type(&f, DRAIN_EV_UNDO);
        /* The withdrawal's request would spare an operator's drain. */
        assert_false(f.d.undoes_only_own);
        assert_int_equal(f.fx.call, DRAIN_CALL_DELETE);
        assert_false(lasts(drained, MINUTE_MS));
        assert_int_equal(f.d.state, DRAIN_ABORTED);
        assert_int_equal(f.d.why, DRAIN_WHY_UNDONE);
}

static void force_soon_ends_a_wait_for_a_controller_that_has_just_begun(void **state)
{
        (void)state;
        begin(blocking);
        assert_true(lasts(no_controller, 2000));
        follow(true);
        assert_false(lasts(no_controller, standard.undo_ms + 1));
}

static void a_stop_that_begins_forced_does_not_wait_for_a_missing_controller(void **state)
{
        struct drain_event no_zookeeper = needed;
        struct stop_request r = request_for(blocking);

        (void)state;
        no_zookeeper.reply.zookeeper_down = true;
        r.terms.force = FORCE_BY_OPERATOR;
        begin_with(r);
        assert_false(lasts(no_controller, standard.undo_ms + 1));
        begin_with(r);
        assert_false(lasts(no_zookeeper, standard.undo_ms + 1));
}

static void a_forced_stop_that_has_reached_a_controller_outlasts_its_failover(void **state)
{
        struct stop_request r = request_for(blocking);

        (void)state;
        r.terms.force = FORCE_BY_OPERATOR;
        begin_with(r);
        assert_true(lasts(held, 2000));
        assert_true(lasts(no_controller, 2 * standard.undo_ms));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_declining_restart_does_not_turn_a_waiting_stop_into_a_restart),
                cmocka_unit_test(a_moving_queue_extends_only_an_unset_deadline_and_only_within_the_limit),
                cmocka_unit_test(a_holder_that_restarts_in_a_loop_makes_no_progress),
                cmocka_unit_test(a_stop_that_is_unsafe_at_its_deadline_is_no_success),
                cmocka_unit_test(a_blocked_stop_outlasts_every_cause_and_ends_after_the_repair),
                cmocka_unit_test(an_operator_who_follows_a_blocked_stop_lifts_the_block_only_by_force),
                cmocka_unit_test(a_reboot_limits_a_stop_that_was_blocked),
                cmocka_unit_test(a_stop_of_all_brokers_is_not_blocked),
                cmocka_unit_test(a_hung_or_dead_broker_waits_briefly_even_without_a_controller),
                cmocka_unit_test(a_wrong_address_or_a_remote_timeout_is_not_taken_for_a_hung_broker),
                cmocka_unit_test(every_request_means_the_same_after_its_released_form),
                cmocka_unit_test(an_undo_during_a_withdrawal_reports_its_own_result),
                cmocka_unit_test(force_soon_ends_a_wait_for_a_controller_that_has_just_begun),
                cmocka_unit_test(a_stop_that_begins_forced_does_not_wait_for_a_missing_controller),
                cmocka_unit_test(a_forced_stop_that_has_reached_a_controller_outlasts_its_failover),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
