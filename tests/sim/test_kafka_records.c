/* A stop beside Kafka waits for the records that only its broker has. It uses the simulator's fake Kafka. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "fake_kafka.h"

static struct fake_kafka kafka;
static struct fake_client clients[FAKE_NODES + 1];

static int set_up(void **state)
{
        (void)state;
        fake_init(&kafka, FAKE_COMBINED);
        kafka.now.nodes[2].lacks = 5;
        kafka.now.partitions[2].min_isr = 1; /* only the partition that node 1 leads needs node 2 */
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

static void assert_reply(struct step_reply reply, enum controller_drain_state state, enum stop_gap gap)
{
        assert_int_equal(reply.kind, REPLY_STATE);
        assert_int_equal(reply.state, state);
        assert_int_equal(reply.ruling.gap, gap);
}

static void assert_waits(struct step_reply reply, enum stop_cause cause)
{
        assert_int_equal(reply.kind, REPLY_WAIT);
        assert_int_equal(reply.ruling.cause, cause);
}

static void a_backlog_keeps_the_stop_waiting_without_the_slot(void **state)
{
        (void)state;
        for (int i = 0; i < 3; i++) {
                assert_waits(stop(1), CAUSE_UNREPLICATED);
                assert_null(slot_holder(&kafka.slot));
                kafka.now_ms += FAKE_LEASE_MS;
        }
        kafka.now.nodes[2].lacks = 0;
        assert_reply(stop(1), CONTROLLER_CLEARED, GAP_NONE);
}

static void a_stuck_follower_is_no_spare_but_may_restart(void **state)
{
        (void)state;
        kafka.now.partitions[2].leader = 1;
        assert_waits(stop(3), CAUSE_SPARE_BEHIND);
        assert_reply(stop(2), CONTROLLER_CLEARED, GAP_NONE);
}

static void a_stuck_follower_that_no_partition_needs_delays_no_other_follower(void **state)
{
        (void)state;
        kafka.now.partitions[2].leader = 1;
        kafka.now.partitions[0].min_isr = 1;
        assert_reply(stop(3), CONTROLLER_CLEARED, GAP_NONE);
}

static void a_holder_whose_stop_becomes_unsafe_releases_the_slot_unless_it_has_a_verdict(void **state)
{
        for (int i = 0; i < 4; i++) {
                bool has_verdict = i & 1, is_evicted = i & 2;

                (void)set_up(state);
                kafka.now.nodes[2].lacks = 0;
                assert_reply(stop(1), CONTROLLER_CLEARED, GAP_NONE);
                if (!has_verdict)
                        slot_holder(&kafka.slot)->ready_ms = 0;
                kafka.now.nodes[2].lacks = 5;
                if (is_evicted)
                        fake_leave_isr(&kafka.now.partitions[0], 2);
                assert_waits(stop(1), is_evicted ? CAUSE_REPLICAS : CAUSE_UNREPLICATED);
                assert_int_equal(stop(2).kind, has_verdict ? REPLY_WAIT : REPLY_STATE);
        }
}

static void a_fencing_that_has_passed_is_told_from_a_preferred_election(void **state)
{
        (void)state;
        (void)stop(1);
        assert_false(step_shows_fencing(&clients[1].step));
        kafka.now.partitions[0].leader = kafka.now.partitions[0].order[1];
        (void)stop(1);
        assert_true(step_shows_fencing(&clients[1].step));
        kafka.now.partitions[0].order[0] = kafka.now.partitions[0].leader;
        kafka.now.partitions[0].order[1] = 1;
        (void)stop(1);
        assert_false(step_shows_fencing(&clients[1].step));
}

static void a_drain_moves_no_leader_before_the_records(void **state)
{
        (void)state;
        clients[1].ask.before_stop = false;
        assert_waits(stop(1), CAUSE_UNREPLICATED);
        assert_int_equal(fake_leaders(&kafka, 1), 1);
        kafka.now.nodes[2].lacks = 0;
        (void)stop(1);
        assert_int_equal(fake_leaders(&kafka, 1), 0);
}

static void a_demotion_neither_elects_nor_prefers_a_replica_that_is_behind(void **state)
{
        (void)state;
        clients[1].request =
                (struct driver_request){.op = DRIVER_DEMOTE, .broker = 1, .ask = &clients[1].ask};
        assert_true(fake_serve(&kafka, &clients[1]).pending);
        assert_int_equal(kafka.now.partitions[0].order[0], 1);
        assert_int_equal(fake_leaders(&kafka, 1), 1);
        kafka.now.nodes[2].lacks = 0;
        (void)fake_serve(&kafka, &clients[1]);
        assert_int_equal(fake_leaders(&kafka, 1), 0);
}

