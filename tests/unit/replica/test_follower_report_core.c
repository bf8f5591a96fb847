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

        uncommitted_on_append(&partitions[p].uncommitted, l->hw, l->leo + n, bytes, is_acks_all, 2500000);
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

static const int32_t isr_of_four[] = {1, 4, 2, 3};

/* Broker 4 and the followers up to @last_quick are in the ISR, and have a queue of 100 records before them.
 */
static void flood_four_replicas(int32_t min_isr, int32_t last_quick)
{
        static const int32_t four[] = {1, 2, 3, 4};
        const struct leader_start start = {.self = 1,
                                           .min_isr = min_isr,
                                           .replicas = four,
                                           .n_replicas = 4,
                                           .isr = isr_of_four,
                                           .n_isr = last_quick + 1,
                                           .lag_max_ms = LAG_MS,
                                           .may_commit = true};
        struct leader_effects e;

        partitions[FLOODED].uncommitted = (struct uncommitted){0};
        assert_int_equal(leader_begin(&partitions[FLOODED].leader, &start, &e), 0);
        write_records(FLOODED, 100, 1000000, true);
}

enum finding { AWAITED, HAS_TIME, LATE };

/* What the last of @n polls, 600 ms apart, reports of broker 4. After each poll, that broker fetches from
 * @offset, and the followers up to @last_quick from the log end. */
static enum finding poll_slow_follower(int n, int64_t offset, int32_t last_quick, int32_t draining)
{
        struct leader *l = &partitions[FLOODED].leader;
        enum finding found = AWAITED;

        while (n-- > 0) {
                cleanup_with(follower_tally_done) struct follower_tally t = {0};
                struct leader_effects e;

                follower_tally_init(&t, &(struct sighting_poll){1, 1000, now_ms += 600}, draining);
                for (enum tally_pass pass = 0; pass < N_TALLY_PASSES; pass++)
                        assert_int_equal(follower_tally_add(&t, pass, &(struct uuid){0}, 0, l,
                                                            &partitions[FLOODED].uncommitted),
                                         0);
                assert_true((t.complete < 1) != (t.behind.len > 0));
                found = t.complete < 1                                                 ? AWAITED
                        : ((struct lagging_follower *)(void *)t.behind.data)->has_time ? HAS_TIME
                                                                                       : LATE;
                for (int32_t i = 1; i <= last_quick; i++) {
                        const struct leader_fetch f = {.follower_id = isr_of_four[i],
                                                       .offset = isr_of_four[i] == 4 ? offset : l->leo,
                                                       .now_ms = now_ms};

                        assert_int_equal(leader_on_fetch(l, &f, &e), 0);
                }
        }
        return found;
}

/* Whether broker 4, which is still copying a queue after 1.8 seconds, keeps the roll call open. */
static bool awaits_slow_follower(int32_t min_isr, int32_t last_quick, int32_t draining)
{
        flood_four_replicas(min_isr, last_quick);
        return poll_slow_follower(4, 10, last_quick, draining) == AWAITED;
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

static void a_follower_that_is_not_awaited_is_late_only_after_its_own_limit(void **state)
{
        (void)state;
        flood_four_replicas(2, 3);
        assert_int_equal(poll_slow_follower(4, 10, 3, -1), HAS_TIME);
        assert_int_equal(poll_slow_follower(4, 100, 0, -1), LATE);
        /* The old mark earns it a new one, but says nothing about the records that were written since. */
        write_records(FLOODED, 100, 1000000, false);
        assert_int_equal(poll_slow_follower(2, 100, 3, -1), LATE);
}

#define T(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
        const struct CMUnitTest tests[] = {
                T(many_small_records_with_acks_1_may_await_their_turn),
                T(a_large_backlog_with_acks_1_in_one_partition_ends_the_extra_time),
                T(only_a_follower_that_a_stop_may_need_is_awaited),
                T(a_follower_that_is_not_awaited_is_late_only_after_its_own_limit),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
