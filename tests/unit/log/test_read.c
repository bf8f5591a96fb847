#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "log/consumer_read.h"
#include "log/newest_batch.h"
#include "log/segment.h"

static struct partition_log *log_in_segments(void **state, int32_t segment_bytes, int n, struct made m)
{
        struct log_config c = small_config();
        struct partition_log *l;

        c.segment_bytes = segment_bytes;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, n, m, 0);
        return l;
}

static struct partition_log *log_of(void **state, int n, struct made m)
{
        return log_in_segments(state, 4000, n, m);
}

static void a_read_begins_with_the_batch_that_contains_the_offset(void **state)
{
        struct partition_log *l = log_of(state, 300, (struct made){.n_records = 3});
        int64_t first, last;

        for (int64_t o = 0; o < 900; o++) {
                read_range(l, o, 900, 1, true, &first, &last);
                assert_int_equal(first, o / 3 * 3);
                assert_int_equal(last, first + 2);
        }
        assert_int_equal(check_readable(l, 1), 300);
        assert_int_equal(check_readable(l, 1 << 20), 300);
        partition_log_free(l);
}

/* Each in a batch of its own, as compaction leaves them. */
static void follow_empty(struct partition_log *l, int n)
{
        for (int i = 0; i < n; i++) {
                cleanup_with(buf_donep) struct buf full = {0}, empty = {0};
                struct log_append_info info;
                struct record_batch b;

                make_batch(&full, &(struct made){.base_offset = partition_log_end_offset(l)});
                assert_int_equal(record_batch_parse(full.data, full.len, &b), 0);
                assert_int_equal(record_batch_append_changed(&b, &(struct record_batch_body){0}, &empty), 0);
                assert_int_equal(partition_log_append_follower(l, empty.data, empty.len, &info), 0);
        }
}

/* The records in a consumer's read from offset 1. *ret_end: behind its last batch. */
static int consume(struct partition_log *l, int64_t bound, size_t max_bytes, int64_t *ret_end)
{
        cleanup_with(buf_donep) struct buf out = {0};
        struct segment_loan loan = {0};
        struct record_batch_iter it;
        struct record_batch b;
        int64_t offset = 1;
        int n_records = 0;
        size_t n;

        assert_int_equal(consumer_read(l, &offset, bound, max_bytes, true, &out, &n, &loan, NULL), 0);
        assert_int_equal(n, out.len);
        for (it = record_batch_iter(out.data, out.len); record_batch_iter_next(&it, &b) > 0;) {
                assert_true(b.n_records > 0 || it.pos == it.end);
                n_records += b.n_records;
                *ret_end = record_batch_last_offset(&b) + 1;
        }
        return n_records;
}

static void a_consumer_gets_only_empty_batches_just_at_the_end(void **state)
{
        struct partition_log *l = log_in_segments(state, 40000, 1, (struct made){0});
        int64_t end = 0;

        follow_empty(l, 2000);
        assert_int_equal(follow_made(l, &(struct made){.base_offset = 2001}), 0);
        for (size_t max_bytes = 1; max_bytes <= 1 << 20; max_bytes <<= 10) {
                assert_int_equal(consume(l, 2002, max_bytes, &end), 1);
                assert_int_equal(end, 2002);
                assert_int_equal(consume(l, 2001, max_bytes, &end), 0);
                assert_int_equal(end, 2001);
        }
        partition_log_free(l);
}

static void a_read_gives_no_batch_that_reaches_beyond_the_bound(void **state)
{
        struct partition_log *l = log_of(state, 20, (struct made){.n_records = 3});
        int64_t first, last;

        for (int64_t bound = 0; bound <= 60; bound++) {
                read_range(l, 0, bound, 1 << 20, true, &first, &last);
                assert_int_equal(last + 1, bound / 3 == 0 ? 0 : bound / 3 * 3);
                assert_int_equal(first, bound < 3 ? -1 : 0);
        }
        read_range(l, 30, 30, 1 << 20, true, &first, &last);
        assert_int_equal(first, -1);
        read_range(l, 0, 1000, 1 << 20, true, &first, &last); /* a bound beyond the end is the end */
        assert_int_equal(last, 59);
        partition_log_free(l);
}

