#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "api/remedy/forward_core.h"

#define TRANSFER_MS 100000

static struct client_activity after_transfer(void)
{
        return (struct client_activity){.window_ms = 7000, .transfer_ms = TRANSFER_MS};
}

static void nothing_is_forwarded_or_waited_for_without_a_transfer(void **state)
{
        const struct client_activity a = {.window_ms = 7000, .produced_ms = 10, .stray_ms = 10};

        (void)state;
        assert_false(forward_window_is_open(&a, 20));
        assert_int_equal(forward_linger_until_ms(&a), 0);
}

static void the_window_ends_forwarding_and_the_wait(void **state)
{
        struct client_activity a = after_transfer();

        (void)state;
        assert_true(forward_window_is_open(&a, TRANSFER_MS + 6999));
        assert_false(forward_window_is_open(&a, TRANSFER_MS + 7000));
        a.stray_ms = TRANSFER_MS + 6999;
        assert_int_equal(forward_linger_until_ms(&a), TRANSFER_MS + 7000);
        a.window_ms = 0;
        assert_false(forward_window_is_open(&a, TRANSFER_MS));
        assert_int_equal(forward_linger_until_ms(&a), TRANSFER_MS);
}

static void the_first_errors_reach_the_client(void **state)
{
        (void)state;
        assert_false(forward_is_due(0));
        assert_true(forward_is_due(100));
}

static void a_broker_without_such_clients_does_not_wait(void **state)
{
        struct client_activity a = after_transfer();

        (void)state;
        a.produced_ms = a.heartbeat_ms = a.stray_ms = TRANSFER_MS - 5000;
        assert_true(forward_linger_until_ms(&a) < TRANSFER_MS);
}

static void a_broker_waits_for_the_next_batch_and_the_next_heartbeat(void **state)
{
        struct client_activity a = after_transfer();

        (void)state;
        a.produced_ms = TRANSFER_MS - 10;
        assert_in_range(forward_linger_until_ms(&a), TRANSFER_MS + 1000, TRANSFER_MS + 2000);
        a.heartbeat_ms = TRANSFER_MS - 10;
        assert_in_range(forward_linger_until_ms(&a), TRANSFER_MS + 3000, TRANSFER_MS + 4000);
}

static void only_clients_of_moved_partitions_extend_the_wait(void **state)
{
        struct client_activity a = after_transfer();

        (void)state;
        a.produced_ms = TRANSFER_MS + 4000;
        assert_true(forward_linger_until_ms(&a) < TRANSFER_MS + 2000);
        a.stray_ms = TRANSFER_MS + 4000;
        assert_true(forward_linger_until_ms(&a) > TRANSFER_MS + 5000);
}

static void a_broker_waits_while_a_slow_successor_holds_up_its_forwarding(void **state)
{
        struct client_activity a = after_transfer();

        (void)state;
        a.stray_ms = TRANSFER_MS;
        a.is_forwarding = true;
        assert_int_equal(forward_linger_until_ms(&a), TRANSFER_MS + 7000);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(nothing_is_forwarded_or_waited_for_without_a_transfer),
                cmocka_unit_test(the_window_ends_forwarding_and_the_wait),
                cmocka_unit_test(the_first_errors_reach_the_client),
                cmocka_unit_test(a_broker_without_such_clients_does_not_wait),
                cmocka_unit_test(a_broker_waits_for_the_next_batch_and_the_next_heartbeat),
                cmocka_unit_test(only_clients_of_moved_partitions_extend_the_wait),
                cmocka_unit_test(a_broker_waits_while_a_slow_successor_holds_up_its_forwarding),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
