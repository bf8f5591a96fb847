#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "log/partition_log_internal.h"

static struct partition_log *log_of(void **state, int64_t retention_ms, int64_t retention_bytes)
{
        struct log_config c = small_config();
        struct partition_log *l;

        c.segment_bytes = 1000;
        c.retention_ms = retention_ms;
        c.retention_bytes = retention_bytes;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, 40, (struct made){.value_bytes = 100, .timestamp_ms = 1000}, 1); /* 1000 … 1390 */
        append_many(l, 10, (struct made){.value_bytes = 100, .timestamp_ms = 2000}, 2); /* 2000 … 2090 */
        date_segments(l, -1);
        return l;
}

static void segments_whose_time_is_over_go(void **state)
{
        struct partition_log *l = log_of(state, 500, -1);
        int n;
        int64_t end, start;
        int32_t epoch;

        assert_int_equal(partition_log_retain(l, 1500, 50), 0);
        n = partition_log_retain(l, 1700, 50); /* what ends before 1200: records 0 … 19 */
        assert_in_range(n, 1, 4);
        start = partition_log_start_offset(l);
        assert_in_range(start, 10, 20);
        check_readable(l, 1 << 20);
        /* the epoch in which the log begins now begins with it */
        partition_log_end_offset_for_epoch(l, 1, &epoch, &end);
        assert_int_equal(end, 40);
        partition_log_end_offset_for_epoch(l, 0, &epoch, &end);
        assert_int_equal(end, start);
        partition_log_free(l);
}

/* Of a sealed segment the index says how old it is. */
static void a_time_index_that_lost_its_end_costs_no_record(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l;
        char path[512];

        c.segment_bytes = 1500;
        c.retention_ms = 1000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, 40, (struct made){.value_bytes = 50, .timestamp_ms = 10000}, 1);
        date_segments(l, 0);
        partition_log_free(l);
        (void)snprintf(path, sizeof(path), "%s/%020d.timeindex", tmpdir_path(state, "t-0"), 0);
        for (int64_t size = file_size(path) - 12; size >= 0; size -= 12) {
                assert_int_equal(truncate(path, size), 0);
                l = open_log(tmpdir_path(state, "t-0"), &c, 0, true);
                /* the first segment's newest record is a second old, and not more */
                assert_int_equal(partition_log_retain(l, 11000 + 100, 40), 0);
                assert_int_equal(partition_log_start_offset(l), 0);
                partition_log_free(l);
        }
}

static void an_index_that_is_damaged_before_its_flush_does_not_fail_the_log(void **state)
{
        static const int sizes[] = {0, 7, 12, 15, 240}; /* the last one appends zeros */
        struct log_config c = small_config();

        c.segment_bytes = 1500;
        c.retention_ms = 1000;
        for (size_t i = 0; i < 4 * ARRAY_SIZE(sizes); i++) {
                const char *suffix = i & 1 ? SEGMENT_SUFFIX_INDEX : SEGMENT_SUFFIX_TIMEINDEX;
                bool was_searched = i & 2;
                struct partition_log *l;
                char name[32], path[4096];
                int64_t position;

                (void)snprintf(name, sizeof(name), "t-%zu", i);
                l = open_log(tmpdir_path(state, name), &c, 0, false);
                append_many(l, 40, (struct made){.value_bytes = 50, .timestamp_ms = 10000}, 1);
                date_segments(l, 0);
                if (was_searched)
                        assert_int_equal(segment_floor_timestamp(l->segments.items[0], 10100, &position), 0);
                assert_int_equal(segment_own_path(l->segments.items[0], suffix, path), 0);
                assert_int_equal(truncate(path, sizes[i / 4]), 0);

                assert_int_equal(partition_log_flush(l), 0);
                assert_false(partition_log_failed(l));
                assert_int_equal(partition_log_retain(l, 11000 + 100, 40), 0);
                check_readable(l, 1 << 20);
                partition_log_free(l);
        }
}

/* Half of it has rotted, and nobody can tell how old it is. The rest of the log is as good as before. */
static void a_damaged_segment_does_not_fail_the_log(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l;
        char path[512], rotten[300] = {0};
        int fd;

        c.retention_ms = 500;
        partition_log_free(log_of(state, 500, -1));
        (void)snprintf(path, sizeof(path), "%s/%020d.log", tmpdir_path(state, "t-0"), 0);
        fd = open(path, O_WRONLY);
        assert_int_equal(pwrite(fd, rotten, sizeof(rotten), file_size(path) / 2), sizeof(rotten));
        assert_int_equal(close(fd), 0);
        (void)snprintf(path, sizeof(path), "%s/%020d.timeindex", tmpdir_path(state, "t-0"), 0);
        assert_int_equal(truncate(path, 0), 0);
        l = open_log(tmpdir_path(state, "t-0"), NULL, 0, true);
        partition_log_set_config(l, &c);
        assert_int_equal(partition_log_retain(l, 1700, 50), 0); /* its file is younger */
        assert_false(partition_log_failed(l));
        assert_true(partition_log_retain(l, INT64_MAX / 2, 50) > 0);
        partition_log_free(l);
}

