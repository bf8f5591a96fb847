/* When the Kafka driver's core takes a restarted node to be back, against the simulator's fake Kafka. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fake_kafka.h"

#define SETTLE_MS (INT64_C(3) * FAKE_LEASE_MS)

static struct fake_kafka kafka;
static struct fake_client clients[FAKE_NODES + 1];

static struct step_reply request(int32_t node, enum driver_op op)
{
        struct fake_client *c = &clients[node];

        c->ask = (struct stop_request){.drain_id = "d",
                                       .reason = "",
                                       .requested_by = "",
                                       .before_stop = true,
                                       .terms.intent = STOP_INTENT_RESTART};
        c->request = (struct driver_request){.op = op, .broker = node, .ask = &c->ask};
        return fake_serve(&kafka, c);
}

/* Node 2 has no policy of its own. */
static bool next_stop_waits_after(int64_t ms)
{
        kafka.now_ms += ms;
        return request(2, DRIVER_DRAIN_START).ruling.cause == CAUSE_SLOT_HELD;
}

static bool check_shows_a_holder(void)
{
        (void)request(2, DRIVER_CHECK);
        return step_holds(&clients[2].step, &clients[2].slot.drains[0]);
}

static void catch_up(int32_t partitions)
{
        for (int32_t i = 0; i < partitions; i++)
                fake_catch_up(&kafka, 1, i);
}

static void given_node_1_restarted(int64_t settle_ms, int64_t leaders_ms, bool demote)
{
        fake_init(&kafka, FAKE_COMBINED);
        for (int32_t id = 1; id <= FAKE_NODES; id++)
                fake_client_init(&clients[id], id);
        clients[1].memory.back = (struct return_policy){settle_ms, leaders_ms};
        clients[1].memory.drain_on_stop = demote;
        assert_int_equal(fake_leaders(&kafka, 1), 1);
        while (request(1, DRIVER_DRAIN_START).state == CONTROLLER_DRAINING)
                continue;
        fake_start(&kafka, 1);
        (void)request(1, DRIVER_RESTARTED);
}

static void leaders_return_after_the_settling_time_and_before_the_next_stop(void **state)
{
        (void)state;
        for (int demote = 0; demote < 2; demote++) {
                given_node_1_restarted(SETTLE_MS, 5000, demote);
                catch_up(FAKE_PARTITIONS);
                assert_true(next_stop_waits_after(0));
                assert_true(next_stop_waits_after(SETTLE_MS - 100));
                assert_int_equal(fake_leaders(&kafka, 1), 0);
                assert_true(next_stop_waits_after(100));
                assert_int_equal(fake_leaders(&kafka, 1), 1);
                assert_false(next_stop_waits_after(0));
                assert_false(kafka.slot.has_orders);
        }
}

static void no_leader_returns_to_a_member_of_the_isr_that_may_lack_records(void **state)
{
        (void)state;
        for (int i = 0; i < 4; i++) {
                given_node_1_restarted(0, 5000, i & 1);
                catch_up(FAKE_PARTITIONS);
                kafka.now.nodes[1].lacks = i & 2 ? LAG_UNKNOWN : 1;
                assert_true(next_stop_waits_after(0));
                assert_true(next_stop_waits_after(100));
                assert_int_equal(fake_leaders(&kafka, 1), 0);
                kafka.now.nodes[1].lacks = 0;
                assert_true(next_stop_waits_after(100));
                assert_int_equal(fake_leaders(&kafka, 1), 1);
        }
}

static void a_relapse_restarts_the_settling_time(void **state)
{
        (void)state;
        given_node_1_restarted(SETTLE_MS, 0, false);
        catch_up(FAKE_PARTITIONS);
        assert_true(next_stop_waits_after(0));
        fake_leave_isr(&kafka.now.partitions[1], 1);
        assert_true(next_stop_waits_after(SETTLE_MS - 100));
        catch_up(FAKE_PARTITIONS);
        assert_true(next_stop_waits_after(100));
        assert_true(next_stop_waits_after(SETTLE_MS - 100));
        assert_false(next_stop_waits_after(100));
        assert_int_equal(fake_leaders(&kafka, 1), 0);
}

static void a_controllers_fast_clock_does_not_shorten_the_settling_time(void **state)
{
        (void)state;
        given_node_1_restarted(SETTLE_MS, 0, false);
        catch_up(FAKE_PARTITIONS);
        (void)request(1, DRIVER_UPKEEP);
        kafka.controller_skew_ms = 2 * SETTLE_MS;
        assert_true(next_stop_waits_after(0));
}

static void denied_elections_end_the_wait_immediately_and_failing_ones_at_its_limit(void **state)
{
        (void)state;
        given_node_1_restarted(0, 5000, false);
        kafka.election_error = STEP_DENIED;
        catch_up(FAKE_PARTITIONS);
        assert_false(next_stop_waits_after(0));

        given_node_1_restarted(0, 5000, false);
        kafka.election_error = STEP_FAILED;
        catch_up(FAKE_PARTITIONS);
        assert_true(next_stop_waits_after(0));
        assert_true(next_stop_waits_after(4900));
        assert_false(next_stop_waits_after(100));
}

static void progress_renews_the_lease_and_its_absence_does_not(void **state)
{
        (void)state;
        given_node_1_restarted(0, 0, false);
        for (int32_t in_sync = 1; in_sync < FAKE_PARTITIONS; in_sync++) {
                catch_up(in_sync);
                assert_true(next_stop_waits_after(FAKE_LEASE_MS - 100));
        }
        assert_true(next_stop_waits_after(FAKE_LEASE_MS - 100));
        assert_false(next_stop_waits_after(100));
}

static void a_check_awaits_the_leaders_only_if_a_sidecar_will_return_them(void **state)
{
        (void)state;
        given_node_1_restarted(0, 5000, false);
        catch_up(FAKE_PARTITIONS);
        assert_false(check_shows_a_holder());

        given_node_1_restarted(0, 5000, false);
        (void)request(1, DRIVER_UPKEEP);
        catch_up(FAKE_PARTITIONS);
        assert_true(check_shows_a_holder());
        assert_int_equal(fake_leaders(&kafka, 1), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(leaders_return_after_the_settling_time_and_before_the_next_stop),
                cmocka_unit_test(no_leader_returns_to_a_member_of_the_isr_that_may_lack_records),
                cmocka_unit_test(a_relapse_restarts_the_settling_time),
                cmocka_unit_test(a_controllers_fast_clock_does_not_shorten_the_settling_time),
                cmocka_unit_test(denied_elections_end_the_wait_immediately_and_failing_ones_at_its_limit),
                cmocka_unit_test(progress_renews_the_lease_and_its_absence_does_not),
                cmocka_unit_test(a_check_awaits_the_leaders_only_if_a_sidecar_will_return_them),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
