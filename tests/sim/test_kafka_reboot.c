/* Reboots of hosts with several nodes, against the simulator's fake Kafka. Node N + 3 shares node N's host.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "fake_kafka.h"

#define SCHEDULES 2000

static struct fake_kafka kafka;
static struct fake_client clients[FAKE_NODES + 1];
static struct host_stop host; /* of the next stop, without its neighbour */

static int32_t neighbour_of(int32_t node)
{
        return node > 3 ? node - 3 : node + 3;
}

static void given(enum fake_layout layout)
{
        fake_init(&kafka, layout);
        for (int32_t id = 1; id <= FAKE_NODES; id++)
                fake_client_init(&clients[id], id);
        host = (struct host_stop){.scope = HOST_GOES_DOWN};
}

static struct step_reply stop(int32_t node)
{
        struct fake_client *c = &clients[node];

        c->ask = (struct stop_request){.drain_id = "d",
                                       .reason = "",
                                       .requested_by = "",
                                       .before_stop = true,
                                       .terms.intent = STOP_INTENT_RESTART};
        c->attempt = (struct stop_attempt){.queues = true};
        c->request = (struct driver_request){
                .op = DRIVER_DRAIN_START, .broker = node, .ask = &c->ask, .local_stop = true, .host = host};
        if (host.scope != HOST_STAYS && neighbour_of(node) <= kafka.n_nodes)
                host_stop_add_neighbour(&c->request.host, neighbour_of(node));
        return fake_serve(&kafka, c);
}

static void take_down(int32_t node)
{
        kafka.now.nodes[node].up = false;
        fake_fence(&kafka, node);
}

static void bring_back(int32_t node)
{
        clients[node].request = (struct driver_request){.op = DRIVER_RESTARTED, .broker = node};
        assert_int_equal(fake_serve(&kafka, &clients[node]).kind, REPLY_DONE);
        fake_start(&kafka, node);
        for (int32_t i = 0; i < FAKE_PARTITIONS; i++)
                fake_catch_up(&kafka, node, i);
}

static void assert_cleared(struct step_reply reply, enum stop_gap gap)
{
        assert_int_equal(reply.state, CONTROLLER_CLEARED);
        assert_int_equal(reply.ruling.gap, gap);
}

static void put_all_in_one_rack(void)
{
        for (int32_t id = 1; id <= FAKE_NODES; id++) {
                kafka.now.nodes[id].rack = 'a';
                kafka.now.nodes[id].min_isr = 1;
                clients[id].memory.max_holders = 3;
        }
}

/* No time passes, so no lease can end a deadlock. */
static void reboot_all_hosts(unsigned seed)
{
        enum { RUNS, CLEARED, DOWN, BACK } phase[FAKE_NODES + 1] = {0};
        int back = 0;

        for (int steps = 0; back < FAKE_NODES && steps < 5000; steps++) {
                int32_t id = 1 + rand_r(&seed) % FAKE_NODES;

                if (phase[id] == RUNS && stop(id).state == CONTROLLER_CLEARED) {
                        assert_cleared(clients[id].step.reply, GAP_NONE);
                        for (int32_t other = 1; other <= FAKE_NODES; other++)
                                assert_true(other == neighbour_of(id) || phase[other] == RUNS ||
                                            phase[other] == BACK);
                        phase[id] = CLEARED;
                } else if (phase[id] == CLEARED) {
                        take_down(id);
                        phase[id] = DOWN;
                } else if (phase[id] == DOWN && phase[neighbour_of(id)] >= DOWN) {
                        bring_back(id);
                        phase[id] = BACK;
                        back++;
                }
        }
        assert_int_equal(back, FAKE_NODES);
}

static void hosts_take_turns_in_every_order_of_events(void **state)
{
        (void)state;
        for (unsigned seed = 0; seed < SCHEDULES; seed++) {
                given(seed % 2 ? FAKE_SIX : FAKE_SEPARATE);
                if (seed % 3 == 0)
                        put_all_in_one_rack();
                reboot_all_hosts(seed);
        }
}

static void the_first_node_waits_for_the_quorum_that_its_neighbour_belongs_to(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        take_down(5);
        assert_int_equal(stop(1).ruling.cause, CAUSE_QUORUM);
        host.scope = HOST_MAY_GO_DOWN;
        assert_int_equal(stop(1).ruling.cause, CAUSE_QUORUM);
        host.scope = HOST_STAYS;
        assert_cleared(stop(1), GAP_NONE);
}

static void a_broker_takes_its_turn_beside_a_voter_that_cannot_be_judged(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        kafka.quorum_without_times = true;
        assert_cleared(stop(1), GAP_UNCHECKED);
        assert_int_equal(stop(2).ruling.cause, CAUSE_SLOT_HELD);
}

static void only_a_reboot_stops_two_of_three_replicas(void **state)
{
        (void)state;
        given(FAKE_ZOOKEEPER);
        host.scope = HOST_MAY_GO_DOWN;
        assert_cleared(stop(1), GAP_NONE);
        take_down(1);
        assert_int_equal(stop(4).ruling.cause, CAUSE_SLOT_HELD);
        host.scope = HOST_GOES_DOWN;
        assert_cleared(stop(4), GAP_TOO_FEW_REPLICAS);
}