#define DAY_MS INT64_C(86400000)

/* A log with a retention of seven days. The times are days from now. */
static struct partition_log *log_dated(void **state, int64_t first_days, int64_t rest_days,
                                       int64_t stored_days)
{
        const int64_t now_ms = clock_real_ms();
        struct log_config c = small_config();
        struct partition_log *l;

        c.segment_bytes = 1000;
        c.retention_ms = 7 * DAY_MS;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, 1, (struct made){.timestamp_ms = now_ms + first_days * DAY_MS}, 1);
        append_many(l, 39, (struct made){.value_bytes = 100, .timestamp_ms = now_ms + rest_days * DAY_MS}, 1);
        date_segments(l, now_ms + stored_days * DAY_MS);
        return l;
}

static int64_t start_after(struct partition_log *l, int64_t days)
{
        assert_true(partition_log_retain(l, clock_real_ms() + days * DAY_MS, 40) >= 0);
        return partition_log_start_offset(l);
}

static void old_timestamps_count_from_when_they_were_stored(void **state)
{
        struct partition_log *l = log_dated(state, -100, -100, 0);

        assert_int_equal(start_after(l, 6), 0);
        assert_int_equal(start_after(l, 8), 40);
        partition_log_free(l);
}

static void a_future_timestamp_does_not_block_retention(void **state)
{
        struct partition_log *l = log_dated(state, 10000, 0, 0);

        assert_int_equal(start_after(l, 6), 0);
        assert_int_equal(start_after(l, 8), 40);
        assert_false(partition_log_retention_is_blocked(l));
        partition_log_free(l);
}

static void a_file_from_a_clock_that_was_behind_stays_as_long_as_its_timestamps(void **state)
{
        struct partition_log *l = log_dated(state, 0, 0, -100);

        assert_int_equal(start_after(l, 6), 0);
        assert_int_equal(start_after(l, 8), 40);
        partition_log_free(l);
}

static void a_file_from_a_clock_that_was_ahead_goes_by_its_timestamps(void **state)
{
        struct partition_log *l = log_dated(state, 0, 0, 100);

        assert_int_equal(start_after(l, 6), 0);
        assert_int_equal(start_after(l, 8), 40);
        partition_log_free(l);
}

static void a_segment_without_a_credible_time_is_kept_and_reported(void **state)
{
        struct partition_log *l = log_dated(state, 100, 100, 100);

        assert_int_equal(start_after(l, 8), 0);
        assert_true(partition_log_retention_is_blocked(l));
        date_segments(l, clock_real_ms());
        assert_int_equal(start_after(l, 6), 0);
        assert_false(partition_log_retention_is_blocked(l));
        assert_int_equal(start_after(l, 8), 40);
        partition_log_free(l);
}

static void a_future_timestamp_does_not_keep_a_segment_open(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);

        assert_int_equal(follow_made(l, &(struct made){.timestamp_ms = clock_real_ms() * 1000}), 0);
        assert_int_equal(follow_made(l, &(struct made){.base_offset = 1, .timestamp_ms = clock_real_ms()}),
                         0);
        assert_int_equal(l->segments.n, 1);
        log_active(l)->created_ms -= 8 * DAY_MS;
        assert_int_equal(follow_made(l, &(struct made){.base_offset = 2, .timestamp_ms = clock_real_ms()}),
                         0);
        assert_int_equal(l->segments.n, 2);
        partition_log_free(l);
}

/* KAFKA-5634 */
static void nothing_above_the_high_watermark_goes(void **state)
{
        struct partition_log *l = log_of(state, 500, 0);

        assert_int_equal(partition_log_retain(l, 1000000, 3), 0);
        assert_true(partition_log_retain(l, 1000000, 25) > 0);
        assert_true(partition_log_start_offset(l) <= 25);
        assert_int_equal(check_readable(l, 1 << 20), 50 - partition_log_start_offset(l));
        partition_log_free(l);
}

