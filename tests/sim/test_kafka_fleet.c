/* Which stops the Kafka driver's core admits beside a holder, against the simulator's fake Kafka. In
 * FAKE_SIX, node 1 shares no partition with nodes 4 to 6, but the quorum with 5 and 6. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fake_kafka.h"

static struct fake_kafka kafka;
static struct fake_client clients[FAKE_NODES + 1];

/* @racks has a letter per node. */
static void given(const char *racks, int32_t max_holders)
{
        fake_init(&kafka, FAKE_SIX);
        for (int32_t id = 1; id <= FAKE_NODES; id++) {
                fake_client_init(&clients[id], id);
                clients[id].memory.max_holders = max_holders;
                clients[id].ask = (struct stop_request){.drain_id = "d",
                                                        .reason = "",
                                                        .requested_by = "",
                                                        .before_stop = true,
                                                        .terms.intent = STOP_INTENT_RESTART};
                kafka.now.nodes[id].rack = racks[id - 1];
        }
}

static struct step_reply request(int32_t node, enum driver_op op)
{
        struct fake_client *c = &clients[node];

        c->request = (struct driver_request){.op = op, .broker = node, .ask = &c->ask, .leaving = true};
        return fake_serve(&kafka, c);
}

static bool is_cleared(int32_t node)
{
        return request(node, DRIVER_DRAIN_START).state == CONTROLLER_CLEARED;
}

static void a_broker_of_another_rack_queues_unless_it_is_leaving(void **state)
{
        (void)state;
        given("abcdef", 2);
        assert_true(is_cleared(1));
        assert_false(is_cleared(4));
        (void)request(4, DRIVER_DEMOTE);
        assert_true(is_cleared(4));
        assert_true(is_cleared(1));
}

static void two_leaving_replicas_of_a_partition_take_turns(void **state)
{
        (void)state;
        given("abcdef", 1);
        (void)request(2, DRIVER_DEMOTE);
        (void)request(3, DRIVER_DEMOTE);
        assert_false(is_cleared(4));
        assert_true(is_cleared(2));
        assert_false(is_cleared(3));
}

static void no_policy_lets_a_rack_take_the_quorum_or_an_isr(void **state)
{
        (void)state;
        given("aaaaaa", 6);
        clients[2].ask.terms.force = clients[6].ask.terms.force = FORCE_BY_OPERATOR;
        assert_true(is_cleared(1));
        assert_false(is_cleared(2));
        assert_false(is_cleared(6));
        assert_true(is_cleared(4));
}

static void the_lowest_limit_applies(void **state)
{
        (void)state;
        for (int32_t strict = 1; strict <= 4; strict += 3) {
                given("aaaaaa", 2);
                clients[strict].memory.max_holders = 1;
                assert_true(is_cleared(1));
                assert_false(is_cleared(4));
        }
}

static void a_second_holder_does_not_wait_for_the_replica_orders_of_the_first(void **state)
{
        (void)state;
        given("aaaaaa", 2);
        kafka.now.partitions[2].leader = 4;
        clients[1].memory.drain_on_stop = clients[4].memory.drain_on_stop = true;
        (void)request(1, DRIVER_DRAIN_START);
        assert_true(kafka.slot.has_orders);
        assert_true(is_cleared(4));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_broker_of_another_rack_queues_unless_it_is_leaving),
                cmocka_unit_test(two_leaving_replicas_of_a_partition_take_turns),
                cmocka_unit_test(no_policy_lets_a_rack_take_the_quorum_or_an_isr),
                cmocka_unit_test(the_lowest_limit_applies),
                cmocka_unit_test(a_second_holder_does_not_wait_for_the_replica_orders_of_the_first),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
