/* DeleteRecords: a log that begins within a segment, or a batch. */
#include "log_testing.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/slog.h"
#include "log/log_manager.h"

static int setup(void **state)
{
        slog_set_level(SLOG_ERROR);
        return tmpdir_setup(state);
}

static struct partition_log *twenty_batches(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l;

        c.segment_bytes = 1000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, 20, (struct made){.n_records = 2, .value_bytes = 60, .timestamp_ms = 1000}, 1);
        return l;
}

static void what_is_before_the_start_cannot_be_read_and_its_segments_go(void **state)
{
        struct partition_log *l = twenty_batches(state);
        size_t files = count_files(tmpdir_path(state, "t-0"), ".log");
        cleanup_with(buf_donep) struct buf b = {0};
        int64_t first, last, offset, timestamp;
        size_t n;

        assert_int_equal(partition_log_advance_start(l, 31, 30), -ERANGE);
        assert_int_equal(partition_log_advance_start(l, 50, INT64_MAX), -ERANGE);
        assert_int_equal(partition_log_advance_start(l, 31, 40), 0);
        assert_int_equal(partition_log_start_offset(l), 31);
        assert_int_equal(partition_log_advance_start(l, 7, 40), 0); /* it begins later already */
        assert_int_equal(partition_log_start_offset(l), 31);
        assert_int_equal(partition_log_read(l, 30, 40, 1 << 20, true, &b, &n), -ERANGE);
        read_range(l, 31, 40, 1 << 20, true, &first, &last);
        assert_int_equal(first, 30); /* batches are whole: clients skip what they did not ask for */
        assert_true(partition_log_start_is_inside(l));
        assert_true(count_files(tmpdir_path(state, "t-0"), ".log") < files);

        assert_int_equal(partition_log_find_timestamp(l, 0, 40, &offset, &timestamp), 0);
        assert_int_equal(offset, 31);
        assert_int_equal(timestamp, 1000 + 15 * 10 + 1);
        assert_int_equal(partition_log_find_batch(l, 0, 40, &offset, &timestamp), 0);
        assert_int_equal(offset, 31);
        partition_log_free(l);
}

static void everything_can_be_deleted_and_the_log_goes_on(void **state)
{
        struct partition_log *l = twenty_batches(state);

        assert_int_equal(partition_log_advance_start(l, 40, 40), 0);
        assert_int_equal(partition_log_start_offset(l), 40);
        assert_int_equal(partition_log_bytes_between(l, 0, 40), 0);
        append_many(l, 1, (struct made){0}, 1);
        assert_int_equal(partition_log_end_offset(l), 41);
        assert_int_equal(check_readable(l, 1 << 20), 1);
        partition_log_free(l);
}

static void a_cut_through_the_batch_of_the_start_takes_the_start_along(void **state)
{
        struct partition_log *l = twenty_batches(state);

        assert_int_equal(partition_log_advance_start(l, 31, 40), 0);
        assert_int_equal(partition_log_truncate_to(l, 31), 0);
        assert_int_equal(partition_log_end_offset(l), 30);
        assert_int_equal(partition_log_start_offset(l), 30);
        partition_log_free(l);
}

static struct log_manager *open_manager(void **state)
{
        struct log_manager_options o = {
                .log_dirs = tmpdir_path(state, "d"), .broker_id = 1, .recovery_threads = 1};
        struct log_manager *m = NULL;

        o.defaults = small_config();
        o.defaults.segment_bytes = 30000;
        assert_int_equal(log_manager_open(&o, "c", &m, NULL), 0);
        return m;
}

static struct partition_log *get(struct log_manager *m)
{
        struct partition_log *l = NULL;

        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        return l;
}

static void the_start_is_remembered(void **state)
{
        struct log_manager *m = open_manager(state);

        append_many(get(m), 20, (struct made){0}, 1);
        assert_int_equal(partition_log_advance_start(get(m), 7, 20), 0);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        log_manager_free(m); /* a crash */
        m = open_manager(state);
        assert_int_equal(partition_log_start_offset(get(m)), 7);
        assert_int_equal(partition_log_advance_start(get(m), 9, 20), 0);
        assert_int_equal(log_manager_close_clean(m), 0);
        m = open_manager(state);
        assert_int_equal(partition_log_start_offset(get(m)), 9);
        assert_int_equal(check_readable(get(m), 1 << 20), 11);
        log_manager_free(m);
}

static enum log_integrity integrity_after_a_restart(void **state, struct log_manager *m, const char *epochs)
{
        enum log_integrity integrity;

        log_manager_add_broker_epoch(m, 5);
        assert_int_equal(log_manager_close_clean(m), 0);
        if (epochs)
                file_write(tmpdir_path(state, "d/t-0/leader-epoch-checkpoint"), epochs, strlen(epochs));
        m = open_manager(state);
        integrity = log_manager_integrity(m, "t", 0, 5);
        log_manager_free(m);
        return integrity;
}

static void a_rolled_segment_with_only_deleted_records_is_no_loss(void **state)
{
        struct log_manager *m = open_manager(state);
        const struct made large = {.value_bytes = 20000};

        append_many(get(m), 1, large, 1);
        assert_int_equal(partition_log_advance_start(get(m), 1, 1), 0);
        append_many(get(m), 1, large, 1);
        assert_int_equal(count_files(tmpdir_path(state, "d/t-0"), ".log"), 2);
        assert_int_equal(integrity_after_a_restart(state, m, NULL), LOG_INTACT);
}

