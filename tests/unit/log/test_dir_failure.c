/* A log directory fails while another thread is in the middle of something there. Linked with --wrap. */
#include "log_testing.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/slog.h"
#include "log/log_manager_internal.h"

int __real_mkdir(const char *path, mode_t mode);
int __wrap_mkdir(const char *path, mode_t mode);
int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);
int __real_manager_fail_at_start(struct log_manager *m, struct managed_dir *d, int error, char **error_text);
int __wrap_manager_fail_at_start(struct log_manager *m, struct managed_dir *d, int error, char **error_text);

static struct log_manager *open_manager(void **state, int threads, int want, char **ret_error)
{
        struct log_manager_options o = {
                .broker_id = 1, .defaults = small_config(), .recovery_threads = threads};
        struct log_manager *m = NULL;
        char dirs[512], *error = NULL;

        (void)snprintf(dirs, sizeof(dirs), "%s/d0,%s/d1", (char *)*state, (char *)*state);
        o.log_dirs = dirs;
        assert_int_equal(log_manager_open(&o, "c", &m, ret_error ? ret_error : &error), want);
        return m;
}

/* --- at run time --- */

static struct log_manager *failing; /* its first directory fails when a log's directory is made */
static const char *read_only;       /* no directory is made in there, */
static int why = EROFS;             /* because of this */

int __wrap_mkdir(const char *path, mode_t mode)
{
        struct log_manager *m = failing;

        if (read_only && strstr(path, read_only)) {
                errno = why;
                return -1;
        }

        if (m && strstr(path, "/t-")) {
                failing = NULL;
                assert_int_equal(manager_fail_running(m, &m->dirs[0], -EIO), 0);
        }
        return __real_mkdir(path, mode);
}

/* The thread that writes checkpoints finds the disk gone, and marks the logs that there are. */
static void a_log_made_while_its_directory_fails_has_failed_too(void **state)
{
        struct log_manager *m = open_manager(state, 1, 0, NULL);
        struct partition_log *l;

        failing = m;
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        assert_null(failing);
        assert_non_null(strstr(partition_log_dir(l), "/d0/"));
        assert_true(log_manager_dir_failed(m, 0));
        assert_true(partition_log_failed(l));
        assert_int_equal(log_manager_get(m, "t", 1, true, &l), 0);
        assert_non_null(strstr(partition_log_dir(l), "/d1/"));
        assert_false(partition_log_failed(l));
        log_manager_free(m);
}

/* Nobody has written there since it failed, and it is the one with the fewest logs. */
static void a_log_that_cannot_be_made_on_one_disk_is_made_on_another(void **state)
{
        struct log_manager *m = open_manager(state, 1, 0, NULL);
        struct partition_log *l;

        read_only = "/d0/";
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        assert_non_null(strstr(partition_log_dir(l), "/d1/"));
        assert_true(log_manager_dir_failed(m, 0));
        read_only = "/t-";
        assert_int_equal(log_manager_get(m, "t", 1, true, &l), -EROFS);
        assert_true(log_manager_all_failed(m));
        assert_int_equal(log_manager_get(m, "t", 1, true, &l), -EIO);
        read_only = NULL;
        log_manager_free(m);
}

static void a_directory_that_is_marked_full_rejects_appends_and_the_others_do_not(void **state)
{
        struct log_manager *m = open_manager(state, 1, 0, NULL);
        const struct made batch = {.n_records = 1};
        struct partition_log *first, *second;
        struct log_append_info info;

        assert_int_equal(log_manager_get(m, "t", 0, true, &first), 0);
        assert_int_equal(log_manager_get(m, "t", 1, true, &second), 0);
        atomic_store(&log_manager_dir_space(m, 0)->full, true);
        assert_int_equal(append_made(first, &batch, 0, &info), -ENOSPC);
        assert_int_equal(append_made(second, &batch, 0, &info), 0);
        atomic_store(&log_manager_dir_space(m, 0)->full, false);
        assert_int_equal(append_made(first, &batch, 0, &info), 0);
        assert_int_equal(log_manager_close_clean(m), 0);

        m = open_manager(state, 1, 0, NULL);
        assert_int_equal(log_manager_get(m, "t", 0, false, &first), 0);
        atomic_store(&log_manager_dir_space(m, 0)->full, true);
        assert_int_equal(append_made(first, &batch, 0, &info), -ENOSPC);
        log_manager_free(m);
}

