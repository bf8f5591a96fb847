#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "health/reserve_core.h"

#define MIB (INT64_C(1) << 20)
#define TIB (INT64_C(1) << 40)

static struct reserve_plan plan(int64_t size_bytes, int64_t free_bytes, bool was_full)
{
        return reserve_plan(&(struct volume){.size_bytes = size_bytes, .free_bytes = free_bytes}, was_full,
                            false);
}

static void a_directory_is_full_below_one_unit_and_recovers_at_four(void **state)
{
        const struct {
                int64_t size, unit;
        } volumes[] = {{4 * MIB, MIB / 4}, {28 * MIB, MIB}, {1024 * MIB, 4 * MIB}, {16 * TIB, 32 * MIB}};

        (void)state;
        for (size_t i = 0; i < sizeof(volumes) / sizeof(volumes[0]); i++) {
                int64_t size = volumes[i].size, unit = volumes[i].unit;

                assert_false(plan(size, unit, false).full);
                assert_int_equal(plan(size, unit, false).keep_bytes, unit);
                assert_true(plan(size, unit - 1, false).full);
                assert_true(plan(size, 4 * unit - 1, true).full);
                assert_false(plan(size, 4 * unit, true).full);
        }
}

static void a_large_volume_with_much_free_space_reserves_little(void **state)
{
        (void)state;
        assert_int_equal(plan(TIB, TIB / 2, false).keep_bytes, MIB);
        assert_int_equal(plan(TIB, TIB / 4, false).keep_bytes, 32 * MIB);
}

static void only_a_rejected_append_or_a_recovery_needs_a_trial_allocation(void **state)
{
        const struct volume roomy = {.size_bytes = TIB, .free_bytes = TIB / 2};

        (void)state;
        assert_int_equal(reserve_plan(&roomy, false, false).trial_bytes, 0);
        assert_int_equal(reserve_plan(&roomy, false, true).trial_bytes, 96 * MIB);
        assert_int_equal(reserve_plan(&roomy, true, false).trial_bytes, 96 * MIB);
        assert_int_equal(plan(TIB, MIB, true).trial_bytes, 0);
}

static void a_volume_without_inodes_is_full_and_one_without_figures_is_not(void **state)
{
        (void)state;
        assert_true(reserve_plan(&(struct volume){TIB, TIB, true}, false, false).full);
        assert_false(plan(0, 0, false).full);
        assert_int_equal(plan(0, 0, false).keep_bytes, MIB);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_directory_is_full_below_one_unit_and_recovers_at_four),
                cmocka_unit_test(a_large_volume_with_much_free_space_reserves_little),
                cmocka_unit_test(only_a_rejected_append_or_a_recovery_needs_a_trial_allocation),
                cmocka_unit_test(a_volume_without_inodes_is_full_and_one_without_figures_is_not),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
