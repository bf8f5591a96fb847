/* Controllers that come and go: what a term leaves behind, and who is in office after it. With a real
 * ZooKeeper and fake brokers. */
#include "cluster_fixture.h"

#include <errno.h>

#include "wire/error.h"
#include "zk_faults.h"

static struct cluster *c;

static int setup(void **state)
{
        *state = c = cluster_new();
        return 0;
}

/* One is in office, in the newest term, and everybody knows it. */
static bool one_in_office(void *userdata)
{
        int32_t id = cluster_active_id(c), epoch = cluster_epoch_znode(c);

        (void)userdata;
        if (id < 0 || controller_epoch(c->nodes[id].controller) != epoch)
                return false;
        for (int32_t other = 1; other <= MAX_NODES; other++) {
                const struct controller *o = c->nodes[other].controller;

                if (o && (controller_active_id(o) != id || (other != id && controller_is_active(o))))
                        return false;
        }
        return true;
}

static bool one_is_held(void *userdata)
{
        (void)userdata;
        return zk_faults_held() > 0;
}

static bool in_term(void *userdata)
{
        /* The epoch first: otherwise the controller in office may be that of the previous term. */
        return cluster_epoch_znode(c) >= *(int32_t *)userdata && one_in_office(NULL);
}

/* Whoever is in office loses it; the next term has begun when this returns. */
static void begin_another_term(void)
{
        int32_t next = cluster_epoch_znode(c) + 1;

        assert_int_equal(do_delete(c->admin, ZNODE_CONTROLLER, -1), 0);
        wait_until(in_term, &next);
}

static void lose_session(struct node *n, int times)
{
        zk_test_kill_session(fixture_address(), zk_session_id(n->client->z));
        client_wait_event(n->client, ZK_EXPIRED, times);
        controller_on_session(n->controller, ZK_EXPIRED);
        assert_int_equal(zk_reopen(n->client->z), 0);
        client_wait_event(n->client, ZK_CONNECTED, times + 1);
        node_register(n);
}

static bool topic_made(void *userdata)
{
        int16_t code = make_topic(c, "after", 1, 2, userdata);

        if (code != KAFKA_NONE) /* it has yet to hear that both brokers are back */
                assert_int_equal(code, KAFKA_INVALID_REPLICA_ASSIGNMENT);
        return code == KAFKA_NONE;
}

/* KAFKA-4229: sessions that end faster than elections do. KAFKA-1699, KAFKA-4360: leadership is being
 * balanced all the while, which no resignation waits for. */
static void sessions_that_end_again_and_again_leave_one_controller(void **state)
{
        const int32_t ids[] = {2, 1, 1, 2};

        (void)state;
        fixture_rebalance_ms = 1;
        fixture_session_ms = 9000;
        cluster_start(c, 2);
        wait_live(c, 1, 2);
        assert_int_equal(make_topic(c, "t", 2, 2, ids), KAFKA_NONE);
        for (int times = 1; times <= 5; times++)
                for (int32_t id = 1; id <= 2; id++)
                        lose_session(&c->nodes[id], times);
        wait_until(one_in_office, NULL);
        wait_until(topic_made, (void *)ids); /* KAFKA-928: and it works */
}

/* KAFKA-1578: a watch that a term has armed serves the next one as well. */
static void ten_terms_arm_no_more_watches_than_one(void **state)
{
        int before, lists;

        (void)state;
        node_start(c, 1, NODE_CONTROLLER);
        wait_active(c, 1);
        node_start(c, 2, NODE_BROKER);
        wait_live(c, 1, 2);
        begin_another_term();
        before = zk_faults_broker_watches();
        lists = zk_faults_broker_lists();
        for (int i = 0; i < 10; i++)
                begin_another_term();
        assert_true(zk_faults_broker_lists() >= lists + 10);
        assert_int_equal(zk_faults_broker_watches(), before);
}

/* KAFKA-3083, KAFKA-4447: what a controller had sent off reaches ZooKeeper after another term has begun.
 * KAFKA-6082 */
static void a_write_of_an_earlier_term_changes_nothing(void **state)
{
        const int32_t ids[] = {3, 2};
        int32_t version, version_after;
        struct znode_state st;

        (void)state;
        cluster_start(c, 3);
        wait_live(c, 1, 3);
        assert_int_equal(make_topic(c, "t", 1, 2, ids), KAFKA_NONE);
        assert_true(read_state(c, "t", 0, &st, &version));
        zk_faults_hold("/t/partitions/0/state");
        node_stop(c, 3);
        wait_until(one_is_held, NULL);
        begin_another_term();
        assert_int_equal(state_of(c, "t", 0).leader, 3);
        zk_faults_release();
        wait_leader(c, "t", 0, 2);
        assert_true(read_state(c, "t", 0, &st, &version_after));
        assert_int_equal(st.controller_epoch, cluster_epoch_znode(c));
        assert_int_equal(version_after, version + 1);
}

