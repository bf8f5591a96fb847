/* Batches that are sent from their file are verified first, and again if they have waited for long. */
#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "log/loan_check.h"
#include "log/segment.h"

#define N_BATCHES 4

/* Reopened, so that this process has not written it. */
static struct partition_log *stored_log(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);

        append_many(l, N_BATCHES, (struct made){.value_bytes = 20000}, 1);
        partition_log_free(l);
        return open_log(tmpdir_path(state, "t-0"), NULL, N_BATCHES, true);
}

static const char *file_of(void **state)
{
        return last_file(tmpdir_path(state, "t-0"), ".log");
}

static void flip(void **state, int64_t position)
{
        cleanup_with(closep) int fd = open(file_of(state), O_RDWR | O_CLOEXEC);
        uint8_t byte = 0;

        assert_int_equal(pread(fd, &byte, 1, position), 1);
        byte ^= 4;
        assert_int_equal(pwrite(fd, &byte, 1, position), 1);
}

static size_t read_all(struct partition_log *l, struct segment_loan *ret_loan)
{
        cleanup_with(buf_donep) struct buf out = {0};
        size_t n = 0;

        assert_int_equal(partition_log_read_or_lend(l, 0, N_BATCHES, 1 << 20, true, &out, &n, ret_loan, NULL),
                         0);
        return n;
}

static void only_the_batches_before_a_flipped_value_or_offset_are_returned(void **state)
{
        static const int64_t positions[] = {7, 500};
        struct partition_log *l = stored_log(state);
        const int64_t size = file_size(file_of(state)) / N_BATCHES;

        for (size_t i = 0; i < ARRAY_SIZE(positions); i++) {
                struct segment_loan loan = {0};

                flip(state, (2 * size) + positions[i]);
                assert_int_equal(read_all(l, &loan), 2 * size);
                assert_null(loan.segment);
                flip(state, (2 * size) + positions[i]);
        }
        partition_log_free(l);
}

static void a_loan_that_has_waited_is_verified_again(void **state)
{
        struct partition_log *l = stored_log(state);
        struct segment_loan loan = {0};
        struct cache_miss miss;

        assert_int_equal(read_all(l, &loan), file_size(file_of(state)));
        loan.intact_ms -= 5000;
        assert_int_equal(segment_loan_prepare(&loan, 100, &miss), 0);
        flip(state, 500);
        loan.intact_ms -= 5000;
        assert_int_equal(segment_loan_prepare(&loan, 100, &miss), -EBADMSG);
        segment_loan_done(&loan);
        partition_log_free(l);
}

static void a_file_that_is_truncated_under_the_check_does_not_kill_the_process(void **state)
{
        struct partition_log *l = stored_log(state);
        struct segment_loan loan = {0};

        assert_int_equal(read_all(l, &loan), file_size(file_of(state)));
        assert_int_equal(truncate(file_of(state), 100), 0);
        assert_false(loan_is_intact(&loan));
        assert_false(loan_is_intact(&loan));
        segment_loan_done(&loan);
        partition_log_unref(l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, tmpdir_setup, tmpdir_teardown)
                /* First, because cmocka replaces the handler of SIGBUS after each test. */
                T(a_file_that_is_truncated_under_the_check_does_not_kill_the_process),
                T(only_the_batches_before_a_flipped_value_or_offset_are_returned),
                T(a_loan_that_has_waited_is_verified_again),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
