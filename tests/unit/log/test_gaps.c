/* Recovery of logs with offset gaps between segments. tests/peers has the same with a real Kafka's files. */
#include "log_testing.h"

#include <stdio.h>
#include <sys/stat.h>

#include "log/log_cut.h"

#define FIRST  "t-0/00000000000000000000"
#define SECOND "t-0/00000000000000000010"
#define ACTIVE "t-0/00000000000000000020"

static void write_segment(void **state, const char *name, int64_t from, int64_t to)
{
        cleanup_with(buf_donep) struct buf b = {0};

        for (int64_t at = from; at < to; at++)
                make_batch(&b, &(struct made){.base_offset = at, .epoch = 1});
        file_write(tmpdir_path(state, name), b.len > 0 ? b.data : (const uint8_t *)"", b.len);
}

/* Offsets 0-2, 10-19 and 20-21. */
static int setup(void **state)
{
        if (tmpdir_setup(state) < 0 || mkdir(tmpdir_path(state, "t-0"), 0755) < 0)
                return -1;
        write_segment(state, FIRST ".log", 0, 3);
        write_segment(state, SECOND ".log", 10, 20);
        write_segment(state, ACTIVE ".log", 20, 22);
        return 0;
}

static void preallocate_index(void **state)
{
        file_write(tmpdir_path(state, ACTIVE ".index"), "", 0);
        assert_int_equal(truncate(tmpdir_path(state, ACTIVE ".index"), 10 << 20), 0);
}

/* Recovers twice, with a crash in between. */
static void assert_recovers_to(void **state, int64_t cleaner_offset, int64_t end_offset)
{
        struct log_config c = small_config();

        for (int i = 0; i < 2; i++) {
                struct partition_log *l = NULL;

                assert_int_equal(partition_log_open_compacted(tmpdir_path(state, "t-0"), &c, 0,
                                                              cleaner_offset, false, &l),
                                 0);
                assert_int_equal(partition_log_end_offset(l), end_offset);
                assert_int_equal(partition_log_clean_offset(l), MIN(cleaner_offset, end_offset));
                partition_log_unref(l);
        }
}

static void gaps_below_the_cleaner_checkpoint_are_kept_unchanged(void **state)
{
        write_segment(state, SECOND ".log", 0, 0);
        assert_recovers_to(state, 20, 22);
        assert_int_equal(file_size(tmpdir_path(state, SECOND ".log")), 0);
}

/* The batch at 26-27 follows a gap from 22. Its true offset can be lower only if the next one leaves room. */
static void an_overlap_makes_the_batch_behind_a_gap_suspect_only_if_it_may_be_at_fault(void **state)
{
        struct log_config c = small_config();
        static const struct {
                int64_t next, trusted_end;
        } cases[] = {{INT64_MIN + 28, 28}, {0, 28}, {12, 28}, {23, 28}, {24, 22}, {27, 22}, {28, 30}};

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const int64_t offsets[] = {20, 26, cases[i].next};
                cleanup_with(buf_donep) struct buf b = {0};
                struct partition_log *l = NULL;

                for (size_t k = 0; k < ARRAY_SIZE(offsets); k++)
                        make_batch(&b, &(struct made){.base_offset = offsets[k], .n_records = 2, .epoch = 1});
                file_write(tmpdir_path(state, ACTIVE ".log"), b.data, b.len);
                assert_int_equal(
                        partition_log_open_compacted(tmpdir_path(state, "t-0"), &c, 0, 20, false, &l), 0);
                assert_int_equal(partition_log_trusted_end(l), cases[i].trusted_end);
                assert_int_equal(partition_log_end_offset(l), MAX(cases[i].trusted_end, 28));
                partition_log_unref(l);
        }
}

/* The second segment's last batch, at 16-17, follows a gap. The next segment's name vouches for it. */
static void a_lowered_offset_at_the_start_of_a_segment_spares_the_previous_segment(void **state)
{
        cleanup_with(buf_donep) struct buf b = {0};

        make_batch(&b, &(struct made){.base_offset = 10, .n_records = 2, .epoch = 1});
        make_batch(&b, &(struct made){.base_offset = 16, .n_records = 2, .epoch = 1});
        file_write(tmpdir_path(state, SECOND ".log"), b.data, b.len);
        write_segment(state, ACTIVE ".log", 16, 17);
        assert_recovers_to(state, 20, 20);
        assert_int_equal(file_size(tmpdir_path(state, SECOND ".log")), b.len);
}

static void a_gap_above_the_cleaner_checkpoint_is_lost_data(void **state)
{
        write_segment(state, SECOND ".log", 10, 15);
        preallocate_index(state);
        assert_recovers_to(state, 10, 15);
}

static void a_gap_from_an_unfinished_cleaner_pass_is_kept(void **state)
{
        write_segment(state, FIRST ".log.deleted", 0, 10);
        assert_recovers_to(state, 0, 22);
}

static void a_gap_from_an_interrupted_swap_is_kept(void **state)
{
        write_segment(state, FIRST ".log", 0, 10);
        write_segment(state, FIRST ".log.swap", 0, 3);
        assert_recovers_to(state, 0, 22);
}

static void a_gap_in_a_kafka_followers_copy_is_kept(void **state)
{
        write_segment(state, FIRST ".log", 1, 3);
        preallocate_index(state);
        assert_recovers_to(state, 0, 22);
}

static void a_gap_in_a_stepdown_followers_copy_is_lost_data(void **state)
{
        write_segment(state, FIRST ".log", 1, 3);
        assert_recovers_to(state, 0, 3);
}

static void an_index_reveals_a_lost_tail_below_the_checkpoint(void **state)
{
        const uint8_t entry[12] = {[7] = 1, [11] = 3};

        file_write(tmpdir_path(state, FIRST ".timeindex"), entry, sizeof(entry));
        assert_recovers_to(state, 20, 3);
}

static void an_index_reveals_a_missing_segment_below_the_checkpoint(void **state)
{
        file_write(tmpdir_path(state, "t-0/00000000000000000007.timeindex"), "", 0);
        assert_recovers_to(state, 20, 3);
}

static void a_torn_batch_below_the_checkpoint_truncates_the_log(void **state)
{
        const char *path = tmpdir_path(state, FIRST ".log");

        assert_int_equal(truncate(path, file_size(path) - 1), 0);
        assert_recovers_to(state, 20, 2);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, tmpdir_teardown)
                T(gaps_below_the_cleaner_checkpoint_are_kept_unchanged),
                T(an_overlap_makes_the_batch_behind_a_gap_suspect_only_if_it_may_be_at_fault),
                T(a_lowered_offset_at_the_start_of_a_segment_spares_the_previous_segment),
                T(a_gap_above_the_cleaner_checkpoint_is_lost_data),
                T(a_gap_from_an_unfinished_cleaner_pass_is_kept),
                T(a_gap_from_an_interrupted_swap_is_kept),
                T(a_gap_in_a_kafka_followers_copy_is_kept),
                T(a_gap_in_a_stepdown_followers_copy_is_lost_data),
                T(an_index_reveals_a_lost_tail_below_the_checkpoint),
                T(an_index_reveals_a_missing_segment_below_the_checkpoint),
                T(a_torn_batch_below_the_checkpoint_truncates_the_log),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
