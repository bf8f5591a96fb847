/* Both replication throttles between two brokers: broker 1 leads, and broker 2 copies its partitions. */
#include "replica_pair.h"

#include "../metric_value.h"
#include "base/clock.h"

#define PARTITIONS  6
#define BATCHES     4
#define VALUE_BYTES 60000
#define TOTAL_BYTES ((int64_t)PARTITIONS * BATCHES * VALUE_BYTES)
#define RATE        INT64_C(1000000)
#define UNLIMITED   INT64_MAX

static void list_replicas(struct node *n, const char *list)
{
        const struct replica_topic_config c = {
                .replication.min_isr = 1, .leader_throttled = list, .follower_throttled = list};

        assert_int_equal(replica_manager_set_topic_config(n->rm, TOPIC, &c), 0);
}

static struct lai leader_alone(struct pair *t, int32_t partition)
{
        struct lai l = order(t, partition, 1, 1);

        l.isr = both;
        l.n_isr = 1;
        l.added = 2;
        return l;
}

static void fill_leader(struct pair *t)
{
        list_replicas(&t->peers[0].node, "");
        for (int32_t p = 0; p < PARTITIONS; p++) {
                struct lai l = leader_alone(t, p);

                assert_int_equal(lai(&t->peers[0].node, &l), KAFKA_NONE);
                for (int i = 0; i < BATCHES; i++) {
                        struct outcome o;

                        outcome_init(&o);
                        produce_to(&t->peers[0].node, TOPIC, p, 1, 0,
                                   &(struct batch){.value_bytes = VALUE_BYTES}, &o);
                        outcome_done(&o);
                }
        }
}

static void start_copying(struct pair *t, int64_t leader_rate, int64_t follower_rate)
{
        list_replicas(&t->peers[0].node, "*");
        list_replicas(&t->peers[1].node, "*");
        replica_manager_set_throttles(t->peers[0].node.rm, leader_rate, UNLIMITED);
        replica_manager_set_throttles(t->peers[1].node.rm, UNLIMITED, follower_rate);
        for (int32_t p = 0; p < PARTITIONS; p++) {
                struct lai l = leader_alone(t, p);

                assert_int_equal(lai(&t->peers[1].node, &l), KAFKA_NONE);
        }
}

static void await_copies(struct pair *t)
{
        for (int32_t p = 0; p < PARTITIONS; p++) {
                await_end(&t->peers[1].node, p, BATCHES, BATCHES);
                assert_same_log(t, p, BATCHES);
        }
}

static int64_t sent_bytes(void)
{
        return metric_value("stepdown_replication_throttled_bytes_total{side=\"leader\"}");
}

static void copy_at(struct pair *t, int64_t leader_rate, int64_t follower_rate)
{
        int64_t before = sent_bytes(), began_ms, took_ms;

        fill_leader(t);
        began_ms = clock_mono_ms();
        start_copying(t, leader_rate, follower_rate);
        await_copies(t);
        took_ms = clock_mono_ms() - began_ms;
        /* The probes and the last response are paid for afterwards. */
        assert_true(took_ms >= 700 * TOTAL_BYTES / MIN(leader_rate, follower_rate));
        assert_in_range(atomic_load(&t->peers[0].n_requests), 1, 60 + took_ms / 20);
        /* Records that the follower discards and fetches again would use up the leader's rate. */
        if (leader_rate != UNLIMITED)
                assert_in_range(sent_bytes() - before, TOTAL_BYTES, TOTAL_BYTES * 3 / 2);
}

static void a_slower_leader_causes_no_request_loop(void **state)
{
        copy_at(*state, RATE, 4 * RATE);
}

static void a_slower_follower_keeps_its_rate(void **state)
{
        copy_at(*state, 2 * RATE, RATE);
}

static void equal_rates_send_each_record_once(void **state)
{
        copy_at(*state, RATE, RATE);
}

static void a_follower_throttle_alone_keeps_its_rate(void **state)
{
        copy_at(*state, UNLIMITED, RATE);
}

static void await_follower_held_back(int64_t waits_before)
{
        int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;

        while (metric_value("stepdown_replication_throttle_waits_total{side=\"follower\"}") == waits_before) {
                assert_true(clock_mono_ms() < deadline_ms);
                usleep(500);
        }
}

static void a_rate_of_zero_stops_only_the_listed_replicas(void **state)
{
        int64_t waits = metric_value("stepdown_replication_throttle_waits_total{side=\"follower\"}");
        struct pair *t = *state;
        struct replica_info stopped;

        fill_leader(t);
        start_copying(t, UNLIMITED, 0);
        await_follower_held_back(waits);

        list_replicas(&t->peers[1].node, "0:2");
        for (int32_t p = 1; p < PARTITIONS; p++)
                await_end(&t->peers[1].node, p, BATCHES, BATCHES);
        info(&t->peers[1].node, 0, &stopped);
        assert_true(stopped.end_offset < BATCHES);

        replica_manager_set_throttles(t->peers[1].node.rm, UNLIMITED, UNLIMITED);
        await_copies(t);
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, pair_setup, pair_teardown)
        const struct CMUnitTest tests[] = {
                TEST(a_slower_leader_causes_no_request_loop),
                TEST(a_slower_follower_keeps_its_rate),
                TEST(equal_rates_send_each_record_once),
                TEST(a_follower_throttle_alone_keeps_its_rate),
                TEST(a_rate_of_zero_stops_only_the_listed_replicas),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
