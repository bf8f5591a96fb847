/* What people and other programs write into ZooKeeper while a controller is in office, or before. With a real
 * ZooKeeper and fake brokers. */
#include "cluster_fixture.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "wire/error.h"
#include "zk_faults.h"

static struct cluster *c;
static struct drain_seen seen;

static int setup(void **state)
{
        *state = c = cluster_new();
        return 0;
}

/* One controller, and brokers that stand for no election. */
static void start(int32_t n)
{
        node_start(c, 1, NODE_CONTROLLER);
        wait_active(c, 1);
        for (int32_t id = 2; id <= n; id++)
                node_start(c, id, NODE_BROKER);
        wait_live(c, 1, n);
}

static const int32_t two_three[] = {2, 3};

static void topic(const char *name, int32_t n, int16_t rf, const int32_t *ids)
{
        assert_int_equal(make_topic(c, name, n, rf, ids), KAFKA_NONE);
}

static bool in_later_term(void *userdata)
{
        return controller_is_active(c->nodes[1].controller) &&
               controller_epoch(c->nodes[1].controller) > *(int32_t *)userdata;
}

static void begin_another_term(void)
{
        int32_t epoch = controller_epoch(cluster_active(c));

        assert_int_equal(do_delete(c->admin, ZNODE_CONTROLLER, -1), 0);
        wait_until(in_later_term, &epoch);
}

struct wanted_text {
        const char *path, *part;
        struct seen *seen;
};

static bool has_text(void *userdata)
{
        const struct wanted_text *w = userdata;

        return do_get(c->admin, w->path, w->seen) == 0 && strstr(w->seen->data, w->part);
}

static void wait_text(const char *path, const char *part)
{
        struct wanted_text w = {path, part, seen_new()};

        wait_until(has_text, &w);
        seen_free(w.seen);
}

static struct uuid id_of(const char *name)
{
        struct seen *read = seen_new();
        struct znode_topic z = {0};
        char path[ZNODE_PATH_SIZE];
        struct uuid id;

        znode_path_topic(name, path);
        assert_int_equal(do_get(c->admin, path, read), 0);
        assert_int_equal(znode_topic_decode(read->data, strlen(read->data), &z), 0);
        id = z.id;
        znode_topic_done(&z);
        seen_free(read);
        return id;
}

/* --- nodes that should be ephemeral --- */

/* As in a ZooKeeper that was filled from a copy of another. */
static void what_no_session_owns_is_no_controller_and_no_broker(void **state)
{
        const char *registration = "{\"version\":1,\"host\":\"127.0.0.1\",\"port\":9,\"jmx_port\":-1}";

        (void)state;
        start(3);
        for (int32_t id = 1; id <= 3; id++)
                node_stop(c, id);
        assert_int_equal(do_create(c->admin, ZNODE_CONTROLLER,
                                   "{\"version\":1,\"brokerid\":7,\"timestamp\":\"1\"}", false),
                         0);
        assert_int_equal(do_create(c->admin, "/brokers/ids/7", registration, false), 0);
        cluster_start(c, 3);
        wait_live(c, 1, 3);
        assert_int_equal(make_topic(c, "t", 1, 4, NULL), KAFKA_INVALID_REPLICATION_FACTOR);
        topic("t", 1, 3, NULL);
}

/* --- assignments --- */

static void a_partition_that_no_broker_has_is_left_out(void **state)
{
        (void)state;
        fixture_rebalance_ms = 1; /* which looks at everybody's first replica */
        start(3);
        assert_int_equal(do_create(c->admin, "/brokers/topics/t",
                                   "{\"version\":2,\"partitions\":{\"0\":[2,3],\"1\":[],\"2\":[3,2]}}",
                                   false),
                         0);
        wait_leader(c, "t", 0, 2);
        wait_leader(c, "t", 2, 3);
        topic("u", 1, 2, two_three);
        assert_int_equal(do_set(c->admin, "/brokers/topics/u",
                                "{\"version\":2,\"partitions\":{\"0\":[2,3],\"1\":[],\"2\":[3,2]}}", -1),
                         0);
        wait_leader(c, "u", 2, 3);
        topic("after", 1, 2, two_three);
}

