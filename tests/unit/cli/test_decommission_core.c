#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "cli/reassign/decommission_core.h"

#define BROKERS_MAX    9
#define PARTITIONS_MAX 90

struct fixture {
        struct arena arena;
        struct metadata_response_broker brokers[BROKERS_MAX];
        struct metadata_response_partition partitions[PARTITIONS_MAX];
        int32_t replicas[PARTITIONS_MAX][3];
        struct metadata_response_topic topic;
        struct metadata_response metadata;
        struct decommission_plan plan;
        bool has_started;
};

static void fixture_done(struct fixture *f)
{
        arena_done(&f->arena);
}

/* Brokers 0 to @brokers - 1. Partition p is on brokers p, p + 1 and so on. */
static void fill(struct fixture *f, int32_t brokers, int32_t partitions, int32_t factor)
{
        for (int32_t b = 0; b < brokers; b++)
                f->brokers[b].node_id = b;
        for (int32_t p = 0; p < partitions; p++) {
                for (int32_t k = 0; k < factor; k++)
                        f->replicas[p][k] = (p + k) % brokers;
                f->partitions[p] =
                        (struct metadata_response_partition){.partition_index = p,
                                                             .leader_id = p % brokers,
                                                             .replica_nodes = {f->replicas[p], factor}};
        }
        f->topic = (struct metadata_response_topic){.name = wire_str("t"),
                                                    .partitions = {f->partitions, partitions}};
        f->metadata = (struct metadata_response){.brokers = {f->brokers, brokers}, .topics = {&f->topic, 1}};
}

static void plan(struct fixture *f, int32_t leaving, const struct reassign_moving *moving)
{
        struct decommission_input in = {.leaving = &leaving,
                                        .n_leaving = 1,
                                        .metadata = &f->metadata,
                                        .moving = moving,
                                        .n_moving = moving != NULL,
                                        .has_started = f->has_started};

        assert_int_equal(decommission_plan(&f->arena, &in, &f->plan), 0);
}

static void check_balance(int32_t brokers, int32_t factor)
{
        cleanup_with(fixture_done) struct fixture f = {0};
        int32_t replicas[BROKERS_MAX] = {0}, leaders[BROKERS_MAX] = {0}, n = brokers * 10, left = brokers - 1;

        fill(&f, brokers, n, factor);
        plan(&f, 0, NULL);
        assert_int_equal(f.plan.moves.n, 10 * factor);
        for (size_t i = 0; i < f.plan.moves.n; i++) {
                const struct znode_partition *move = &f.plan.moves.items[i];
                int32_t *old = f.replicas[move->partition];

                for (int32_t k = 0; k < factor; k++) {
                        assert_int_equal(ids_contain(move->replicas, factor, old[k]), old[k] != 0);
                        assert_false(ids_contain(move->replicas, k, move->replicas[k]));
                }
                memcpy(old, move->replicas, (size_t)factor * sizeof(*old));
        }
        for (int32_t p = 0; p < n; p++) {
                leaders[f.replicas[p][0]]++;
                for (int32_t k = 0; k < factor; k++)
                        replicas[f.replicas[p][k]]++;
        }
        for (int32_t b = 1; b < brokers; b++) {
                assert_in_range(replicas[b], n * factor / left, (n * factor + left - 1) / left);
                /* Only the partitions that move get a new preferred leader. */
                assert_in_range(leaders[b], n / left - 1, (n + left - 1) / left + 1);
        }
}

static void replicas_and_preferred_leaders_stay_balanced(void **state)
{
        (void)state;
        for (int32_t brokers = 4; brokers <= BROKERS_MAX; brokers++)
                for (int32_t factor = 1; factor <= 3; factor++)
                        check_balance(brokers, factor);
}

static void a_new_replica_prefers_an_unused_rack(void **state)
{
        cleanup_with(fixture_done) struct fixture f = {0};

        (void)state;
        fill(&f, 4, 1, 2);
        f.brokers[0].rack = f.brokers[3].rack = wire_str("a");
        f.brokers[1].rack = f.brokers[2].rack = wire_str("b");
        plan(&f, 0, NULL);
        assert_true(ids_contain(f.plan.moves.items[0].replicas, 2, 3));
}

