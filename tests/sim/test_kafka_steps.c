/* Single decisions of the Kafka driver's core, against the simulator's fake Kafka. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "driver/kafka/step_internal.h"
#include "fake_kafka.h"

#define TWENTY_MINUTES_MS 1200000

static struct fake_kafka kafka;
static struct fake_client clients[FAKE_NODES + 1];
static struct stop_request options; /* of the next stop */

static void given(enum fake_layout layout)
{
        fake_init(&kafka, layout);
        for (int32_t id = 1; id <= FAKE_NODES; id++)
                fake_client_init(&clients[id], id);
        options = (struct stop_request){.before_stop = true, .terms.intent = STOP_INTENT_RESTART};
}

static struct step_reply request(int32_t node, enum driver_op op)
{
        struct fake_client *c = &clients[node];

        c->ask = options;
        c->ask.drain_id[0] = 'd';
        c->request = (struct driver_request){.op = op,
                                             .broker = node,
                                             .ask = &c->ask,
                                             .local_stop = op == DRIVER_DRAIN_START && options.before_stop};
        return fake_serve(&kafka, c);
}

static struct step_reply stop(int32_t node)
{
        return request(node, DRIVER_DRAIN_START);
}

static void take_down(int32_t node)
{
        kafka.now.nodes[node].up = false;
        fake_fence(&kafka, node);
}

static void bring_back(int32_t node)
{
        fake_start(&kafka, node);
        for (int32_t i = 0; i < FAKE_PARTITIONS; i++)
                fake_catch_up(&kafka, node, i);
}

static void assert_cleared(struct step_reply reply, enum stop_gap gap)
{
        assert_int_equal(reply.state, CONTROLLER_CLEARED);
        assert_int_equal(reply.ruling.gap, gap);
}

static void assert_rejected(struct step_reply reply, enum stop_gap gap)
{
        assert_int_equal(reply.kind, REPLY_REJECT);
        assert_int_equal(reply.ruling.gap, gap);
}

static void the_slot_is_held_until_its_holder_has_been_down_and_is_in_sync(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        assert_cleared(stop(1), GAP_NONE);
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
        take_down(1);
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
        fake_start(&kafka, 1);
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
        bring_back(1);
        assert_cleared(stop(2), GAP_NONE);
}

static void end_grant(enum driver_op op, int32_t node, const char *drain_id)
{
        struct fake_client *c = &clients[node];

        c->ask = stop_request_of_drain(drain_id);
        c->request = (struct driver_request){.op = op, .broker = node, .ask = &c->ask, .of_drain = true};
        assert_int_equal(fake_serve(&kafka, c).kind, REPLY_DONE);
}

static void a_gates_report_of_a_restart_ends_only_the_drain_that_it_names(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        assert_cleared(stop(1), GAP_NONE);
        end_grant(DRIVER_RESTARTED, 1, "earlier");
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
        end_grant(DRIVER_RESTARTED, 1, "d");
        assert_cleared(stop(2), GAP_NONE);
}

static void a_gate_revokes_only_the_grant_that_it_names(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        assert_cleared(stop(1), GAP_NONE);
        end_grant(DRIVER_DRAIN_UNDO, 1, "earlier");
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
        end_grant(DRIVER_DRAIN_UNDO, 1, "d");
        assert_cleared(stop(2), GAP_NONE);
}

static void a_stop_without_a_usable_slot_waits_for_safety_and_is_never_cleared(void **state)
{
        (void)state;
        given(FAKE_ZOOKEEPER);
        kafka.slot_unusable = true;
        take_down(3);
        assert_int_equal(stop(2).ruling.cause, CAUSE_REPLICAS);
        bring_back(3);
        assert_rejected(stop(2), GAP_NO_SLOT);
        options.terms.force = FORCE_BY_OPERATOR;
        assert_cleared(stop(2), GAP_NO_SLOT);
}

static void a_stop_that_is_never_safe_is_flagged_and_a_strict_one_takes_no_slot(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        kafka.now.nodes[3].min_isr = 3;
        clients[1].attempt.strict = true;
        assert_int_equal(stop(1).ruling.cause, CAUSE_TOO_FEW_REPLICAS);
        assert_null(slot_holder(&kafka.slot));
        clients[1].attempt.strict = false;
        assert_cleared(stop(1), GAP_TOO_FEW_REPLICAS);
}

