#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/follower_report_core.h"

#define LAG_MS INT64_C(30000)

enum { FLOODED, OTHER, N_PARTITIONS };

/* Broker 1 leads both partitions, and broker 2 follows. */
static struct {
        struct leader leader;
        struct uncommitted uncommitted;
} partitions[N_PARTITIONS];
static const int32_t both[] = {1, 2};
static int64_t now_ms;

static int set_up(void **state)
{
        const struct leader_start start = {.self = 1,
                                           .min_isr = 1,
                                           .replicas = both,
                                           .n_replicas = 2,
                                           .isr = both,
                                           .n_isr = 2,
                                           .lag_max_ms = LAG_MS,
                                           .may_commit = true};
        struct leader_effects e;

        (void)state;
        now_ms = 0;
        for (int p = 0; p < N_PARTITIONS; p++) {
                partitions[p].uncommitted = (struct uncommitted){0};
                assert_int_equal(leader_begin(&partitions[p].leader, &start, &e), 0);
        }
        return 0;
}

static int tear_down(void **state)
{
        (void)state;
        for (int p = 0; p < N_PARTITIONS; p++)
                leader_done(&partitions[p].leader);
        return 0;
}

static void write_records(int p, int64_t n, int64_t bytes, bool is_acks_all)
{
        struct leader *l = &partitions[p].leader;
        struct leader_effects e;

        uncommitted_on_append(&partitions[p].uncommitted, l->hw, l->leo + n, bytes, is_acks_all);
        leader_on_append(l, l->leo + n, now_ms, &e);
}

static void fetch_lacking(int p, int64_t n)
{
        struct leader *l = &partitions[p].leader;
        const struct leader_fetch f = {.follower_id = 2, .offset = l->leo - n, .now_ms = now_ms};
        struct leader_effects e;

        assert_int_equal(leader_on_fetch(l, &f, &e), 0);
}

static bool is_behind(int64_t roll_call)
{
        cleanup_with(follower_tally_done) struct follower_tally t = {0};

        follower_tally_init(&t, &(struct sighting_poll){roll_call, 1000, now_ms}, -1);
        for (enum tally_pass pass = 0; pass < N_TALLY_PASSES; pass++)
                for (int p = 0; p < N_PARTITIONS; p++)
                        assert_int_equal(follower_tally_add(&t, pass, &(struct uuid){0}, p,
                                                            &partitions[p].leader,
                                                            &partitions[p].uncommitted),
                                         0);
        return t.behind.len > 0;
}

/* Whether a follower that needs two seconds for a queue of 1 MB with acks=all is given that time. */
static bool gets_more_time(int64_t other_lacks)
{
        int64_t roll_call = now_ms + 1;
        bool is_late;

        write_records(FLOODED, 100, 1000000, true);
        assert_false(is_behind(roll_call));
        now_ms += 1500;
        fetch_lacking(FLOODED, 25);
        fetch_lacking(OTHER, other_lacks);
        is_late = is_behind(roll_call);
        fetch_lacking(FLOODED, 0);
        (void)is_behind(roll_call);
        return !is_late;
}

static void many_small_records_with_acks_1_may_await_their_turn(void **state)
{
        (void)state;
        write_records(OTHER, 2000, 100000, false);
        assert_true(gets_more_time(2000));
}

static void a_large_backlog_with_acks_1_in_one_partition_ends_the_extra_time(void **state)
{
        (void)state;
        write_records(OTHER, 2, 500000, false);
        assert_false(gets_more_time(1));
}

/* Whether broker 4, which is still copying a queue after 1.8 seconds, keeps the roll call open. The followers
 * up to @last_quick have passed it. */
static bool awaits_slow_follower(int32_t min_isr, int32_t last_quick, int32_t draining)
{
        static const int32_t four[] = {1, 2, 3, 4};
        const int32_t isr[] = {1, 4, 2, 3};
        const struct leader_start start = {.self = 1,
                                           .min_isr = min_isr,
                                           .replicas = four,
                                           .n_replicas = 4,
                                           .isr = isr,
                                           .n_isr = last_quick + 1,
                                           .lag_max_ms = LAG_MS,
                                           .may_commit = true};
        struct leader *l = &partitions[FLOODED].leader;
        struct uncommitted *u = &partitions[FLOODED].uncommitted;
        struct leader_effects e;
        bool is_open = false;

        *u = (struct uncommitted){0};
        assert_int_equal(leader_begin(l, &start, &e), 0);
        write_records(FLOODED, 100, 1000000, true);
        for (int poll = 0; poll < 4; poll++) {
                cleanup_with(follower_tally_done) struct follower_tally t = {0};

                follower_tally_init(&t, &(struct sighting_poll){1, 1000, now_ms += 600}, draining);
                for (enum tally_pass pass = 0; pass < N_TALLY_PASSES; pass++)
                        assert_int_equal(follower_tally_add(&t, pass, &(struct uuid){0}, 0, l, u), 0);
                is_open = t.complete < 1;
                assert_true(is_open || t.behind.len > 0);
                for (int32_t i = 1; i < start.n_isr; i++) {
                        const struct leader_fetch f = {
                                .follower_id = isr[i], .offset = isr[i] == 4 ? 10 : 100, .now_ms = now_ms};

                        assert_int_equal(leader_on_fetch(l, &f, &e), 0);
                }
        }
        return is_open;
}

static void only_a_follower_that_a_stop_may_need_is_awaited(void **state)
{
        (void)state;
        assert_false(awaits_slow_follower(2, 3, -1));
        assert_true(awaits_slow_follower(3, 3, -1));
        assert_false(awaits_slow_follower(2, 2, 3));
        assert_true(awaits_slow_follower(2, 2, -1));
        assert_true(awaits_slow_follower(2, 2, 2));
        assert_true(awaits_slow_follower(2, 2, 1));
        assert_true(awaits_slow_follower(1, 2, -1));
}

#define T(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
        const struct CMUnitTest tests[] = {
                T(many_small_records_with_acks_1_may_await_their_turn),
                T(a_large_backlog_with_acks_1_in_one_partition_ends_the_extra_time),
                T(only_a_follower_that_a_stop_may_need_is_awaited),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
