/* Only Apache Kafka is excused from reports. The fake brokers send none, and each test runs them once with
 * Kafka's registration and once with Stepdown's. With a real ZooKeeper. */
#include "cluster_fixture.h"

#include "wire/error.h"
#include "zk_faults.h"

static struct cluster *c;
static struct drain_seen seen;

static int setup(void **state)
{
        *state = c = cluster_new();
        return 0;
}

/* Topic "t" has one partition on @rf of the brokers 2, 3 and 4. Broker 2 leads it. */
static void start(bool as_stepdown, int16_t rf)
{
        fixture_as_stepdown = as_stepdown;
        node_start(c, 1, NODE_CONTROLLER);
        wait_active(c, 1);
        for (int32_t id = 2; id <= 4; id++)
                node_start(c, id, NODE_BROKER);
        wait_live(c, 1, 4);
        assert_int_equal(make_topic(c, "t", 1, rf, (const int32_t[]){2, 3, 4}), KAFKA_NONE);
        wait_told(c, 2, TOLD_LAI, "t", 0, 2);
}

static bool is_told_again(void *userdata)
{
        return fake_broker_count(c->nodes[2].broker, TOLD_LAI, "t") > *(int *)userdata;
}

/* The controller sends one request at a time and writes in order, so it has then acted on broker 2's last
 * response about "t". */
static int32_t leader_after_response(void)
{
        for (const char *const *name = (const char *const[]){"a", "b", NULL}; *name; name++) {
                assert_int_equal(make_topic(c, *name, 1, 1, (const int32_t[]){2}), KAFKA_NONE);
                wait_told(c, 2, TOLD_LAI, *name, 0, 2);
        }
        return state_of(c, "t", 0).leader;
}

static void kafka_loses_its_leadership_without_a_transfer(void **state)
{
        (void)state;
        start(false, 2);
        drain_start_granted(c, 2, NULL, &seen);
        wait_leader(c, "t", 0, 3);
}

static void a_stepdown_leader_stays_until_it_reports(void **state)
{
        int before;

        (void)state;
        start(true, 2);
        before = fake_broker_count(c->nodes[2].broker, TOLD_LAI, "t");
        drain_start_granted(c, 2, NULL, &seen);
        wait_until(is_told_again, &before);
        assert_int_equal(leader_after_response(), 2);
}

static void stop_a_follower(bool as_stepdown)
{
        fixture_gate = true;
        fixture_min_isr = 2;
        start(as_stepdown, 3);
        drain_start(c, 3, -1, NULL, &seen);
}

static void the_isr_of_a_kafka_leader_is_believed(void **state)
{
        (void)state;
        stop_a_follower(false);
        assert_int_equal(seen.error, KAFKA_NONE);
}

static void the_followers_of_a_stepdown_leader_are_no_spares_without_its_report(void **state)
{
        (void)state;
        stop_a_follower(true);
        assert_int_equal(seen.error, KAFKA_OPERATION_NOT_ATTEMPTED);
        assert_int_equal(seen.status.ruling.cause, CAUSE_SPARE_BEHIND);
}

static void restart_the_only_replica(bool as_stepdown)
{
        start(as_stepdown, 1);
        node_stop(c, 2);
        wait_leader(c, "t", 0, -1);
        node_start(c, 2, NODE_BROKER);
}

static void a_kafka_replica_is_elected_on_trust(void **state)
{
        (void)state;
        restart_the_only_replica(false);
        wait_leader(c, "t", 0, 2);
}

static void a_stepdown_replica_is_not_elected_without_its_log_report(void **state)
{
        (void)state;
        restart_the_only_replica(true);
        wait_told(c, 2, TOLD_LAI, "t", 0, -1);
        assert_int_equal(leader_after_response(), -1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, zk_faults_teardown)

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                TEST(kafka_loses_its_leadership_without_a_transfer),
                TEST(a_stepdown_leader_stays_until_it_reports),
                TEST(the_isr_of_a_kafka_leader_is_believed),
                TEST(the_followers_of_a_stepdown_leader_are_no_spares_without_its_report),
                TEST(a_kafka_replica_is_elected_on_trust),
                TEST(a_stepdown_replica_is_not_elected_without_its_log_report),
        };

        fixture_use_arguments(argc, argv);
        return cmocka_run_group_tests(tests, fixture_server_start, fixture_server_stop);
}