static void a_forced_demotion_prefers_the_replica_with_the_records(void **state)
{
        (void)state;
        clients[1].request = (struct driver_request){
                .op = DRIVER_DEMOTE, .broker = 1, .ask = &clients[1].ask, .forces_moves = true};
        (void)fake_serve(&kafka, &clients[1]);
        assert_int_equal(kafka.now.partitions[0].leader, 3);
}

static void a_forced_demotion_of_a_silent_leader_compares_its_followers_too(void **state)
{
        (void)state;
        kafka.now.nodes[3].lacks = 5;
        clients[3].blind_to = 1U << 2;
        clients[3].request = (struct driver_request){
                .op = DRIVER_DEMOTE, .broker = 2, .ask = &clients[3].ask, .forces_moves = true};
        (void)fake_serve(&kafka, &clients[3]);
        assert_int_equal(kafka.now.partitions[1].leader, 1);
}

static void assert_first_after(enum driver_op op, int32_t first)
{
        clients[1].request = (struct driver_request){.op = op, .broker = 1, .ask = &clients[1].ask};
        assert_int_equal(fake_serve(&kafka, &clients[1]).kind, REPLY_DEMOTION);
        assert_int_equal(kafka.now.partitions[1].order[0], first);
        assert_int_equal(kafka.now.partitions[1].leader, first);
}

static void a_demotion_and_its_undo_put_no_replica_first_without_an_election(void **state)
{
        struct fake_partition *p = &kafka.now.partitions[1], in_sync = kafka.now.partitions[0];

        (void)state;
        kafka.now.nodes[2].lacks = 0;
        *p = in_sync;
        fake_leave_isr(p, 2);
        fake_leave_isr(p, 3);
        assert_first_after(DRIVER_DEMOTE, 1);
        *p = in_sync;
        assert_first_after(DRIVER_DEMOTE_POLL, 2);
        in_sync = *p;
        fake_leave_isr(p, 1);
        assert_first_after(DRIVER_DEMOTE_UNDO, 2);
        *p = in_sync;
        assert_first_after(DRIVER_DEMOTE_POLL, 1);
}

static bool local_stop_has_unknown_risk(const char *drain_id)
{
        struct fake_client *c = &clients[1];

        c->ask = (struct stop_request){.caller = BY_SERVICE, .before_stop = true, .main_pid = 1};
        (void)snprintf(c->ask.drain_id, sizeof(c->ask.drain_id), "%s", drain_id);
        c->request = (struct driver_request){
                .op = DRIVER_DRAIN_START, .broker = 1, .ask = &c->ask, .local_stop = true};
        (void)fake_serve(&kafka, c);
        return step_stops_unregistered(&c->step);
}

static void an_earlier_stop_does_not_protect_a_new_process_that_was_fenced(void **state)
{
        (void)state;
        kafka.now.nodes[2].lacks = 0;
        assert_false(local_stop_has_unknown_risk("first"));
        kafka.now.nodes[1].up = false;
        fake_fence(&kafka, 1);
        assert_false(local_stop_has_unknown_risk("first"));
        clients[1].request.op = DRIVER_RESTARTED;
        (void)fake_serve(&kafka, &clients[1]);
        assert_true(local_stop_has_unknown_risk("second"));
}

static void a_process_that_has_not_opened_its_port_has_no_records_at_risk(void **state)
{
        (void)state;
        kafka.now.nodes[1].up = false;
        fake_fence(&kafka, 1);
        assert_true(local_stop_has_unknown_risk("first"));
        clients[1].step.port_is_closed = true;
        assert_false(step_stops_unregistered(&clients[1].step));
}

static void undo_drain_while_behind(void)
{
        kafka.now.nodes[2].lacks = 0;
        clients[1].ask.before_stop = false;
        (void)stop(1);
        kafka.now.nodes[1].lacks = 5;
        clients[1].request.op = DRIVER_DRAIN_UNDO;
        assert_int_equal(fake_serve(&kafka, &clients[1]).kind, REPLY_DONE);
        assert_null(slot_holder(&kafka.slot));
}

static void the_end_of_a_drain_puts_its_broker_first_only_with_the_records(void **state)
{
        (void)state;
        undo_drain_while_behind();
        clients[1].request.op = DRIVER_UPKEEP;
        assert_true(fake_serve(&kafka, &clients[1]).pending);
        assert_int_equal(kafka.now.partitions[0].order[0], 2);
        kafka.now.nodes[1].lacks = 0;
        (void)fake_serve(&kafka, &clients[1]);
        assert_int_equal(kafka.now.partitions[0].leader, 1);
        assert_false(kafka.slot.has_orders);
}

