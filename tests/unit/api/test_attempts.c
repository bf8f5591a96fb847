#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "api/remedy/attempts.h"

#define PEER     "127.0.0.1:40000"
#define TOO_MANY (3 * ATTEMPTS_BUCKETS * ATTEMPTS_BUCKET_SIZE)

static struct attempts table = {.lock = PTHREAD_MUTEX_INITIALIZER};

static int setup(void **state)
{
        (void)state;
        memset(table.buckets, 0, sizeof(table.buckets));
        return 0;
}

static struct attempt_count add(int32_t partition, int64_t now_ms)
{
        return attempts_add(&table, &(struct attempt_key){ATTEMPT_STRAY, PEER, wire_str("t"), partition, 0},
                            now_ms);
}

static bool take(int32_t partition, int64_t now_ms)
{
        return attempts_take(&table, &(struct attempt_key){ATTEMPT_STRAY, PEER, wire_str("t"), partition, 0},
                             2000, now_ms);
}

static void an_entry_is_taken_once_when_it_spans_enough_time(void **state)
{
        (void)state;
        add(7, 10000);
        add(7, 11900);
        assert_false(take(7, 13000));
        assert_int_equal(add(7, 13000).n, 3);
        assert_true(take(7, 13010));
        assert_false(take(7, 13020));
        assert_int_equal(add(7, 13100).span_ms, 0);
}

static void a_quiet_period_ends_an_entry(void **state)
{
        (void)state;
        add(7, 10000);
        assert_int_equal(add(7, 15000).n, 1);
        add(7, 17000);
        assert_false(take(7, 22000));
}

static void each_part_of_the_key_counts(void **state)
{
        const struct attempt_key others[] = {
                {ATTEMPT_BATCH, PEER, wire_str("t"), 7, 0},
                {ATTEMPT_STRAY, "127.0.0.1:40001", wire_str("t"), 7, 0},
                {ATTEMPT_STRAY, PEER, wire_str("u"), 7, 0},
                {ATTEMPT_STRAY, PEER, wire_str("t"), 8, 0},
                {ATTEMPT_STRAY, PEER, wire_str("t"), 7, 1},
        };

        (void)state;
        add(7, 10000);
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_int_equal(attempts_add(&table, &others[i], 10000).n, 1);
}

static void in_a_full_table_no_count_begins_again(void **state)
{
        (void)state;
        for (int32_t round = 1; round <= 3; round++)
                for (int32_t p = 0; p < TOO_MANY; p++) {
                        int32_t n = add(p, 10000 + round).n;

                        assert_true(n == round || (n == 0 && p >= 1000));
                }
}

static void one_kind_takes_no_room_from_another(void **state)
{
        (void)state;
        for (int32_t p = 0; p < TOO_MANY; p++)
                add(p, 10000);
        for (int32_t p = 0; p < 1000; p++)
                assert_int_equal(attempts_add(&table,
                                              &(struct attempt_key){ATTEMPT_BATCH, PEER, wire_str("t"), p, 0},
                                              10000)
                                         .n,
                                 1);
}

static void more_partitions_than_the_table_holds_are_all_taken(void **state)
{
        bool taken[TOO_MANY] = {0};

        (void)state;
        for (int64_t ms = 10000; ms < 40000; ms += 1000) {
                for (int32_t p = 0; p < TOO_MANY; p++)
                        if (!taken[p])
                                add(p, ms);
                for (int32_t p = 0; p < TOO_MANY; p++)
                        taken[p] |= take(p, ms);
        }
        for (int32_t p = 0; p < TOO_MANY; p++)
                assert_true(taken[p]);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(an_entry_is_taken_once_when_it_spans_enough_time, setup),
                cmocka_unit_test_setup(a_quiet_period_ends_an_entry, setup),
                cmocka_unit_test_setup(each_part_of_the_key_counts, setup),
                cmocka_unit_test_setup(in_a_full_table_no_count_begins_again, setup),
                cmocka_unit_test_setup(one_kind_takes_no_room_from_another, setup),
                cmocka_unit_test_setup(more_partitions_than_the_table_holds_are_all_taken, setup),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
