/* The disk fails: the n-th system call that changes it gives an error, for every n. Linked with --wrap. */
#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/slog.h"
#include "log/log_manager.h"
#include "log/segment.h"

#define KILLED (-1)

static struct {
        int left;  /* calls until the one that fails; < 0: none does */
        int error; /* its errno; or KILLED: the process ends there */
        bool sticky, only_data, fired;
        int sync_error; /* of every fdatasync(); 0: none */
} fault = {.left = -1};

/* What happens while a sync is going on, and how many there were. */
static struct {
        void (*during)(void *userdata);
        void *userdata;
        int n, epochs, indexes;
} syncs;

static void note_sync(int fd)
{
        void (*during)(void *userdata) = syncs.during;
        char link[32], path[512];
        ssize_t n;

        (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        n = readlink(link, path, sizeof(path) - 1);
        path[MAX(n, 0)] = '\0';
        syncs.n++;
        syncs.epochs += strstr(path, "leader-epoch-checkpoint") != NULL;
        syncs.indexes += strstr(path, "index") != NULL;
        syncs.during = NULL;
        if (during)
                during(syncs.userdata);
}

static bool fails(bool data)
{
        if (fault.left < 0 || (fault.only_data && !data))
                return false;
        if (fault.left > 0) {
                fault.left--;
                return false;
        }
        if (fault.error == KILLED)
                _exit(0);
        fault.fired = true;
        if (!fault.sticky)
                fault.left = -1;
        errno = fault.error;
        return true;
}

ssize_t __real_pwrite64(int fd, const void *p, size_t n, off_t at);
ssize_t __wrap_pwrite64(int fd, const void *p, size_t n, off_t at);
ssize_t __real_write(int fd, const void *p, size_t n);
ssize_t __wrap_write(int fd, const void *p, size_t n);
ssize_t __real_pread64(int fd, void *p, size_t n, off_t at);
ssize_t __wrap_pread64(int fd, void *p, size_t n, off_t at);
int __real_ftruncate64(int fd, off_t n);
int __wrap_ftruncate64(int fd, off_t n);
int __real_truncate64(const char *path, off_t n);
int __wrap_truncate64(const char *path, off_t n);
int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd);
int __real_fsync(int fd);
int __wrap_fsync(int fd);
int __real_unlink(const char *path);
int __wrap_unlink(const char *path);
int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);

ssize_t __wrap_pwrite64(int fd, const void *p, size_t n, off_t at)
{
        if (fails(true)) { /* half of it, as a full disk does */
                int error = errno;

                if (n > 1)
                        (void)!__real_pwrite64(fd, p, n / 2, at);
                errno = error;
                return -1;
        }
        return __real_pwrite64(fd, p, n, at);
}

ssize_t __wrap_write(int fd, const void *p, size_t n)
{
        return fd > 2 && fails(false) ? -1 : __real_write(fd, p, n);
}

static int n_reads;

ssize_t __wrap_pread64(int fd, void *p, size_t n, off_t at)
{
        n_reads++;
        return __real_pread64(fd, p, n, at);
}

int __wrap_ftruncate64(int fd, off_t n)
{
        return fails(false) ? -1 : __real_ftruncate64(fd, n);
}

int __wrap_truncate64(const char *path, off_t n)
{
        return fails(false) ? -1 : __real_truncate64(path, n);
}

int __wrap_fdatasync(int fd)
{
        note_sync(fd);
        errno = fault.sync_error;
        return fault.sync_error > 0 || fails(false) ? -1 : __real_fdatasync(fd);
}

static void (*during_fsync)(void);

int __wrap_fsync(int fd)
{
        void (*during)(void) = during_fsync;

        during_fsync = NULL;
        if (during)
                during();
        return fails(false) ? -1 : __real_fsync(fd);
}

int __wrap_rename(const char *from, const char *to)
{
        return fails(false) ? -1 : __real_rename(from, to);
}

int __wrap_unlink(const char *path)
{
        return fault.error == KILLED && fails(false) ? -1 : __real_unlink(path);
}

