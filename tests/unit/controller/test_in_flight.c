/* What happens to a partition while a write of its state is under way. */
#include "cluster_fixture.h"

#include <errno.h>
#include <pthread.h>

#include "wire/delete_topics.h"
#include "wire/error.h"
#include "zk_faults.h"

static struct cluster *c;
static struct drain_seen seen;

static int setup(void **state)
{
        *state = c = cluster_new();
        fixture_stop_timeout_ms = 60000;
        cluster_start(c, 3);
        wait_live(c, 1, 3);
        return 0;
}

/* A topic of one partition, led by 1, whose ISR holds 1 and what @with names; @ret may propose the next. */
static void topic_with_isr(int16_t rf, const int32_t *ids, struct proposal first, struct proposal *ret)
{
        struct znode_state st;
        int32_t version;

        assert_int_equal(make_topic(c, "t", 1, rf, ids), KAFKA_NONE);
        assert_int_equal(propose_isr(c, &first), KAFKA_NONE);
        assert_true(read_state(c, "t", 0, &st, &version));
        *ret = (struct proposal){
                .topic = "t", .leader = 1, .leader_epoch = st.leader_epoch, .partition_epoch = version};
}

static void *propose(void *userdata)
{
        return (void *)(intptr_t)propose_isr(c, userdata);
}

static bool one_is_held(void *userdata)
{
        (void)userdata;
        return zk_faults_held() == 1;
}

/* @p is accepted by the controller and on its way to ZooKeeper when this returns. */
static pthread_t begin_proposal(struct proposal *p)
{
        pthread_t thread;

        zk_faults_hold("/topics/t/partitions/0/state");
        assert_int_equal(pthread_create(&thread, NULL, propose, p), 0);
        wait_until(one_is_held, NULL);
        return thread;
}

static void end_proposal(pthread_t thread)
{
        void *error;

        zk_faults_release();
        assert_int_equal(pthread_join(thread, &error), 0);
        assert_int_equal((intptr_t)error, KAFKA_NONE);
}

static bool fetches(void *userdata)
{
        return fake_broker_fetches(c->nodes[*(int32_t *)userdata].broker, "t", 0);
}

/* The follower that was stopped waits for a new leader epoch (D2): the write of an ISR does not bring one. */
static void a_drain_undone_meanwhile_still_starts_the_followers_again(void **state)
{
        const int32_t ids[] = {1, 2, 3};
        struct proposal p;
        pthread_t thread;
        int32_t two = 2;

        (void)state;
        topic_with_isr(3, ids, (struct proposal){.topic = "t", .leader = 1, .isr = {1}, .n_isr = 1}, &p);
        drain_start(c, 2, -1, NULL, &seen);
        drain_wait(c, 2, DRAIN_DRAINED, &seen);
        assert_false(fetches(&two));
        p.isr[0] = 1;
        p.isr[1] = 3;
        p.n_isr = 2;
        thread = begin_proposal(&p);

        drain_undo(c, 2, &seen);
        assert_int_equal(seen.status.state, DRAIN_NONE);
        end_proposal(thread);
        wait_until(fetches, &two);
}

static bool alone(void *userdata)
{
        struct znode_state st = state_of(c, "t", 0);

        (void)userdata;
        return st.n_isr == 1;
}

static void a_broker_that_dies_meanwhile_leaves_the_isr_it_is_written_into(void **state)
{
        const int32_t ids[] = {1, 2};
        struct proposal p;
        pthread_t thread;

        (void)state;
        topic_with_isr(2, ids, (struct proposal){.topic = "t", .leader = 1, .isr = {1}, .n_isr = 1}, &p);
        p.isr[0] = 1;
        p.isr[1] = 2;
        p.n_isr = 2;
        thread = begin_proposal(&p);

        node_stop(c, 2);
        wait_live(c, 1, 2);
        end_proposal(thread);
        wait_until(alone, NULL); /* its leader would wait for it as long as replica.lag.time.max.ms */
        assert_int_equal(state_of(c, "t", 0).isr[0], 1);
}