static void a_read_is_bounded_by_bytes_but_gives_one_batch_when_asked_to(void **state)
{
        struct partition_log *l = log_of(state, 5, (struct made){.value_bytes = 500});
        cleanup_with(buf_donep) struct buf b = {0};
        int64_t first, last;
        size_t n = 99;

        read_range(l, 0, 5, 10, true, &first, &last);
        assert_int_equal(last, 0);
        read_range(l, 0, 5, 10, false, &first, &last);
        assert_int_equal(first, -1);
        read_range(l, 0, 5, 1200, false, &first, &last);
        assert_int_equal(last, 1);
        assert_int_equal(buf_append_str(&b, "before"), 0);
        assert_int_equal(partition_log_read(l, 4, 5, 1 << 20, true, &b, &n), 0);
        assert_int_equal(b.len, 6 + n);
        assert_memory_equal(b.data, "before", 6);
        partition_log_free(l);
}

static void an_offset_outside_the_log_is_refused(void **state)
{
        struct partition_log *l = log_of(state, 5, (struct made){0});
        cleanup_with(buf_donep) struct buf b = {0};
        size_t n = 99;

        assert_int_equal(partition_log_read(l, 6, 6, 100, true, &b, &n), -ERANGE);
        assert_int_equal(partition_log_read(l, -1, 6, 100, true, &b, &n), -ERANGE);
        assert_int_equal(n, 99);
        assert_int_equal(partition_log_read(l, 5, 5, 100, true, &b, &n), 0);
        assert_int_equal(n, 0);
        partition_log_free(l);
}

static void bytes_between_counts_what_reads_would_find(void **state)
{
        struct partition_log *l = log_of(state, 200, (struct made){.n_records = 2});

        for (int64_t from = 0; from <= 400; from += 13) {
                for (int64_t to = 0; to <= 400; to += 7) {
                        int64_t at = from, sum = 0;

                        while (at < to) {
                                cleanup_with(buf_donep) struct buf b = {0};
                                struct record_batch_iter it;
                                struct record_batch batch;
                                size_t n = 0;

                                assert_int_equal(partition_log_read(l, at, to, 1 << 20, true, &b, &n), 0);
                                if (n == 0)
                                        break;
                                sum += (int64_t)n;
                                it = record_batch_iter(b.data, b.len);
                                while (record_batch_iter_next(&it, &batch) > 0)
                                        at = record_batch_last_offset(&batch) + 1;
                        }
                        assert_int_equal(partition_log_bytes_between(l, from, to), sum);
                }
        }
        assert_int_equal(partition_log_bytes_between(l, 0, 1000), partition_log_size_bytes(l));
        partition_log_free(l);
}

/* Large reads can be lent: the same bytes, where they are in the file. */
static void what_is_lent_is_what_a_read_gives(void **state)
{
        struct partition_log *l =
                log_in_segments(state, 200000, 60, (struct made){.n_records = 2, .value_bytes = 6000});
        int lent = 0;

        for (int64_t from = 0; from <= 120; from += 7) {
                for (int64_t bound = from; bound <= 120; bound += 9) {
                        for (size_t max = 1; max < 1 << 20; max *= 7) {
                                cleanup_with(buf_donep) struct buf copied = {0}, read = {0};
                                struct segment_loan loan = {0};
                                size_t n = 0, n2 = 0;

                                assert_int_equal(partition_log_read(l, from, bound, max, true, &copied, &n),
                                                 0);
                                assert_int_equal(partition_log_read_or_lend(l, from, bound, max, true, &read,
                                                                            &n2, &loan, NULL),
                                                 0);
                                assert_int_equal(n, n2);
                                if (loan.segment) {
                                        lent++;
                                        assert_int_equal(loan.len, n);
                                        assert_int_equal(buf_reserve(&read, n), 0);
                                        assert_int_equal(pread(loan.fd, read.data, n, loan.position), n);
                                }
                                if (n > 0)
                                        assert_memory_equal(read.data, copied.data, n);
                                segment_loan_done(&loan);
                        }
                }
        }
        assert_true(lent > 100);
        partition_log_free(l);
}

/* The bound seems to be in a batch before the one that a reader goes on with. */
static void nothing_is_lent_where_an_offset_has_rotted(void **state)
{
        cleanup_with(buf_donep) struct buf out = {0};
        struct log_config c = small_config();
        struct segment_loan loan = {0};
        struct partition_log *l;
        int64_t size, next;
        size_t n = 0;

        c.index_interval_bytes = 1 << 30;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, 60, (struct made){.value_bytes = 6000}, 0);
        size = partition_log_size_bytes(l) / 60;
        assert_int_equal(partition_log_read_or_lend(l, 0, 60, 100000, true, &out, &n, &loan, NULL), 0);
        assert_non_null(loan.segment);
        next = (int64_t)n / size;
        assert_int_equal(pwrite(loan.fd, &(uint8_t){1}, 1, size + 1), 1); /* of the second batch */
        segment_loan_done(&loan);

        assert_int_equal(partition_log_read_or_lend(l, next, next + 5, 100000, true, &out, &n, &loan, NULL),
                         0);
        assert_null(loan.segment);
        assert_int_equal(n, 5 * size);
        partition_log_free(l);
}

