/* Segments are files that are open only while there is room. Linked with --wrap for the calls that keep the
 * errors of a write-back. */
#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/slog.h"
#include "log/file_cache.h"

#define LOGS        5000
#define DESCRIPTORS 256

static struct {
        bool msync_fails, fdatasync_fails, no_mappings;
        _Atomic int n_fdatasync;
} fault;

int __real_msync(void *p, size_t n, int flags);
int __wrap_msync(void *p, size_t n, int flags);
int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd);
void *__real_mmap64(void *p, size_t n, int prot, int flags, int fd, off_t at);
void *__wrap_mmap64(void *p, size_t n, int prot, int flags, int fd, off_t at);

int __wrap_msync(void *p, size_t n, int flags)
{
        int r = __real_msync(p, n, flags);

        errno = fault.msync_fails ? EIO : errno;
        return fault.msync_fails ? -1 : r;
}

/* As Linux does: of two that sync one description at once only one is told of a failed write-back. */
static struct {
        pthread_mutex_t lock;
        pthread_cond_t moved;
        bool armed, syncing, other_done;
} told_once = {.lock = PTHREAD_MUTEX_INITIALIZER, .moved = PTHREAD_COND_INITIALIZER};

static bool is_told(void)
{
        struct timespec until;
        bool told;

        pthread_mutex_lock(&told_once.lock);
        told = told_once.armed;
        told_once.armed = false;
        told_once.syncing |= told;
        pthread_cond_broadcast(&told_once.moved);
        (void)clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec++; /* the other one may have to wait for us */
        while (told && !told_once.other_done &&
               pthread_cond_timedwait(&told_once.moved, &told_once.lock, &until) == 0)
                ;
        pthread_mutex_unlock(&told_once.lock);
        return told;
}

int __wrap_fdatasync(int fd)
{
        if (is_told()) {
                errno = EIO;
                return -1;
        }
        fault.n_fdatasync++;
        errno = EIO;
        return fault.fdatasync_fails ? -1 : __real_fdatasync(fd);
}

void *__wrap_mmap64(void *p, size_t n, int prot, int flags, int fd, off_t at)
{
        errno = ENOMEM;
        return fd >= 0 && fault.no_mappings ? MAP_FAILED : __real_mmap64(p, n, prot, flags, fd, at);
}

static int setup(void **state)
{
        fault.msync_fails = fault.fdatasync_fails = fault.no_mappings = false;
        file_cache_set_max(0);
        slog_set_level((enum slog_level)0); /* every failure here is meant */
        return memdir_setup(state);
}

/* The limit on descriptors becomes @n; returns what it was. */
static rlim_t limit_descriptors(rlim_t n)
{
        struct rlimit l;
        rlim_t before;

        assert_int_equal(getrlimit(RLIMIT_NOFILE, &l), 0);
        before = l.rlim_cur;
        l.rlim_cur = n;
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &l), 0);
        file_cache_set_max(0);
        return before;
}

static struct partition_log *open_nth(void **state, int i)
{
        char name[32];

        (void)snprintf(name, sizeof(name), "t-%d", i);
        return open_log(tmpdir_path(state, name), NULL, 0, false);
}

static void five_thousand_logs_run_under_a_limit_of_256_descriptors(void **state)
{
        rlim_t before = limit_descriptors(DESCRIPTORS);
        struct partition_log **logs = calloc(LOGS, sizeof(*logs));

        assert_non_null(logs);
        for (int i = 0; i < LOGS; i++)
                logs[i] = open_nth(state, i);
        for (int round = 0; round < 3; round++)
                for (int i = 0; i < LOGS; i++)
                        append_many(logs[i], 1, (struct made){.value_bytes = 100}, round);
        assert_in_range(file_cache_count(), DESCRIPTORS / 4, DESCRIPTORS / 2);
        for (int i = 0; i < LOGS; i++) {
                assert_int_equal(check_readable(logs[i], 1 << 20), 3);
                assert_int_equal(partition_log_truncate_to(logs[i], 2), 0);
                if (i % 10 == 0)
                        assert_int_equal(partition_log_flush(logs[i]), 0);
                partition_log_free(logs[i]);
        }
        assert_int_equal(file_cache_count(), 0);
        for (int i = 0; i < LOGS; i += 100) {
                struct partition_log *l = open_nth(state, i);

                assert_int_equal(check_readable(l, 1 << 20), 2);
                partition_log_free(l);
        }
        free(logs);
        (void)limit_descriptors(before);
}