/* The leader would not propose again before it has heard of a newer state, and there is none. */
static void an_isr_that_was_lost_on_its_way_is_written_after_all(void **state)
{
        const int32_t ids[] = {1, 2, 3};
        struct proposal p;

        (void)state;
        topic_with_isr(3, ids, (struct proposal){.topic = "t", .leader = 1, .isr = {1}, .n_isr = 1}, &p);
        p.isr[0] = 1;
        p.isr[1] = 3;
        p.n_isr = 2;
        zk_faults_refuse("/topics/t/partitions/0/state", -ECONNRESET, 1);
        assert_int_equal(propose_isr(c, &p), KAFKA_NONE);
        assert_int_equal(zk_faults_left(), 0);
        assert_int_equal(state_of(c, "t", 0).n_isr, 2);
}

static bool told_twice(void *userdata)
{
        return fake_broker_count(c->nodes[1].broker, TOLD_LAI, "t") >= *(int *)userdata;
}

static void a_leader_that_proposes_from_an_older_state_is_told_the_newer_one_again(void **state)
{
        const int32_t ids[] = {1, 2, 3};
        struct proposal p;
        int told;

        (void)state;
        topic_with_isr(3, ids, (struct proposal){.topic = "t", .leader = 1, .isr = {1, 2}, .n_isr = 2}, &p);
        wait_told(c, 1, TOLD_LAI, "t", 0, 1);
        told = fake_broker_count(c->nodes[1].broker, TOLD_LAI, "t") + 1;
        p.partition_epoch--;
        p.isr[0] = 1;
        p.n_isr = 1;
        assert_int_equal(propose_isr(c, &p), KAFKA_INVALID_UPDATE_VERSION);
        wait_until(told_twice, &told);
}

struct answered {
        struct proposal p;
        pthread_t thread;
        _Atomic int code; /* -1: not yet */
};

static void *propose_and_note(void *userdata)
{
        struct answered *a = userdata;

        a->code = propose_isr(c, &a->p);
        return NULL;
}

static bool one_is_answered(void *userdata)
{
        const struct answered *a = userdata;

        return a[0].code >= 0 || a[1].code >= 0;
}

/* Found by tests/sim: it may be a late attempt of the same proposal that pushes the newest one out. Its
 * leader must go on to count on whom it wants to take in. */
static void a_proposal_that_another_pushes_out_is_not_refused(void **state)
{
        const int32_t ids[] = {2, 1, 3};
        struct proposal shrink = {.topic = "t", .leader = 2, .isr = {2, 1}, .n_isr = 2};
        struct answered a[2] = {{.p = shrink, .code = -1}, {.p = shrink, .code = -1}};
        pthread_t thread;

        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 3, ids), KAFKA_NONE);
        thread = begin_proposal(&shrink);
        for (int i = 0; i < 2; i++)
                assert_int_equal(pthread_create(&a[i].thread, NULL, propose_and_note, &a[i]), 0);
        wait_until(one_is_answered, a);
        assert_int_equal(MAX(a[0].code, a[1].code), KAFKA_REQUEST_TIMED_OUT);
        end_proposal(thread);
        for (int i = 0; i < 2; i++)
                assert_int_equal(pthread_join(a[i].thread, NULL), 0);
        assert_int_equal(MIN(a[0].code, a[1].code), KAFKA_NONE); /* it is so already */
}

struct dropped {
        _Atomic int code; /* -1: not yet */
};

static void on_dropped(const struct delete_topics_response *res, void *userdata)
{
        struct dropped *d = userdata;

        assert_int_equal(res->responses.n, 2);
        d->code = res->responses.items[0].error_code;
}

static bool is_answered(void *userdata)
{
        return ((struct dropped *)userdata)->code >= 0;
}

static bool topic_is_gone(void *userdata)
{
        (void)userdata;
        return do_exists(c->admin, "/brokers/topics/t", NULL) == -ENOENT;
}

/* What ZooKeeper's answer belongs to is the request's memory. */
static void a_deletion_that_is_being_written_keeps_its_request(void **state)
{
        struct wire_str names[] = {wire_str("t"), wire_str("t")};
        struct delete_topics_request req = {.topic_names = {names, 2}, .timeout_ms = 0};
        struct dropped d = {-1};

        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 1, (const int32_t[]){2}), KAFKA_NONE);
        zk_faults_hold("/delete_topics/t");
        controller_delete_topics(cluster_active(c), &req, on_dropped, &d);
        assert_int_equal(make_topic(c, "other", 1, 1, NULL), KAFKA_NONE); /* all that waits is looked at */
        assert_int_equal(zk_faults_held(), 2);
        assert_int_equal(d.code, -1);

        zk_faults_release();
        wait_until(is_answered, &d);
        assert_true(d.code == KAFKA_REQUEST_TIMED_OUT || d.code == KAFKA_NONE);
        wait_until(topic_is_gone, NULL);
}