static void the_stopping_brokers_own_default_does_not_count(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        kafka.now.nodes[1].min_isr = 1;
        take_down(3);
        assert_int_equal(stop(1).ruling.cause, CAUSE_REPLICAS);
        assert_cleared(stop(2), GAP_NONE);
}

static void a_forced_stop_that_is_unsafe_is_flagged(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        take_down(3);
        assert_int_equal(stop(1).ruling.cause, CAUSE_QUORUM);
        options.terms.force = FORCE_BY_OPERATOR;
        assert_cleared(stop(1), GAP_UNSAFE);
}

static void no_stop_is_safe_without_a_controller(void **state)
{
        (void)state;
        given(FAKE_ZOOKEEPER);
        kafka.now.zookeeper_down = true;
        assert_int_equal(stop(1).ruling.cause, CAUSE_NO_CONTROLLER);
}

static void an_unknown_node_may_be_a_controller_during_a_migration(void **state)
{
        (void)state;
        given(FAKE_ZOOKEEPER);
        assert_int_equal(stop(6).kind, REPLY_UNKNOWN_NODE);
        clients[6].view.migrating = true;
        assert_rejected(stop(6), GAP_QUORUM_UNKNOWN);
        clients[6].view.migrating = false;
}

static void a_stepdown_controller_gets_no_second_slot(void **state)
{
        (void)state;
        given(FAKE_ZOOKEEPER);
        clients[1].view.stepdown = true;
        assert_rejected(stop(1), GAP_NO_SLOT);
        assert_int_equal(kafka.slot_end, 0);
        clients[1].view.stepdown = false;
}

static void a_hung_broker_is_judged_by_its_peers_after_a_while(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        kafka.now.nodes[1].up = false;
        assert_int_equal(stop(1).ruling.cause, CAUSE_BROKER_SILENT);
        kafka.now_ms += clients[1].memory.budgets.silent_ms;
        assert_cleared(stop(1), GAP_RECORDS_AT_RISK);
}

static enum stop_cause evict(int32_t node)
{
        struct fake_client *c = &clients[node];
        struct step_reply reply;
        bool offline;

        c->request = (struct driver_request){.op = DRIVER_DRAIN_POLL, .broker = node, .ask = &c->ask};
        c->ask = options;
        offline = fake_serve(&kafka, c).kind == REPLY_UNKNOWN_NODE;
        c->request.op = DRIVER_DRAIN_START;
        reply = fake_serve(&kafka, c);
        assert_int_equal(reply.kind, offline ? REPLY_UNKNOWN_NODE : REPLY_WAIT);
        return reply.ruling.cause;
}

static void a_voter_that_has_not_fetched_since_an_election_does_not_stop_beside_the_holder(void **state)
{
        (void)state;
        for (int separate = 0; separate < 2; separate++) {
                int32_t holder = separate ? 4 : 1, voter = holder + 1;

                given(separate ? FAKE_SEPARATE : FAKE_COMBINED);
                assert_cleared(stop(holder), GAP_NONE);
                fake_fence(&kafka, voter);
                assert_int_equal(stop(voter).ruling.cause, CAUSE_VOTER_BEHIND);
                assert_int_equal(evict(voter), CAUSE_VOTER_BEHIND);
                kafka.now.nodes[voter].listed = true;
                assert_int_equal(stop(voter).ruling.cause, CAUSE_SLOT_HELD);
        }
}

static void a_controller_that_stays_behind_counts_as_offline(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        take_down(5);
        assert_int_equal(evict(5), CAUSE_VOTER_BEHIND);
        assert_int_equal(stop(5).ruling.cause, CAUSE_VOTER_BEHIND);
        kafka.now_ms += clients[5].memory.budgets.silent_ms;
        assert_int_equal(stop(5).kind, REPLY_UNKNOWN_NODE);

        given(FAKE_SEPARATE);
        take_down(5);
        kafka.now.nodes[5].caught_up_ms =
                FAKE_EPOCH_MS + kafka.now_ms - clients[5].memory.budgets.silent_ms + 1;
        assert_int_equal(evict(5), CAUSE_VOTER_BEHIND);
        kafka.now_ms++;
        assert_int_equal(evict(5), CAUSE_NONE);
}