static void hosts_with_zookeeper_servers_do_not_stop_as_a_rack(void **state)
{
        (void)state;
        given(FAKE_ZOOKEEPER);
        put_all_in_one_rack();
        host.ensemble = ENSEMBLE_SURVIVES;
        assert_cleared(stop(2), GAP_NONE);
        assert_int_equal(stop(3).ruling.cause, CAUSE_SLOT_HELD);
}

static void a_broker_does_not_wait_for_the_zookeeper_that_stopped_with_its_host(void **state)
{
        (void)state;
        given(FAKE_ZOOKEEPER);
        assert_cleared(stop(2), GAP_NONE);
        host.ensemble = ENSEMBLE_STOPPED;
        for (int i = 0; i < 2; i++) {
                assert_int_equal(stop(3).kind, REPLY_WAIT);
                kafka.now_ms += clients[3].memory.budgets.no_controller_ms / 2;
        }
        assert_int_equal(stop(3).kind, REPLY_REJECT);
        assert_int_equal(stop(3).ruling.cause, CAUSE_ZOOKEEPER_STOPPED);
}

static void a_broker_does_not_wait_for_the_only_voter_if_that_was_its_neighbour(void **state)
{
        (void)state;
        given(FAKE_SIX);
        kafka.now.nodes[5].voter = kafka.now.nodes[6].voter = false;
        assert_cleared(stop(1), GAP_TOO_FEW_VOTERS);
        take_down(1);
        assert_int_equal(stop(4).kind, REPLY_WAIT);
        kafka.now_ms += clients[4].memory.budgets.no_controller_ms;
        assert_int_equal(stop(4).ruling.cause, CAUSE_CONTROLLER_STOPPED);
}

static void given_a_voter_removed_while_a_stop_waits(void)
{
        given(FAKE_SEPARATE);
        host.scope = HOST_STAYS;
        take_down(6);
        assert_int_equal(stop(5).ruling.cause, CAUSE_QUORUM);
        kafka.now.nodes[6].voter = false;
        assert_int_equal(stop(5).kind, REPLY_WAIT);
}

static void a_stop_keeps_waiting_until_a_removed_voter_is_added_again(void **state)
{
        (void)state;
        given_a_voter_removed_while_a_stop_waits();
        kafka.now.nodes[6].voter = true;
        bring_back(6);
        assert_cleared(stop(5), GAP_NONE);
}

static void a_quorum_that_stays_small_ends_the_wait(void **state)
{
        (void)state;
        given_a_voter_removed_while_a_stop_waits();
        kafka.now_ms += STEP_REGROW_MS;
        assert_cleared(stop(5), GAP_TOO_FEW_VOTERS);
}

static void a_new_sidecar_waits_for_a_removed_voter(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        host.scope = HOST_STAYS;
        assert_cleared(stop(6), GAP_NONE);
        take_down(6);
        bring_back(6);
        kafka.now_ms += 10 * STEP_REGROW_MS;
        kafka.now.nodes[6].voter = false;
        assert_int_equal(stop(5).ruling.cause, CAUSE_QUORUM);
        fake_client_init(&clients[5], 5);
        assert_int_equal(stop(5).ruling.cause, CAUSE_QUORUM);
        kafka.now_ms += STEP_REGROW_MS;
        assert_cleared(stop(5), GAP_TOO_FEW_VOTERS);
        assert_int_equal(kafka.slot.voters, 2);
}

static void the_voters_are_recorded_without_any_stop(void **state)
{
        (void)state;
        given(FAKE_SEPARATE);
        host.scope = HOST_STAYS;
        clients[1].request = (struct driver_request){.op = DRIVER_UPKEEP, .broker = 1};
        assert_int_equal(fake_serve(&kafka, &clients[1]).kind, REPLY_DONE);
        kafka.now.nodes[6].voter = false;
        assert_int_equal(stop(5).ruling.cause, CAUSE_QUORUM);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_stop_keeps_waiting_until_a_removed_voter_is_added_again),
                cmocka_unit_test(a_quorum_that_stays_small_ends_the_wait),
                cmocka_unit_test(a_new_sidecar_waits_for_a_removed_voter),
                cmocka_unit_test(the_voters_are_recorded_without_any_stop),
                cmocka_unit_test(hosts_take_turns_in_every_order_of_events),
                cmocka_unit_test(the_first_node_waits_for_the_quorum_that_its_neighbour_belongs_to),
                cmocka_unit_test(a_broker_takes_its_turn_beside_a_voter_that_cannot_be_judged),
                cmocka_unit_test(only_a_reboot_stops_two_of_three_replicas),
                cmocka_unit_test(hosts_with_zookeeper_servers_do_not_stop_as_a_rack),
                cmocka_unit_test(a_broker_does_not_wait_for_the_zookeeper_that_stopped_with_its_host),
                cmocka_unit_test(a_broker_does_not_wait_for_the_only_voter_if_that_was_its_neighbour),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
