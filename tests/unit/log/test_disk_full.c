/* Logs on a file system that is full: a tmpfs of one megabyte, in a mount namespace of the test's own.
 * Skipped where that cannot be had. */
#include "log_testing.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/slog.h"
#include "log/log_manager.h"

#include "../../support/skip.h"
#include "../../support/user_namespace.h"

static int setup(void **state)
{
        slog_set_level((enum slog_level)0);
        return tmpdir_setup(state);
}

static int teardown(void **state)
{
        (void)umount2(*state, MNT_DETACH); /* not mounted when the test was skipped */
        return tmpdir_teardown(state);
}

static void mount_small(void **state)
{
        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
            mount("none", *state, "tmpfs", 0, "size=1m") < 0)
                skip_because("mounting a tmpfs is not permitted");
}

/* Append until there is no room. Returns how many records were taken. */
static int64_t fill(struct partition_log *l, int32_t value_bytes)
{
        int64_t before = partition_log_end_offset(l);
        int r;

        while ((r = append_made(l, &(struct made){.value_bytes = value_bytes, .producer_id = 0}, 1, NULL)) ==
               0)
                ;
        assert_int_equal(r, -ENOSPC);
        return partition_log_end_offset(l) - before;
}

static void appends_fail_nothing_is_torn_and_service_resumes(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l, *other;
        int64_t end, taken = 0;

        mount_small(state);
        c.segment_bytes = 100000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        other = open_log(tmpdir_path(state, "t-1"), &c, 0, false);
        for (int i = 0; i < 5; i++) {
                assert_true(fill(l, 9000) > 3);
                (void)fill(l, 100); /* into every corner */
                (void)fill(l, 0);
                end = partition_log_end_offset(l);
                taken += append_made(other, &(struct made){.value_bytes = 5000}, 1, NULL) == 0;
                assert_int_equal(check_readable(l, 1 << 20), (int)(end - partition_log_start_offset(l)));

                if (i % 2) { /* the broker is killed meanwhile */
                        partition_log_unref(l);
                        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
                        assert_int_equal(partition_log_end_offset(l), end);
                }
                /* Someone makes room. */
                assert_int_equal(partition_log_advance_start(l, end - 30, end), 0);
                assert_true(partition_log_reap(l) > 0);
                append_many(l, 1, (struct made){0}, 1);
                assert_int_equal(partition_log_end_offset(l), end + 1);
                append_many(other, 1, (struct made){0}, 1);
        }
        assert_int_equal(check_readable(other, 1 << 20), 5 + taken);
        assert_true(taken < 5);
        partition_log_free(l);
        partition_log_free(other);
}

static struct log_manager *open_manager(const char *dir)
{
        struct log_manager_options o = {
                .log_dirs = dir, .broker_id = 1, .defaults = small_config(), .recovery_threads = 1};
        struct log_manager *m = NULL;
        char *error = NULL;

        o.defaults.segment_bytes = 100000;
        if (log_manager_open(&o, NULL, &m, &error) < 0)
                fail_msg("%s", error);
        return m;
}

/* The last kilobytes, too: a checkpoint needs no more than a page. */
static void fill_up(const char *path)
{
        FILE *f = fopen(path, "a");

        assert_non_null(f);
        (void)setvbuf(f, NULL, _IONBF, 0);
        while (fputc('x', f) != EOF)
                ;
        (void)fclose(f);
}

/* The checkpoints of before stay whole, the directory is in service, and a stop that could not write all it
 * wanted to costs a recovery at the next start. */
static void checkpoints_survive_a_full_disk(void **state)
{
        struct log_hw hw = {.topic = "t", .partition = 0, .hw = 1};
        struct log_manager *m;
        struct partition_log *l;
        int64_t end;

        mount_small(state);
        m = open_manager(tmpdir_path(state, "data"));
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        append_many(l, 2, (struct made){.producer_id = 4}, 1);
        assert_int_equal(log_manager_write_hw_checkpoint(m, &hw, 1), 0);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        for (int i = 0; i < 2; i++) {
                assert_true(fill(l, 50000) > 0);
                fill_up(tmpdir_path(state, "ballast"));
                end = partition_log_end_offset(l);
                hw.hw = end;
                assert_int_equal(log_manager_write_hw_checkpoint(m, &hw, 1), -ENOSPC);
                assert_true(log_manager_write_recovery_points(m) < 0);
                assert_false(log_manager_dir_failed(m, 0));
                if (i == 0) {
                        assert_int_equal(unlink(tmpdir_path(state, "ballast")), 0);
                        assert_int_equal(log_manager_write_hw_checkpoint(m, &hw, 1), 0);
                        assert_int_equal(log_manager_write_recovery_points(m), 0);
                        assert_int_equal(partition_log_advance_start(l, end - 5, end), 0);
                        (void)partition_log_reap(l);
                        append_many(l, 1, (struct made){0}, 1);
                }
        }
        assert_true(log_manager_close_clean(m) < 0);
        assert_int_equal(access(tmpdir_path(state, "data/.kafka_cleanshutdown"), F_OK), -1);
        assert_int_equal(unlink(tmpdir_path(state, "ballast")), 0);

        m = open_manager(tmpdir_path(state, "data"));
        assert_int_equal(log_manager_get(m, "t", 0, false, &l), 0);
        assert_int_equal(partition_log_end_offset(l), end);
        (void)check_readable(l, 1 << 20);
        assert_true(log_manager_checkpointed_hw(m, "t", 0) > 2);
        assert_int_equal(log_manager_close_clean(m), 0);
}