static bool is_absent(void *userdata)
{
        return do_exists(c->admin, userdata, NULL) == -ENOENT;
}

/* When this returns the controller has looked at all that moves, after whatever came before. */
static void let_it_look(void)
{
        assert_int_equal(do_create(c->admin, ZNODE_PREFERRED_ELECTION,
                                   "{\"version\":1,\"partitions\":[{\"topic\":\"nix\",\"partition\":0}]}",
                                   false),
                         0);
        wait_until(is_absent, (void *)ZNODE_PREFERRED_ELECTION);
}

static bool one_is_told_of_the_deletion(void *userdata)
{
        struct told t;

        (void)userdata;
        return fake_broker_last(c->nodes[1].broker, TOLD_STOP, "t", 0, &t) && t.delete_partition;
}

/* Its answer says that the replica has stopped, and not that it is gone. */
static void a_drains_stop_that_is_under_way_deletes_nothing(void **state)
{
        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 2, (const int32_t[]){1, 2}), KAFKA_NONE);
        fake_broker_hold(c->nodes[2].broker, TOLD_STOP, true);
        drain_start(c, 2, -1, "d", &seen);
        let_it_look();
        assert_int_equal(do_create(c->admin, "/admin/delete_topics/t", "", false), 0);
        wait_until(one_is_told_of_the_deletion, NULL);
        fake_broker_release(c->nodes[2].broker);
        fake_broker_hold(c->nodes[2].broker, TOLD_STOP, true); /* the next, with the deletion */
        for (int i = 0; i < 5; i++)
                let_it_look();
        assert_true(!topic_is_gone(NULL) || !fake_broker_has(c->nodes[2].broker, "t", 0));
        fake_broker_release(c->nodes[2].broker);
        wait_until(topic_is_gone, NULL);
        assert_false(fake_broker_has(c->nodes[2].broker, "t", 0));
}

static void on_one_dropped(const struct delete_topics_response *res, void *userdata)
{
        ((struct dropped *)userdata)->code = res->responses.items[0].error_code;
}

/* What is written as the topic goes would outlast it, and take the next one of its name with it. */
static void a_topic_is_asked_to_be_deleted_once(void **state)
{
        struct wire_str name = wire_str("t");
        struct delete_topics_request req = {.topic_names = {&name, 1}, .timeout_ms = 20000};
        struct dropped first = {-1}, second = {-1};

        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 1, (const int32_t[]){2}), KAFKA_NONE);
        fake_broker_hold(c->nodes[2].broker, TOLD_STOP, true);
        controller_delete_topics(cluster_active(c), &req, on_one_dropped, &first);
        wait_told(c, 1, TOLD_UM, "t", 0, -2);
        zk_faults_hold("/delete_topics/t");
        controller_delete_topics(cluster_active(c), &req, on_one_dropped, &second);
        let_it_look();
        assert_int_equal(zk_faults_held(), 0);
        zk_faults_release();
        fake_broker_release(c->nodes[2].broker);
        wait_until(is_answered, &first);
        wait_until(is_answered, &second);
        assert_int_equal(first.code, KAFKA_NONE);
        assert_int_equal(second.code, KAFKA_NONE);
        assert_true(topic_is_gone(NULL));
}

static bool first_is_answered(void *userdata)
{
        return ((struct answered *)userdata)->code >= 0;
}

