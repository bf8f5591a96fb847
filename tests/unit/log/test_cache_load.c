/* Which pages are loaded, kept and released, with a fake mincore(). */
#include "log_testing.h"

#include <semaphore.h>

#include "base/clock.h"
#include "log/cache_load.h"
#include "log/dir_readers.h"
#include "log/partition_log_internal.h"

#define MIB (INT64_C(1) << 20)

static _Atomic size_t cached_every = 1; /* of so many pages, the last is cached */
static _Atomic int64_t released_end, n_awaits, awaited_position;

int __wrap_mincore(void *address, size_t len, unsigned char *resident);
void __wrap_page_cache_drop(int fd, int64_t from, int64_t to);
int __wrap_page_cache_await(int fd, int64_t position, int64_t len);
int __real_page_cache_await(int fd, int64_t position, int64_t len);

int __wrap_mincore(void *address, size_t len, unsigned char *resident)
{
        (void)address;
        for (size_t i = 0; i < len / (size_t)getpagesize(); i++)
                resident[i] = (i + 1) % cached_every == 0;
        return 0;
}

void __wrap_page_cache_drop(int fd, int64_t from, int64_t to)
{
        (void)fd;
        if (from < to)
                released_end = to;
}

int __wrap_page_cache_await(int fd, int64_t position, int64_t len)
{
        awaited_position = position;
        n_awaits++;
        return __real_page_cache_await(fd, position, len);
}

static void on_loaded(void *userdata)
{
        (void)sem_post(userdata);
}

static struct partition_log *open_filled(void **state)
{
        struct log_config c = small_config();
        struct partition_log *l = open_log(tmpdir_path(state, "t-0"), &c, 0, false);

        released_end = n_awaits = 0;
        append_many(l, 12 * 1024 + 1, (struct made){.value_bytes = 1024}, 1);
        l->readers = dir_readers_new();
        log_active(l)->warmth.loaded_ms = clock_mono_ms(); /* so that readers ask the fake */
        return l;
}

static void close_filled(struct partition_log *l)
{
        l->readers = dir_readers_free(l->readers);
        partition_log_free(l);
}

static void load_megabyte(struct partition_log *l, int64_t position)
{
        struct cache_miss miss = {.log = partition_log_ref(l),
                                  .segment = segment_ref(log_active(l)),
                                  .position = position,
                                  .len = MIB,
                                  .streams = true};
        sem_t loaded;

        assert_int_equal(sem_init(&loaded, 0, 0), 0);
        assert_int_equal(cache_load_start(&miss, on_loaded, &loaded), 0);
        assert_int_equal(sem_wait(&loaded), 0);
}

static void only_a_cold_range_makes_a_replay(void **state)
{
        struct partition_log *l = open_filled(state);

        cached_every = 2;
        load_megabyte(l, 0);
        assert_false(dir_readers_is_replaying(l->readers, clock_mono_ms()));
        cached_every = 100;
        load_megabyte(l, MIB);
        assert_true(dir_readers_is_replaying(l->readers, clock_mono_ms()));
        assert_false(dir_readers_is_replaying(l->readers, clock_mono_ms() + 10000));
        assert_int_equal(released_end, 0);
        close_filled(l);
}

static sem_t lane_is_empty;

static void note_empty_lane(struct disk_job *job, bool cancelled)
{
        (void)job;
        (void)cancelled;
        (void)sem_post(&lane_is_empty);
}

static bool touches_last_page(struct partition_log *l, int64_t paused_ms)
{
        struct disk_job last = {.run = note_empty_lane};

        n_awaits = 0;
        partition_log_keep_last_page(l, log_active(l)->warmth.fresh_ms + paused_ms);
        assert_int_equal(sem_init(&lane_is_empty, 0, 0), 0);
        assert_int_equal(dir_readers_submit(l->readers, READ_LANE_LAST_PAGES, &last), 0);
        assert_int_equal(sem_wait(&lane_is_empty), 0);
        if (n_awaits > 0)
                assert_int_equal(awaited_position, log_active(l)->size / getpagesize() * getpagesize());
        return n_awaits > 0;
}

