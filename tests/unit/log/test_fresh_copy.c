/* What a log remembers of its purges and checkpoints across restarts, and setting it aside. */
#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/slog.h"
#include "log/log_compaction.h"
#include "log/log_manager.h"
#include "log/log_set_aside.h"
#include "log/partition_log_internal.h"

#define TOMBSTONES 8

struct broker {
        const char *dir;
        struct log_manager *logs;
        struct partition_log *log;
};

static void start(struct broker *b)
{
        struct log_manager_options o = {
                .log_dirs = b->dir, .broker_id = 1, .defaults = small_config(), .recovery_threads = 1};

        slog_set_level(SLOG_ERROR);
        o.defaults.cleanup = CLEANUP_COMPACT;
        o.defaults.delete_retention_ms = 10;
        assert_int_equal(log_manager_open(&o, "c", &b->logs, NULL), 0);
        assert_int_equal(log_manager_get(b->logs, "t", 0, true, &b->log), 0);
}

static void crash(struct broker *b)
{
        const struct log_hw hw = {"t", 0, partition_log_end_offset(b->log)};

        assert_int_equal(log_manager_write_hw_checkpoint(b->logs, &hw, 1), 0);
        assert_int_equal(log_manager_write_recovery_points(b->logs), 0);
        b->logs = log_manager_free(b->logs);
}

static void append_tombstones(struct partition_log *l)
{
        const struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;

        for (uint8_t key = 0; key < TOMBSTONES; key++) {
                cleanup_with(buf_donep) struct buf batch = {0};
                struct log_append_info info;

                assert_int_equal(
                        record_batch_build(&spec, &(struct record_spec){0, {&key, 1}, {NULL, -1}}, 1, &batch),
                        0);
                assert_int_equal(partition_log_append_leader(l, batch.data, batch.len, 1, 0, &info), 0);
                assert_int_equal(log_roll(l), 0);
        }
        assert_int_equal(partition_log_flush(l), 0);
}

/* Returns the number of records removed, or -1 if no compaction was due. */
static int64_t compact(struct partition_log *l, int64_t now_ms, int64_t shared_offset)
{
        cleanup_with(log_compaction_freep) struct log_compaction *c = NULL;
        int r;

        partition_log_set_shared_offset(l, shared_offset);
        r = log_compaction_begin(l, INT64_MAX, now_ms, 1 << 16, &c);
        while (r > 0 && (r = log_compaction_step(c)) > 0)
                assert_int_equal(log_compaction_swap(c), 0);
        assert_int_equal(r, 0);
        return c ? log_compaction_result(c).records_dropped : -1;
}

/* All tombstones have expired, and the first three are purged. */
static struct broker partly_purged(const char *dir)
{
        struct broker b = {.dir = dir};

        start(&b);
        append_tombstones(b.log);
        assert_int_equal(compact(b.log, 100, INT64_MAX), 0);
        assert_int_equal(partition_log_purge(b.log).offset, 0);
        assert_int_equal(compact(b.log, 200, 3), 3);
        return b;
}

static void expired_tombstones_wait_for_the_shared_offset(void **state)
{
        struct broker b = partly_purged(*state);
        struct log_purge first = partition_log_purge(b.log);

        assert_int_equal(first.offset, 3);
        assert_int_equal(compact(b.log, 300, 3), -1);
        assert_int_equal(compact(b.log, 300, TOMBSTONES), TOMBSTONES - 3);
        assert_int_equal(partition_log_purge(b.log).offset, TOMBSTONES);
        assert_int_not_equal(partition_log_purge(b.log).id, first.id);
        log_manager_free(b.logs);
}

static void nothing_is_purged_while_a_copy_is_below_the_purge_offset(void **state)
{
        struct broker b = {.dir = *state};

        start(&b);
        assert_int_equal(partition_log_adopt_purge(b.log, (struct log_purge){5, 77}), 0);
        append_tombstones(b.log);
        assert_int_equal(compact(b.log, 100, 4), 0);
        assert_int_equal(compact(b.log, 200, 4), 0);
        crash(&b);
        start(&b);
        assert_int_equal(partition_log_purge(b.log).offset, 5);
        assert_int_equal(partition_log_purge(b.log).id, 77);
        log_manager_free(b.logs);
}

static void without_its_purge_state_a_log_assumes_that_it_purged_everything(void **state)
{
        struct broker b = partly_purged(*state);
        const char *path = tmpdir_path(state, "t-0/purge-state");

        for (int damage = 0; damage < 3; damage++) {
                crash(&b);
                if (damage > 0)
                        assert_int_equal(damage == 1 ? unlink(path) : truncate(path, 9), 0);
                start(&b);
                assert_int_equal(partition_log_purge(b.log).offset, damage > 0 ? TOMBSTONES : 3);
        }
        log_manager_free(b.logs);
}

