#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>

#include "api/lost_host_core.h"
#include "wire/codec.h"

static bool tolerates(const char *software, int16_t key)
{
        return lost_host_tolerates(lost_host_library_of(wire_str(software), wire_str("2.10.0")), key);
}

static void only_known_libraries_are_disconnected(void **state)
{
        (void)state;
        assert_true(tolerates("confluent-kafka-dotnet", KEY_FETCH));
        assert_true(tolerates("sarama", KEY_PRODUCE));
        assert_false(tolerates("sarama", KEY_FETCH));
        assert_false(tolerates("apache-kafka-java", KEY_PRODUCE));
        assert_false(tolerates("kg", KEY_PRODUCE));
        assert_false(tolerates(NULL, KEY_PRODUCE));
}

static void groups_transactions_and_administration_are_spared(void **state)
{
        (void)state;
        assert_false(tolerates("kgo", KEY_HEARTBEAT));
        assert_false(tolerates("kgo", KEY_END_TXN));
        assert_false(tolerates("kgo", KEY_CREATE_TOPICS));
        assert_false(lost_host_tolerates_produce(-1, true));
}

static void librdkafka_counts_from_version_2_10(void **state)
{
        static const char *const recent[] = {"2.10.0", "2.16.2-rdkafka-2.16.2", "1.4.0-librdkafka-2.10.1",
                                             "10.0"};
        static const char *const others[] = {"2.0.2", "2.8.0", "2.12.0-rdkafka-2.3.0", "1.9.2", "unknown",
                                             "",      NULL};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(recent); i++)
                assert_int_equal(lost_host_library_of(wire_str("librdkafka"), wire_str(recent[i])),
                                 LIBRARY_RDKAFKA);
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_int_equal(lost_host_library_of(wire_str("librdkafka"), wire_str(others[i])),
                                 LIBRARY_OTHER);
}

static void a_go_producer_must_be_busy_on_several_partitions(void **state)
{
        struct client_habits c = {.library = LIBRARY_SARAMA, .produced_ms = 2000, .spreads = true};

        (void)state;
        assert_true(lost_host_helps(&c, 1000, 2100));
        assert_false(lost_host_helps(&c, 1000, 2500));
        c.spreads = false;
        assert_false(lost_host_helps(&c, 1000, 2100));
        c.library = LIBRARY_RDKAFKA;
        assert_true(lost_host_helps(&c, 1000, 9000));
}

static void a_client_that_already_knows_is_spared(void **state)
{
        const struct client_habits c = {.library = LIBRARY_FRANZ_GO, .metadata_ms = 1000};

        (void)state;
        assert_false(lost_host_helps(&c, 900, 2000));
        assert_true(lost_host_helps(&c, 1100, 2000));
}

static void a_host_that_reacts_is_not_lost(void **state)
{
        (void)state;
        assert_true(lost_host_is_unreachable(-ETIMEDOUT));
        assert_true(lost_host_is_unreachable(-EHOSTUNREACH));
        assert_false(lost_host_is_unreachable(0));
        assert_false(lost_host_is_unreachable(-ECONNREFUSED));
        assert_false(lost_host_is_unreachable(-ECONNRESET));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_known_libraries_are_disconnected),
                cmocka_unit_test(groups_transactions_and_administration_are_spared),
                cmocka_unit_test(librdkafka_counts_from_version_2_10),
                cmocka_unit_test(a_go_producer_must_be_busy_on_several_partitions),
                cmocka_unit_test(a_client_that_already_knows_is_spared),
                cmocka_unit_test(a_host_that_reacts_is_not_lost),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