static void a_full_disk_leaves_new_logs_to_the_others(void **state)
{
        struct log_manager *m = open_manager(state, 1, 0, NULL);
        struct partition_log *l;

        why = ENOSPC;
        read_only = "/d0/";
        for (int32_t p = 0; p < 2; p++) {
                assert_int_equal(log_manager_get(m, "t", p, true, &l), 0);
                assert_non_null(strstr(partition_log_dir(l), "/d1/"));
        }
        read_only = "/t-";
        assert_int_equal(log_manager_get(m, "t", 2, true, &l), -ENOSPC);
        read_only = NULL;
        why = EROFS;
        assert_int_equal(log_manager_get(m, "t", 2, true, &l), 0); /* somebody has made room */
        assert_non_null(strstr(partition_log_dir(l), "/d0/"));
        log_manager_free(m);
}

/* --- at the start --- */

/* t-0 is being opened, and will have no memory; t-1 is on the same disk, which fails. */
static struct {
        pthread_mutex_t lock;
        pthread_cond_t moved;
        bool armed, opening, failed;
} race = {.lock = PTHREAD_MUTEX_INITIALIZER, .moved = PTHREAD_COND_INITIALIZER};

static void move(bool *done, const bool *wait_for)
{
        pthread_mutex_lock(&race.lock);
        *done = true;
        pthread_cond_broadcast(&race.moved);
        while (!*wait_for)
                pthread_cond_wait(&race.moved, &race.lock);
        pthread_mutex_unlock(&race.lock);
}

int __wrap_rename(const char *from, const char *to)
{
        if (!race.armed || !strstr(to, "/t-0/"))
                return __real_rename(from, to);
        move(&race.opening, &race.failed);
        errno = ENOMEM;
        return -1;
}

int __wrap_manager_fail_at_start(struct log_manager *m, struct managed_dir *d, int error, char **error_text)
{
        int r = __real_manager_fail_at_start(m, d, error, error_text);

        if (error == -EISDIR)
                move(&race.failed, &race.opening);
        return r;
}

static void a_refused_start_names_a_log_of_a_directory_that_failed_meanwhile(void **state)
{
        struct log_manager *m = open_manager(state, 1, 0, NULL);
        struct partition_log *l;
        char *error = NULL;

        /* all in the first directory */
        m->dirs[1].n_partitions = 100;
        for (int32_t p = 0; p < 2; p++) {
                assert_int_equal(log_manager_get(m, "t", p, true, &l), 0);
                append_many(l, 3, (struct made){0}, 1);
        }
        log_manager_free(m);
        /* its epochs are made again, which takes a rename */
        assert_int_equal(remove(tmpdir_path(state, "d0/t-0/leader-epoch-checkpoint")), 0);
        assert_int_equal(remove(tmpdir_path(state, "d0/t-1/00000000000000000000.log")), 0);
        assert_int_equal(mkdir(tmpdir_path(state, "d0/t-1/00000000000000000000.log"), 0755), 0);
        race.armed = true;
        (void)open_manager(state, 2, -ENOMEM, &error);
        race.armed = false;
        assert_true(race.opening && race.failed);
        assert_non_null(strstr(error, "/d0/t-0: "));
        free(error);
}

static int quiet_setup(void **state)
{
        slog_set_level((enum slog_level)0); /* every failure here is meant */
        return memdir_setup(state);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, quiet_setup, tmpdir_teardown)
                T(a_log_made_while_its_directory_fails_has_failed_too),
                T(a_log_that_cannot_be_made_on_one_disk_is_made_on_another),
                T(a_directory_that_is_marked_full_rejects_appends_and_the_others_do_not),
                T(a_full_disk_leaves_new_logs_to_the_others),
                T(a_refused_start_names_a_log_of_a_directory_that_failed_meanwhile),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