static void a_reader_at_the_tail_gets_no_batch_with_a_damaged_offset(void **state)
{
        struct partition_log *l = log_of(state, 5, (struct made){.n_records = 3});
        cleanup_with(closep) int fd =
                open(last_file(tmpdir_path(state, "t-0"), ".log"), O_WRONLY | O_CLOEXEC);
        cleanup_with(buf_donep) struct buf out = {0};
        int64_t tail = partition_log_size_bytes(l), first, last;
        size_t n = 0;

        read_range(l, 0, 15, 1 << 20, true, &first, &last);
        append_many(l, 2, (struct made){.n_records = 3}, 0);
        read_range(l, 15, 21, 1 << 20, true, &first, &last);
        assert_int_equal(first, 15);
        assert_int_equal(last, 20);

        assert_int_equal(pwrite(fd, &(uint8_t){14}, 1, tail + 7), 1); /* the base offset's lowest byte */
        assert_int_equal(partition_log_read(l, 15, 21, 1 << 20, true, &out, &n), -EBADMSG);
        assert_int_equal(out.len, 0);
        partition_log_free(l);
}

static void what_is_lent_outlives_the_log(void **state)
{
        struct partition_log *l =
                log_in_segments(state, 1 << 20, 20, (struct made){.n_records = 2, .value_bytes = 6000});
        struct segment_loan loan = {0};
        struct buf out = {0};
        uint8_t byte;
        size_t n = 0;

        assert_int_equal(partition_log_read_or_lend(l, 0, 40, 1 << 20, true, &out, &n, &loan, NULL), 0);
        assert_non_null(loan.segment);
        delete_log(l);
        assert_int_equal(pread(loan.fd, &byte, 1, loan.position + (int64_t)loan.len - 1), 1);
        segment_loan_done(&loan);
}

/* Change every byte of every index: answers stay right. */
static void damaged_indexes_never_give_a_wrong_answer(void **state)
{
        static const char *const suffixes[] = {".index", ".timeindex"};
        struct log_config c = small_config();

        partition_log_free(log_of(state, 60, (struct made){.n_records = 2, .timestamp_ms = 1000}));
        c.segment_bytes = 4000;
        for (size_t s = 0; s < ARRAY_SIZE(suffixes); s++) {
                cleanup_with(buf_donep) struct buf good = {0};
                char path[512];

                (void)snprintf(path, sizeof(path), "%s/00000000000000000000%s", tmpdir_path(state, "t-0"),
                               suffixes[s]);
                file_read(path, &good);
                assert_true(good.len > 50);
                for (size_t i = 0; i < good.len; i++) {
                        struct partition_log *l;
                        int64_t offset, timestamp;

                        good.data[i] ^= (uint8_t)(1 << (i % 8));
                        file_write(path, good.data, good.len);
                        l = open_log(tmpdir_path(state, "t-0"), &c, 0, true);
                        assert_int_equal(check_readable(l, 1), 60);
                        for (int64_t b = 0; b < 60; b += 7) {
                                assert_int_equal(partition_log_find_timestamp(l, 1000 + b * 10, 120, &offset,
                                                                              &timestamp),
                                                 0);
                                assert_int_equal(offset, b * 2);
                                assert_int_equal(timestamp, 1000 + b * 10);
                        }
                        partition_log_free(l);
                        good.data[i] ^= (uint8_t)(1 << (i % 8));
                }
                file_write(path, good.data, good.len);
        }
}

static void a_log_without_indexes_makes_them_again(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l;
        size_t n;

        partition_log_free(log_of(state, 200, (struct made){.n_records = 2, .timestamp_ms = 1000}));
        c.segment_bytes = 4000;
        n = count_files(tmpdir_path(state, "t-0"), ".index");
        assert_true(n > 2);
        while (count_files(tmpdir_path(state, "t-0"), "index") > 0)
                assert_int_equal(unlink(last_file(tmpdir_path(state, "t-0"), "index")), 0);
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, true);
        assert_int_equal(check_readable(l, 1), 200);
        partition_log_free(l);
        assert_int_equal(count_files(tmpdir_path(state, "t-0"), ".index"), n);
        assert_int_equal(count_files(tmpdir_path(state, "t-0"), ".timeindex"), n);
}

