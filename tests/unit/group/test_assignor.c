#include "fixture.h"

#include "group/assignor.h"

enum { MEMBERS = 9, TOPICS = 4, PARTITIONS = 20 };

static int descending(const void *a, const void *b)
{
        return *(const int32_t *)b - *(const int32_t *)a;
}

static void check_uniform(unsigned seed, bool equal_subscriptions)
{
        int32_t owners[TOPICS][PARTITIONS], before[TOPICS][PARTITIONS], subscribers[TOPICS][MEMBERS];
        int32_t n = 1 + rand_r(&seed) % MEMBERS, loads[MEMBERS] = {0}, had[MEMBERS] = {0}, has[MEMBERS] = {0},
                total = 0, kept = 0;
        struct assignor_topic topics[TOPICS];

        for (int t = 0; t < TOPICS; t++) {
                topics[t] = (struct assignor_topic){rand_r(&seed) % PARTITIONS, 0, subscribers[t], owners[t]};
                for (int32_t m = 0; m < n; m++)
                        if (equal_subscriptions || m == t % n || rand_r(&seed) % 2)
                                subscribers[t][topics[t].n_subscribers++] = m;
                for (int p = 0; p < topics[t].n_partitions; p++, total++)
                        before[t][p] = owners[t][p] = rand_r(&seed) % (n + 1) - 1;
        }
        assign_uniform(topics, TOPICS, loads, n);
        for (int t = 0; t < TOPICS; t++)
                for (int p = 0; p < topics[t].n_partitions; p++) {
                        assert_true(ids_contain(subscribers[t], topics[t].n_subscribers, owners[t][p]));
                        for (int i = 0; i < topics[t].n_subscribers; i++)
                                assert_true(loads[owners[t][p]] <= loads[subscribers[t][i]] + 1);
                        has[owners[t][p]]++;
                        had[MAX(before[t][p], 0)] += before[t][p] != NO_OWNER;
                        kept += owners[t][p] == before[t][p];
                }
        assert_memory_equal(has, loads, sizeof(has));
        qsort(had, (size_t)n, sizeof(*had), descending);
        for (int32_t m = 0; m < n; m++)
                kept -= MIN(had[m], total / n + (m < total % n));
        assert_true(!equal_subscriptions || kept == 0);
}

static void uniform_balances_with_the_fewest_moves(void **state)
{
        (void)state;
        for (unsigned seed = 0; seed < 20000; seed++)
                check_uniform(seed, seed % 2);
}

static void range_gives_the_remainder_to_the_first_members(void **state)
{
        int32_t owners[5], expected[] = {0, 0, 2, 2, 5};

        (void)state;
        assign_range(&(struct assignor_topic){5, 3, (int32_t[]){0, 2, 5}, owners}, 1);
        assert_memory_equal(owners, expected, sizeof(owners));
}

static void an_owner_keeps_its_lowest_partitions(void **state)
{
        int32_t subscribers[] = {0, 1}, owners[4] = {0}, loads[2] = {0};
        struct assignor_topic t = {
                .n_partitions = 4, .owners = owners, .subscribers = subscribers, .n_subscribers = 2};

        (void)state;
        assign_uniform(&t, 1, loads, 2);
        assert_memory_equal(owners, ((int32_t[]){0, 0, 1, 1}), sizeof(owners));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(an_owner_keeps_its_lowest_partitions),
                cmocka_unit_test(uniform_balances_with_the_fewest_moves),
                cmocka_unit_test(range_gives_the_remainder_to_the_first_members),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
