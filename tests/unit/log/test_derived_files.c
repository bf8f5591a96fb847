/* Every file beside the segments is damaged while the log is open. No operation may fail because of that. */
#include "log_testing.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

#include "log/partition_log_internal.h"
#include "wire/txn_marker.h"

enum harm { REMOVE, EMPTY, HALVE, ZERO, SCRAMBLE, N_HARMS };
enum step { FLUSH, APPEND, TRUNCATE, CLOSE, SYNC_CLOSED, N_STEPS };

static void append_aborted_transactions(struct partition_log *l, int32_t epoch)
{
        for (int i = 0; i < 12; i++) {
                struct made m = {.value_bytes = 100, .epoch = epoch, .attributes = RECORD_ATTR_TRANSACTIONAL};
                cleanup_with(buf_donep) struct buf b = {0};
                struct log_append_info info;

                m.base_offset = partition_log_end_offset(l);
                m.producer_id = m.timestamp_ms = 1000 + m.base_offset;
                assert_int_equal(follow_made(l, &m), 0);
                assert_int_equal(txn_marker_build(&(struct txn_marker){m.producer_id, 0, 0, false},
                                                  m.timestamp_ms, &b),
                                 0);
                assert_int_equal(
                        partition_log_append_coordinator(l, b.data, b.len, epoch, m.timestamp_ms, &info), 0);
        }
}

static void harm_file(const char *path, enum harm harm)
{
        cleanup_with(buf_donep) struct buf b = {0};

        file_read(path, &b);
        for (size_t i = 0; i < b.len && (harm == ZERO || harm == SCRAMBLE); i++)
                b.data[i] = harm == ZERO ? 0 : b.data[i] ^ 0x55;
        if (harm == REMOVE || b.len == 0)
                assert_int_equal(unlink(path), 0);
        else
                file_write(path, b.data, harm == EMPTY ? 0 : b.len / (harm == HALVE ? 2 : 1));
}

static void harm_files(const char *dir, const char *suffix, enum harm harm)
{
        char pattern[4096];
        glob_t found;

        (void)snprintf(pattern, sizeof(pattern), "%s/*%s", dir, suffix);
        assert_int_equal(glob(pattern, 0, NULL, &found), 0);
        for (size_t i = 0; i < found.gl_pathc; i++)
                harm_file(found.gl_pathv[i], harm);
        globfree(&found);
}

static int take_step(struct partition_log *l, enum step step)
{
        switch (step) {
        case FLUSH:
                return partition_log_flush(l);
        case APPEND:
                append_aborted_transactions(l, 2);
                return 0;
        case TRUNCATE:
                return partition_log_truncate_to(l, 30);
        case CLOSE:
                return partition_log_close(l);
        default:
                return log_sync_closed(l);
        }
}

static void run_history(const char *dir, const char *suffix, enum harm harm, enum step before)
{
        struct log_config c = small_config();
        struct partition_log *l;

        c.segment_bytes = 1200;
        l = open_log(dir, &c, 0, false);
        assert_int_equal(partition_log_set_topic_id(l, &(struct uuid){{1}}), 0);
        append_aborted_transactions(l, 1);
        assert_int_equal(partition_log_flush(l), 0);
        append_aborted_transactions(l, 2);
        for (enum step step = FLUSH; step < N_STEPS; step++) {
                int r;

                if (step == before)
                        harm_files(dir, suffix, harm);
                r = take_step(l, step);
                if (r < 0 || partition_log_failed(l))
                        fail_msg("%s: step %u returned %d", dir, step, r);
        }
        if (before == FLUSH)
                assert_int_equal(count_files(dir, EPOCH_CHECKPOINT), 1);
        (void)partition_log_unref(l);
        l = open_log(dir, &c, 30, true);
        assert_int_equal(check_readable(l, 1 << 20), 30);
        assert_int_equal(epoch_cache_latest(&l->epochs), 2);
        partition_log_free(l);
}

static void damage_to_a_derived_file_never_fails_the_log(void **state)
{
        static const char *const suffixes[] = {
                EPOCH_CHECKPOINT,         "partition.metadata",    LOG_SUFFIX_SNAPSHOT,  SEGMENT_SUFFIX_INDEX,
                SEGMENT_SUFFIX_TIMEINDEX, SEGMENT_SUFFIX_TXNINDEX, SEGMENT_SUFFIX_TXNSUM};

        for (size_t i = 0; i < ARRAY_SIZE(suffixes); i++)
                for (enum harm harm = REMOVE; harm < N_HARMS; harm++)
                        for (enum step step = FLUSH; step < N_STEPS; step++) {
                                char name[64];

                                (void)snprintf(name, sizeof(name), "t%s-%u-%u", suffixes[i], harm, step);
                                run_history(tmpdir_path(state, name), suffixes[i], harm, step);
                        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(damage_to_a_derived_file_never_fails_the_log, memdir_setup,
                                                tmpdir_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
