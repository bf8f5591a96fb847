/* api/strays.c: who is told that a partition has no leader, so that it looks for the one there is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "api/strays.h"

#define PEER "127.0.0.1:40000"

static int setup(void **state)
{
        static struct strays s;

        memset(&s, 0, sizeof(s));
        strays_init(&s);
        *state = &s;
        return 0;
}

static int teardown(void **state)
{
        strays_done(*state);
        return 0;
}

/* Refused every 100 ms from @from_ms to @to_ms, both included. */
static void refuse(struct strays *s, int64_t from_ms, int64_t to_ms)
{
        for (int64_t ms = from_ms; ms <= to_ms; ms += 100)
                strays_refused(s, PEER, wire_str("t"), 7, ms);
}

static void who_is_refused_for_two_seconds_is_freed_once(void **state)
{
        refuse(*state, 10000, 12000);
        assert_true(strays_any(*state, 12010));
        assert_true(strays_take(*state, PEER, wire_str("t"), 7, 12010));
        assert_false(strays_take(*state, PEER, wire_str("t"), 7, 12020));
        refuse(*state, 12100, 14000); /* it did not help: again after as long */
        assert_false(strays_take(*state, PEER, wire_str("t"), 7, 14010));
        refuse(*state, 14100, 14100);
        assert_true(strays_take(*state, PEER, wire_str("t"), 7, 14110));
}

static void who_finds_the_leader_soon_hears_the_truth(void **state)
{
        assert_false(strays_any(*state, 10));
        refuse(*state, 10000, 11900);
        assert_false(strays_any(*state, 11910));
        assert_false(strays_take(*state, PEER, wire_str("t"), 7, 11910));
}

static void two_refusals_with_quiet_between_them_are_two_leaders(void **state)
{
        refuse(*state, 10000, 10000);
        refuse(*state, 15000, 15000);
        assert_false(strays_take(*state, PEER, wire_str("t"), 7, 15010));
        refuse(*state, 15100, 17000);
        assert_false(strays_take(*state, PEER, wire_str("t"), 7, 22000)); /* it has found its way meanwhile */
        assert_false(strays_any(*state, 22000));
}

static void other_partitions_and_clients_are_left_alone(void **state)
{
        refuse(*state, 10000, 13000);
        assert_false(strays_take(*state, PEER, wire_str("t"), 8, 13010));
        assert_false(strays_take(*state, PEER, wire_str("u"), 7, 13010));
        assert_false(strays_take(*state, "127.0.0.1:40001", wire_str("t"), 7, 13010));
        assert_true(strays_take(*state, PEER, wire_str("t"), 7, 13010));
}

static void more_partitions_than_the_table_holds_are_all_freed(void **state)
{
        bool freed[3 * STRAYS_BUCKETS * STRAYS_BUCKET_SIZE] = {0};
        const int32_t n = ARRAY_SIZE(freed);

        for (int64_t ms = 10000; ms < 40000; ms += 1000) {
                for (int32_t p = 0; p < n; p++)
                        if (!freed[p])
                                strays_refused(*state, PEER, wire_str("t"), p, ms);
                for (int32_t p = 0; p < n; p++)
                        freed[p] |= strays_take(*state, PEER, wire_str("t"), p, ms);
        }
        for (int32_t p = 0; p < n; p++)
                assert_true(freed[p]);
}

static void a_thousand_partitions_keep_their_first_rejection(void **state)
{
        for (int64_t ms = 0; ms <= 100; ms += 100)
                for (int32_t p = 0; p < 1000; p++)
                        assert_int_equal(strays_refused(*state, PEER, wire_str("t"), p, 10000 + ms), ms);
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        const struct CMUnitTest tests[] = {
                TEST(who_is_refused_for_two_seconds_is_freed_once),
                TEST(who_finds_the_leader_soon_hears_the_truth),
                TEST(two_refusals_with_quiet_between_them_are_two_leaders),
                TEST(other_partitions_and_clients_are_left_alone),
                TEST(more_partitions_than_the_table_holds_are_all_freed),
                TEST(a_thousand_partitions_keep_their_first_rejection),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