static void a_move_waits_for_a_broker_that_may_be_in_the_missing_rack(void **state)
{
        cleanup_with(fixture_done) struct fixture f = {0};

        (void)state;
        fill(&f, 4, 3, 2);
        f.brokers[0].rack = wire_str("a");
        f.brokers[1].rack = f.brokers[2].rack = wire_str("b");
        f.metadata.brokers.n = 3;
        plan(&f, 0, NULL);
        assert_int_equal(f.plan.moves.n, 0);
        assert_non_null(strstr(f.plan.problem, "while broker 3 is offline"));
        f.brokers[2].rack = wire_str("c");
        plan(&f, 0, NULL);
        assert_int_equal(f.plan.moves.n, 1);
}

static void a_reassignment_is_redirected_from_a_leaving_broker(void **state)
{
        cleanup_with(fixture_done) struct fixture f = {0};
        int32_t all[] = {0, 3, 1};
        struct reassign_moving m = {
                .topic = "t", .replicas = all, .n_replicas = 3, .removing = &all[2], .n_removing = 1};

        (void)state;
        fill(&f, 4, 1, 2);
        plan(&f, 1, &m);
        assert_true(f.plan.remaining == 1 && f.plan.moves.n == 0 && f.plan.unrelated == 0);
        plan(&f, 3, &m);
        assert_true(f.plan.remaining == 1 && f.plan.moves.n == 1 && f.plan.unrelated == 0);
        f.has_started = true;
        plan(&f, 3, &m);
        assert_true(f.plan.remaining == 1 && f.plan.moves.n == 0 && f.plan.unrelated == 1);
        f.metadata.brokers.n = 3;
        plan(&f, 1, &m);
        assert_non_null(strstr(f.plan.problem, "t-0 needs broker 3"));
        plan(&f, 3, &m);
        assert_int_equal(f.plan.moves.n, 1);
        assert_int_equal(f.plan.moves.items[0].n_replicas, 2);
}

static void a_topic_without_metadata_is_not_assumed_empty(void **state)
{
        cleanup_with(fixture_done) struct fixture f = {0};

        (void)state;
        fill(&f, 4, 0, 2);
        plan(&f, 0, NULL);
        assert_true(f.plan.remaining == 1 && f.plan.blocked == 1);
}

static void rebalance(struct fixture *f, const char *topic, int32_t factor)
{
        const struct decommission_input in = {.topic = topic, .factor = factor, .metadata = &f->metadata};

        assert_int_equal(decommission_plan(&f->arena, &in, &f->plan), 0);
}

static void a_rebalance_moves_nothing_while_a_broker_with_replicas_is_offline(void **state)
{
        cleanup_with(fixture_done) struct fixture f = {0};

        (void)state;
        fill(&f, 3, 30, 1);
        f.brokers[2].node_id = 7;
        rebalance(&f, NULL, 0);
        assert_true(f.plan.moves.n == 0 && f.plan.blocked == 10);
        f.brokers[3].node_id = 2;
        f.metadata.brokers.n = 4;
        rebalance(&f, NULL, 0);
        assert_true(f.plan.moves.n == 7 && f.plan.blocked == 0);
}

static void a_lower_factor_drops_the_offline_broker(void **state)
{
        cleanup_with(fixture_done) struct fixture f = {0};

        (void)state;
        fill(&f, 3, 2, 3);
        f.metadata.brokers.n = 2;
        plan(&f, 2, NULL);
        assert_non_null(
                strstr(f.plan.problem, "stepdown rebalance --topic t --replication-factor 2 --execute"));
        rebalance(&f, "t", 2);
        assert_true(f.plan.moves.n == 2 && f.plan.blocked == 0);
        for (size_t i = 0; i < f.plan.moves.n; i++)
                assert_false(ids_contain(f.plan.moves.items[i].replicas, 2, 2));
}