static void the_active_segment_goes_by_time_once_an_empty_one_stands_behind_it(void **state)
{
        struct partition_log *l = log_of(state, 500, -1);

        assert_true(partition_log_retain(l, 1000000, 49) > 0); /* the last record is not replicated yet */
        assert_int_equal(partition_log_end_offset(l), 50);
        assert_true(partition_log_start_offset(l) < 50);
        assert_int_equal(partition_log_retain(l, 1000000, 50), 1);
        assert_int_equal(partition_log_start_offset(l), 50);
        assert_int_equal(partition_log_size_bytes(l), 0);
        assert_int_equal(partition_log_retain(l, 1000000, 50), 0);
        append_many(l, 1, (struct made){.timestamp_ms = 1000000}, 2);
        assert_int_equal(partition_log_end_offset(l), 51);
        partition_log_free(l);
        l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        assert_int_equal(partition_log_start_offset(l), 50);
        assert_int_equal(check_readable(l, 1 << 20), 1);
        partition_log_free(l);
}

static void the_oldest_segments_go_when_the_log_is_too_large(void **state)
{
        struct partition_log *l = log_of(state, -1, 3000);

        assert_true(partition_log_retain(l, 1000000, 50) > 0);
        assert_true(partition_log_size_bytes(l) >= 3000);
        assert_true(partition_log_size_bytes(l) < 4000);
        check_readable(l, 1 << 20);
        partition_log_free(l);
}

static void deleted_files_are_renamed_and_unlinked_later_or_at_the_next_start(void **state)
{
        struct partition_log *l = log_of(state, -1, 3000);
        size_t n = (size_t)partition_log_retain(l, 1000000, 50);

        assert_int_equal(count_files(tmpdir_path(state, "t-0"), ".log.deleted"), n);
        assert_int_equal(partition_log_reap(l), n);
        assert_int_equal(partition_log_reap(l), 0);
        assert_int_equal(count_files(tmpdir_path(state, "t-0"), ".deleted"), 0);

        append_many(l, 20, (struct made){.value_bytes = 100}, 2);
        assert_true(partition_log_retain(l, 1000000, 70) > 0);
        partition_log_unref(l);
        assert_true(count_files(tmpdir_path(state, "t-0"), ".deleted") > 0);
        l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        assert_int_equal(count_files(tmpdir_path(state, "t-0"), ".deleted"), 0);
        check_readable(l, 1 << 20);
        partition_log_free(l);
}

/* A reader that found its segment just before retention renamed, and even unlinked, its files. */
static void a_reader_of_a_deleted_segment_reads_on_or_is_told_so(void **state)
{
        struct partition_log *l = log_of(state, -1, 3000);
        cleanup_with(buf_donep) struct buf b = {0};
        struct batch_meta meta;
        int64_t next;
        struct segment *s = log_segment_for(l, 0, &next);

        assert_true(partition_log_retain(l, 1000000, 50) > 0);
        assert_int_equal(segment_locate(s, 0, &meta), 0);
        assert_int_equal(segment_read(s, meta.position, (size_t)meta.size, &b), 0);
        assert_true(partition_log_reap(l) > 0);
        assert_int_equal(segment_locate(s, 0, &meta), 0); /* its file is still open */
        file_cache_set_max(1);
        append_many(l, 1, (struct made){0}, 2); /* the one that may be open is this one's */
        assert_int_equal(segment_locate(s, 0, &meta), -ENOENT);
        file_cache_set_max(0);
        segment_unref(s);
        partition_log_free(l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, tmpdir_setup, tmpdir_teardown)
                T(segments_whose_time_is_over_go),
                T(a_time_index_that_lost_its_end_costs_no_record),
                T(an_index_that_is_damaged_before_its_flush_does_not_fail_the_log),
                T(a_damaged_segment_does_not_fail_the_log),
                T(old_timestamps_count_from_when_they_were_stored),
                T(a_future_timestamp_does_not_block_retention),
                T(a_file_from_a_clock_that_was_behind_stays_as_long_as_its_timestamps),
                T(a_file_from_a_clock_that_was_ahead_goes_by_its_timestamps),
                T(a_segment_without_a_credible_time_is_kept_and_reported),
                T(a_future_timestamp_does_not_keep_a_segment_open),
                T(nothing_above_the_high_watermark_goes),
                T(the_active_segment_goes_by_time_once_an_empty_one_stands_behind_it),
                T(the_oldest_segments_go_when_the_log_is_too_large),
                T(deleted_files_are_renamed_and_unlinked_later_or_at_the_next_start),
                T(a_reader_of_a_deleted_segment_reads_on_or_is_told_so),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