static void arm(int n, int error, bool sticky, bool only_data)
{
        fault.left = n;
        fault.error = error;
        fault.sticky = sticky;
        fault.only_data = only_data;
        fault.fired = false;
}

static void disarm(void)
{
        fault.left = -1;
}

static int quiet_setup(void **state)
{
        slog_set_level((enum slog_level)0); /* every failure here is meant */
        return memdir_setup(state);
}

static int quiet_teardown(void **state)
{
        disarm();
        return tmpdir_teardown(state);
}

static void a_full_disk_leaves_nothing_torn_and_service_resumes(void **state)
{
        static const int errors[] = {ENOSPC, EDQUOT, EFBIG};
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        int64_t size;

        for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
                append_many(l, 3, (struct made){.value_bytes = 100}, 1);
                size = partition_log_size_bytes(l);
                arm(0, errors[i], true, true);
                for (int k = 0; k < 3; k++)
                        assert_int_equal(append_made(l, &(struct made){.value_bytes = 100}, 1, NULL),
                                         -ENOSPC);
                disarm();
                assert_int_equal(partition_log_size_bytes(l), size);
                assert_int_equal(file_size(last_file(tmpdir_path(state, "t-0"), ".log")), size);
                assert_int_equal(partition_log_end_offset(l), (int64_t)i * 4 + 3);
                assert_int_equal(append_made(l, &(struct made){0}, 1, NULL), 0);
                assert_int_equal(check_readable(l, 1 << 20), (int)i * 4 + 4);
        }
        partition_log_free(l);
}

static void a_resend_after_a_full_disk_is_no_duplicate(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        struct made m = {.producer_id = 3, .n_records = 2};
        struct log_append_info info;

        arm(0, ENOSPC, true, true);
        assert_int_equal(append_made(l, &m, 1, NULL), -ENOSPC);
        disarm();
        assert_int_equal(append_made(l, &m, 1, &info), 0);
        assert_false(info.duplicate);
        assert_int_equal(append_made(l, &m, 1, &info), 0);
        assert_true(info.duplicate);
        partition_log_free(l);
}

/* KAFKA-10778 */
static void after_an_io_error_nothing_is_appended_until_the_log_is_opened_again(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        struct log_append_info info;
        struct buf b = {0};

        append_many(l, 3, (struct made){0}, 1);
        arm(0, EIO, false, true);
        assert_int_equal(append_made(l, &(struct made){0}, 1, NULL), -EIO);
        disarm();
        assert_int_equal(append_made(l, &(struct made){0}, 1, NULL), -EIO);
        make_batch(&b, &(struct made){.base_offset = 3, .epoch = 1});
        assert_int_equal(partition_log_append_follower(l, b.data, b.len, &info), -EIO);
        assert_int_equal(partition_log_truncate_to(l, 0), -EIO);
        assert_int_equal(partition_log_flush(l), -EIO);
        assert_int_equal(partition_log_retain(l, 0, 0), -EIO);
        assert_int_equal(partition_log_close(l), -EIO);
        assert_int_equal(check_readable(l, 1 << 20), 3); /* reading goes on */
        partition_log_free(l);

        l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        assert_int_equal(partition_log_end_offset(l), 3);
        append_many(l, 1, (struct made){0}, 1);
        buf_done(&b);
        partition_log_free(l);
}

static void a_failed_sync_is_not_tried_again(void **state)
{
        static const int errors[] = {EIO, ENOSPC, EDQUOT}; /* thin storage finds out late that it is full */

        for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
                char dir[256];
                struct partition_log *l;

                (void)snprintf(dir, sizeof(dir), "%s-%zu", tmpdir_path(state, "t"), i);
                l = open_log(dir, NULL, 0, false);
                append_many(l, 3, (struct made){0}, 1);
                fault.sync_error = errors[i];
                assert_int_equal(partition_log_flush(l), -EIO);
                fault.sync_error = 0;
                /* the kernel may have dropped the pages: a second sync that succeeds would prove nothing */
                assert_int_equal(partition_log_flush(l), -EIO);
                assert_int_equal(partition_log_recovery_point(l), 0);
                partition_log_free(l);
        }
}