static void the_broker_and_the_controller_of_one_host_share_the_slot(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        assert_cleared(stop(1), GAP_NONE);
        take_down(1);
        assert_int_equal(stop(5).ruling.cause, CAUSE_SLOT_HELD);
        assert_cleared(stop(4), GAP_NONE);
        take_down(4);
        (void)request(2, DRIVER_UPKEEP);
        bring_back(4);
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
        /* Holders come first. */
        assert_true(kafka.slot.drains[0].broker == 1 && slot_drain_is_open(kafka.slot.drains));
        bring_back(1);
        assert_cleared(stop(2), GAP_NONE);
}

static void two_combined_nodes_on_one_host_do_not_share_it(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        memcpy(clients[2].memory.host, clients[1].memory.host, SLOT_HOST_SIZE);
        assert_cleared(stop(1), GAP_NONE);
        take_down(1);
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
}

static void a_broker_does_not_wait_for_the_controller_that_stopped_with_its_host(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        assert_cleared(stop(4), GAP_NONE);
        take_down(4);
        take_down(5);
        assert_int_equal(stop(1).ruling.cause, CAUSE_NO_CONTROLLER);
        kafka.now_ms += clients[1].memory.budgets.no_controller_ms;
        assert_rejected(stop(1), GAP_CONTROLLER_STOPPED);
}

static void a_wrong_clock_neither_shortens_nor_extends_a_lease(void **state)
{
        (void)state;
        for (enum fake_layout layout = 0; layout < N_FAKE_LAYOUTS; layout++) {
                given(layout);
                clients[2].skew_ms = TWENTY_MINUTES_MS;
                clients[3].skew_ms = -TWENTY_MINUTES_MS;
                assert_cleared(stop(1), GAP_NONE);
                assert_int_equal(request(2, DRIVER_CHECK).kind, REPLY_REPORT);
                assert_true(step_holds(&clients[2].step, clients[2].slot.drains));
                assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
                kafka.now_ms += FAKE_LEASE_MS;
                assert_cleared(stop(3), GAP_NONE);
        }
}

static void a_slow_clock_does_not_extend_a_cluster_shutdown(void **state)
{
        (void)state;
        given(FAKE_ZOOKEEPER);
        options.cluster_stop = true;
        assert_int_equal(stop(1).ruling.cause, CAUSE_SHUTDOWN_SPREADS);
        kafka.now_ms += 5000;
        assert_int_equal(stop(1).state, CONTROLLER_CLUSTER_STOP);
        options.cluster_stop = false;
        assert_int_equal(stop(2).state, CONTROLLER_CLUSTER_STOP);
        kafka.now_ms += WAIT_OVERRIDE_MS;
        clients[3].skew_ms = -TWENTY_MINUTES_MS;
        assert_cleared(stop(3), GAP_NONE);
}

static void an_undo_ends_a_declaration_that_is_still_spreading(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        options.cluster_stop = true;
        assert_int_equal(stop(1).ruling.cause, CAUSE_SHUTDOWN_SPREADS);
        assert_int_equal(request(2, DRIVER_DRAIN_UNDO).kind, REPLY_DONE);
        assert_int_equal(stop(1).kind, REPLY_UNDONE);
        assert_int_equal(kafka.slot.cluster_stop_ms, 0);
}

static void declare_during_an_outage(void)
{
        given(FAKE_COMBINED);
        kafka.slot_replicated = true;
        assert_int_equal(request(3, DRIVER_UPKEEP).kind, REPLY_DONE);
        take_down(1);
        take_down(2);
        options.cluster_stop = true;
        assert_int_equal(stop(3).ruling.gap, GAP_NO_SLOT);
        options.cluster_stop = false;
        assert_int_equal(stop(3).state, CONTROLLER_CLUSTER_STOP);
        bring_back(1);
        bring_back(2);
}

static void a_declaration_that_was_not_recorded_ends_with_the_outage(void **state)
{
        (void)state;
        declare_during_an_outage();
        assert_cleared(stop(3), GAP_NONE);
        assert_int_equal(stop(1).ruling.cause, CAUSE_SLOT_HELD);

        declare_during_an_outage();
        assert_int_equal(request(3, DRIVER_UPKEEP).kind, REPLY_DONE);
        take_down(1);
        take_down(2);
        assert_int_not_equal(stop(3).state, CONTROLLER_CLUSTER_STOP);
}