/* Topics are what there is to delete when a disk is full, and no checkpoint can be written then. */
static void a_deleted_log_makes_room_on_a_full_disk(void **state)
{
        struct log_manager *m;
        struct partition_log *l, *other;

        mount_small(state);
        m = open_manager(tmpdir_path(state, "data"));
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        assert_int_equal(log_manager_get(m, "t", 1, true, &other), 0);
        append_many(other, 3, (struct made){0}, 1);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_true(fill(l, 50000) > 0);
        fill_up(tmpdir_path(state, "ballast"));
        assert_int_equal(log_manager_delete(m, "t", 0), 0);
        for (int i = 0; i < 2; i++) /* tried again every minute */
                (void)!log_manager_write_recovery_points(m);
        append_many(other, 5, (struct made){.value_bytes = 50000}, 1);
        assert_int_equal(log_manager_close_clean(m), 0);
}

/* All that is there may be in one segment, which is not sealed. */
static void retention_makes_room_on_a_full_disk(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l;
        int64_t end;

        mount_small(state);
        c.retention_ms = 1000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        assert_true(fill(l, 20000) > 10);
        fill_up(tmpdir_path(state, "ballast"));
        end = partition_log_end_offset(l);
        date_segments(l, 0);
        assert_int_equal(partition_log_retain(l, 10000, end), 1);
        assert_true(partition_log_reap(l) > 0);
        append_many(l, 10, (struct made){.value_bytes = 20000}, 1);
        assert_int_equal(partition_log_end_offset(l), end + 10);
        partition_log_free(l);
}

/* There was no room for a snapshot of the producers before what took the place of the last segment. */
static void a_log_that_was_emptied_on_a_full_disk_closes_clean(void **state)
{
        struct log_config c = small_config();
        struct log_manager *m;
        struct partition_log *l;

        mount_small(state);
        c.retention_ms = 1000;
        m = open_manager(tmpdir_path(state, "data"));
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        partition_log_set_config(l, &c);
        for (int64_t end = 1; end <= 2; end++) { /* the first time there is */
                append_many(l, 1, (struct made){0}, 1);
                if (end == 2)
                        fill_up(tmpdir_path(state, "ballast"));
                date_segments(l, 0);
                assert_int_equal(partition_log_retain(l, 1000000, end), 1);
                assert_int_equal(partition_log_start_offset(l), end);
                (void)partition_log_reap(l);
        }
        assert_int_equal(unlink(tmpdir_path(state, "ballast")), 0);
        assert_int_equal(log_manager_close_clean(m), 0);
}

/* Which also shortens its history of epochs, and that is written to a new file. */
static void who_deletes_records_on_a_full_disk_is_not_told_that_it_failed(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l;
        int64_t end;

        mount_small(state);
        c.segment_bytes = 100000;
        c.retention_bytes = 200000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        for (int32_t epoch = 0;
             append_made(l, &(struct made){.n_records = 2, .value_bytes = 10000}, epoch, NULL) == 0;)
                epoch++;
        fill_up(tmpdir_path(state, "ballast"));
        end = partition_log_end_offset(l);
        assert_int_equal(partition_log_advance_start(l, 9, end), 0); /* one segment, which has no snapshot */
        assert_true(partition_log_retain(l, 0, end) > 0);
        assert_true(partition_log_reap(l) > 0);
        append_many(l, 1, (struct made){0}, 100);
        partition_log_unref(l);
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        assert_int_equal(partition_log_end_offset(l), end + 1);
        assert_int_equal(partition_log_latest_epoch(l), 100);
        partition_log_free(l);
}

/* Nobody else would make room: what retention may take away goes once the broker runs. */
static void a_killed_broker_starts_on_a_full_disk(void **state)
{
        struct log_config c = small_config();
        struct log_manager *m;
        struct partition_log *l;
        int64_t end;
        int32_t epoch = 0;

        mount_small(state);
        m = open_manager(tmpdir_path(state, "data"));
        assert_int_equal(log_manager_set_cluster_id(m, "one"), 0);
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        while (append_made(l, &(struct made){.value_bytes = 9000, .producer_id = 1 + epoch}, epoch, NULL) ==
               0)
                epoch++;
        fill_up(tmpdir_path(state, "ballast"));
        end = partition_log_end_offset(l);
        m = log_manager_free(m);
        for (int i = 0; i < 2; i++) { /* and is killed again */
                m = open_manager(tmpdir_path(state, "data"));
                assert_int_equal(log_manager_get(m, "t", 0, false, &l), 0);
                assert_int_equal(partition_log_end_offset(l), end);
                assert_int_equal(check_readable(l, 1 << 20), (int)end);
                m = i == 0 ? log_manager_free(m) : m;
        }
        c.retention_ms = 1000;
        partition_log_set_config(l, &c);
        date_segments(l, 0);
        assert_true(partition_log_retain(l, 1000000, end) > 0);
        assert_true(partition_log_reap(l) > 0);
        append_many(l, 3, (struct made){.value_bytes = 9000}, epoch);
        assert_int_equal(log_manager_close_clean(m), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
                T(appends_fail_nothing_is_torn_and_service_resumes),
                T(checkpoints_survive_a_full_disk),
                T(a_deleted_log_makes_room_on_a_full_disk),
                T(retention_makes_room_on_a_full_disk),
                T(a_log_that_was_emptied_on_a_full_disk_closes_clean),
                T(who_deletes_records_on_a_full_disk_is_not_told_that_it_failed),
                T(a_killed_broker_starts_on_a_full_disk),
#undef T
        };

        (void)user_namespace_enter();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
