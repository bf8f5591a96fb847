#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>

#include "base/roster_core.h"

#define BROKERS    6
#define PARTITIONS 12
#define LIMIT_MS   1000

static struct roster_facts facts(int32_t broker, enum presence presence, int64_t now_ms)
{
        static const char *const racks[] = {"a", "b", "c"};

        return (struct roster_facts){.broker = broker,
                                     .rack = presence == PRESENCE_OFFLINE ? NULL : racks[broker % 3],
                                     .presence = presence,
                                     .keeps_replicas = true,
                                     .cluster_has_topics = true,
                                     .now_ms = now_ms,
                                     .max_absence_ms = LIMIT_MS};
}

static const struct roster_entry *observe(struct roster *r, struct roster_facts f)
{
        assert_int_equal(roster_observe(r, &f), 0);
        return roster_find(r, f.broker);
}

/* @offline has a bit per broker. */
static void fill(struct roster *r, unsigned offline)
{
        for (int32_t b = BROKERS; b-- > 0;) {
                observe(r, facts(b, PRESENCE_SERVING, 0));
                if (offline >> b & 1)
                        observe(r, facts(b, PRESENCE_OFFLINE, 0));
        }
}

static int place(const struct roster *r, int32_t factor, int32_t min_isr, int32_t *ret)
{
        const struct assignment_request request = {.n_partitions = PARTITIONS, .replication_factor = factor};
        char error[ASSIGNMENT_TEXT_SIZE];
        enum assignment_fault fault;

        return roster_place(r, request, min_isr, ret, error, &fault);
}

static int32_t count_online(unsigned offline, const int32_t *ids, int32_t n)
{
        int32_t count = 0;

        for (int32_t i = 0; i < n; i++) {
                assert_false(ids_contain(ids, i, ids[i]));
                count += !(offline >> ids[i] & 1);
        }
        return count;
}

static void check_placement(unsigned offline, int32_t factor, int32_t min_isr)
{
        const int32_t wanted = MIN(min_isr, BROKERS - __builtin_popcount(offline));
        cleanup_with(roster_done) struct roster whole = {0}, part = {0};
        int32_t usual[PARTITIONS * BROKERS], ids[PARTITIONS * BROKERS];

        fill(&whole, 0);
        fill(&part, offline);
        assert_int_equal(place(&whole, factor, min_isr, usual), 0);
        assert_int_equal(place(&part, factor, min_isr, ids), wanted > 0 ? 0 : -EINVAL);
        for (int32_t at = 0; wanted > 0 && at < PARTITIONS * factor; at += factor)
                if (count_online(offline, usual + at, factor) >= wanted)
                        assert_memory_equal(ids + at, usual + at, (size_t)factor * sizeof(*ids));
                else
                        assert_int_equal(count_online(offline, ids + at, factor), wanted);
}

static void an_absence_changes_only_what_would_be_unwritable(void **state)
{
        (void)state;
        for (unsigned offline = 0; offline < 1U << BROKERS; offline++)
                for (int32_t factor = 1; factor <= BROKERS; factor++)
                        for (int32_t min_isr = 1; min_isr <= factor; min_isr++)
                                check_placement(offline, factor, min_isr);
}

static void a_substitute_keeps_the_rack(void **state)
{
        cleanup_with(roster_done) struct roster r = {0};
        int32_t ids[PARTITIONS * 3];

        (void)state;
        fill(&r, 1 << 0 | 1 << 1);
        assert_int_equal(place(&r, 3, 3, ids), 0);
        for (int32_t at = 0; at < PARTITIONS * 3; at += 3)
                assert_int_equal(1 << ids[at] % 3 | 1 << ids[at + 1] % 3 | 1 << ids[at + 2] % 3, 7);
}

static void a_long_absence_excludes_a_broker_until_it_registers(void **state)
{
        cleanup_with(roster_done) struct roster r = {0};

        (void)state;
        fill(&r, 1);
        assert_non_null(observe(&r, facts(0, PRESENCE_OFFLINE, LIMIT_MS - 1)));
        assert_null(observe(&r, facts(0, PRESENCE_OFFLINE, LIMIT_MS)));
        assert_null(observe(&r, facts(0, PRESENCE_OFFLINE, LIMIT_MS)));
        assert_false(observe(&r, facts(0, PRESENCE_WITHDRAWN, LIMIT_MS))->is_spare);
        assert_true(observe(&r, facts(0, PRESENCE_WITHDRAWN, LIMIT_MS + LIMIT_MS))->is_spare);
}

static void an_empty_broker_is_a_spare_only_if_it_left_before_the_first_topic(void **state)
{
        struct roster_facts empty = facts(0, PRESENCE_OFFLINE, 0);
        cleanup_with(roster_done) struct roster r = {0};
        int32_t ids[PARTITIONS * BROKERS];

        (void)state;
        fill(&r, 0);
        empty.keeps_replicas = empty.cluster_has_topics = false;
        observe(&r, empty);
        empty.cluster_has_topics = true;
        observe(&r, empty);
        assert_int_equal(place(&r, BROKERS, 1, ids), 0);
        assert_int_equal(place(&r, 3, 1, ids), 0);
        assert_false(ids_contain(ids, (int64_t)PARTITIONS * 3, 0));
        empty.broker = 1;
        assert_null(observe(&r, empty));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(an_absence_changes_only_what_would_be_unwritable),
                cmocka_unit_test(a_substitute_keeps_the_rack),
                cmocka_unit_test(a_long_absence_excludes_a_broker_until_it_registers),
                cmocka_unit_test(an_empty_broker_is_a_spare_only_if_it_left_before_the_first_topic),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
