#include "testing.h"

#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "base/cgroup_limit.h"
#include "base/fs.h"
#include "base/processors.h"

#define BROKER "/system.slice/stepdown-broker.service"

static void write_text(void **state, const char *path, const char *text)
{
        char dir[256];

        (void)snprintf(dir, sizeof(dir), "%s", path);
        *strrchr(dir, '/') = '\0';
        assert_int_equal(fs_mkdir_p(tmpdir_path(state, dir), 0755), 0);
        assert_int_equal(fs_write_atomic(tmpdir_path(state, path), text, strlen(text)), 0);
}

static int usable(void **state)
{
        return processors_usable(*state);
}

/* What this machine and its affinity allow is the most a test can see. */
static int all(void)
{
        cpu_set_t set;

        assert_int_equal(sched_getaffinity(0, sizeof(set), &set), 0);
        return CPU_COUNT(&set);
}

static void without_a_quota_the_affinity_counts(void **state)
{
        cpu_set_t set, one;

        assert_int_equal(usable(state), all()); /* no cgroups at all */
        write_text(state, "proc/self/cgroup", "0::" BROKER "\n");
        write_text(state, "sys/fs/cgroup" BROKER "/cpu.max", "max 100000\n");
        assert_int_equal(usable(state), all());
        write_text(state, "sys/fs/cgroup" BROKER "/cpu.max", "100000000 100000\n");
        assert_int_equal(usable(state), all());

        assert_int_equal(sched_getaffinity(0, sizeof(set), &set), 0);
        CPU_ZERO(&one);
        for (int i = 0; i < CPU_SETSIZE && CPU_COUNT(&one) == 0; i++)
                if (CPU_ISSET(i, &set))
                        CPU_SET(i, &one);
        assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
        assert_int_equal(usable(state), 1);
        assert_int_equal(sched_setaffinity(0, sizeof(set), &set), 0);
}

static void a_container_has_what_its_quota_pays_for(void **state)
{
        write_text(state, "proc/self/cgroup", "0::/\n"); /* a cgroup namespace */
        write_text(state, "sys/fs/cgroup/cpu.max", "100000 100000\n");
        assert_int_equal(usable(state), 1);
        write_text(state, "sys/fs/cgroup/cpu.max", "20000 100000\n");
        assert_int_equal(usable(state), 1);
        write_text(state, "sys/fs/cgroup/cpu.max", "110000 100000\n");
        assert_int_equal(usable(state), MIN(2, all()));
}

static void the_quota_of_a_slice_holds_for_what_is_in_it(void **state)
{
        write_text(state, "proc/self/cgroup", "4:cpu:/10::/x\n0::" BROKER "\n");
        write_text(state, "sys/fs/cgroup" BROKER "/cpu.max", "max 100000\n");
        write_text(state, "sys/fs/cgroup/system.slice/cpu.max", "50000 100000\n");
        assert_int_equal(usable(state), 1);
}

static void nonsense_is_no_quota(void **state)
{
        static const char *const texts[] = {"", "\n", "0 100000", "100000 0", "-5 100000", "100000", "x y"};

        write_text(state, "proc/self/cgroup", "0::/\n");
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                write_text(state, "sys/fs/cgroup/cpu.max", texts[i]);
                assert_int_equal(usable(state), all());
        }
}

static void the_least_memory_limit_of_either_version_counts(void **state)
{
        write_text(state, "proc/self/cgroup", "7:memory:/pod/container\n0::" BROKER "\n");
        write_text(state, "sys/fs/cgroup" BROKER "/memory.max", "max\n");
        assert_int_equal(cgroup_usable_memory(*state), sysconf(_SC_PHYS_PAGES) * getpagesize());
        write_text(state, "sys/fs/cgroup/system.slice/memory.max", "300000\n");
        assert_int_equal(cgroup_usable_memory(*state), 300000);
        write_text(state, "sys/fs/cgroup" BROKER "/memory.high", "200000\n");
        assert_int_equal(cgroup_usable_memory(*state), 200000);
        write_text(state, "sys/fs/cgroup/memory/memory.limit_in_bytes", "100000\n");
        assert_int_equal(cgroup_usable_memory(*state), 100000);
}

#define PROCESSORS_TEST(f) cmocka_unit_test_setup_teardown(f, tmpdir_setup, tmpdir_teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                PROCESSORS_TEST(without_a_quota_the_affinity_counts),
                PROCESSORS_TEST(a_container_has_what_its_quota_pays_for),
                PROCESSORS_TEST(the_quota_of_a_slice_holds_for_what_is_in_it),
                PROCESSORS_TEST(nonsense_is_no_quota),
                PROCESSORS_TEST(the_least_memory_limit_of_either_version_counts),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
