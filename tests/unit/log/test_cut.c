/* A start destroys no synced byte, whichever batch header of the newest segment is corrupt. */
#include "log_testing.h"

#include <glob.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/slog.h"
#include "log/log_cut.h"
#include "log/log_dir.h"

#define BATCHES      24
#define TAIL_BATCHES 5 /* more than lie behind the last index entry */
#define SEGMENT      "t-0/00000000000000000000"

struct fault {
        size_t batch, byte;
        uint8_t bits;
        bool is_clean, loses_index;
};

static int setup(void **state)
{
        slog_set_level((enum slog_level)0);
        return memdir_setup(state);
}

/* The largest timestamp comes early, so the time index leads a start far from the end. */
static void write_damaged(void **state, const struct fault *f, struct buf *bytes)
{
        struct log_config c = small_config();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);

        for (int i = 0; i < BATCHES; i++)
                append_many(l, 1, (struct made){.timestamp_ms = i == 4 ? 2000 : 1000}, 0);
        assert_int_equal(partition_log_flush(l), 0);
        partition_log_free(l);
        file_read(tmpdir_path(state, SEGMENT ".log"), bytes);
        bytes->data[bytes->len / BATCHES * f->batch + f->byte] ^= f->bits;
        file_write(tmpdir_path(state, SEGMENT ".log"), bytes->data, bytes->len);
        if (f->loses_index)
                assert_int_equal(unlink(tmpdir_path(state, SEGMENT ".index")), 0);
}

static void append_saved(void **state, struct buf *bytes)
{
        glob_t files;

        assert_int_equal(glob(tmpdir_path(state, "t-0/*.cut"), 0, NULL, &files), 0);
        for (size_t i = 0; i < files.gl_pathc; i++)
                assert_int_equal(fs_read_file(files.gl_pathv[i], 1 << 20, bytes), 0);
        globfree(&files);
}

static void expect_all_bytes(void **state, const struct fault *f)
{
        cleanup_with(buf_donep) struct buf before = {0}, after = {0};
        struct log_config c = small_config();
        struct partition_log *l;

        write_damaged(state, f, &before);
        l = open_log(tmpdir_path(state, "t-0"), &c, BATCHES, f->is_clean);
        /* As a follower does with a suspect batch. */
        assert_int_equal(partition_log_truncate_to(l, partition_log_take_trusted_end(l)), 0);
        file_read(tmpdir_path(state, SEGMENT ".log"), &after);
        if (partition_log_end_offset(l) != BATCHES) {
                if (!f->loses_index && f->batch < BATCHES - TAIL_BATCHES)
                        fail_msg("cut for byte %zu of batch %zu; clean: %d", f->byte, f->batch, f->is_clean);
                assert_true(partition_log_end_offset(l) < BATCHES);
                append_saved(state, &after);
        }
        assert_int_equal(after.len, before.len);
        assert_memory_equal(after.data, before.data, before.len);
        partition_log_free(l);
        assert_int_equal(log_dir_remove(tmpdir_path(state, "t-0")), 0);
}

static void a_corrupt_header_stays_in_the_log_or_is_saved_with_what_follows(void **state)
{
        /* In the base offset, the length, the magic byte, the last offset delta and the largest timestamp. */
        static const size_t bytes[] = {0, 6, 8, 11, 16, 25, 42};

        for (size_t batch = 0; batch < BATCHES; batch++)
                for (size_t i = 0; i < ARRAY_SIZE(bytes) * 8; i++)
                        expect_all_bytes(state,
                                         &(struct fault){batch, bytes[i / 8], i & 4 ? 7 : 1, i & 1, i & 2});
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(
                        a_corrupt_header_stays_in_the_log_or_is_saved_with_what_follows, setup,
                        tmpdir_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
