#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/fetch_share_core.h"

static int64_t ahead(int64_t unbounded, int64_t others)
{
        return fetch_share_ahead((struct fetch_share){.unbounded = unbounded, .others = others}, 4000);
}

static void a_minority_gets_as_much_as_the_others_and_at_most_half_of_the_response(void **state)
{
        (void)state;
        assert_int_equal(ahead(1000, 1500), 1500);
        assert_int_equal(ahead(1000, 24000), 2000);
}

static void a_majority_keeps_its_turns(void **state)
{
        (void)state;
        assert_int_equal(ahead(24000, 3000), 0);
        assert_int_equal(ahead(1000, 10), 0);
}

static void nothing_is_kept_for_no_backlog(void **state)
{
        (void)state;
        assert_int_equal(ahead(0, 24000), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_minority_gets_as_much_as_the_others_and_at_most_half_of_the_response),
                cmocka_unit_test(a_majority_keeps_its_turns),
                cmocka_unit_test(nothing_is_kept_for_no_backlog),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
