/* Properties of the planner, on random clusters. A failure prints its seed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "cli/reassign/balance_core.h"

#define BROKERS_MAX 100
#define FACTOR_MAX  5
#define SEEDS       600

struct lists {
        int32_t before[FACTOR_MAX], after[FACTOR_MAX];
};

struct world {
        struct arena arena;
        struct balance_broker brokers[BROKERS_MAX];
        struct balance_input in;
        struct lists *lists;
        size_t racks;
        uint64_t seed, random;
};

#define check(w, condition)                                                                                  \
        do {                                                                                                 \
                if (!(condition))                                                                            \
                        fail_msg("seed %d: %s", (int)(w)->seed, #condition);                                 \
        } while (0)

static void world_done(struct world *w)
{
        arena_done(&w->arena);
}

static size_t draw(struct world *w, size_t low, size_t high)
{
        w->random = w->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        return low + (size_t)(w->random >> 33) % (high - low + 1);
}

/* Broker b is in rack b % @racks. The partitions lie at random on the first @used brokers. */
static void fill(struct world *w, size_t brokers, size_t used, size_t racks, size_t partitions, size_t factor)
{
        static const char *const names[] = {"a", "b", "c", "d"};

        w->racks = racks;
        w->lists = arena_alloc(&w->arena, partitions, sizeof(*w->lists));
        w->in = (struct balance_input){w->brokers, brokers,
                                       arena_alloc(&w->arena, partitions, sizeof(*w->in.partitions)),
                                       partitions, BALANCE_ALL};
        for (size_t b = 0; b < brokers; b++)
                w->brokers[b] = (struct balance_broker){.id = (int32_t)b,
                                                        .rack = wire_str(racks ? names[b % racks] : NULL)};
        for (size_t i = 0; i < partitions; i++) {
                int32_t *ids = w->lists[i].before;
                size_t n = factor ?: draw(w, 1, MIN(used, (size_t)FACTOR_MAX));

                for (size_t k = 0; k < n; k++)
                        do
                                ids[k] = (int32_t)draw(w, 0, used - 1);
                        while (ids_contain(ids, (int64_t)k, ids[k]));
                w->in.partitions[i] =
                        (struct balance_partition){ids, ids, n, n, w->lists[i].after, n, (double)i, false};
        }
}

struct tally {
        int64_t before[BROKERS_MAX], after[BROKERS_MAX], leaders[BROKERS_MAX], copies;
};

static struct tally plan(struct world *w)
{
        struct tally t = {0};

        assert_int_equal(balance_plan(&w->arena, &w->in), 0);
        for (const struct balance_partition *p = w->in.partitions; p < w->in.partitions + w->in.n_partitions;
             p++) {
                for (size_t k = 0; k < p->n_before; k++)
                        t.before[p->before[k]]++;
                for (size_t k = 0; k < p->n_replicas; k++) {
                        check(w, p->replicas[k] < (int32_t)w->in.n_brokers &&
                                         !ids_contain(p->replicas, (int64_t)k, p->replicas[k]));
                        t.after[p->replicas[k]]++;
                        t.copies += !ids_contain(p->before, (int64_t)p->n_before, p->replicas[k]);
                }
                t.leaders[p->replicas[0]]++;
        }
        return t;
}

/* Among the brokers @first, @first + @step and so on. */
static int64_t difference(const struct world *w, const int64_t *counts, size_t first, size_t step)
{
        int64_t least = INT64_MAX, most = 0;

        for (size_t b = first; b < w->in.n_brokers; b += step) {
                least = MIN(least, counts[b]);
                most = MAX(most, counts[b]);
        }
        return most - least;
}

static void check_that_it_is_final(struct world *w)
{
        for (size_t i = 0; i < w->in.n_partitions; i++) {
                memcpy(w->lists[i].before, w->lists[i].after, sizeof(w->lists[i].after));
                w->in.partitions[i].n_before = w->in.partitions[i].n_isr = w->in.partitions[i].n_replicas;
        }
        (void)plan(w);
        for (size_t i = 0; i < w->in.n_partitions; i++)
                check(w, memcmp(w->lists[i].before, w->lists[i].after,
                                w->in.partitions[i].n_replicas * sizeof(int32_t)) == 0);
}

/* Each broker above the rounded-down mean must shed the excess, and some may keep one more. */
static int64_t fewest_copies(const struct world *w, const struct tally *t)
{
        int64_t n = (int64_t)w->in.n_brokers, total = 0, excess = 0, above = 0;

        for (int64_t b = 0; b < n; b++)
                total += t->before[b];
        for (int64_t b = 0; b < n; b++) {
                excess += MAX(t->before[b] - total / n, INT64_C(0));
                above += t->before[b] > total / n;
        }
        return excess - MIN(above, total % n);
}

