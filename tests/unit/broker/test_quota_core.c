/* Who shares a quota, and the pauses that hold clients to it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "security/quota.h"

struct rig {
        struct quota_set set;
        struct quota_usage usage;
        int64_t now_ms;
};

static void rig_done(struct rig *g)
{
        quota_set_done(&g->set);
        quota_usage_done(&g->usage);
}

static void limit(struct rig *g, const char *user, const char *id, double rate)
{
        struct quota *q = arena_alloc(&g->set.arena, 1, sizeof(*q));

        *q = (struct quota){.entity = {{wire_str(user), wire_str(id)}}, .values = {rate, -1}};
        assert_int_equal(quota_set_put(&g->set, q), 0);
}

static int32_t produce(struct rig *g, const char *user, const char *id, size_t bytes)
{
        const struct quota_client c = {QUOTA_PRODUCE, wire_str(user), wire_str(id)};

        return quota_charge(&g->set, &g->usage, &c, bytes, g->now_ms).throttle_ms;
}

static void a_user_shares_its_quota_and_a_default_applies_to_each(void **state)
{
        cleanup_with(rig_done) struct rig g = {0};

        (void)state;
        limit(&g, "alice", "", 1000);
        limit(&g, "", NULL, 2000);
        assert_int_equal(produce(&g, "alice", "a", 1000), 0);
        assert_int_equal(produce(&g, "alice", "b", 500), 500);
        assert_int_equal(produce(&g, "bob", "a", 2000), 0);
        assert_int_equal(produce(&g, "bob", "b", 2000), 0);
        assert_int_equal(produce(&g, "carol", "b", 500), 250);
        assert_int_equal(produce(&g, "", "", 2000), 0);
        assert_int_equal(produce(&g, "bob", NULL, 200), 100);
}

static void any_number_of_connections_together_get_the_rate(void **state)
{
        (void)state;
        for (size_t n = 1; n <= 64; n *= 4) {
                cleanup_with(rig_done) struct rig g = {0};
                int64_t resume_ms[64] = {0};
                size_t total = 0;

                limit(&g, NULL, "", 100000);
                for (; g.now_ms < 100000; g.now_ms++)
                        for (size_t i = 0; i < n; i++) {
                                if (resume_ms[i] > g.now_ms)
                                        continue;
                                resume_ms[i] = g.now_ms + produce(&g, "u", "c", 777 + i);
                                total += 777 + i;
                        }
                assert_in_range(total, 10000000, 10200000);
        }
}

static void a_changed_quota_never_lengthens_an_earlier_pause(void **state)
{
        cleanup_with(rig_done) struct rig g = {0};

        (void)state;
        limit(&g, "u", "", 1 << 20);
        assert_int_equal(produce(&g, "u", "c", 4 << 20), 3000);
        limit(&g, "u", "", 1024);
        assert_int_equal(produce(&g, "u", "c", 0), 3000);
        limit(&g, "u", "", 2048);
        assert_int_equal(produce(&g, "u", "c", 0), 1000);
}

static void invented_client_ids_take_bounded_memory_and_stay_limited(void **state)
{
        cleanup_with(rig_done) struct rig g = {0};

        (void)state;
        limit(&g, "", NULL, 1000);
        for (int i = 0; i < QUOTA_BUCKETS_MAX + 2; i++) {
                const struct quota_client c = {QUOTA_PRODUCE, wire_str("u"), {(char *)&i, sizeof(i)}};

                assert_int_equal(quota_charge(&g.set, &g.usage, &c, 1000, 0).throttle_ms,
                                 i > QUOTA_BUCKETS_MAX ? 1000 : 0);
        }
        assert_int_equal(map_count(g.usage.buckets), QUOTA_BUCKETS_MAX);
        g.now_ms = 1000;
        assert_int_equal(produce(&g, "u", "later", 1000), 0);
        assert_int_equal(map_count(g.usage.buckets), 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_user_shares_its_quota_and_a_default_applies_to_each),
                cmocka_unit_test(any_number_of_connections_together_get_the_rate),
                cmocka_unit_test(a_changed_quota_never_lengthens_an_earlier_pause),
                cmocka_unit_test(invented_client_ids_take_bounded_memory_and_stay_limited),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
