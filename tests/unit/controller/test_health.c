/* What the controller does with health reports. With a real ZooKeeper and fake brokers. */
#include "cluster_fixture.h"

#include "wire/error.h"
#include "zk_faults.h"

static struct cluster *c;

static int setup(void **state)
{
        *state = c = cluster_new();
        cluster_start(c, 3);
        wait_live(c, 1, 3);
        assert_int_equal(make_topic(c, "t", 2, 3, (const int32_t[]){1, 2, 3, 2, 1, 3}), KAFKA_NONE);
        return 0;
}

/* Every broker's monitor has read that @sick, in @epoch, has stepped down. 0: no broker has. */
static void report(int32_t sick, int64_t epoch)
{
        const struct health_member member = {
                .id = sick,
                .epoch = epoch,
                .report.status = {.state = HEALTH_DISK_FULL, .stepped_down = true}};

        for (int32_t id = 1; id <= 3; id++)
                if (c->nodes[id].controller)
                        controller_on_health(c->nodes[id].controller, &member, sick > 0,
                                             id == sick ? CANDIDACY_YIELDS : CANDIDACY_FULL);
}

static bool left_the_isr(void *broker)
{
        const struct znode_state st = state_of(c, "t", 0);

        return !isr_has(&st, *(int32_t *)broker);
}

static void a_broker_that_steps_down_leaves_the_isr_and_cannot_rejoin_until_it_recovers(void **state)
{
        (void)state;
        report(3, c->nodes[3].epoch);
        wait_until(left_the_isr, &(int32_t){3});
        assert_int_equal(leader_proposes(c, "t", (const int32_t[]){1, 2, 3}, 3), KAFKA_INELIGIBLE_REPLICA);
        report(0, 0);
        assert_int_equal(leader_proposes(c, "t", (const int32_t[]){1, 2, 3}, 3), KAFKA_NONE);
}

static void a_report_from_an_earlier_broker_epoch_is_ignored(void **state)
{
        (void)state;
        report(3, c->nodes[3].epoch - 1);
        assert_int_equal(leader_proposes(c, "t", (const int32_t[]){1, 2}, 2), KAFKA_NONE);
        assert_int_equal(leader_proposes(c, "t", (const int32_t[]){1, 2, 3}, 3), KAFKA_NONE);
}

static void the_next_controller_moves_the_leadership_of_one_that_stepped_down(void **state)
{
        (void)state;
        report(1, c->nodes[1].epoch);
        wait_until(left_the_isr, &(int32_t){1});
        assert_int_not_equal(state_of(c, "t", 0).leader, 1);
        assert_false(controller_is_active(c->nodes[1].controller));
}

static bool active_in_term(void *epoch)
{
        return controller_is_active(c->nodes[1].controller) &&
               controller_epoch(c->nodes[1].controller) == *(int32_t *)epoch;
}

static void an_unhealthy_broker_resumes_the_role_that_no_other_takes(void **state)
{
        int32_t next = cluster_epoch_znode(c) + 1;

        (void)state;
        controller_stop(c->nodes[2].controller);
        controller_stop(c->nodes[3].controller);
        report(1, c->nodes[1].epoch);
        wait_until(active_in_term, &next);
        wait_until(left_the_isr, &(int32_t){1});
}

static void a_broker_that_has_stepped_down_drains_beside_the_holder_of_the_slot(void **state)
{
        struct drain_seen seen;

        (void)state;
        report(3, c->nodes[3].epoch);
        wait_until(left_the_isr, &(int32_t){3});
        drain_start_granted(c, 2, "first", &seen);
        drain_wait(c, 2, DRAIN_DRAINED, &seen);
        drain_start(c, 1, -1, "healthy", &seen);
        assert_int_equal(seen.error, KAFKA_OPERATION_NOT_ATTEMPTED);
        drain_start(c, 3, -1, "sick", &seen);
        assert_int_equal(seen.error, KAFKA_NONE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, zk_faults_teardown)

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                TEST(a_broker_that_steps_down_leaves_the_isr_and_cannot_rejoin_until_it_recovers),
                TEST(a_report_from_an_earlier_broker_epoch_is_ignored),
                TEST(the_next_controller_moves_the_leadership_of_one_that_stepped_down),
                TEST(an_unhealthy_broker_resumes_the_role_that_no_other_takes),
                TEST(a_broker_that_has_stepped_down_drains_beside_the_holder_of_the_slot),
        };

        fixture_use_arguments(argc, argv);
        return cmocka_run_group_tests(tests, fixture_server_start, fixture_server_stop);
}