static void truncate_and_append(void *userdata)
{
        assert_int_equal(partition_log_truncate_to(userdata, 4), 0);
        append_many(userdata, 10, (struct made){0}, 2);
}

/* It must not vouch for bytes that came after it looked. */
static void a_flush_that_a_truncation_overtakes_does_not_move_the_recovery_point(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);

        append_many(l, 6, (struct made){0}, 1);
        syncs.userdata = l;
        syncs.during = truncate_and_append;
        assert_int_equal(partition_log_flush(l), 0);
        assert_null(syncs.during);
        assert_int_equal(partition_log_end_offset(l), 14);
        assert_int_equal(partition_log_recovery_point(l), 0);
        assert_int_equal(partition_log_flush(l), 0);
        assert_int_equal(partition_log_recovery_point(l), 14);
        partition_log_free(l);
}

static struct {
        struct partition_log *log;
        pthread_t thread;
        bool overtook;
} other;

static void *flush_other(void *userdata)
{
        (void)!partition_log_flush(other.log);
        return userdata;
}

static void flush_beside(void)
{
        struct timespec until;

        assert_int_equal(pthread_create(&other.thread, NULL, flush_other, NULL), 0);
        (void)clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec++; /* it has to wait for us */
        other.overtook = pthread_timedjoin_np(other.thread, NULL, &until) == 0;
}

/* New segments are on the disk when their names are, whoever syncs those. */
static void a_flush_waits_for_names_that_another_one_syncs(void **state)
{
        other.log = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        append_many(other.log, 3, (struct made){0}, 1);
        during_fsync = flush_beside;
        assert_int_equal(partition_log_flush(other.log), 0);
        assert_null(during_fsync);
        assert_false(other.overtook);
        assert_int_equal(pthread_join(other.thread, NULL), 0);
        partition_log_free(other.log);
}

static void begin_epoch_and_fail(void)
{
        append_many(other.log, 1, (struct made){0}, 2);
        arm(0, EMFILE, false, false);
}

/* What is to be synced stays so when it came during a sync that failed. */
static void a_failed_flush_forgets_nothing_that_came_meanwhile(void **state)
{
        struct log_config c = small_config();

        c.segment_bytes = 1000;
        other.log = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(other.log, 1, (struct made){0}, 1);
        assert_int_equal(partition_log_flush(other.log), 0);
        append_many(other.log, 20, (struct made){.value_bytes = 100}, 1); /* new names, no new epoch */
        during_fsync = begin_epoch_and_fail;
        assert_int_equal(partition_log_flush(other.log), -EMFILE);
        syncs.epochs = 0;
        assert_int_equal(partition_log_flush(other.log), 0);
        assert_int_equal(syncs.epochs, 1);
        partition_log_free(other.log);
}

static char sealed_index[256];
static struct buf sealed_entries;

/* The segment that the flush comes to next is cut off, and another one has its name. */
static void replace_segments(void *userdata)
{
        struct partition_log *l = userdata;
        const char *active = last_file(partition_log_dir(l), ".log");
        int64_t base = strtoll(strrchr(active, '/') + 1, NULL, 10);

        (void)snprintf(sealed_index, sizeof(sealed_index), "%.*s.index", (int)(strlen(active) - 4), active);
        assert_int_equal(partition_log_truncate_to(l, base), 0);
        append_many(l, 40, (struct made){.value_bytes = 100, .timestamp_ms = 50000}, 2);
        file_read(sealed_index, &sealed_entries);
        assert_true(sealed_entries.len > 0);
}

static void a_flush_does_not_write_into_the_index_of_a_later_segment(void **state)
{
        cleanup_with(buf_donep) struct buf after = {0};
        struct log_config c = small_config();
        struct partition_log *l;

        c.segment_bytes = 1500;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, 13, (struct made){.value_bytes = 140}, 1);
        assert_int_equal(count_files(tmpdir_path(state, "t-0"), ".log"), 2);
        syncs.userdata = l;
        syncs.during = replace_segments;
        assert_int_equal(partition_log_flush(l), 0);
        assert_null(syncs.during);
        file_read(sealed_index, &after);
        assert_int_equal(after.len, sealed_entries.len);
        assert_memory_equal(after.data, sealed_entries.data, after.len);
        buf_done(&sealed_entries);
        partition_log_free(l);
}