static void stops_of_all_brokers_are_a_cluster_shutdown(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        options.terms.intent = STOP_INTENT_STOP;
        assert_cleared(stop(1), GAP_NONE);
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
        assert_int_equal(stop(3).ruling.cause, CAUSE_SHUTDOWN_SPREADS);
        assert_int_equal(stop(2).ruling.cause, CAUSE_SHUTDOWN_SPREADS);
        kafka.now_ms += 5000;
        assert_int_equal(stop(2).state, CONTROLLER_CLUSTER_STOP);
}

static void an_undo_keeps_another_clients_order_and_ends_the_drain_for_good(void **state)
{
        static const int32_t foreign[] = {3, 2, 1}, original[] = {1, 2, 3};

        (void)state;
        for (int changed = 0; changed < 2; changed++) {
                given(FAKE_COMBINED);
                options.before_stop = false;
                assert_int_equal(stop(1).state, CONTROLLER_DRAINING);
                assert_int_equal(stop(1).state, CONTROLLER_DRAINED);
                if (changed)
                        memcpy(kafka.now.partitions->order, foreign, sizeof(foreign));
                assert_int_equal(request(1, DRIVER_DRAIN_UNDO).kind, REPLY_DONE);
                assert_memory_equal(kafka.now.partitions->order, changed ? foreign : original,
                                    sizeof(original));
                assert_int_equal(stop(1).kind, REPLY_UNDONE);
        }
}

static void a_sidecar_records_its_presence_once_per_interval(void **state)
{
        (void)state;
        given(FAKE_COMBINED);
        (void)request(2, DRIVER_UPKEEP);
        (void)request(2, DRIVER_UPKEEP);
        assert_int_equal(kafka.slot_end, 1);
        kafka.now_ms += STEP_PRESENCE_MS;
        (void)request(2, DRIVER_UPKEEP);
        assert_int_equal(slot_node_of(&kafka.slot, 2).seen_ms, FAKE_EPOCH_MS + kafka.now_ms);
}

/* Partition 0 is the slot's topic on brokers 1 to 3. All other data is on brokers 4 to 6. */
static void given_brokers_to_retire(void)
{
        given(FAKE_SIX);
        kafka.slot_listed = kafka.may_reassign = true;
        kafka.now.nodes[1].voter = false;
        kafka.now.nodes[4].voter = true;
        fake_for_each_partition (p, &kafka.now) {
                int32_t b = p == kafka.now.partitions ? 1 : 4;

                *p = (struct fake_partition){.order = {b, b + 1, b + 2},
                                             .isr = {b, b + 1, b + 2},
                                             .n_replicas = 3,
                                             .n_isr = 3,
                                             .leader = b};
        }
}

static void a_repair_that_kafka_has_rejected_leaves_out_the_cordoned_brokers(void **state)
{
        static const int32_t cordoned[] = {1, 2, 3, 4, 5};
        struct step *s = &clients[6].step;

        (void)state;
        given_brokers_to_retire();
        take_down(1);
        kafka.may_reassign = false;
        (void)request(6, DRIVER_UPKEEP);
        assert_memory_equal(s->slot_replicas, ((int32_t[]){2, 3, 4}), 3 * sizeof(int32_t));

        assert_true(step_plan_repair(s, cordoned, 3));
        assert_memory_equal(s->slot_replicas, ((int32_t[]){4, 5, 6}), 3 * sizeof(int32_t));
        assert_true(step_plan_repair(s, cordoned, 4));
        assert_int_equal(s->n_slot_replicas, 2);
        assert_memory_equal(s->slot_replicas, ((int32_t[]){5, 6}), 2 * sizeof(int32_t));
        assert_false(step_plan_repair(s, cordoned, 5));
}

/* Kafka responds with OFFSET_NOT_AVAILABLE, although the topic has a leader. */
static void keep_up_unreadable_slot(struct fake_client *c)
{
        c->request = (struct driver_request){.op = DRIVER_UPKEEP, .broker = c->node};
        fake_begin(&kafka, c);
        for (enum step_action action; (action = fake_next(&kafka, c)) != STEP_REPLY;) {
                enum step_outcome outcome = fake_perform(&kafka, c, action);

                if (action == STEP_READ)
                        c->step.access = SLOT_UNAVAILABLE;
                step_done(&c->step, action, outcome);
        }
        assert_int_equal(c->step.reply.kind, REPLY_NO_SLOT);
}