/* Kafka's tools before 2.8 add partitions so. The brokers know the topic by its id. */
static void a_topic_keeps_its_id_whoever_writes_it(void **state)
{
        struct uuid id, now;

        (void)state;
        start(3);
        topic("t", 1, 2, two_three);
        id = id_of("t");
        assert_int_equal(do_set(c->admin, "/brokers/topics/t",
                                "{\"version\":1,\"partitions\":{\"0\":[2,3],\"1\":[3,2]}}", -1),
                         0);
        wait_leader(c, "t", 1, 3);
        wait_text("/brokers/topics/t", "topic_id");
        now = id_of("t");
        assert_true(uuid_equal(&id, &now));
}

/* The next controller would leave the topic out. */
static void garbage_over_a_topic_is_replaced_by_what_is_known(void **state)
{
        struct uuid id, now;

        (void)state;
        start(3);
        topic("t", 2, 2, (const int32_t[]){2, 3, 3, 2});
        id = id_of("t");
        assert_int_equal(do_set(c->admin, "/brokers/topics/t", "{\"version\":2,\"partitions\":{\"0\":[2", -1),
                         0);
        wait_text("/brokers/topics/t", "\"1\":[3,2]");
        now = id_of("t");
        assert_true(uuid_equal(&id, &now));
}

static bool may_propose(void *userdata)
{
        (void)userdata;
        return leader_proposes(c, "t", two_three, 2) == KAFKA_NONE;
}

static void a_topic_made_anew_by_hand_is_taken_for_another(void **state)
{
        (void)state;
        start(3);
        topic("t", 1, 2, two_three);
        assert_int_equal(
                do_set(c->admin, "/brokers/topics/t",
                       "{\"version\":3,\"topic_id\":\"AAAAAAAAQAGAAAAAAAAAAQ\",\"partitions\":{\"0\":[2,"
                       "3]}}",
                       -1),
                0);
        wait_until(may_propose, NULL); /* by its new id */
}

/* --- states --- */

static void garbage_over_a_state_is_replaced_by_what_is_known(void **state)
{
        struct znode_state st;

        (void)state;
        start(3);
        topic("t", 1, 2, two_three);
        assert_int_equal(do_set(c->admin, "/brokers/topics/t/partitions/0/state", "garbage", -1), 0);
        drain_start(c, 2, -1, "d", &seen);
        drain_wait(c, 2, DRAIN_DRAINED, &seen);
        st = state_of(c, "t", 0);
        assert_int_equal(st.leader, 3);
        assert_int_equal(st.n_isr, 1);
        assert_true(st.leader_epoch > 0);
}

/* An old remedy for a partition without a leader. Taken for a new one, it would be led by whoever is there.
 */
static void a_state_that_somebody_deleted_is_written_again(void **state)
{
        const int32_t two[] = {2};
        struct znode_state st;

        (void)state;
        start(3);
        topic("t", 1, 2, two_three);
        assert_int_equal(leader_proposes(c, "t", two, 1), KAFKA_NONE);
        assert_int_equal(do_delete(c->admin, "/brokers/topics/t/partitions/0/state", -1), 0);
        assert_int_equal(do_delete(c->admin, "/brokers/topics/t/partitions/0", -1), 0);
        node_stop(c, 2);
        st = state_of(c, "t", 0);
        assert_int_equal(st.leader, -1);
        assert_int_equal(st.n_isr, 1);
        assert_int_equal(st.isr[0], 2);
        assert_true(st.leader_epoch > 0);
        node_start(c, 2, NODE_BROKER);
        wait_leader(c, "t", 0, 2);
        wait_told(c, 2, TOLD_LAI, "t", 0, 2);
        wait_until(may_propose, NULL);
}

