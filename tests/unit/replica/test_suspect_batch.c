/* A compacted log in which a flipped bit has made two batches overlap. It holds the offsets 0, 4 and 2, so
 * either the second batch was raised or the third was lowered. */
#include "replica_testing.h"

#include <limits.h>
#include <stdio.h>

#include "replica/replica_internal.h"

#define TRUSTED_END 1
#define SUSPECT_END 5

static void write_file(const struct node *n, const char *name, const void *data, size_t len)
{
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s/%s", n->dir, name);
        FILE *f = fopen(path, "we");

        assert_non_null(f);
        assert_int_equal(fwrite(data, 1, len, f), len);
        assert_int_equal(fclose(f), 0);
}

static int setup(void **state)
{
        static const int64_t offsets[] = {0, 4, 2};
        static const char high_watermark[] = "0\n1\n" TOPIC " 0 6\n";
        cleanup_with(buf_donep) struct buf batches = {0};

        assert_int_equal(node_setup(state), 0);
        struct node *n = *state;

        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 1}), KAFKA_NONE);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        node_crash(n);
        for (size_t i = 0; i < ARRAY_SIZE(offsets); i++)
                make_batch(&batches, &(struct batch){.base_offset = offsets[i], .epoch = 1});
        write_file(n, TOPIC "-0/00000000000000000000.log", batches.data, batches.len);
        write_file(n, TOPIC "-0/has-offset-gaps", "", 0);
        write_file(n, "replication-offset-checkpoint", high_watermark, sizeof(high_watermark) - 1);
        node_start(n);
        return 0;
}

static int64_t end_offset_under(struct node *n, int32_t leader, int32_t epoch)
{
        struct replica_info i;

        assert_int_equal(lai(n, &(struct lai){.leader = leader, .epoch = epoch}), KAFKA_NONE);
        info(n, 0, &i);
        return i.end_offset;
}

static void a_follower_truncates_the_suspect_batch(void **state)
{
        assert_int_equal(end_offset_under(*state, -1, 2), SUSPECT_END);
        assert_int_equal(end_offset_under(*state, 2, 3), TRUSTED_END);
}

static void a_leader_keeps_the_suspect_batch_also_when_it_follows_later(void **state)
{
        assert_int_equal(end_offset_under(*state, -1, 2), SUSPECT_END);
        assert_int_equal(end_offset_under(*state, 1, 3), SUSPECT_END);
        assert_int_equal(produce_now(*state, 1), KAFKA_NONE);
        assert_int_equal(end_offset_under(*state, 2, 4), SUSPECT_END + 1);
}

static void a_leader_serves_the_suspect_batch_without_its_followers(void **state)
{
        struct replica_info i;

        assert_int_equal(end_offset_under(*state, 1, 2), SUSPECT_END);
        info(*state, 0, &i);
        assert_int_equal(i.high_watermark, SUSPECT_END);
}

static void a_follower_keeps_what_it_has_stored_since(void **state)
{
        assert_int_equal(end_offset_under(*state, 2, 2), TRUSTED_END);
        assert_int_equal(end_offset_under(*state, 1, 3), TRUSTED_END);
        assert_int_equal(produce_now(*state, 1), KAFKA_NONE);
        assert_int_equal(end_offset_under(*state, 2, 4), TRUSTED_END + 1);
}

static void the_suspect_batch_does_not_count_in_an_election(void **state)
{
        struct node *n = *state;
        cleanup_with(partition_unrefp) struct partition *p = replica_find(n->rm, wire_str(TOPIC), 0);
        struct log_report report;

        partition_report_log(p, &report);
        assert_int_equal(report.end_offset, TRUSTED_END);
        assert_int_equal(report.high_watermark, TRUSTED_END);
}

static void a_log_with_a_suspect_batch_is_not_reported_as_intact(void **state)
{
        struct node *n = *state;
        struct log_report report;
        const struct lai asking = {.leader = -1, .epoch = 2, .in_sync_epoch = 7, .ret_report = &report};

        /* It has lost nothing since this registration, so only the suspicion can count against it. */
        log_manager_add_broker_epoch(n->logs, asking.in_sync_epoch);
        assert_int_equal(log_manager_integrity(n->logs, TOPIC, 0, asking.in_sync_epoch), LOG_INTACT);
        assert_int_equal(lai(n, &asking), KAFKA_NONE);
        assert_int_equal(report.integrity, LOG_UNVERIFIED);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, node_teardown)
                T(a_follower_truncates_the_suspect_batch),
                T(a_leader_keeps_the_suspect_batch_also_when_it_follows_later),
                T(a_leader_serves_the_suspect_batch_without_its_followers),
                T(a_follower_keeps_what_it_has_stored_since),
                T(the_suspect_batch_does_not_count_in_an_election),
                T(a_log_with_a_suspect_batch_is_not_reported_as_intact),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