static void the_copy_of_the_newest_batch_is_served_only_while_the_log_ends_with_it(void **state)
{
        struct partition_log *l = log_of(state, 5, (struct made){0});
        cleanup_with(buf_donep) struct buf copy = {0}, stored = {0};
        size_t n;

        assert_int_equal(partition_log_read(l, 4, 5, 1000, true, &stored, &n), 0);
        assert_int_equal(partition_log_copy_newest(l, 4, n, &copy), n);
        assert_memory_equal(copy.data, stored.data, n);
        assert_int_equal(partition_log_copy_newest(l, 4, n - 1, &copy), 0);
        assert_int_equal(partition_log_copy_newest(l, 3, 1000, &copy), 0);

        assert_int_equal(partition_log_truncate_to(l, 4), 0);
        assert_int_equal(partition_log_copy_newest(l, 4, 1000, &copy), 0);
        assert_int_equal(follow_made(l, &(struct made){.base_offset = 4, .epoch = 1}), 0);
        assert_int_equal(partition_log_copy_newest(l, 4, 1000, &copy), 0);
        partition_log_free(l);
}

static void a_large_batch_is_served_only_while_its_request_is_borrowed(void **state)
{
        static const uint8_t value[2000];
        const struct record_spec record = {.key = WIRE_NULL_BYTES, .value = {value, sizeof(value)}};
        struct partition_log *l = log_of(state, 5, (struct made){0});
        cleanup_with(buf_donep) struct buf request = {0}, copy = {0}, stored = {0};
        struct log_append_info info;
        size_t n;

        assert_int_equal(record_batch_build(&RECORD_BATCH_SPEC_PLAIN, &record, 1, &request), 0);
        assert_int_equal(partition_log_append_leader(l, request.data, request.len, 1, 0, &info), 0);
        assert_int_equal(partition_log_newest_bytes(l, 5), 0);

        log_begin_borrowing();
        assert_int_equal(partition_log_append_coordinator(l, request.data, request.len, 1, 0, &info), 0);
        assert_int_equal(partition_log_newest_bytes(l, 6), 0);
        assert_int_equal(partition_log_append_leader(l, request.data, request.len, 1, 0, &info), 0);
        assert_int_equal(partition_log_read(l, 7, 8, 10000, true, &stored, &n), 0);
        assert_int_equal(partition_log_copy_newest(l, 7, n, &copy), n);
        assert_memory_equal(copy.data, stored.data, n);
        log_end_borrowing();
        assert_int_equal(partition_log_copy_newest(l, 7, n, &copy), 0);
        partition_log_free(l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(a_large_batch_is_served_only_while_its_request_is_borrowed,
                                                tmpdir_setup, tmpdir_teardown),
                cmocka_unit_test_setup_teardown(
                        the_copy_of_the_newest_batch_is_served_only_while_the_log_ends_with_it, tmpdir_setup,
                        tmpdir_teardown),
                cmocka_unit_test_setup_teardown(a_read_begins_with_the_batch_that_contains_the_offset,
                                                memdir_setup, tmpdir_teardown),
                cmocka_unit_test_setup_teardown(a_consumer_gets_only_empty_batches_just_at_the_end,
                                                memdir_setup, tmpdir_teardown),
                cmocka_unit_test_setup_teardown(a_read_gives_no_batch_that_reaches_beyond_the_bound,
                                                memdir_setup, tmpdir_teardown),
                cmocka_unit_test_setup_teardown(a_read_is_bounded_by_bytes_but_gives_one_batch_when_asked_to,
                                                memdir_setup, tmpdir_teardown),
                cmocka_unit_test_setup_teardown(an_offset_outside_the_log_is_refused, memdir_setup,
                                                tmpdir_teardown),
                cmocka_unit_test_setup_teardown(bytes_between_counts_what_reads_would_find, memdir_setup,
                                                tmpdir_teardown),
                cmocka_unit_test_setup_teardown(what_is_lent_is_what_a_read_gives, tmpdir_setup,
                                                tmpdir_teardown),
                cmocka_unit_test_setup_teardown(nothing_is_lent_where_an_offset_has_rotted, tmpdir_setup,
                                                tmpdir_teardown),
                cmocka_unit_test_setup_teardown(a_reader_at_the_tail_gets_no_batch_with_a_damaged_offset,
                                                tmpdir_setup, tmpdir_teardown),
                cmocka_unit_test_setup_teardown(what_is_lent_outlives_the_log, tmpdir_setup, tmpdir_teardown),
                cmocka_unit_test_setup_teardown(damaged_indexes_never_give_a_wrong_answer, memdir_setup,
                                                tmpdir_teardown),
                cmocka_unit_test_setup_teardown(a_log_without_indexes_makes_them_again, memdir_setup,
                                                tmpdir_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