/* A longer name may take room that a full disk has not. The next start must find no segment before a hole. */
static void a_segment_that_cannot_be_renamed_is_deleted_all_the_same(void **state)
{
        struct log_config c = small_config();

        c.segment_bytes = 1000;
        c.retention_bytes = 2000;
        for (int n = 0; n < 3; n++) { /* of its files */
                char dir[256];
                struct partition_log *l;

                (void)snprintf(dir, sizeof(dir), "%s-%d", tmpdir_path(state, "t"), n);
                l = open_log(dir, &c, 0, false);
                append_many(l, 60, (struct made){.value_bytes = 40}, 1);
                arm(n, ENOSPC, false, false);
                assert_true(partition_log_retain(l, 0, 60) > 2);
                assert_true(fault.fired);
                disarm();
                partition_log_unref(l);
                l = open_log(dir, &c, 0, false);
                assert_true(partition_log_start_offset(l) > 0);
                assert_int_equal(partition_log_end_offset(l), 60);
                check_readable(l, 300);
                partition_log_free(l);
        }
}

static void append_one(void *userdata)
{
        assert_int_equal(append_made(userdata, &(struct made){.value_bytes = 400}, 1, NULL), 0);
}

/* They are never made again once the recovery point is behind their segment. */
static void indexes_of_a_segment_that_is_sealed_during_a_flush_are_synced(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l;

        c.segment_bytes = 1000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, 2, (struct made){.value_bytes = 300, .timestamp_ms = 5}, 1);
        syncs.during = append_one;
        syncs.userdata = l;
        assert_int_equal(partition_log_flush(l), 0);
        assert_int_equal(count_files(tmpdir_path(state, "t-0"), ".log"), 2);
        assert_int_equal(partition_log_recovery_point(l), 0);
        syncs.indexes = 0;
        assert_int_equal(partition_log_flush(l), 0);
        assert_int_equal(partition_log_recovery_point(l), 3);
        assert_int_equal(syncs.indexes, 2);
        partition_log_free(l);
}

static void delete_it(void *userdata)
{
        assert_int_equal(log_manager_delete(userdata, "t", 0), 0);
}

/* That is no failure that anybody should hear of. */
static void a_log_may_be_deleted_while_it_is_flushed(void **state)
{
        struct log_manager_options o = {
                .log_dirs = tmpdir_path(state, "d"), .broker_id = 1, .recovery_threads = 1};
        struct log_manager *m = NULL;
        struct partition_log *l;

        o.defaults = small_config();
        assert_int_equal(log_manager_open(&o, "c", &m, NULL), 0);
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        append_many(l, 5, (struct made){0}, 1);
        l = partition_log_ref(l);
        syncs.during = delete_it;
        syncs.userdata = m;
        assert_int_equal(partition_log_flush(l), 0);
        assert_int_equal(partition_log_flush(l), 0);
        partition_log_unref(l);
        log_manager_free(m);
}

/* It is tried again, and then it is gone: a new log of that name must find nothing. */
static void a_log_that_cannot_be_deleted_is_not_forgotten(void **state)
{
        static const int errors[] = {ENOSPC, EIO};
        struct log_manager_options o = {
                .log_dirs = tmpdir_path(state, "d"), .broker_id = 1, .recovery_threads = 1};
        struct log_manager *m = NULL;
        struct partition_log *l;

        o.defaults = small_config();
        assert_int_equal(log_manager_open(&o, "c", &m, NULL), 0);
        for (int32_t p = 0; p < 4; p++) {
                assert_int_equal(log_manager_get(m, "t", p, true, &l), 0);
                append_many(l, 5, (struct made){0}, 1);
                arm(0, errors[p / 2], p % 2, false);
                /* Without its files there is room for a longer name. */
                assert_int_equal(log_manager_delete(m, "t", p), p == 0 ? 0 : -errors[p / 2]);
                assert_true(fault.fired);
                disarm();
                assert_int_equal(log_manager_delete(m, "t", p), p == 0 ? -ENOENT : 0);
                assert_int_equal(log_manager_get(m, "t", p, true, &l), 0);
                assert_int_equal(partition_log_end_offset(l), 0);
        }
        log_manager_free(m);
}