/* Nobody knows what was there: brokers go on with what they know, everything else works, and when the state
 * has been repaired the partition is like any other. */
static void a_state_that_nobody_can_read_waits_for_its_repair(void **state)
{
        struct znode_state st = {.leader = 2, .leader_epoch = 7, .n_isr = 2, .isr = {2, 3}};
        struct told t;

        (void)state;
        start(3);
        topic("t", 1, 2, two_three);
        topic("u", 1, 2, two_three);
        assert_int_equal(do_set(c->admin, "/brokers/topics/t/partitions/0/state", "garbage", -1), 0);
        begin_another_term();
        drain_start(c, 2, -1, "d", &seen);
        drain_wait(c, 2, DRAIN_DRAINED, &seen);
        wait_leader(c, "u", 0, 3);
        drain_undo(c, 2, &seen);
        assert_true(fake_broker_leads(c->nodes[2].broker, "t", 0));
        assert_true(fake_broker_last(c->nodes[1].broker, TOLD_UM, "t", 0, &t));
        assert_int_equal(t.leader, 2);
        write_state(c, "t", 0, &st);
        while (!fake_broker_last(c->nodes[3].broker, TOLD_LAI, "t", 0, &t) || t.leader_epoch < 7)
                continue;
        node_stop(c, 2);
        wait_leader(c, "t", 0, 3);
}

static void a_topic_with_a_state_that_nobody_can_read_can_be_deleted(void **state)
{
        (void)state;
        start(3);
        topic("t", 1, 2, two_three);
        assert_int_equal(do_set(c->admin, "/brokers/topics/t/partitions/0/state", "garbage", -1), 0);
        begin_another_term();
        assert_int_equal(drop_topic(c, "t", DEADLINE_MS), KAFKA_NONE);
        assert_int_equal(do_exists(c->admin, "/brokers/topics/t", NULL), -ENOENT);
}

/* A partition that somebody has taken out of the assignment, and what else may lie there. */
static void unknown_znodes_of_a_topic_go_with_it(void **state)
{
        static const char *const paths[] = {
                "/brokers/topics/t/partitions/7", "/brokers/topics/t/partitions/7/state",
                "/brokers/topics/t/partitions/0/x", "/brokers/topics/t/y", "/brokers/topics/t/y/z"};

        (void)state;
        start(3);
        topic("t", 1, 2, two_three);
        for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                assert_int_equal(do_create(c->admin, paths[i], "", false), 0);
        assert_int_equal(drop_topic(c, "t", DEADLINE_MS), KAFKA_NONE);
        assert_int_equal(do_exists(c->admin, "/brokers/topics/t", NULL), -ENOENT);
        assert_int_equal(do_exists(c->admin, "/admin/delete_topics/t", NULL), -ENOENT);
        topic("t", 1, 2, two_three);
}

static bool request_is_gone(void *userdata)
{
        (void)userdata;
        return do_exists(c->admin, "/admin/delete_topics/t", NULL) == -ENOENT;
}

/* delete.topic.enable: tools that write to ZooKeeper ask no broker. */
static void no_tool_deletes_a_topic_where_that_is_forbidden(void **state)
{
        (void)state;
        fixture_keep_topics = true;
        start(3);
        topic("t", 1, 2, two_three);
        assert_int_equal(drop_topic(c, "t", DEADLINE_MS), KAFKA_TOPIC_DELETION_DISABLED);
        assert_int_equal(do_create(c->admin, "/admin/delete_topics/t", "", false), 0);
        wait_until(request_is_gone, NULL);
        topic("after", 1, 2, two_three);
        assert_true(fake_broker_leads(c->nodes[2].broker, "t", 0));
        assert_int_equal(do_exists(c->admin, "/brokers/topics/t", NULL), 0);
}

/* --- settings --- */

