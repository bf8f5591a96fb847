#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>

#include "log/key_offsets_core.h"

static const uint64_t secret[2] = {1, 2};

static void a_key_takes_at_most_26_bytes_and_keeps_its_newest_offset(void **state)
{
        const size_t bytes = (size_t)4 << 20;
        cleanup_with(key_offsets_freep) struct key_offsets *m = key_offsets_new(bytes, secret);
        const int64_t first = INT64_C(1) << 40;
        int64_t n = 0;

        (void)state;
        while (key_offsets_put(m, &n, sizeof(n), first + n) == 0)
                n++;
        assert_in_range(n, bytes / 26, bytes / 20);
        for (int64_t key = 0; key <= n; key++)
                assert_int_equal(key_offsets_get(m, &key, sizeof(key)), key < n ? first + key : -1);
        assert_int_equal(key_offsets_put(m, &(int64_t){0}, sizeof(int64_t), first + n), 0);
        assert_int_equal(key_offsets_get(m, &(int64_t){0}, sizeof(int64_t)), first + n);
}

static void an_offset_that_is_too_far_ahead_is_left_to_the_next_pass(void **state)
{
        cleanup_with(key_offsets_freep) struct key_offsets *m = key_offsets_new(0, secret);

        (void)state;
        assert_int_equal(key_offsets_put(m, "a", 1, 0), 0);
        assert_int_equal(key_offsets_put(m, "b", 1, UINT32_MAX - 1), 0);
        assert_int_equal(key_offsets_put(m, "a", 1, UINT32_MAX), -ENOSPC);
        assert_int_equal(key_offsets_get(m, "a", 1), 0);
        assert_int_equal(key_offsets_get(m, "b", 1), UINT32_MAX - 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_key_takes_at_most_26_bytes_and_keeps_its_newest_offset),
                cmocka_unit_test(an_offset_that_is_too_far_ahead_is_left_to_the_next_pass),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