static void without_racks_it_evens_out_with_the_fewest_copies(void **state)
{
        (void)state;
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
                cleanup_with(world_done) struct world w = {.seed = seed, .random = seed};
                size_t brokers = draw(&w, 1, 12), used = draw(&w, 1, brokers);
                size_t factor = draw(&w, 0, MIN(used, (size_t)3));
                struct tally t;

                fill(&w, brokers, used, 0, draw(&w, 1, 200), factor);
                t = plan(&w);
                check(&w, difference(&w, t.after, 0, 1) <= 1);
                check(&w, t.copies == fewest_copies(&w, &t));
                /* With mixed factors, a broker may hold only partitions that it must lead. */
                check(&w, factor == 0 || difference(&w, t.leaders, 0, 1) <= 1);
                check_that_it_is_final(&w);
        }
}

static void check_racks(struct world *w)
{
        for (const struct balance_partition *p = w->in.partitions; p < w->in.partitions + w->in.n_partitions;
             p++) {
                unsigned used = 0;

                for (size_t k = 0; k < p->n_replicas; k++)
                        used |= 1U << ((size_t)p->replicas[k] % w->racks);
                check(w, (size_t)__builtin_popcount(used) == MIN(w->racks, p->n_replicas));
        }
}

static void each_partition_uses_as_many_racks_as_it_can(void **state)
{
        (void)state;
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
                cleanup_with(world_done) struct world w = {.seed = seed, .random = seed};
                size_t racks = draw(&w, 1, 4), brokers = draw(&w, racks, 12), used = draw(&w, 1, brokers);
                struct tally t;

                fill(&w, brokers, used, racks, draw(&w, 1, 200), 0);
                t = plan(&w);
                check_racks(&w);
                for (size_t rack = 0; rack < racks; rack++)
                        check(&w, difference(&w, t.after, rack, racks) <= 1);
                check(&w, brokers % racks != 0 || difference(&w, t.after, 0, 1) <= 1);
                check_that_it_is_final(&w);
        }
}

static void a_new_factor_copies_only_the_added_replicas(void **state)
{
        (void)state;
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
                cleanup_with(world_done) struct world w = {.seed = seed, .random = seed};
                size_t brokers = draw(&w, FACTOR_MAX, 12), racks = draw(&w, 0, 4), n = draw(&w, 1, 100);
                size_t from = draw(&w, 1, FACTOR_MAX), to = draw(&w, 1, FACTOR_MAX);

                fill(&w, brokers, brokers, racks, n, from);
                (void)plan(&w);
                check_that_it_is_final(&w);
                w.in.scope = BALANCE_NEEDED;
                for (size_t i = 0; i < n; i++)
                        w.in.partitions[i].n_replicas = to;
                check(&w, plan(&w).copies == (to > from ? (int64_t)((to - from) * n) : 0));
                if (racks > 0)
                        check_racks(&w);
                check_that_it_is_final(&w);
        }
}

static void a_lower_factor_keeps_the_replicas_that_are_in_sync(void **state)
{
        cleanup_with(world_done) struct world w = {0};

        (void)state;
        fill(&w, 4, 4, 2, 100, 3);
        w.in.scope = BALANCE_NEEDED;
        for (size_t i = 0; i < 100; i++)
                w.in.partitions[i].n_isr = w.in.partitions[i].n_replicas = 2;
        (void)plan(&w);
        for (size_t i = 0; i < 100; i++)
                assert_false(ids_contain(w.lists[i].after, 2, w.lists[i].before[2]));
}

static void a_fixed_partition_counts_but_stays(void **state)
{
        cleanup_with(world_done) struct world w = {0};

        (void)state;
        fill(&w, 2, 1, 0, 10, 1);
        for (size_t i = 0; i < 5; i++)
                w.in.partitions[i].is_fixed = true;
        (void)plan(&w);
        for (size_t i = 0; i < 10; i++)
                assert_int_equal(w.lists[i].after[0], i >= 5);
}

/* A planner that is quadratic in the partitions would exceed the test's time limit. */
static void a_large_cluster_is_planned(void **state)
{
        cleanup_with(world_done) struct world w = {0};
        struct tally t;

        (void)state;
        fill(&w, BROKERS_MAX, 80, 4, 200000, 3);
        t = plan(&w);
        assert_true(difference(&w, t.after, 0, 1) <= 1 && difference(&w, t.leaders, 0, 1) <= 1);
}

static void a_new_broker_takes_only_its_share_of_the_leaders(void **)
{
        cleanup_with(world_done) struct world w = {0};
        int changed = 0;

        fill(&w, 4, 3, 0, 120, 3);
        for (int i = 0; i < 120 * 3; i++)
                w.lists[i / 3].before[i % 3] = (i / 3 + i % 3) % 3;
        assert_int_equal(balance_plan(&w.arena, &w.in), 0);
        for (int i = 0; i < 120; i++)
                changed += w.lists[i].after[0] != w.lists[i].before[0];
        assert_int_equal(changed, 30);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(without_racks_it_evens_out_with_the_fewest_copies),
                cmocka_unit_test(each_partition_uses_as_many_racks_as_it_can),
                cmocka_unit_test(a_new_factor_copies_only_the_added_replicas),
                cmocka_unit_test(a_lower_factor_keeps_the_replicas_that_are_in_sync),
                cmocka_unit_test(a_fixed_partition_counts_but_stays),
                cmocka_unit_test(a_new_broker_takes_only_its_share_of_the_leaders),
                cmocka_unit_test(a_large_cluster_is_planned),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