static void set_config(const char *name, const char *value)
{
        char data[256];

        (void)snprintf(data, sizeof(data), "{\"version\":1,\"config\":{\"%s\":\"%s\"}}", name, value);
        assert_int_equal(do_set(c->admin, "/config/topics/t", data, -1), 0);
}

static bool is_held_up(void *userdata)
{
        (void)userdata;
        drain_start(c, 2, -1, NULL, &seen);
        if (seen.gate == 1)
                return true;
        /* The setting was not read yet. The broker that was drained comes back before the next try. */
        drain_undo(c, 2, &seen);
        while (leader_proposes(c, "t", two_three, 2) != KAFKA_NONE)
                continue;
        return false;
}

/* D4 */
static void the_gate_follows_min_insync_replicas(void **state)
{
        (void)state;
        fixture_gate = true;
        start(3);
        topic("t", 1, 3, (const int32_t[]){2, 3, 1});
        while (leader_proposes(c, "t", two_three, 2) != KAFKA_NONE)
                continue;
        drain_start(c, 2, -1, NULL, &seen);
        assert_int_equal(seen.error, KAFKA_NONE);
        assert_int_equal(seen.gate, 0);
        wait_leader(c, "t", 0, 3); /* else the undo may come before it has moved */
        drain_undo(c, 2, &seen);
        while (leader_proposes(c, "t", two_three, 2) != KAFKA_NONE)
                continue;
        set_config("min.insync.replicas", "2");
        assert_int_equal(do_create(c->admin, ZNODE_CONFIG_CHANGE_PREFIX "0000000000",
                                   "{\"version\":2,\"entity_path\":\"topics/t\"}", false),
                         0);
        wait_until(is_held_up, NULL);
}

static void an_unclean_election_is_a_matter_of_the_topic(void **state)
{
        const int32_t two[] = {2};

        (void)state;
        start(3);
        topic("t", 1, 2, two_three);
        topic("u", 1, 2, two_three);
        assert_int_equal(leader_proposes(c, "t", two, 1), KAFKA_NONE);
        assert_int_equal(leader_proposes(c, "u", two, 1), KAFKA_NONE);
        node_stop(c, 2);
        wait_leader(c, "t", 0, -1);
        wait_leader(c, "u", 0, -1);
        set_config("unclean.leader.election.enable", "true");
        assert_int_equal(do_create(c->admin, ZNODE_CONFIG_CHANGES "/of-no-topic", NULL, false), 0);
        wait_leader(c, "t", 0, 3);
        assert_int_equal(state_of(c, "u", 0).leader, -1);
        begin_another_term();
        topic("after", 1, 1, NULL);
        assert_int_equal(state_of(c, "u", 0).leader, -1);
        assert_int_equal(state_of(c, "t", 0).leader, 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, zk_faults_teardown)

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                TEST(what_no_session_owns_is_no_controller_and_no_broker),
                TEST(a_partition_that_no_broker_has_is_left_out),
                TEST(a_topic_keeps_its_id_whoever_writes_it),
                TEST(garbage_over_a_topic_is_replaced_by_what_is_known),
                TEST(a_topic_made_anew_by_hand_is_taken_for_another),
                TEST(garbage_over_a_state_is_replaced_by_what_is_known),
                TEST(a_state_that_somebody_deleted_is_written_again),
                TEST(a_state_that_nobody_can_read_waits_for_its_repair),
                TEST(a_topic_with_a_state_that_nobody_can_read_can_be_deleted),
                TEST(unknown_znodes_of_a_topic_go_with_it),
                TEST(no_tool_deletes_a_topic_where_that_is_forbidden),
                TEST(the_gate_follows_min_insync_replicas),
                TEST(an_unclean_election_is_a_matter_of_the_topic),
        };

        fixture_use_arguments(argc, argv);
        return cmocka_run_group_tests(tests, fixture_server_start, fixture_server_stop);
}