static void a_log_whose_checkpoints_disagree_on_its_start_is_not_intact(void **state)
{
        struct log_manager *m = open_manager(state);

        append_many(get(m), 8, (struct made){0}, 1);
        assert_int_equal(partition_log_advance_start(get(m), 4, 8), 0);
        assert_int_equal(integrity_after_a_restart(state, m, "0\n1\n1 0\n"), LOG_DAMAGED);
}

/* KAFKA: "LEO < log start": the offsets were given away before, so none of them may be given away again. */
static void a_log_that_lost_its_end_goes_on_at_its_start(void **state)
{
        struct log_manager *m = open_manager(state);

        append_many(get(m), 20, (struct made){0}, 1);
        assert_int_equal(partition_log_advance_start(get(m), 15, 20), 0);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        log_manager_free(m);
        file_write(tmpdir_path(state, "d/t-0/00000000000000000000.log"), "", 0);
        m = open_manager(state);
        assert_int_equal(partition_log_start_offset(get(m)), 15);
        assert_int_equal(partition_log_end_offset(get(m)), 15);
        append_many(get(m), 1, (struct made){0}, 1);
        log_manager_free(m);
}

/* What followed an unclean election is not of the log that began there, and may have been acknowledged. */
static void a_log_cut_before_its_start_does_not_go_back_to_it(void **state)
{
        for (int64_t end = 12; end <= 18; end += 6) { /* below and above where it began */
                struct log_manager *m = open_manager(state);
                struct log_hw hw = {"t", 0, end};

                append_many(get(m), 20, (struct made){0}, 1);
                assert_int_equal(partition_log_advance_start(get(m), 15, 20), 0);
                assert_int_equal(log_manager_write_recovery_points(m), 0);
                assert_int_equal(partition_log_truncate_to(get(m), 4), 0);
                append_many(get(m), (int)end - 4, (struct made){0}, 2);
                assert_int_equal(log_manager_write_hw_checkpoint(m, &hw, 1), 0);
                log_manager_free(m); /* a crash */
                m = open_manager(state);
                assert_int_equal(partition_log_start_offset(get(m)), 4);
                assert_int_equal(partition_log_end_offset(get(m)), end);
                assert_int_equal(log_manager_delete(m, "t", 0), 0);
                assert_int_equal(log_manager_write_recovery_points(m), 0);
                log_manager_free(m);
        }
}

static void what_follows_deleted_records_of_later_epochs_is_recovered(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);

        for (int64_t at = 0; at < 4; at++)
                assert_int_equal(follow_made(l, &(struct made){.base_offset = at, .epoch = 8}), 0);
        assert_int_equal(partition_log_advance_start(l, 4, 4), 0);
        for (int64_t at = 4; at < 7; at++)
                assert_int_equal(follow_made(l, &(struct made){.base_offset = at, .epoch = 5}), 0);
        partition_log_unref(l); /* killed */
        l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        assert_int_equal(partition_log_end_offset(l), 7);
        assert_int_equal(partition_log_start_offset(l), 4);
        assert_int_equal(check_readable(l, 1 << 20), 3);
        partition_log_free(l);
}

static void a_new_log_does_not_inherit_the_offsets_of_a_deleted_one(void **state)
{
        struct log_manager *m = open_manager(state);
        struct log_hw hw = {"t", 0, 20};

        append_many(get(m), 20, (struct made){0}, 1);
        assert_int_equal(partition_log_advance_start(get(m), 15, 20), 0);
        assert_int_equal(log_manager_write_hw_checkpoint(m, &hw, 1), 0);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_int_equal(log_manager_delete(m, "t", 0), 0);
        append_many(get(m), 3, (struct made){0}, 1);
        log_manager_free(m); /* a crash: the files still speak of the first one */
        for (int i = 0; i < 2; i++) {
                m = open_manager(state);
                assert_int_equal(partition_log_start_offset(get(m)), 0);
                assert_int_equal(partition_log_end_offset(get(m)), 3);
                assert_int_equal(log_manager_checkpointed_hw(m, "t", 0), 0);
                log_manager_free(m); /* and another, before they were written */
        }
        m = open_manager(state);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_int_equal(count_files(tmpdir_path(state, "d"), "-delete"), 0);
        log_manager_free(m);
        m = open_manager(state);
        assert_int_equal(partition_log_end_offset(get(m)), 3);
        log_manager_free(m);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, tmpdir_teardown)
                T(what_is_before_the_start_cannot_be_read_and_its_segments_go),
                T(everything_can_be_deleted_and_the_log_goes_on),
                T(a_cut_through_the_batch_of_the_start_takes_the_start_along),
                T(the_start_is_remembered),
                T(a_rolled_segment_with_only_deleted_records_is_no_loss),
                T(a_log_whose_checkpoints_disagree_on_its_start_is_not_intact),
                T(a_log_that_lost_its_end_goes_on_at_its_start),
                T(a_log_cut_before_its_start_does_not_go_back_to_it),
                T(what_follows_deleted_records_of_later_epochs_is_recovered),
                T(a_new_log_does_not_inherit_the_offsets_of_a_deleted_one),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