static void an_unreadable_slot_topic_is_repaired_once_it_has_a_single_replica_in_sync(void **state)
{
        (void)state;
        given_brokers_to_retire();
        take_down(1);
        keep_up_unreadable_slot(&clients[6]);
        assert_true(fake_hosts(kafka.now.partitions, 1));
        take_down(2);
        keep_up_unreadable_slot(&clients[6]);
        assert_memory_equal(kafka.now.partitions->order, ((int32_t[]){3, 4, 5}), 3 * sizeof(int32_t));
}

static void only_a_broker_without_replicas_or_vote_frees_the_slot_by_stopping_for_good(void **state)
{
        static const struct {
                int32_t node;
                enum stop_intent intent;
                bool votes, frees;
        } rows[] = {
                {1, STOP_INTENT_UNDECIDED, false, true},  {1, STOP_INTENT_STOP, false, true},
                {1, STOP_INTENT_RESTART, false, false},   {1, STOP_INTENT_UNDECIDED, true, false},
                {2, STOP_INTENT_UNDECIDED, false, false},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct fake_partition *slot = kafka.now.partitions;

                given_brokers_to_retire();
                slot->order[0] = slot->isr[0] = slot->leader = 4;
                kafka.may_reassign = false;
                kafka.now.nodes[1].voter = rows[i].votes;
                options.terms.intent = rows[i].intent;
                assert_cleared(stop(rows[i].node), GAP_NONE);
                (void)request(6, DRIVER_UPKEEP);
                assert_non_null(slot_holder(&kafka.slot));

                take_down(rows[i].node);
                (void)request(6, DRIVER_UPKEEP); /* records the departure */
                (void)request(6, DRIVER_UPKEEP);
                assert_int_equal(slot_holder(&kafka.slot) == NULL, rows[i].frees);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_gate_revokes_only_the_grant_that_it_names),
                cmocka_unit_test(the_slot_is_held_until_its_holder_has_been_down_and_is_in_sync),
                cmocka_unit_test(a_gates_report_of_a_restart_ends_only_the_drain_that_it_names),
                cmocka_unit_test(a_stop_without_a_usable_slot_waits_for_safety_and_is_never_cleared),
                cmocka_unit_test(a_stop_that_is_never_safe_is_flagged_and_a_strict_one_takes_no_slot),
                cmocka_unit_test(the_stopping_brokers_own_default_does_not_count),
                cmocka_unit_test(a_forced_stop_that_is_unsafe_is_flagged),
                cmocka_unit_test(no_stop_is_safe_without_a_controller),
                cmocka_unit_test(an_unknown_node_may_be_a_controller_during_a_migration),
                cmocka_unit_test(a_stepdown_controller_gets_no_second_slot),
                cmocka_unit_test(a_hung_broker_is_judged_by_its_peers_after_a_while),
                cmocka_unit_test(
                        a_voter_that_has_not_fetched_since_an_election_does_not_stop_beside_the_holder),
                cmocka_unit_test(a_controller_that_stays_behind_counts_as_offline),
                cmocka_unit_test(the_broker_and_the_controller_of_one_host_share_the_slot),
                cmocka_unit_test(two_combined_nodes_on_one_host_do_not_share_it),
                cmocka_unit_test(a_broker_does_not_wait_for_the_controller_that_stopped_with_its_host),
                cmocka_unit_test(a_wrong_clock_neither_shortens_nor_extends_a_lease),
                cmocka_unit_test(a_slow_clock_does_not_extend_a_cluster_shutdown),
                cmocka_unit_test(an_undo_ends_a_declaration_that_is_still_spreading),
                cmocka_unit_test(a_declaration_that_was_not_recorded_ends_with_the_outage),
                cmocka_unit_test(stops_of_all_brokers_are_a_cluster_shutdown),
                cmocka_unit_test(an_undo_keeps_another_clients_order_and_ends_the_drain_for_good),
                cmocka_unit_test(a_sidecar_records_its_presence_once_per_interval),
                cmocka_unit_test(a_repair_that_kafka_has_rejected_leaves_out_the_cordoned_brokers),
                cmocka_unit_test(an_unreadable_slot_topic_is_repaired_once_it_has_a_single_replica_in_sync),
                cmocka_unit_test(only_a_broker_without_replicas_or_vote_frees_the_slot_by_stopping_for_good),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