/* The bytes are what was waited for. Where the index has no room a start reads the log instead. */
static void a_flush_needs_no_room_for_an_index(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);

        append_many(l, 5, (struct made){.timestamp_ms = 5}, 1);
        arm(0, ENOSPC, false, true);
        assert_int_equal(partition_log_flush(l), 0);
        assert_true(fault.fired);
        disarm();
        assert_int_equal(partition_log_recovery_point(l), 5);
        partition_log_unref(l);
        l = open_log(tmpdir_path(state, "t-0"), NULL, 5, false);
        assert_int_equal(partition_log_end_offset(l), 5);
        assert_int_equal(check_readable(l, 1 << 20), 5);
        partition_log_free(l);
}

/* The manager's checkpoint may still say 40: after a crash nothing below it is looked at. */
static void a_segment_sealed_below_a_checkpointed_recovery_point_is_synced_first(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l;
        int64_t sealed = 0;

        c.segment_bytes = 1000;
        l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);
        append_many(l, 40, (struct made){.value_bytes = 40}, 1);
        assert_int_equal(partition_log_flush(l), 0);
        syncs.n = 0;
        append_many(l, 20, (struct made){.value_bytes = 40}, 1);
        assert_int_equal(syncs.n, 0);
        assert_int_equal(partition_log_truncate_to(l, 50), 0); /* above it: none needed */
        assert_int_equal(syncs.n, 0);
        assert_int_equal(partition_log_truncate_to(l, 5), 0);
        assert_true(syncs.n > 0);
        while (partition_log_end_offset(l) < 80) {
                size_t n = count_files(tmpdir_path(state, "t-0"), ".log");
                int64_t end = partition_log_end_offset(l);

                syncs.n = 0;
                append_many(l, 1, (struct made){.value_bytes = 40}, 2);
                if (count_files(tmpdir_path(state, "t-0"), ".log") == n)
                        continue;
                assert_int_equal(syncs.n > 0, end <= 40);
                sealed++;
        }
        assert_true(sealed > 4);
        partition_log_free(l);
}

/* When the checkpoint says less a follower that copies gigabytes need not wait for the disk at each segment.
 */
static void a_log_that_was_cut_syncs_segments_until_the_checkpoint_follows(void **state)
{
        struct log_manager_options o = {
                .log_dirs = tmpdir_path(state, "d"), .broker_id = 1, .recovery_threads = 1};
        struct log_hw hw = {"t", 0, 5};
        struct log_manager *m = NULL;
        struct partition_log *l;

        o.defaults = small_config();
        o.defaults.segment_bytes = 1000;
        assert_int_equal(log_manager_open(&o, "c", &m, NULL), 0);
        assert_int_equal(log_manager_get(m, "t", 0, true, &l), 0);
        append_many(l, 100, (struct made){.value_bytes = 40}, 1);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_int_equal(partition_log_truncate_to(l, 5), 0);
        for (int written = 0; written < 2; written++) {
                syncs.n = 0;
                append_many(l, 40, (struct made){.value_bytes = 40}, 2);
                assert_int_equal(syncs.n > 0, !written);
                assert_int_equal(log_manager_write_hw_checkpoint(m, &hw, 1), 0);
        }
        log_manager_free(m);
}