static void a_broker_that_waits_for_its_orders_can_replace_a_demoted_leader(void **state)
{
        (void)state;
        undo_drain_while_behind();
        kafka.now.nodes[1].lacks = 0;
        fake_leave_isr(&kafka.now.partitions[2], 2);
        clients[3].request =
                (struct driver_request){.op = DRIVER_DEMOTE, .broker = 3, .ask = &clients[3].ask};
        (void)fake_serve(&kafka, &clients[3]);
        assert_true(kafka.slot.has_orders);
        assert_int_equal(kafka.now.partitions[2].leader, 1);
}

static void orders_that_wait_for_their_broker_delay_a_drain_but_no_stop(void **state)
{
        (void)state;
        undo_drain_while_behind();
        fake_for_each_partition (p, &kafka.now) {
                p->min_isr = 1;
                if (p->leader == 3)
                        fake_leave_isr(p, 1);
        }
        clients[3].ask.before_stop = false;
        assert_reply(stop(3), CONTROLLER_DRAINING, GAP_NONE);
        clients[3].ask.before_stop = clients[3].memory.drain_on_stop = true;
        assert_reply(stop(3), CONTROLLER_CLEARED, GAP_NONE);
}

static void a_further_failure_does_not_protect_a_stop_that_has_waited(void **state)
{
        (void)state;
        kafka.now.nodes[2].lacks = 0;
        fake_leave_isr(&kafka.now.partitions[1], 3);
        assert_waits(stop(1), CAUSE_REPLICAS);
        fake_leave_isr(&kafka.now.partitions[1], 1);
        assert_reply(stop(1), CONTROLLER_CLEARED, GAP_UNSAFE);
}

static void a_host_without_elections_overrides_the_policy_of_a_roll(void **state)
{
        (void)state;
        clients[2].memory.back.leaders_ms = 120000;
        assert_reply(stop(2), CONTROLLER_CLEARED, GAP_NONE);
        clients[2].memory.back.leaders_ms = 0;
        clients[2].request.local_stop = true;
        (void)fake_serve(&kafka, &clients[2]);
        assert_int_equal(slot_holder(&kafka.slot)->leaders_wait_ms, 0);
}

static void a_stop_leaves_followers_that_always_trail_to_kafka(void **state)
{
        (void)state;
        kafka.now.nodes[2].lacks = 0;
        kafka.successors_trail = clients[1].memory.drain_on_stop = true;
        assert_reply(stop(1), CONTROLLER_DRAINING, GAP_NONE);
        assert_reply(stop(1), CONTROLLER_DRAINING, GAP_NONE);
        kafka.now_ms += 15000;
        assert_reply(stop(1), CONTROLLER_CLEARED, GAP_NONE);
}

static void a_forced_or_hurried_stop_counts_the_records_and_elects_no_replica(void **state)
{
        for (int i = 0; i < 4; i++) {
                (void)set_up(state);
                kafka.now.partitions[1].min_isr = 1;
                kafka.now.nodes[3].lacks = 7;
                clients[1].ask.terms.force = i & 1 ? FORCE_BY_DEADLINE : FORCE_BY_OPERATOR;
                clients[1].memory.drain_on_stop = i & 2;
                assert_reply(stop(1), CONTROLLER_CLEARED, GAP_RECORDS_AT_RISK);
                assert_int_equal(step_shortfall(&clients[1].step).records, 7);
                assert_int_equal(fake_leaders(&kafka, 1), 1);
        }
}

static void a_stop_in_a_cluster_shutdown_reports_the_records(void **state)
{
        (void)state;
        clients[1].ask.cluster_stop = true;
        clients[1].ask.terms.force = FORCE_BY_OPERATOR;
        assert_reply(stop(1), CONTROLLER_CLUSTER_STOP, GAP_RECORDS_AT_RISK);
        kafka.now.nodes[2].lacks = 0;
        assert_reply(stop(1), CONTROLLER_CLUSTER_STOP, GAP_NONE);
}

static void a_start_that_is_not_recorded_ends_the_shutdown_for_its_own_node(void **state)
{
        (void)state;
        kafka.now.nodes[2].lacks = 0;
        clients[1].ask.cluster_stop = true;
        clients[1].ask.terms.force = FORCE_BY_OPERATOR;
        assert_reply(stop(1), CONTROLLER_CLUSTER_STOP, GAP_NONE);
        kafka.now_ms += 10000;
        kafka.slot_unusable = true;
        clients[2].request = (struct driver_request){.op = DRIVER_RESTARTED, .broker = 2};
        (void)fake_serve(&kafka, &clients[2]);
        kafka.slot_unusable = false;
        assert_reply(stop(3), CONTROLLER_CLUSTER_STOP, GAP_NONE);
        assert_reply(stop(2), CONTROLLER_CLEARED, GAP_NONE);
        clients[2].ask.cluster_stop = true;
        clients[2].ask.terms.force = FORCE_BY_OPERATOR;
        assert_reply(stop(2), CONTROLLER_CLUSTER_STOP, GAP_NONE);
}