/* Connections may have taken all of them. */
static void a_log_takes_the_descriptor_of_another_when_there_is_none(void **state)
{
        rlim_t before = limit_descriptors(DESCRIPTORS);
        struct partition_log *logs[4];
        int taken[DESCRIPTORS], n = 0;

        for (int i = 0; i < 4; i++) {
                logs[i] = open_nth(state, i);
                append_many(logs[i], 1, (struct made){0}, 1);
        }
        while ((taken[n] = dup(0)) >= 0)
                n++;
        assert_int_equal(errno, EMFILE);
        for (int i = 0; i < 12; i++) {
                append_many(logs[i % 4], 1, (struct made){0}, 2);
                assert_int_equal(check_readable(logs[i % 4], 1 << 20), 2 + i / 4);
        }
        while (n > 0)
                (void)close(taken[--n]);
        for (int i = 0; i < 4; i++)
                partition_log_free(logs[i]);
        (void)limit_descriptors(before);
}

/* Close @l's file, by using another. */
static void push_out(void **state, const char *other)
{
        struct partition_log *l = open_log(tmpdir_path(state, other), NULL, 0, false);

        file_cache_set_max(1);
        for (int i = 0; i < 3; i++)
                append_many(l, 1, (struct made){0}, 1);
        assert_int_equal(file_cache_count(), 1);
        partition_log_free(l);
}

static void a_write_back_that_failed_after_the_file_was_closed_fails_the_flush(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);

        append_many(l, 3, (struct made){0}, 1);
        push_out(state, "t-1");
        fault.msync_fails = true;
        assert_int_equal(partition_log_flush(l), -EIO);
        fault.msync_fails = false;
        assert_int_equal(append_made(l, &(struct made){0}, 1, NULL), -EIO);
        assert_int_equal(partition_log_recovery_point(l), 0);
        partition_log_free(l);
}

static void *flush_too(void *userdata)
{
        int r;

        pthread_mutex_lock(&told_once.lock);
        while (!told_once.syncing)
                pthread_cond_wait(&told_once.moved, &told_once.lock);
        pthread_mutex_unlock(&told_once.lock);
        r = partition_log_flush(userdata);
        pthread_mutex_lock(&told_once.lock);
        told_once.other_done = true;
        pthread_cond_broadcast(&told_once.moved);
        pthread_mutex_unlock(&told_once.lock);
        return r == -EIO ? userdata : NULL;
}

/* One for flush.ms, another because a segment was sealed: both answer for the same bytes. */
static void a_failed_write_back_fails_everybody_who_flushes(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        pthread_t other;
        void *failed;

        append_many(l, 3, (struct made){0}, 1);
        told_once.armed = true;
        assert_int_equal(pthread_create(&other, NULL, flush_too, l), 0);
        assert_int_equal(partition_log_flush(l), -EIO);
        assert_int_equal(pthread_join(other, &failed), 0);
        assert_ptr_equal(failed, l);
        assert_int_equal(partition_log_recovery_point(l), 0);
        partition_log_free(l);
}

static void a_file_that_cannot_be_remembered_is_synced_before_it_is_closed(void **state)
{
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), NULL, 0, false);
        int n = fault.n_fdatasync;

        append_many(l, 3, (struct made){0}, 1);
        fault.no_mappings = true;
        push_out(state, "t-1");
        assert_true(fault.n_fdatasync > n);
        assert_int_equal(partition_log_flush(l), 0);
        append_many(l, 3, (struct made){0}, 1);
        fault.fdatasync_fails = true;
        push_out(state, "t-2");
        fault.fdatasync_fails = false;
        assert_int_equal(partition_log_flush(l), -EIO);
        partition_log_free(l);
}