static void a_compaction_by_another_release_outdates_the_purge_state(void **state)
{
        struct broker b = partly_purged(*state);

        append_tombstones(b.log);
        partition_log_restore_clean(b.log, TOMBSTONES + 1);
        crash(&b);
        start(&b);
        assert_int_equal(partition_log_purge(b.log).offset, 2 * TOMBSTONES);
        log_manager_free(b.logs);
}

static void a_checkpoint_is_ignored_if_it_changed_without_a_write(void **state)
{
        struct broker b = partly_purged(*state);
        const char *path = tmpdir_path(state, "replication-offset-checkpoint");

        for (int silently = 0; silently < 2; silently++) {
                struct stat st;

                crash(&b);
                assert_int_equal(stat(path, &st), 0);
                file_write(path, "0\n1\nt 0 5\n", 10);
                if (silently)
                        assert_int_equal(
                                utimensat(AT_FDCWD, path, (struct timespec[2]){st.st_atim, st.st_mtim}, 0),
                                0);
                start(&b);
                assert_int_equal(log_manager_checkpointed_hw(b.logs, "t", 0), silently ? 0 : 5);
        }
        log_manager_free(b.logs);
}

static void the_first_log_that_was_set_aside_stays_until_the_copy_is_complete(void **state)
{
        struct broker b = partly_purged(*state);
        struct log_config config = small_config();
        int64_t bytes = partition_log_size_bytes(b.log);
        struct partition_log *kept;

        assert_int_equal(partition_log_set_aside(b.log), 0);
        append_tombstones(b.log);
        assert_int_equal(partition_log_set_aside(b.log), 0);
        crash(&b);
        start(&b);
        assert_int_equal(partition_log_end_offset(b.log), 0);
        assert_int_equal(partition_log_purge(b.log).offset, 0);
        partition_log_drop_set_aside(b.log, false);
        kept = open_log(last_file(b.dir, "-stray"), &config, 0, false);
        assert_int_equal(partition_log_size_bytes(kept), bytes);
        partition_log_free(kept);
        partition_log_drop_set_aside(b.log, true);
        assert_int_equal(count_files(b.dir, "-stray"), 0);
        log_manager_free(b.logs);
}

static void a_full_disk_deletes_what_was_set_aside_unless_it_is_of_another_topic(void **state)
{
        struct broker b = partly_purged(*state);
        char foreign[PATH_MAX];

        assert_int_equal(partition_log_set_topic_id(b.log, &(struct uuid){{1}}), 0);
        assert_int_equal(partition_log_set_aside_foreign(b.log, foreign), 0);
        assert_int_equal(partition_log_set_topic_id(b.log, &(struct uuid){{2}}), 0);
        assert_int_equal(partition_log_set_aside(b.log), 0);
        assert_int_equal(count_files(b.dir, "-stray"), 2);
        atomic_store(&b.log->space->full, true);
        partition_log_drop_set_aside(b.log, false);
        assert_int_equal(count_files(b.dir, "-stray"), 1);
        assert_int_equal(count_files(foreign, "partition.metadata"), 1);
        log_manager_free(b.logs);
}

static void no_election_trusts_a_log_until_its_copy_is_as_long_as_before(void **state)
{
        struct broker b = partly_purged(*state);

        log_manager_add_broker_epoch(b.logs, 7);
        assert_int_equal(partition_log_set_aside(b.log), 0);
        assert_int_equal(log_manager_integrity(b.logs, "t", 0, 7), LOG_DAMAGED);
        append_tombstones(b.log);
        assert_int_equal(log_manager_integrity(b.logs, "t", 0, 7), LOG_INTACT);
        assert_int_equal(partition_log_set_aside(b.log), 0);
        assert_int_equal(log_manager_close_clean(b.logs), 0);
        start(&b);
        assert_int_equal(log_manager_integrity(b.logs, "t", 0, 7), LOG_DAMAGED);
        log_manager_free(b.logs);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, memdir_setup, tmpdir_teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(expired_tombstones_wait_for_the_shared_offset),
                TEST(nothing_is_purged_while_a_copy_is_below_the_purge_offset),
                TEST(without_its_purge_state_a_log_assumes_that_it_purged_everything),
                TEST(a_compaction_by_another_release_outdates_the_purge_state),
                TEST(a_checkpoint_is_ignored_if_it_changed_without_a_write),
                TEST(the_first_log_that_was_set_aside_stays_until_the_copy_is_complete),
                TEST(a_full_disk_deletes_what_was_set_aside_unless_it_is_of_another_topic),
                TEST(no_election_trusts_a_log_until_its_copy_is_as_long_as_before),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
