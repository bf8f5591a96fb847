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
        return lost_host_tolerates(lost_host_library_of(wire_str(software)), key);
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

static void a_host_that_reacts_is_not_lost(void **state)
{
        (void)state;
        assert_true(lost_host_begins_round(-ETIMEDOUT, 0, 1000));
        assert_true(lost_host_begins_round(-EHOSTUNREACH, 0, 1000));
        assert_false(lost_host_begins_round(0, 0, 1000));
        assert_false(lost_host_begins_round(-ECONNREFUSED, 0, 1000));
        assert_false(lost_host_begins_round(-ECONNRESET, 0, 1000));
}

static void rounds_are_thirty_seconds_apart(void **state)
{
        (void)state;
        assert_false(lost_host_begins_round(-ETIMEDOUT, 1000, 30999));
        assert_true(lost_host_begins_round(-ETIMEDOUT, 1000, 31000));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_known_libraries_are_disconnected),
                cmocka_unit_test(groups_transactions_and_administration_are_spared),
                cmocka_unit_test(a_host_that_reacts_is_not_lost),
                cmocka_unit_test(rounds_are_thirty_seconds_apart),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