/* Its leader has others in the same request, whose ISRs would wait for as long as the deletion takes. */
static void a_proposal_that_comes_back_from_a_lost_write_is_answered_though_its_topic_goes(void **state)
{
        const int32_t ids[] = {1, 2};
        struct answered a = {.code = -1};

        (void)state;
        topic_with_isr(2, ids, (struct proposal){.topic = "t", .leader = 1, .isr = {1}, .n_isr = 1}, &a.p);
        a.p.isr[0] = 1;
        a.p.isr[1] = 2;
        a.p.n_isr = 2;
        fake_broker_hold(c->nodes[2].broker, TOLD_STOP, true);
        zk_faults_refuse("/topics/t/partitions/0/state", -ECONNRESET, INT32_MAX);
        assert_int_equal(pthread_create(&a.thread, NULL, propose_and_note, &a), 0);
        assert_int_equal(do_create(c->admin, "/admin/delete_topics/t", "", false), 0);
        wait_until(first_is_answered, &a);
        assert_int_equal(pthread_join(a.thread, NULL), 0);
        assert_int_equal(a.code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        assert_false(topic_is_gone(NULL));
        zk_faults_refuse("", 0, 0);
        fake_broker_release(c->nodes[2].broker);
        wait_until(topic_is_gone, NULL);
}

static bool is_stopped(void *userdata)
{
        struct told t;

        (void)userdata;
        return fake_broker_last(c->nodes[2].broker, TOLD_STOP, "t", 0, &t) && t.delete_partition;
}

/* Replicas that it gets when its deletion has begun have to be deleted as well. */
static void a_topic_whose_replicas_are_being_written_is_deleted_with_the_new_ones(void **state)
{
        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 1, (const int32_t[]){2}), KAFKA_NONE);
        zk_faults_hold("/topics/t");
        assert_int_equal(
                do_create(
                        c->admin, ZNODE_REASSIGN,
                        "{\"version\":1,\"partitions\":[{\"topic\":\"t\",\"partition\":0,\"replicas\":[3]}]}",
                        false),
                0);
        wait_until(one_is_held, NULL);
        assert_int_equal(do_create(c->admin, "/admin/delete_topics/t", "", false), 0);
        wait_until(is_stopped, NULL);
        zk_faults_release();
        wait_until(topic_is_gone, NULL);
        assert_false(fake_broker_has(c->nodes[3].broker, "t", 0));
}

#define MOVE_JSON(to)                                                                                        \
        "{\"version\":1,\"partitions\":[{\"topic\":\"t\",\"partition\":0,\"replicas\":[" to "]}]}"

static bool one_has_left(void *userdata)
{
        struct znode_state st = state_of(c, "t", 0);

        (void)userdata;
        return st.leader != 1 && st.n_isr == 2;
}

/* One of the new replicas falls back and catches up while the old one is still to be deleted. */
static void a_move_ends_though_isrs_change_in_the_meantime(void **state)
{
        struct proposal p = {.topic = "t", .isr = {2, 3}, .n_isr = 2};
        struct znode_state st;
        pthread_t thread;

        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 1, (const int32_t[]){1}), KAFKA_NONE);
        fake_broker_hold(c->nodes[1].broker, TOLD_STOP, true);
        assert_int_equal(do_create(c->admin, ZNODE_REASSIGN, MOVE_JSON("2,3"), false), 0);
        while (leader_proposes(c, "t", (const int32_t[]){1, 2, 3}, 3) != KAFKA_NONE)
                continue;
        wait_until(one_has_left, NULL);
        st = state_of(c, "t", 0);
        while (leader_proposes(c, "t", &st.leader, 1) != KAFKA_NONE)
                continue;
        let_it_look();
        assert_true(read_state(c, "t", 0, &st, &p.partition_epoch));
        p.leader = st.leader;
        p.leader_epoch = st.leader_epoch;
        thread = begin_proposal(&p);
        let_it_look();
        fake_broker_release(c->nodes[1].broker);
        let_it_look();
        end_proposal(thread);
        wait_until(is_absent, (void *)ZNODE_REASSIGN);
        assert_false(fake_broker_has(c->nodes[1].broker, "t", 0));
}

static bool one_was_asked(void *userdata)
{
        struct told t;

        (void)userdata;
        return fake_broker_last(c->nodes[1].broker, TOLD_STOP, "t", 0, &t);
}

/* Its disk was full for a moment, which may be why the replica leaves it. */
static void an_old_replica_that_could_not_be_deleted_is_tried_again(void **state)
{
        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 1, (const int32_t[]){1}), KAFKA_NONE);
        fake_broker_partition_error(c->nodes[1].broker, TOLD_STOP, KAFKA_STORAGE_ERROR);
        assert_int_equal(do_create(c->admin, ZNODE_REASSIGN, MOVE_JSON("2"), false), 0);
        while (leader_proposes(c, "t", (const int32_t[]){1, 2}, 2) != KAFKA_NONE)
                continue;
        wait_until(one_was_asked, NULL);
        fake_broker_partition_error(c->nodes[1].broker, TOLD_STOP, KAFKA_NONE);
        wait_until(is_absent, (void *)ZNODE_REASSIGN);
        assert_false(fake_broker_has(c->nodes[1].broker, "t", 0));
}

