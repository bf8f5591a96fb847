/* A stop beside Kafka waits for the records that only its broker has. It uses the simulator's fake Kafka. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fake_kafka.h"

static struct fake_kafka kafka;
static struct fake_client clients[FAKE_NODES + 1];

static int set_up(void **state)
{
        (void)state;
        fake_init(&kafka, FAKE_COMBINED);
        kafka.records_owed = 5;
        for (int32_t id = 1; id <= FAKE_NODES; id++) {
                fake_client_init(&clients[id], id);
                clients[id].ask = (struct stop_request){.drain_id = "d", .before_stop = true};
        }
        return 0;
}

static struct step_reply stop(int32_t node)
{
        struct fake_client *c = &clients[node];

        c->request = (struct driver_request){.op = DRIVER_DRAIN_START, .broker = node, .ask = &c->ask};
        return fake_serve(&kafka, c);
}

static void assert_reply(struct step_reply reply, enum step_state state, enum stop_gap gap)
{
        assert_int_equal(reply.kind, REPLY_STATE);
        assert_int_equal(reply.state, state);
        assert_int_equal(reply.ruling.gap, gap);
}

static void the_stop_keeps_the_slot_until_the_followers_have_its_records(void **state)
{
        (void)state;
        for (int i = 0; i < 3; i++) {
                assert_reply(stop(1), STATE_DRAINING, GAP_RECORDS_AT_RISK);
                kafka.now_ms += FAKE_LEASE_MS / 2;
                assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
        }
        kafka.records_owed = 0;
        assert_reply(stop(1), STATE_CLEARED, GAP_NONE);
}

static void a_drain_moves_no_leader_before_that(void **state)
{
        (void)state;
        clients[1].ask.before_stop = false;
        assert_reply(stop(1), STATE_DRAINING, GAP_RECORDS_AT_RISK);
        assert_int_equal(fake_leaders(&kafka, 1), 1);
        kafka.records_owed = 0;
        (void)stop(1);
        assert_int_equal(fake_leaders(&kafka, 1), 0);
}

static void a_forced_or_hurried_stop_reports_the_records(void **state)
{
        for (int hurried = 0; hurried <= 1; hurried++) {
                (void)set_up(state);
                clients[1].ask.force = true;
                clients[1].ask.hurried = hurried;
                assert_reply(stop(1), STATE_CLEARED, GAP_RECORDS_AT_RISK);
        }
}

static void unknown_log_ends_are_not_taken_for_copied_records(void **state)
{
        (void)state;
        kafka.records_owed = 0;
        kafka.compare_error = STEP_FAILED;
        assert_int_equal(stop(1).kind, REPLY_ERROR);
        clients[1].ask.force = true;
        assert_reply(stop(1), STATE_CLEARED, GAP_RECORDS_AT_RISK);
}

static void a_silent_leader_stops_with_its_records_at_risk(void **state)
{
        (void)state;
        clients[1].blind_to = 1 << 1;
        kafka.now.partitions[1].leader = 1;
        kafka.now.partitions[0].leader = 2; /* where this client reads the slot */
        assert_int_equal(stop(1).ruling.cause, CAUSE_BROKER_SILENT);
        kafka.now_ms += clients[1].memory.budgets.silent_ms;
        assert_reply(stop(1), STATE_CLEARED, GAP_RECORDS_AT_RISK);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(the_stop_keeps_the_slot_until_the_followers_have_its_records),
                TEST(a_drain_moves_no_leader_before_that),
                TEST(a_forced_or_hurried_stop_reports_the_records),
                TEST(unknown_log_ends_are_not_taken_for_copied_records),
                TEST(a_silent_leader_stops_with_its_records_at_risk),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