static void the_last_page_is_kept_for_an_hour_after_an_append(void **state)
{
        struct partition_log *l = open_filled(state);

        assert_false(touches_last_page(l, 500));
        assert_true(touches_last_page(l, 1000));
        assert_false(touches_last_page(l, 2000));
        append_many(l, 5, (struct made){.value_bytes = getpagesize() / 4}, 1);
        assert_true(touches_last_page(l, 3000));
        assert_false(touches_last_page(l, 32000));
        assert_true(touches_last_page(l, 33000));
        assert_false(touches_last_page(l, 3600000));
        close_filled(l);
}

static int scan_first_megabyte(void *userdata)
{
        int r = segment_require_records(userdata, 0, MIB);

        cached_every = 1;
        return r;
}

static void a_scan_releases_nothing_that_a_client_waits_for(void **state)
{
        struct partition_log *l = open_filled(state);
        struct segment *s = log_active(l);

        s->warmth.fresh_ms = 0;
        for (int has_client = 0; has_client < 2; has_client++) {
                if (has_client)
                        load_megabyte(l, 0);
                released_end = 0;
                cached_every = 100;
                assert_int_equal(cache_load_for_scan(scan_first_megabyte, s), 0);
                assert_int_equal(released_end, has_client ? 0 : MIB);
        }
        close_filled(l);
}

static void recent_clients_share_the_budget(void **state)
{
        struct dir_readers *r = dir_readers_new();

        (void)state;
        dir_readers_share_memory(r, 256 * MIB, 2);
        assert_int_equal(dir_readers_window(r, 1, 1000), 8 * MIB);
        assert_int_equal(dir_readers_window(r, 1, 2000), 8 * MIB);
        assert_int_equal(dir_readers_window(r, 2, 2000), 4 * MIB);
        for (uint64_t connection = 3; connection < 100; connection++)
                assert_in_range(dir_readers_window(r, connection, 2000), READ_WINDOW_MIN_BYTES, 4 * MIB);
        assert_int_equal(dir_readers_window(r, 1, 2000), READ_WINDOW_MIN_BYTES);
        assert_int_equal(dir_readers_window(r, 1, 60000), 8 * MIB);
        (void)dir_readers_free(r);
}

static sem_t may_finish;

static void wait_for_release(struct disk_job *job, bool cancelled)
{
        (void)job;
        (void)cancelled;
        (void)sem_wait(&may_finish);
}

static void no_other_load_waits_behind_those_of_consumers(void **state)
{
        const struct cache_miss others[] = {{.only_name = true},
                                            {.file = SEGMENT_FILE_TIME_INDEX},
                                            {.len = 4096},
                                            {.len = MIB, .streams = true, .for_follower = true}};
        struct partition_log *l = open_filled(state);
        struct disk_job bulk[2 * DISK_QUEUE_MAX_THREADS];
        sem_t loaded;

        cached_every = 1;
        assert_int_equal(sem_init(&may_finish, 0, 0) | sem_init(&loaded, 0, 0), 0);
        for (size_t i = 0; i < ARRAY_SIZE(bulk); i++) {
                bulk[i].run = wait_for_release;
                assert_int_equal(dir_readers_submit(l->readers, READ_LANE_CONSUMERS, &bulk[i]), 0);
        }
        for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
                struct cache_miss miss = others[i];

                miss.log = partition_log_ref(l);
                miss.segment = segment_ref(log_active(l));
                assert_int_equal(cache_load_start(&miss, on_loaded, &loaded), 0);
                assert_int_equal(sem_wait(&loaded), 0);
        }
        for (size_t i = 0; i < ARRAY_SIZE(bulk); i++)
                assert_int_equal(sem_post(&may_finish), 0);
        close_filled(l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(recent_clients_share_the_budget),
                cmocka_unit_test_setup_teardown(the_last_page_is_kept_for_an_hour_after_an_append,
                                                memdir_setup, tmpdir_teardown),
                cmocka_unit_test_setup_teardown(no_other_load_waits_behind_those_of_consumers, memdir_setup,
                                                tmpdir_teardown),
                cmocka_unit_test_setup_teardown(a_scan_releases_nothing_that_a_client_waits_for, memdir_setup,
                                                tmpdir_teardown),
                cmocka_unit_test_setup_teardown(only_a_cold_range_makes_a_replay, memdir_setup,
                                                tmpdir_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