/* KAFKA-1663, KAFKA-1317: nothing is waited for that only a controller in office would do. */
static void a_controller_can_be_stopped_in_every_state(void **state)
{
        const int32_t ids[] = {4, 3};

        (void)state;
        cluster_start(c, 3);
        node_start(c, 4, NODE_BROKER);
        wait_live(c, 1, 4);
        assert_int_equal(make_topic(c, "t", 1, 2, ids), KAFKA_NONE);
        zk_faults_hold("/t/partitions/0/state");
        node_stop(c, 3); /* never was one */
        wait_until(one_is_held, NULL);
        begin_another_term();
        controller_stop(c->nodes[cluster_active_id(c)].controller); /* writing, nothing of it answered */
        (void)cluster_active(c);
        zk_faults_release();
        controller_on_session(c->nodes[cluster_active_id(c)].controller, ZK_EXPIRED);
        for (int32_t id = 1; id <= 2; id++)
                controller_stop(c->nodes[id].controller); /* resigned a moment ago, and stopped before */
}

struct told_epoch {
        int32_t broker, epoch;
};

static bool leads_in_later_epoch(void *userdata)
{
        const struct told_epoch *e = userdata;
        struct told t;

        return fake_broker_last(c->nodes[e->broker].broker, TOLD_LAI, "t", 0, &t) && t.leader == e->broker &&
               t.leader_epoch > e->epoch;
}

/* A leader that lost its power, and the end of its log with it, must not go on in its old epoch because
 * nobody saw it go (I1, I5). */
static void who_restarted_while_nobody_was_controller_has_bounced(void **state)
{
        const int32_t ids[] = {2, 3}, alone[] = {2};
        struct told_epoch second = {.broker = 3};
        int32_t epoch;
        struct znode_state st;
        struct told t;

        (void)state;
        cluster_start(c, 1);
        node_start(c, 2, NODE_BROKER);
        node_start(c, 3, NODE_BROKER);
        wait_live(c, 1, 3);
        assert_int_equal(make_topic(c, "t", 1, 2, ids), KAFKA_NONE);
        assert_int_equal(make_topic(c, "u", 1, 1, alone), KAFKA_NONE);
        epoch = state_of(c, "u", 0).leader_epoch;
        node_stop(c, 1);
        node_stop(c, 2);
        node_start(c, 2, NODE_BROKER);
        node_start(c, 1, NODE_CONTROLLER);
        wait_until(leads_in_later_epoch, &second);
        st = state_of(c, "t", 0);
        assert_int_equal(st.leader, 3);
        assert_int_equal(st.n_isr, 1);
        wait_told(c, 2, TOLD_LAI, "u", 0, 2);
        assert_true(fake_broker_first(c->nodes[2].broker, TOLD_LAI, "u", 0, &t));
        assert_true(t.leader_epoch > epoch);
        assert_true(fake_broker_first(c->nodes[2].broker, TOLD_LAI, "t", 0, &t));
        assert_int_equal(t.leader, 3);
}

static bool stopped_in_this_term(void *userdata)
{
        struct told t;

        (void)userdata;
        return fake_broker_last(c->nodes[2].broker, TOLD_STOP, "t", 0, &t) &&
               t.controller_epoch == cluster_epoch_znode(c);
}

static bool is_gone(void *userdata)
{
        return do_exists(c->admin, userdata, NULL) == -ENOENT;
}

/* Its deletion waits for a broker that is away, maybe for days. */
static void a_topic_that_is_being_deleted_stays_dead_in_the_next_term(void **state)
{
        struct told t;

        (void)state;
        cluster_start(c, 2);
        node_start(c, 3, NODE_BROKER);
        wait_live(c, 1, 3);
        assert_int_equal(make_topic(c, "t", 1, 2, (const int32_t[]){2, 3}), KAFKA_NONE);
        node_stop(c, 3);
        wait_live(c, 1, 2);
        assert_int_equal(do_create(c->admin, "/admin/delete_topics/t", "", false), 0);
        wait_until(stopped_in_this_term, NULL);
        begin_another_term();
        wait_until(stopped_in_this_term, NULL);
        assert_true(fake_broker_last(c->nodes[2].broker, TOLD_LAI, "t", 0, &t));
        assert_int_not_equal(t.controller_epoch, cluster_epoch_znode(c));
        assert_false(fake_broker_has(c->nodes[2].broker, "t", 0));
        node_start(c, 3, NODE_BROKER);
        wait_until(is_gone, (void *)"/brokers/topics/t");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, zk_faults_teardown)

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                TEST(sessions_that_end_again_and_again_leave_one_controller),
                TEST(ten_terms_arm_no_more_watches_than_one),
                TEST(a_write_of_an_earlier_term_changes_nothing),
                TEST(a_controller_can_be_stopped_in_every_state),
                TEST(who_restarted_while_nobody_was_controller_has_bounced),
                TEST(a_topic_that_is_being_deleted_stays_dead_in_the_next_term),
        };

        fixture_use_arguments(argc, argv);
        return cmocka_run_group_tests(tests, fixture_server_start, fixture_server_stop);
}
