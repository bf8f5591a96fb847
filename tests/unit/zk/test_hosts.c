/* zookeeper.connect, and what the library is given of it. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>
#include <zookeeper/zookeeper.h>

#include "zk/zk_hosts.h"

static void resolves_to(const char *connect, const char *expected, const char *expected_chroot)
{
        cleanup_with(zk_hosts_freep) struct zk_hosts *hosts = NULL;
        cleanup_with(freep) char *chroot = NULL, *addresses = NULL;

        assert_int_equal(zk_hosts_parse(connect, &hosts, &chroot), 0);
        assert_string_equal(chroot, expected_chroot);
        assert_true(zk_hosts_numeric(hosts));
        assert_int_equal(zk_hosts_resolve(hosts, &addresses), 0);
        assert_string_equal(addresses, expected);
}

static void addresses_come_sorted_and_in_an_odd_number(void **state)
{
        (void)state;
        resolves_to("127.0.0.2:5,127.0.0.1,127.0.0.2:5/kafka/", "127.0.0.1:2181,127.0.0.2:5," ZK_HOSTS_FILLER,
                    "/kafka");
        resolves_to("127.0.0.2:5,127.0.0.2:5", "127.0.0.2:5", "");
}

static void ipv6_addresses_are_written_as_the_library_reads_them(void **state)
{
        zhandle_t *zh;

        (void)state;
        resolves_to("[::1]:2181,127.0.0.1:2182/a", "127.0.0.1:2182,::1:2181," ZK_HOSTS_FILLER, "/a");
        zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
        zh = zookeeper_init("::1:2181", NULL, 1000, NULL, NULL, 0);
        assert_non_null(zh);
        (void)zookeeper_close(zh);
        assert_null(zookeeper_init("[::1]:2181", NULL, 1000, NULL, NULL, 0));
}

static void what_is_no_list_of_hosts_is_refused(void **state)
{
        static const char *const bad[] = {"", "h:99999", "::1:2181", "[::1", "h1,,h2", "/a"};
        cleanup_with(zk_hosts_freep) struct zk_hosts *hosts = NULL;
        cleanup_with(freep) char *chroot = NULL;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(zk_hosts_parse(bad[i], &hosts, &chroot), -EINVAL);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(addresses_come_sorted_and_in_an_odd_number),
                cmocka_unit_test(ipv6_addresses_are_written_as_the_library_reads_them),
                cmocka_unit_test(what_is_no_list_of_hosts_is_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