static bool leader_knows_its_epoch(void *userdata)
{
        struct znode_state st = state_of(c, "t", 0);
        struct told t;

        (void)userdata;
        return fake_broker_last(c->nodes[st.leader].broker, TOLD_LAI, "t", 0, &t) &&
               t.leader_epoch == st.leader_epoch;
}

/* Who is to take over is silent, as a drain has found: the old leader goes on, and is the first to know it.
 */
static void a_move_to_a_silent_broker_waits_and_stops_nobody(void **state)
{
        int32_t three = 3;

        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 1, (const int32_t[]){2}), KAFKA_NONE);
        assert_int_equal(do_create(c->admin, ZNODE_REASSIGN, MOVE_JSON("3"), false), 0);
        wait_until(fetches, &three);
        zk_faults_impatience(true);
        fake_broker_hold(c->nodes[3].broker, TOLD_UM, true);
        drain_start(c, 1, -1, "d", &seen);
        while (leader_proposes(c, "t", (const int32_t[]){2, 3}, 2) != KAFKA_NONE)
                continue;
        for (int i = 0; i < 3; i++)
                let_it_look();
        wait_until(leader_knows_its_epoch, NULL);
        assert_int_equal(state_of(c, "t", 0).leader, 2);
        fake_broker_release(c->nodes[3].broker);
        wait_until(is_absent, (void *)ZNODE_REASSIGN);
        assert_int_equal(state_of(c, "t", 0).leader, 3);
        assert_false(fake_broker_has(c->nodes[2].broker, "t", 0));
}

/* Its disk was full for a moment: the name must not be lost until that broker restarts. */
static void a_replica_that_could_not_be_deleted_is_tried_again(void **state)
{
        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 1, (const int32_t[]){2}), KAFKA_NONE);
        fake_broker_partition_error(c->nodes[2].broker, TOLD_STOP, KAFKA_STORAGE_ERROR);
        assert_int_equal(do_create(c->admin, "/admin/delete_topics/t", "", false), 0);
        wait_until(is_stopped, NULL);
        fake_broker_partition_error(c->nodes[2].broker, TOLD_STOP, KAFKA_NONE);
        wait_until(topic_is_gone, NULL);
}

static bool has_left_broker_2(void *userdata)
{
        (void)userdata;
        return state_of(c, "t", 0).leader != 2;
}

/* Broker 3 has crashed and restarted, and the controller has not seen its new registration yet. */
static void the_response_of_a_later_process_is_no_sign_of_life(void **state)
{
        (void)state;
        assert_int_equal(make_topic(c, "t", 1, 3, (const int32_t[]){2, 3, 1}), KAFKA_NONE);
        assert_int_equal(make_topic(c, "load", 2, 1, (const int32_t[]){1, 1}), KAFKA_NONE);
        fake_broker_set_epoch(c->nodes[3].broker, INT64_MAX);
        drain_start(c, 2, -1, "d", &seen);
        wait_until(has_left_broker_2, NULL);
        assert_int_equal(state_of(c, "t", 0).leader, 1);
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, zk_faults_teardown)

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                TEST(a_drain_undone_meanwhile_still_starts_the_followers_again),
                TEST(a_broker_that_dies_meanwhile_leaves_the_isr_it_is_written_into),
                TEST(an_isr_that_was_lost_on_its_way_is_written_after_all),
                TEST(a_proposal_that_another_pushes_out_is_not_refused),
                TEST(a_leader_that_proposes_from_an_older_state_is_told_the_newer_one_again),
                TEST(a_deletion_that_is_being_written_keeps_its_request),
                TEST(a_replica_that_could_not_be_deleted_is_tried_again),
                TEST(a_topic_whose_replicas_are_being_written_is_deleted_with_the_new_ones),
                TEST(a_topic_is_asked_to_be_deleted_once),
                TEST(a_drains_stop_that_is_under_way_deletes_nothing),
                TEST(a_proposal_that_comes_back_from_a_lost_write_is_answered_though_its_topic_goes),
                TEST(a_move_ends_though_isrs_change_in_the_meantime),
                TEST(an_old_replica_that_could_not_be_deleted_is_tried_again),
                TEST(a_move_to_a_silent_broker_waits_and_stops_nobody),
                TEST(the_response_of_a_later_process_is_no_sign_of_life),
        };

        fixture_use_arguments(argc, argv);
        return cmocka_run_group_tests(tests, fixture_server_start, fixture_server_stop);
}