static void a_running_move_is_judged_by_its_target_and_the_new_factor(void **state)
{
        cleanup_with(fixture_done) struct fixture f = {0};
        int32_t added[] = {1, 2};
        const struct reassign_moving moving = {
                .topic = "t", .replicas = f.replicas[0], .n_replicas = 3, .adding = added, .n_adding = 2};
        struct decommission_input in = {
                .topic = "t", .factor = 3, .metadata = &f.metadata, .moving = &moving, .n_moving = 1};

        (void)state;
        fill(&f, 3, 1, 3);
        assert_int_equal(decommission_plan(&f.arena, &in, &f.plan), 0);
        assert_true(f.plan.moves.n == 0 && f.plan.stalled == 0 && !f.plan.lowers_factor);
        in.factor = 1;
        assert_int_equal(decommission_plan(&f.arena, &in, &f.plan), 0);
        assert_true(f.plan.moves.n == 1 && f.plan.stalled == 0 && f.plan.lowers_factor);
        in.factor = 4;
        assert_int_equal(decommission_plan(&f.arena, &in, &f.plan), 0);
        assert_true(f.plan.blocked == 1 && f.plan.too_few_brokers);
        f.metadata.brokers.n = 2;
        in.factor = 2;
        assert_int_equal(decommission_plan(&f.arena, &in, &f.plan), 0);
        assert_true(f.plan.shortened.n == 1 && !ids_contain(f.plan.moves.items[0].replicas, 2, 2));
        for (in.factor = 0; in.factor <= 3; in.factor += 3) {
                assert_int_equal(decommission_plan(&f.arena, &in, &f.plan), 0);
                assert_int_equal(f.plan.stalled, 1);
                assert_non_null(strstr(f.plan.problem, "needs broker 2, which is offline"));
        }
}

static void a_move_that_has_just_completed_is_no_lack_of_brokers(void **)
{
        cleanup_with(fixture_done) struct fixture f = {0};
        int32_t leaving = 0, both[] = {0, 1, 2}, added = 2;
        const struct reassign_moving moving = {"t", 0, both, &added, &leaving, 3, 1, 1};

        fill(&f, 3, 2, 3);
        plan(&f, leaving, &moving);
        assert_true(f.plan.remaining == 2 && f.plan.blocked == 0 && !f.plan.problem[0]);
        plan(&f, leaving, NULL);
        assert_true(f.plan.too_few_brokers);
}

static void a_stalled_move_of_another_topic_is_named_if_it_delays_the_plan(void **)
{
        cleanup_with(fixture_done) struct fixture f = {0};
        int32_t both[] = {0, 7};
        const struct reassign_moving moving = {"other", 0, both, both + 1, both, 2, 1, 1};
        struct decommission_input in = {
                .topic = "t", .metadata = &f.metadata, .moving = &moving, .n_moving = 1};

        fill(&f, 3, 3, 1);
        for (in.factor = 1; in.factor <= 2; in.factor++) {
                assert_int_equal(decommission_plan(&f.arena, &in, &f.plan), 0);
                assert_int_equal(f.plan.stalled, in.factor == 2);
        }
        assert_non_null(strstr(f.plan.problem, "other-0 comes first, and needs broker 7"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(replicas_and_preferred_leaders_stay_balanced),
                cmocka_unit_test(a_new_replica_prefers_an_unused_rack),
                cmocka_unit_test(a_move_waits_for_a_broker_that_may_be_in_the_missing_rack),
                cmocka_unit_test(a_reassignment_is_redirected_from_a_leaving_broker),
                cmocka_unit_test(a_topic_without_metadata_is_not_assumed_empty),
                cmocka_unit_test(a_rebalance_moves_nothing_while_a_broker_with_replicas_is_offline),
                cmocka_unit_test(a_lower_factor_drops_the_offline_broker),
                cmocka_unit_test(a_move_that_has_just_completed_is_no_lack_of_brokers),
                cmocka_unit_test(a_stalled_move_of_another_topic_is_named_if_it_delays_the_plan),
                cmocka_unit_test(a_running_move_is_judged_by_its_target_and_the_new_factor),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