static void unknown_log_ends_are_not_taken_for_copied_records(void **state)
{
        (void)state;
        kafka.now.nodes[2].lacks = LAG_UNKNOWN;
        assert_waits(stop(1), CAUSE_UNREPLICATED);
        clients[1].ask.terms.force = FORCE_BY_OPERATOR;
        assert_reply(stop(1), CONTROLLER_CLEARED, GAP_RECORDS_AT_RISK);
        assert_int_equal(step_shortfall(&clients[1].step).records, LAG_UNKNOWN);
}

static void a_silent_leader_stops_with_its_records_at_risk(void **state)
{
        (void)state;
        clients[1].blind_to = 1 << 1;
        kafka.now.partitions[1].leader = 1;
        kafka.now.partitions[0].leader = 2; /* where this client reads the slot */
        assert_int_equal(stop(1).ruling.cause, CAUSE_BROKER_SILENT);
        kafka.now_ms += clients[1].memory.budgets.silent_ms;
        assert_reply(stop(1), CONTROLLER_CLEARED, GAP_RECORDS_AT_RISK);
}

static void the_last_in_sync_replica_breaks_a_cycle_only_if_kafka_awaits_its_disk(void **state)
{
        for (int i = 0; i < 4; i++) {
                bool keeps_disk = i & 1, has_eligible = i & 2;

                (void)set_up(state);
                kafka.now.nodes[2].lacks = 0;
                for (int32_t peer = 2; peer <= 3; peer++) {
                        fake_leave_isr(&kafka.now.partitions[0], peer);
                        kafka.now.partitions[0].lost |= (uint8_t)(1 << peer);
                }
                fake_leave_isr(&kafka.now.partitions[1], 1);
                kafka.now.partitions[1].lost = 1 << 1;
                kafka.now.partitions[0].eligible = has_eligible ? 1 << 2 : 0;
                clients[1].ask.terms.intent = STOP_INTENT_RESTART;
                clients[1].attempt.is_stalled = true;
                clients[1].ask.keeps_disk = keeps_disk;
                assert_waits(stop(1), CAUSE_REPLICAS);
                kafka.now_ms += clients[1].memory.budgets.silent_ms;
                assert_int_equal(stop(1).ruling.cause,
                                 keeps_disk && !has_eligible ? CAUSE_CYCLE : CAUSE_LAST_REPLICA);
        }
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(a_backlog_keeps_the_stop_waiting_without_the_slot),
                TEST(a_stuck_follower_is_no_spare_but_may_restart),
                TEST(a_stuck_follower_that_no_partition_needs_delays_no_other_follower),
                TEST(a_holder_whose_stop_becomes_unsafe_releases_the_slot_unless_it_has_a_verdict),
                TEST(a_fencing_that_has_passed_is_told_from_a_preferred_election),
                TEST(a_drain_moves_no_leader_before_the_records),
                TEST(a_demotion_neither_elects_nor_prefers_a_replica_that_is_behind),
                TEST(a_demotion_and_its_undo_put_no_replica_first_without_an_election),
                TEST(a_forced_demotion_prefers_the_replica_with_the_records),
                TEST(a_process_that_has_not_opened_its_port_has_no_records_at_risk),
                TEST(an_earlier_stop_does_not_protect_a_new_process_that_was_fenced),
                TEST(a_forced_demotion_of_a_silent_leader_compares_its_followers_too),
                TEST(a_broker_that_waits_for_its_orders_can_replace_a_demoted_leader),
                TEST(the_end_of_a_drain_puts_its_broker_first_only_with_the_records),
                TEST(orders_that_wait_for_their_broker_delay_a_drain_but_no_stop),
                TEST(a_further_failure_does_not_protect_a_stop_that_has_waited),
                TEST(a_host_without_elections_overrides_the_policy_of_a_roll),
                TEST(a_stop_leaves_followers_that_always_trail_to_kafka),
                TEST(a_forced_or_hurried_stop_counts_the_records_and_elects_no_replica),
                TEST(a_stop_in_a_cluster_shutdown_reports_the_records),
                TEST(a_start_that_is_not_recorded_ends_the_shutdown_for_its_own_node),
                TEST(unknown_log_ends_are_not_taken_for_copied_records),
                TEST(the_last_in_sync_replica_breaks_a_cycle_only_if_kafka_awaits_its_disk),
                TEST(a_silent_leader_stops_with_its_records_at_risk),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