/* The old log's readers must not end up in the new one's file, which has its name. */
static void a_deleted_log_is_not_read_from_its_successor(void **state)
{
        const char *dir = tmpdir_path(state, "t-0");
        struct partition_log *old = open_log(dir, NULL, 0, false), *new;
        cleanup_with(buf_donep) struct buf b = {0};
        size_t n;

        append_many(old, 2, (struct made){0}, 1);
        push_out(state, "t-1");
        (void)partition_log_ref(old);
        delete_log(old);
        new = open_log(dir, NULL, 0, false);
        append_many(new, 2, (struct made){0}, 1);
        assert_true(partition_log_read(old, 0, 2, 1 << 20, true, &b, &n) < 0);
        assert_int_equal(b.len, 0);
        assert_int_equal(check_readable(new, 1 << 20), 2);
        partition_log_unref(old);
        partition_log_free(new);
}

struct shared {
        struct partition_log *logs[8];
        atomic_bool stop;
        atomic_int reads, failures;
};

static void *read_all(void *userdata)
{
        struct shared *s = userdata;

        for (unsigned i = 0; !atomic_load(&s->stop); i++) {
                cleanup_with(buf_donep) struct buf b = {0};
                struct partition_log *l = s->logs[i % ARRAY_SIZE(s->logs)];
                struct record_batch batch;
                size_t n;

                if (partition_log_read(l, i / 8 % 20, 20, 300, true, &b, &n) < 0 ||
                    record_batch_parse(b.data, b.len, &batch) < 0 || record_batch_check(&batch) < 0 ||
                    batch.base_offset != i / 8 % 20 || (i % 50 == 0 && partition_log_flush(l) < 0))
                        atomic_fetch_add(&s->failures, 1);
                atomic_fetch_add(&s->reads, 1);
        }
        return NULL;
}

/* Meant to be run under TSan, too. */
static void files_are_closed_under_readers_writers_and_flushers(void **state)
{
        int64_t deadline = clock_mono_ms() + 700;
        struct shared s = {.stop = false};
        pthread_t threads[3];

        file_cache_set_max(2);
        for (int i = 0; i < 8; i++) {
                s.logs[i] = open_nth(state, i);
                append_many(s.logs[i], 20, (struct made){0}, 1);
        }
        for (size_t i = 0; i < ARRAY_SIZE(threads); i++)
                assert_int_equal(pthread_create(&threads[i], NULL, read_all, &s), 0);
        for (int i = 0; clock_mono_ms() < deadline || atomic_load(&s.reads) < 100; i++)
                append_many(s.logs[i % 8], 1, (struct made){0}, 1);
        atomic_store(&s.stop, true);
        for (size_t i = 0; i < ARRAY_SIZE(threads); i++)
                assert_int_equal(pthread_join(threads[i], NULL), 0);
        assert_int_equal(s.failures, 0);
        assert_in_range(file_cache_count(), 1, 2 + ARRAY_SIZE(threads) + 1);
        for (int i = 0; i < 8; i++) {
                check_readable(s.logs[i], 1 << 20);
                partition_log_free(s.logs[i]);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, tmpdir_teardown)
                T(five_thousand_logs_run_under_a_limit_of_256_descriptors),
                T(a_log_takes_the_descriptor_of_another_when_there_is_none),
                T(a_write_back_that_failed_after_the_file_was_closed_fails_the_flush),
                T(a_failed_write_back_fails_everybody_who_flushes),
                T(a_file_that_cannot_be_remembered_is_synced_before_it_is_closed),
                T(a_deleted_log_is_not_read_from_its_successor),
                T(files_are_closed_under_readers_writers_and_flushers),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