/* One life of a log under a fault. Returns how many records are there for certain. */
static int64_t live(struct partition_log *l)
{
        int64_t sure = 0;

        for (int i = 0; i < 24; i++) {
                struct made m = {.n_records = 2,
                                 .value_bytes = 60,
                                 .producer_id = 9,
                                 .sequence = (int32_t)sure,
                                 .timestamp_ms = i};

                if (append_made(l, &m, i / 8, NULL) == 0)
                        sure += 2;
                if (i == 10)
                        (void)!partition_log_flush(l);
                if (i == 16 && partition_log_truncate_to(l, 20) == 0)
                        sure = MIN(sure, 20);
                if (i == 16)
                        sure = MIN(sure, 20);
                assert_true(partition_log_end_offset(l) >= 0);
        }
        return sure;
}

static void every_single_failure_is_survived(void **state)
{
        static const int errors[] = {ENOSPC, EIO};
        struct log_config c = small_config();
        char dir[256];
        int n = 0;

        c.segment_bytes = 900;
        for (size_t e = 0; e < ARRAY_SIZE(errors); e++) {
                bool fired = true;

                for (n = 0; fired; n++) {
                        struct partition_log *l = NULL;
                        int64_t sure = 0;

                        (void)snprintf(dir, sizeof(dir), "%s-%zu-%d", tmpdir_path(state, "t"), e, n);
                        arm(n, errors[e], false, false);
                        if (partition_log_open(dir, &c, 0, false, &l) == 0) {
                                sure = live(l);
                                assert_true(partition_log_end_offset(l) >= sure);
                                if (n % 2)
                                        partition_log_free(l);
                                else
                                        partition_log_unref(l);
                        }
                        fired = fault.fired;
                        disarm();
                        l = open_log(dir, &c, 0, false);
                        assert_true(partition_log_end_offset(l) >= sure);
                        check_readable(l, 300);
                        append_many(l, 1, (struct made){.producer_id = 10}, 9);
                        partition_log_free(l);
                }
                assert_true(n > 50); /* it was worth it */
        }
}

/* After a truncation that failed either nothing has changed, or the log is to be opened again: else a
 * follower would go on behind bytes that are still there. */
static void a_truncation_that_fails_leaves_no_log_in_doubt(void **state)
{
        static const int errors[] = {ENOSPC, EDQUOT, EIO};
        struct log_config c = small_config();
        int n = 0;

        c.segment_bytes = 900;
        for (size_t e = 0; e < 2 * ARRAY_SIZE(errors); e++) {
                bool fired = true;

                for (n = 0; fired; n++) {
                        struct partition_log *l;
                        char dir[256];
                        int r;

                        (void)snprintf(dir, sizeof(dir), "%s-%zu-%d", tmpdir_path(state, "t"), e, n);
                        l = open_log(dir, &c, 0, false);
                        for (int i = 0; i < 4; i++)
                                append_many(l, 5, (struct made){.value_bytes = 60, .timestamp_ms = i}, i);
                        assert_int_equal(partition_log_flush(l), 0);
                        arm(n, errors[e / 2], false, false);
                        r = e % 2 ? partition_log_truncate_to(l, 8)
                                  : partition_log_truncate_fully_and_start_at(l, 8);
                        fired = fault.fired;
                        disarm();
                        assert_int_equal(partition_log_failed(l), r == -EIO);
                        if (r != -EIO) {
                                assert_int_equal(partition_log_end_offset(l), r < 0 ? 20 : 8);
                                append_many(l, 5, (struct made){.value_bytes = 60}, 5);
                                check_readable(l, 300);
                        }
                        partition_log_free(l);
                        l = open_log(dir, &c, 0, false);
                        check_readable(l, 300);
                        append_many(l, 1, (struct made){0}, 9);
                        partition_log_free(l);
                }
                assert_true(n > 4);
        }
}

/* A follower has to cut its log although there is no room even for an index. */
static void a_full_disk_does_not_keep_a_log_from_being_cut(void **state)
{
        struct log_config c = small_config();

        c.segment_bytes = 900;
        c.index_interval_bytes = 4096; /* there is none yet */
        for (int64_t cut = 0; cut <= 20; cut++) {
                struct partition_log *l;
                char dir[256];

                (void)snprintf(dir, sizeof(dir), "%s-%d", tmpdir_path(state, "t"), (int)cut);
                l = open_log(dir, &c, 0, false);
                append_many(l, 20, (struct made){.value_bytes = 60}, 1);
                arm(0, ENOSPC, true, true);
                assert_int_equal(partition_log_truncate_to(l, cut), 0);
                disarm();
                append_many(l, 20, (struct made){.value_bytes = 60}, 2);
                assert_int_equal(check_readable(l, 300), cut + 20);
                partition_log_unref(l);
                l = open_log(dir, &c, 0, false);
                assert_int_equal(check_readable(l, 300), cut + 20);
                partition_log_free(l);
        }
}

