/* Which readers have pages released behind them, with a fake mincore(). */
#include "log_testing.h"

#include <semaphore.h>

#include "log/cache_load.h"
#include "log/disk_queue.h"
#include "log/partition_log_internal.h"

#define MIB (INT64_C(1) << 20)

static _Atomic size_t cached_every; /* of so many pages, the last is cached */
static _Atomic int64_t released_end;

int __wrap_mincore(void *address, size_t len, unsigned char *resident);
void __wrap_page_cache_drop(int fd, int64_t from, int64_t to);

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

static void on_loaded(void *userdata)
{
        (void)sem_post(userdata);
}

static void miss_every_megabyte(const char *dir)
{
        struct log_config c = small_config();
        struct partition_log *l = open_log(dir, &c, 0, false);
        sem_t loaded;

        released_end = 0;
        assert_int_equal(sem_init(&loaded, 0, 0), 0);
        append_many(l, 12 * 1024, (struct made){.value_bytes = 1024}, 1);
        l->readers = disk_queue_new("disk-read", 1);
        for (int64_t at = 0; at < 12 * MIB; at += MIB) {
                struct cache_miss miss = {.log = partition_log_ref(l),
                                          .segment = segment_ref(log_active(l)),
                                          .position = at,
                                          .len = MIB,
                                          .streams = true};

                assert_int_equal(cache_load_start(&miss, on_loaded, &loaded), 0);
                assert_int_equal(sem_wait(&loaded), 0);
        }
        l->readers = disk_queue_free(l->readers);
        partition_log_free(l);
}

static void a_replay_releases_the_pages_behind_it(void **state)
{
        cached_every = 100;
        miss_every_megabyte(tmpdir_path(state, "t-0"));
        assert_in_range(released_end, 6 * MIB, 10 * MIB);
}

static void holes_in_a_cached_log_release_nothing(void **state)
{
        cached_every = 2;
        miss_every_megabyte(tmpdir_path(state, "t-0"));
        assert_int_equal(released_end, 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(a_replay_releases_the_pages_behind_it, memdir_setup,
                                                tmpdir_teardown),
                cmocka_unit_test_setup_teardown(holes_in_a_cached_log_release_nothing, memdir_setup,
                                                tmpdir_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
