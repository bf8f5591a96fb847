/* net/pending.c, and suspended requests. The fixture holds each request, and the test acts as its handler. */
#include <string.h>

#include "net/pending_core.h"
#include "net_fixture.h"

#define MIB ((size_t)1024 * 1024)

static void hold(struct net_request *r, void *userdata)
{
        struct fixture *f = userdata;

        if (r->frame.data[0] == 'p')
                net_request_set_pending(r, MIB);
        if (r->frame.data[0] == 's' && !net_request_suspend(r)) {
                answer(r, "cannot wait");
                return;
        }
        pthread_mutex_lock(&f->lock);
        f->held[f->n_held++] = r;
        pthread_cond_broadcast(&f->changed);
        pthread_mutex_unlock(&f->lock);
}

static void start(struct fixture *f)
{
        fixture_init(f);
        f->on_request = hold;
        f->limits.max_pending_bytes = 2 * MIB * PENDING_INITIAL_DIVISOR;
        f->limits.max_frame_bytes = MIB;
        f->limits.max_queued_request_bytes = 2 * MIB;
        fixture_start(f, "127.0.0.1");
}

/* Returns when the loop has handed on all that it is going to. */
static void expect_held(struct fixture *f, int n)
{
        fixture_wait_held(f, n);
        fixture_pass_time(f, 0);
        fixture_pass_time(f, 0);
        assert_int_equal(fixture_held(f), n);
}

static void answer_held(struct fixture *f, int from, int to)
{
        for (int i = from; i < to; i++)
                answer(fixture_take(f, i), "done");
}

static void beyond_the_limit_only_connections_with_pending_work_are_paused(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        cleanup_with(closep) int busy = -1, second = -1, light = -1;

        (void)state;
        start(&f);
        busy = client_connect(&f);
        second = client_connect(&f);
        light = client_connect(&f);
        for (int i = 0; i < 3; i++)
                client_send_frame(busy, "p");
        expect_held(&f, 2);
        client_send_frame(second, "p");
        client_send_frame(second, "p");
        expect_held(&f, 3);
        client_send_frame(light, "heartbeat");
        client_send_frame(light, "commit");
        expect_held(&f, 5);

        answer_held(&f, 0, 2);
        fixture_wait_held(&f, 6);
        answer_held(&f, 2, 6);
        fixture_wait_held(&f, 7);
        answer_held(&f, 6, 7);
}

static void the_limit_is_the_work_of_one_second(void **state)
{
        struct pending_rate rate = {0};

        (void)state;
        assert_int_equal(pending_rate_limit(&rate, 800, 5000), 100);
        pending_rate_add(&rate, 150, 5000);
        pending_rate_add(&rate, 150, 5999);
        assert_int_equal(pending_rate_limit(&rate, 800, 5999), 300);
        pending_rate_add(&rate, 200, 6000);
        assert_int_equal(pending_rate_limit(&rate, 800, 6999), 300);
        assert_int_equal(pending_rate_limit(&rate, 800, 7000), 200);
        pending_rate_add(&rate, 250, 7000);
        assert_int_equal(pending_rate_limit(&rate, 800, 7000), 250);
        pending_rate_add(&rate, 5000, 7001);
        assert_int_equal(pending_rate_limit(&rate, 800, 7001), 800);
        assert_int_equal(pending_rate_limit(&rate, 800, 9000), 100);
}

static void answer_resumed(void *userdata)
{
        answer(userdata, "resumed");
}

static void a_suspended_request_holds_its_connection_until_it_is_yielded_or_answered(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        cleanup_with(closep) int busy = -1, other = -1;
        struct net_request *r;

        (void)state;
        start(&f);
        busy = client_connect(&f);
        other = client_connect(&f);
        client_send_frame(busy, "s");
        client_send_frame(busy, "s");
        client_send_frame(busy, "last");
        expect_held(&f, 1);
        client_send_frame(other, "heartbeat");
        expect_held(&f, 2);

        r = fixture_take(&f, 0);
        net_request_yield(r, answer_resumed, r);
        client_expect_frame(busy, "resumed");
        expect_held(&f, 3);
        answer_held(&f, 1, 3);
        fixture_wait_held(&f, 4);
        answer_held(&f, 3, 4);
}

static void suspended_requests_leave_memory_to_other_connections(void **state)
{
        static char large[600 * 1024];
        cleanup_with(fixture_done) struct fixture f;
        cleanup_with(closep) int first = -1, second = -1;

        (void)state;
        start(&f);
        first = client_connect(&f);
        second = client_connect(&f);
        memset(large, 's', sizeof(large) - 1);
        client_send_frame(first, large);
        fixture_wait_held(&f, 1);
        client_send_frame(second, large);
        client_expect_frame(second, "cannot wait");
        answer_held(&f, 0, 1);
}

static void a_connection_whose_work_completes_quickly_may_have_more_pending(void **state)
{
        struct pending_history history = {0};

        (void)state;
        assert_int_equal(pending_allowance(&history, 5000), PENDING_FREE_BYTES);
        pending_rate_add(&history.bytes, 20 * MIB, 5000);
        assert_int_equal(pending_allowance(&history, 6000), 10 * MIB);
        assert_int_equal(pending_allowance(&history, 7000), PENDING_FREE_BYTES);
}

static void pending_work_sets_the_pace_of_a_connection_that_nearly_always_waits(void **state)
{
        (void)state;
        for (int64_t wait_ms = 10; wait_ms <= 90; wait_ms += 40) {
                struct pending_history history = {0};

                for (int64_t now_ms = 5000; now_ms < 7000; now_ms += 100) {
                        pending_history_count(&history, false, now_ms);
                        pending_history_count(&history, true, now_ms + wait_ms);
                }
                assert_int_equal(pending_sets_pace(&history, 7000), wait_ms == 90);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(beyond_the_limit_only_connections_with_pending_work_are_paused),
                cmocka_unit_test(the_limit_is_the_work_of_one_second),
                cmocka_unit_test(a_suspended_request_holds_its_connection_until_it_is_yielded_or_answered),
                cmocka_unit_test(suspended_requests_leave_memory_to_other_connections),
                cmocka_unit_test(a_connection_whose_work_completes_quickly_may_have_more_pending),
                cmocka_unit_test(pending_work_sets_the_pace_of_a_connection_that_nearly_always_waits),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