/* From one system call on none does anything any more, as after a kill. */
static void a_cut_of_what_was_lent_may_end_anywhere(void **state)
{
        bool fired = true;

        for (int n = 0; fired; n++) {
                cleanup_with(buf_donep) struct buf copied = {0};
                struct segment_loan loan = {0};
                struct partition_log *l;
                char dir[256];
                size_t len;

                (void)snprintf(dir, sizeof(dir), "%s-%d", tmpdir_path(state, "t"), n);
                l = open_log(dir, NULL, 0, false);
                append_many(l, 20, (struct made){.value_bytes = 4000}, 1);
                assert_int_equal(
                        partition_log_read_or_lend(l, 0, 20, 1 << 20, true, &copied, &len, &loan, NULL), 0);
                assert_non_null(loan.segment);
                segment_loan_done(&loan);
                arm(n, EIO, true, false);
                (void)!partition_log_truncate_to(l, 10);
                fired = fault.fired;
                partition_log_unref(l);
                disarm();
                l = open_log(dir, NULL, 0, false);
                assert_true(partition_log_end_offset(l) >= 10);
                check_readable(l, 5000);
                partition_log_free(l);
        }
}

static void cut(struct partition_log *l)
{
        (void)!partition_log_truncate_to(l, 18);
}

static void cut_much(struct partition_log *l)
{
        (void)!partition_log_truncate_to(l, 3);
}

static void start_before(struct partition_log *l)
{
        (void)!partition_log_truncate_fully_and_start_at(l, 3);
}

static void start_behind(struct partition_log *l)
{
        (void)!partition_log_truncate_fully_and_start_at(l, 100);
}

static void retain(struct partition_log *l)
{
        (void)!partition_log_retain(l, 0, 40);
        (void)partition_log_reap(l);
}

static void delete_all(struct partition_log *l)
{
        (void)!partition_log_advance_start(l, 40, 40);
        (void)!partition_log_retain(l, 0, 40);
}

static void append(struct partition_log *l)
{
        for (int i = 0; i < 20; i++)
                (void)!append_made(l, &(struct made){.value_bytes = 60}, 7, NULL);
}

/* A gap that batches fill whole. */
static void follow_far(struct partition_log *l)
{
        (void)!follow_made(l, &(struct made){.base_offset = 40 + (INT64_C(4) << 31), .epoch = 7});
}

static void flush_and_close(struct partition_log *l)
{
        (void)!partition_log_flush(l);
        (void)!partition_log_close(l);
}

/* The recovery point that a start is told may be older or newer than what was done. */
static void a_kill_between_any_two_calls_leaves_a_log(void **state)
{
        static const struct {
                void (*fn)(struct partition_log *l);
                int64_t end; /* at least */
        } ops[] = {{cut, 18},        {cut_much, 3}, {start_before, 0}, {start_behind, 0},    {retain, 40},
                   {delete_all, 40}, {append, 40},  {follow_far, 40},  {flush_and_close, 40}};
        struct log_config c = small_config();

        c.segment_bytes = 900;
        c.retention_bytes = 2000;
        for (size_t i = 0; i < 2 * ARRAY_SIZE(ops); i++) {
                int status = 0, n = 0;

                for (; WEXITSTATUS(status) == 0; n++) {
                        struct partition_log *l;
                        char dir[256];
                        pid_t pid;

                        (void)snprintf(dir, sizeof(dir), "%s-%zu-%d", tmpdir_path(state, "t"), i, n);
                        l = open_log(dir, &c, 0, false);
                        for (int e = 0; e < 4; e++)
                                append_many(l, 10, (struct made){.value_bytes = 60, .timestamp_ms = e}, e);
                        if (i % 2)
                                assert_int_equal(partition_log_flush(l), 0);
                        pid = fork();
                        if (pid == 0) {
                                arm(n, KILLED, false, false);
                                ops[i / 2].fn(l);
                                _exit(1);
                        }
                        assert_int_equal(waitpid(pid, &status, 0), pid);
                        assert_true(WIFEXITED(status));
                        partition_log_unref(l);
                        l = open_log(dir, &c, i % 2 ? 40 : 0, false);
                        assert_true(partition_log_end_offset(l) >= ops[i / 2].end);
                        check_readable(l, 300);
                        append_many(l, 20, (struct made){.value_bytes = 60}, 9);
                        check_readable(l, 300);
                        partition_log_unref(l);
                        l = open_log(dir, &c, i % 2 ? 40 : 0, false);
                        check_readable(l, 300);
                        partition_log_free(l);
                }
                assert_true(n > 2); /* it was worth it */
        }
}

