/* net/slice.c: connections share a loop while one of them has much to do. The first byte of a request tells
 * the handler what to do with it. */
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "net_fixture.h"

enum { ECHO = 'e', YIELD = 'y', SLOW = 's', SLOW_IN_TURN = 't', OFFLOAD = 'o' };

static struct {
        atomic_bool released; /* requests that take long may end */
        _Atomic int n_begun, n_slow, n_echoed, n_abandoned;
        _Atomic int slow_before_echo;
} seen;

#define AWAIT(condition)                                                                                     \
        for (int waited_ms = 0; !(condition); waited_ms++) {                                                 \
                assert_true(waited_ms < DEADLINE_MS);                                                        \
                usleep(1000);                                                                                \
        }

static void yield_until_released(void *userdata)
{
        struct net_request *r = userdata;

        if (net_request_abandoned(r)) {
                net_request_abort(r);
                seen.n_abandoned++;
        } else if (seen.released) {
                answer(r, "yielded");
        } else {
                net_request_yield(r, yield_until_released, r);
        }
}

static void block_until_released(struct net_request *r, void *userdata)
{
        (void)userdata;
        seen.n_begun++;
        AWAIT(seen.released);
        answer(r, "done");
}

static void be_slow(struct net_request *r)
{
        fixture_spend_time(30);
        assert_true(net_request_should_yield(r));
        seen.n_slow++;
        block_until_released(r, NULL);
}

static void on_request(struct net_request *r, void *userdata)
{
        uint8_t kind = r->frame.data[0];

        (void)userdata;
        if (kind == YIELD) {
                net_request_yield(r, yield_until_released, r);
                seen.n_begun++;
        } else if (kind == OFFLOAD) {
                net_request_offload(r, block_until_released);
        } else if (kind == SLOW_IN_TURN && !net_request_is_next(r)) {
                net_request_wait_turn(r);
        } else if (kind == ECHO) {
                seen.slow_before_echo = seen.n_slow;
                seen.n_echoed++;
                answer(r, "echo");
        } else if (kind == SLOW || kind == SLOW_IN_TURN) {
                be_slow(r);
        } else {
                answer(r, "first");
        }
}

static void init(struct fixture *f)
{
        memset(&seen, 0, sizeof(seen));
        fixture_init(f);
        f->n_loops = 1;
        f->on_request = on_request;
}

static void start(struct fixture *f)
{
        init(f);
        fixture_start(f, "127.0.0.1");
}

/* One request per character, in one segment. */
static void send_together(int fd, const char *kinds)
{
        uint8_t frames[16 * 5] = {0};
        size_t n = strlen(kinds);

        for (size_t i = 0; i < n; i++) {
                frames[5 * i + 3] = 1;
                frames[5 * i + 4] = (uint8_t)kinds[i];
        }
        client_send(fd, frames, 5 * n);
}

static void only_its_own_connection_waits(const char *kinds, const char *response)
{
        cleanup_with(fixture_done) struct fixture f;
        cleanup_with(closep) int busy = -1, other = -1;

        start(&f);
        busy = client_connect(&f);
        other = client_connect(&f);
        send_together(busy, kinds);
        AWAIT(seen.n_begun == 1);

        send_together(other, "e");
        client_expect_frame(other, "echo");
        assert_int_equal(seen.n_echoed, 1);

        seen.released = true;
        client_expect_frame(busy, response);
        client_expect_frame(busy, "echo");
}

static void a_yielded_request_delays_only_its_own_connection(void **state)
{
        (void)state;
        only_its_own_connection_waits("ye", "yielded");
}

static void an_offloaded_request_delays_only_its_own_connection(void **state)
{
        (void)state;
        only_its_own_connection_waits("oe", "done");
}

/* Eight slow requests follow a fast one, so that those that wait for their turn are all queued. */
static void another_connection_gets_in_between(const char *kinds)
{
        cleanup_with(fixture_done) struct fixture f;
        cleanup_with(closep) int busy = -1, other = -1;

        start(&f);
        busy = client_connect(&f);
        other = client_connect(&f);
        fixture_wait_connections(&f, 2);
        send_together(busy, kinds);
        AWAIT(seen.n_begun == 1);
        send_together(other, "e");
        seen.released = true;

        client_expect_frame(other, "echo");
        assert_in_range(seen.slow_before_echo, 1, 2);
        client_expect_frame(busy, "first");
        for (int i = 0; i < 8; i++)
                client_expect_frame(busy, "done");
}

static void pipelined_slow_requests_share_the_loop(void **state)
{
        (void)state;
        another_connection_gets_in_between("fssssssss");
}

static void slow_requests_that_waited_for_their_turn_share_the_loop(void **state)
{
        (void)state;
        another_connection_gets_in_between("ftttttttt");
}

static void a_yielded_request_ends_with_its_connection_or_the_server(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        cleanup_with(closep) int stays = -1;
        int leaves;

        (void)state;
        start(&f);
        leaves = client_connect(&f);
        stays = client_connect(&f);
        send_together(leaves, "y");
        send_together(stays, "y");
        AWAIT(seen.n_begun == 2);

        client_reset(leaves);
        AWAIT(seen.n_abandoned == 1);
        fixture_stop_server(&f);
        assert_int_equal(seen.n_abandoned, 2);
}

static void a_yielded_request_does_not_keep_memory_from_others(void **state)
{
        static char large[60000];
        cleanup_with(fixture_done) struct fixture f;
        cleanup_with(closep) int first = -1, second = -1, waiting = -1;

        (void)state;
        init(&f);
        f.limits.max_frame_bytes = sizeof(large);
        f.limits.max_queued_request_bytes = 2 * sizeof(large);
        fixture_start(&f, "127.0.0.1");
        first = client_connect(&f);
        second = client_connect(&f);
        waiting = client_connect(&f);
        memset(large, YIELD, sizeof(large) - 1);
        client_send_frame(first, large);
        client_send_frame(second, large);
        AWAIT(seen.n_begun == 2);

        large[0] = ECHO;
        client_send_frame(waiting, large);
        assert_true(PASS_TIME_UNTIL(&f, seen.n_echoed == 1) >= f.limits.stall_timeout_ms);
        assert_true(seen.n_abandoned >= 1);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_yielded_request_delays_only_its_own_connection),
                cmocka_unit_test(an_offloaded_request_delays_only_its_own_connection),
                cmocka_unit_test(pipelined_slow_requests_share_the_loop),
                cmocka_unit_test(slow_requests_that_waited_for_their_turn_share_the_loop),
                cmocka_unit_test(a_yielded_request_ends_with_its_connection_or_the_server),
                cmocka_unit_test(a_yielded_request_does_not_keep_memory_from_others),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
