/* descriptors_core: dividing the limit of open files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "server/descriptors_core.h"

static struct descriptor_demand defaults_at(int64_t limit)
{
        return (struct descriptor_demand){.limit = limit, .max_connections = 20000, .network_threads = 8};
}

static void no_number_of_connections_exceeds_the_limit(void **state)
{
        (void)state;
        for (int64_t limit = 256; limit < 3000000; limit += limit / 7) {
                struct descriptor_demand d = defaults_at(limit);
                struct descriptor_shares s;

                d.tls = limit % 2 == 0;
                s = descriptors_divide(&d);
                for (int32_t n = s.clients + s.brokers; n > 0; n /= 2) {
                        int64_t logs = descriptors_for_logs(&s, n);

                        assert_in_range(logs, limit / 4, limit / 2);
                        assert_in_range(n + logs + s.internal + s.admin + s.handshakes, 0, limit);
                }
        }
}

static void the_limit_of_the_unit_file_lowers_nothing(void **state)
{
        struct descriptor_demand d = defaults_at(1048576);
        struct descriptor_shares s;

        (void)state;
        d.tls = true;
        s = descriptors_divide(&d);
        assert_int_equal(s.clients, 20000);
        assert_int_equal(s.brokers, 256);
        assert_int_equal(s.admin, 256);
        assert_int_equal(s.handshakes, 2048);
        assert_int_equal(descriptors_for_logs(&s, 20256), 524288);
}

static void logs_give_up_half_of_their_share_as_clients_connect(void **state)
{
        const struct descriptor_demand d = defaults_at(1024);
        const struct descriptor_shares s = descriptors_divide(&d);

        (void)state;
        assert_int_equal(s.clients, 432);
        assert_int_equal(descriptors_for_logs(&s, 0), 512);
        assert_int_equal(descriptors_for_logs(&s, 300), 388);
        assert_int_equal(descriptors_for_logs(&s, 432), 256);
}

static void extreme_limits_leave_every_share_positive(void **state)
{
        static const int64_t limits[] = {0, 64, INT64_MAX};

        (void)state;
        for (size_t i = 0; i < 3; i++) {
                const struct descriptor_demand d = defaults_at(limits[i]);
                const struct descriptor_shares s = descriptors_divide(&d);

                assert_true(s.clients > 0 && s.admin > 0 && s.brokers > 0);
                assert_true(descriptors_for_logs(&s, INT32_MAX) > 0);
        }
}

static void the_suggested_limit_fits_max_connections(void **state)
{
        struct descriptor_demand d = defaults_at(1024);

        (void)state;
        d.limit = descriptors_needed(&d);
        assert_int_equal(d.limit, 32768);
        assert_int_equal(descriptors_divide(&d).clients, 20000);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_number_of_connections_exceeds_the_limit),
                cmocka_unit_test(the_limit_of_the_unit_file_lowers_nothing),
                cmocka_unit_test(logs_give_up_half_of_their_share_as_clients_connect),
                cmocka_unit_test(extreme_limits_leave_every_share_positive),
                cmocka_unit_test(the_suggested_limit_fits_max_connections),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
