/* How long a stop waits, in the cases that the scripted cluster of tests/scenarios cannot produce. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "../../sim/hook_outcome.h"
#include "core/wait_core.h"
#include "drain_fixture.h"

#define MINUTE_MS INT64_C(60000)
#define HOUR_MS   (60 * MINUTE_MS)

static const struct drain_terms fixed = {.unlimited = true}, in_reboot = {.elastic = true},
                                open = {.elastic = true, .unlimited = true},
                                blocking = {.unlimited = true, .blocks = true};
static const struct drain_event held = {.type = DRAIN_EV_CONTROLLER_REFUSAL,
                                        .http_status = 429,
                                        .ruling = {RULING_WAIT, CAUSE_SLOT_HELD, GAP_NO_SLOT}};
static const struct drain_event unsafe = {.type = DRAIN_EV_CONTROLLER_REFUSAL,
                                          .http_status = 429,
                                          .ruling = {RULING_WAIT, CAUSE_REPLICAS, GAP_UNSAFE}};
static const struct drain_event needed = {
        .type = DRAIN_EV_CONTROLLER_ANSWER,
        .controller = {.state = CONTROLLER_INCOMPLETE, .epoch = EPOCH, .needed = 1},
        .ruling = {RULING_WAIT, CAUSE_REPLICAS, GAP_UNSAFE}};
static const struct drain_event drained = {.type = DRAIN_EV_CONTROLLER_ANSWER,
                                           .controller = {.state = CONTROLLER_DRAINED, .epoch = EPOCH},
                                           .ruling = {.decision = RULING_GO}};
static const struct drain_event denied = {.type = DRAIN_EV_CONTROLLER_REFUSAL, .http_status = 403};
static const struct drain_event no_controller = {.type = DRAIN_EV_CONTROLLER_FAILED};

static struct fixture f;
static struct node_probe broker;

static struct drain_params params_for(struct drain_terms terms)
{
        struct drain_params p = standard;

        p.terms = terms;
        p.local = true;
        p.force_ms = 15000;
        return p;
}

static void begin(struct drain_terms terms)
{
        const struct drain_params p = params_for(terms);

        broker = (struct node_probe){0};
        init(&f, &p, 1);
        feed_type(&f, DRAIN_EV_START);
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

static void assert_terms(struct wait_limits limits, enum drain_policy policy, enum wait_bound bound,
                         struct stop_request request, struct drain_terms expected)
{
        wait_set_terms(&limits, policy, bound, &request);
        assert_memory_equal(&request.terms, &expected, sizeof(expected));
}

/* An operator's command joins the service's stop. */
static void follow(bool force)
{
        struct stop_request merged = {.terms = f.d.params.terms, .local_stop = true};
        struct drain_params p = standard;

        stop_request_merge(&merged, &(struct stop_request){.force = force});
        p.deadline_ms = p.hard_limit_ms;
        wait_apply_request(&merged, 0, &p);
        wait_join(&f.d, &p, false, f.now);
}

static void a_declining_restart_does_not_turn_a_waiting_stop_into_a_restart(void **state)
{
        struct stop_request stop = {.local_stop = true, .intent = STOP_INTENT_STOP};

        (void)state;
        stop_request_merge(&stop,
                           &(struct stop_request){.intent = STOP_INTENT_RESTART, .terms.declines = true});
        assert_int_equal(stop.intent, STOP_INTENT_STOP);
}

static void a_moving_queue_extends_only_an_unset_deadline_and_only_within_the_limit(void **state)
{
        (void)state;
        begin(fixed);
        assert_int_equal(wait_in_moving_queue(), standard.deadline_ms);
        begin(in_reboot);
        assert_int_equal(wait_in_moving_queue(), standard.hard_limit_ms);
        begin(open);
        assert_int_equal(wait_in_moving_queue(), 76 * MINUTE_MS + standard.deadline_ms);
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
        assert_int_equal(f.d.ended_ms - f.d.started_ms, MINUTE_MS + standard.deadline_ms);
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
                f.d.params.unsafe = i % 2 ? DRAIN_UNSAFE_REFUSE : DRAIN_UNSAFE_WAIT;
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
        const struct drain_params reboot = params_for(in_reboot);

        (void)state;
        begin(blocking);
        assert_true(lasts(held, HOUR_MS));
        wait_join(&f.d, &reboot, true, f.now);
        assert_int_equal(wait_in_moving_queue(), HOUR_MS + standard.hard_limit_ms);
}

static void a_stop_of_all_brokers_is_not_blocked(void **state)
{
        struct drain_event ev = unsafe;

        (void)state;
        begin(blocking);
        ev.queue = (struct queue_report){.known = true, .all_stopping = true};
        assert_false(lasts(ev, standard.deadline_ms + 1));
}

static void a_hung_or_dead_broker_waits_briefly_even_without_a_controller(void **state)
{
        (void)state;
        begin(blocking);
        broker = (struct node_probe){.contact = CONTACT_HANGS, .host = HOST_FINDS_FROZEN};
        assert_true(lasts(held, standard.broker_silent_ms - 1000));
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
        f.d.params.local = false;
        broker = (struct node_probe){.contact = CONTACT_HANGS, .host = HOST_FINDS_FROZEN};
        assert_true(lasts(held, HOUR_MS));
}

static void the_terms_follow_the_platform_and_what_the_user_has_set(void **state)
{
        const struct stop_request hook = {.before_stop = true, .local_stop = true};
        const struct wait_limits unset = {0}, deadline = {.deadline_is_set = true};

        (void)state;
        assert_terms(unset, DRAIN_PROCEED, BOUND_NONE, hook, open);
        assert_terms(deadline, DRAIN_PROCEED, BOUND_NONE, hook, fixed);
        assert_terms((struct wait_limits){.stop_timeout_is_set = true}, DRAIN_PROCEED, BOUND_NONE, hook,
                     in_reboot);
        assert_terms(deadline, DRAIN_BLOCK, BOUND_NONE, hook, blocking);
        assert_terms(unset, DRAIN_BLOCK, BOUND_PLATFORM, hook, in_reboot);
        assert_terms(unset, DRAIN_BLOCK, BOUND_NONE,
                     (struct stop_request){.before_stop = true, .deadline_ms = 1}, (struct drain_terms){0});
        assert_terms(unset, DRAIN_BLOCK, BOUND_NONE, (struct stop_request){0}, open);
}

static void force_soon_ends_a_wait_for_a_controller_that_has_just_begun(void **state)
{
        (void)state;
        begin(blocking);
        assert_true(lasts(no_controller, 2000));
        follow(true);
        assert_false(lasts(no_controller, standard.undo_ms + 1));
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
                cmocka_unit_test(the_terms_follow_the_platform_and_what_the_user_has_set),
                cmocka_unit_test(force_soon_ends_a_wait_for_a_controller_that_has_just_begun),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
