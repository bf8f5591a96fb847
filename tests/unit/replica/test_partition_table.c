#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/partition_table.h"

static const int32_t indexes[] = {0, 1, 31, 32, 33, 64, 100000, INT32_MAX, -1, INT32_MIN};
static const struct uuid ids[] = {{{1}}, {{2}}};
static int64_t fakes[ARRAY_SIZE(ids)][ARRAY_SIZE(indexes)];

static struct partition *fake(size_t topic, size_t i)
{
        return (struct partition *)&fakes[topic][i];
}

static void each_partition_is_found_until_it_is_removed(void **state)
{
        struct partition_table t = {0};

        (void)state;
        assert_null(partition_table_get(&t, &ids[0], 0));
        partition_table_remove(&t, &ids[0], 0);
        for (size_t topic = 0; topic < ARRAY_SIZE(ids); topic++)
                for (size_t i = 0; i < ARRAY_SIZE(indexes); i++)
                        assert_int_equal(partition_table_set(&t, &ids[topic], indexes[i], fake(topic, i)), 0);
        assert_null(partition_table_get(&t, &ids[0], 2));
        for (size_t gone = 0; gone < ARRAY_SIZE(indexes); gone++) {
                partition_table_remove(&t, &ids[0], indexes[gone]);
                for (size_t i = 0; i < ARRAY_SIZE(indexes); i++) {
                        assert_ptr_equal(partition_table_get(&t, &ids[0], indexes[i]),
                                         i <= gone ? NULL : fake(0, i));
                        assert_ptr_equal(partition_table_get(&t, &ids[1], indexes[i]), fake(1, i));
                }
        }
        partition_table_done(&t);
}

static void a_deleted_topic_leaves_nothing_behind(void **state)
{
        struct partition_table t = {0};

        (void)state;
        for (int32_t i = 0; i < 100; i++)
                assert_int_equal(partition_table_set(&t, &ids[0], i, fake(0, 0)), 0);
        for (int32_t i = 0; i < 100; i++)
                partition_table_remove(&t, &ids[0], i);
        assert_int_equal(map_count(t.blocks), 0);
        partition_table_done(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_partition_is_found_until_it_is_removed),
                cmocka_unit_test(a_deleted_topic_leaves_nothing_behind),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
