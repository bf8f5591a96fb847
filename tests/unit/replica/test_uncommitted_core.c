#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/uncommitted_core.h"

#define USUAL_BYTES 400

static struct copying_backlog lacked_at(const struct uncommitted *u, int64_t follower_end)
{
        struct copying_backlog sum = {0};

        uncommitted_add_to(u, follower_end, &sum);
        return sum;
}

static void a_follower_at_the_log_end_lacks_nothing(void **state)
{
        struct uncommitted u = {0};

        (void)state;
        uncommitted_on_append(&u, 50, 60, 1000, true, USUAL_BYTES);
        uncommitted_on_append(&u, 50, 70, 30, false, USUAL_BYTES);
        assert_int_equal(lacked_at(&u, 50).queued, 1000);
        assert_int_equal(lacked_at(&u, 50).unprotected, 30);
        assert_int_equal(lacked_at(&u, 70).queued, 0);
        assert_int_equal(lacked_at(&u, 70).unprotected, 0);
}

/* Each record has one byte. The producers use acks=all until offset 1,000, and then acks=1. */
static void each_sum_covers_the_lag_and_at_most_twice_as_much(void **state)
{
        (void)state;
        for (int64_t lag = 1; lag <= 200; lag++) {
                struct uncommitted u = {0};

                for (int64_t end = 1; end <= 2000; end++) {
                        int64_t hw = MAX(end - lag, INT64_C(0));
                        struct copying_backlog sum;

                        uncommitted_on_append(&u, hw, end, 1, end <= 1000, USUAL_BYTES);
                        sum = lacked_at(&u, hw);
                        assert_in_range(sum.queued, MAX(MIN(end, INT64_C(1000)) - hw, INT64_C(0)),
                                        MAX(MIN(end, INT64_C(1000)) - (end - 2 * lag), INT64_C(0)));
                        assert_in_range(sum.unprotected, MAX(end - MAX(hw, INT64_C(1000)), INT64_C(0)),
                                        MIN(2 * lag, MAX(end - 1000, INT64_C(0))));
                }
        }
}

static void a_backlog_is_unbounded_if_most_of_its_bytes_have_no_acks_all(void **state)
{
        struct uncommitted u = {0};

        (void)state;
        uncommitted_on_append(&u, 50, 60, 1000, true, USUAL_BYTES);
        uncommitted_on_append(&u, 50, 900, 900, false, USUAL_BYTES);
        assert_false(uncommitted_is_unbounded(&u, 50));
        uncommitted_on_append(&u, 50, 901, 200, false, USUAL_BYTES);
        assert_true(uncommitted_is_unbounded(&u, 50));
        assert_false(uncommitted_is_unbounded(&u, 901));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_follower_at_the_log_end_lacks_nothing),
                cmocka_unit_test(each_sum_covers_the_lag_and_at_most_twice_as_much),
                cmocka_unit_test(a_backlog_is_unbounded_if_most_of_its_bytes_have_no_acks_all),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