/* Where a batch goes whole because the cut is inside it, the others are not looked at for that. */
/* They wait in memory for room, and a clean start takes those in the files for whole. */
static void indexes_of_a_start_on_a_full_disk_are_written_when_the_log_is_closed(void **state)
{
        const char *dir = tmpdir_path(state, "t-0"),
                   *index = tmpdir_path(state, "t-0/00000000000000000000.index");
        struct log_config c = small_config();
        struct partition_log *l;
        int64_t size;

        c.segment_bytes = 2000;
        l = open_log(dir, &c, 0, false);
        append_many(l, 60, (struct made){0}, 1);
        partition_log_unref(l);
        size = file_size(index);
        fault.left = 0, fault.error = ENOSPC, fault.sticky = fault.only_data = true;
        l = open_log(dir, &c, 0, false);
        assert_true(fault.fired && file_size(index) < size);
        fault.left = -1;
        partition_log_free(l);
        assert_int_equal(file_size(index), size);
}

static void a_cut_inside_the_newest_batch_reads_little(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);

        append_many(l, 500, (struct made){.n_records = 2, .value_bytes = 3000}, 1);
        n_reads = 0;
        assert_int_equal(partition_log_truncate_to(l, 999), 0);
        assert_int_equal(partition_log_end_offset(l), 998);
        assert_true(n_reads > 0 && n_reads < 50);
        partition_log_free(l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, quiet_setup, quiet_teardown)
                T(a_full_disk_leaves_nothing_torn_and_service_resumes),
                T(a_resend_after_a_full_disk_is_no_duplicate),
                T(after_an_io_error_nothing_is_appended_until_the_log_is_opened_again),
                T(a_failed_sync_is_not_tried_again),
                T(a_flush_that_a_truncation_overtakes_does_not_move_the_recovery_point),
                T(a_flush_does_not_write_into_the_index_of_a_later_segment),
                T(a_segment_that_cannot_be_renamed_is_deleted_all_the_same),
                T(indexes_of_a_segment_that_is_sealed_during_a_flush_are_synced),
                T(a_log_may_be_deleted_while_it_is_flushed),
                T(a_log_that_cannot_be_deleted_is_not_forgotten),
                T(a_flush_needs_no_room_for_an_index),
                T(a_flush_waits_for_names_that_another_one_syncs),
                T(a_segment_sealed_below_a_checkpointed_recovery_point_is_synced_first),
                T(a_log_that_was_cut_syncs_segments_until_the_checkpoint_follows),
                T(every_single_failure_is_survived),
                T(a_truncation_that_fails_leaves_no_log_in_doubt),
                T(a_full_disk_does_not_keep_a_log_from_being_cut),
                T(a_failed_flush_forgets_nothing_that_came_meanwhile),
                T(a_cut_of_what_was_lent_may_end_anywhere),
                T(indexes_of_a_start_on_a_full_disk_are_written_when_the_log_is_closed),
                T(a_cut_inside_the_newest_batch_reads_little),
                T(a_kill_between_any_two_calls_leaves_a_log),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
