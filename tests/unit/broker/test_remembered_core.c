#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "config/remembered_core.h"
#include "config/settings.h"

/* A broker whose file has @key with @value, or lacks it for NULL. */
static void take(struct znode_config *stored, const char *broker, const char *key, const char *value)
{
        struct describe_configs_response_synonym synonym = {wire_str(key), wire_str(value), SOURCE_FILE};
        struct describe_configs_response_config config = {.name = wire_str(key),
                                                          .synonyms = {&synonym, !!value}};
        const struct describe_configs_response_result peer = {.resource_name = wire_str(broker),
                                                              .configs = {&config, 1}};

        assert_int_equal(remembered_take_peer(stored, &peer), 0);
}

static void one_file_takes_nothing_from_the_brokers_that_lack_the_key(void **state)
{
        static const struct {
                const char *key, *first, *second, *kept;
        } cases[] = {
                {"log.retention.ms", NULL, "1000", NULL},
                {"log.retention.ms", NULL, "-1", "-1"},
                {"log.retention.ms", "-1", "1000", "-1"},
                {"log.retention.ms", "1000", "2000", "2000"},
                {"log.retention.bytes", NULL, "1000", NULL},
                {"min.insync.replicas", NULL, "1", NULL},
                {"min.insync.replicas", NULL, "3", "3"},
                {"default.replication.factor", NULL, "1", NULL},
                {"default.replication.factor", "1", "1", "1"},
                {"log.cleanup.policy", NULL, "compact", NULL},
                {"log.cleanup.policy", "compact", "delete", "compact"},
                {"log.cleanup.policy", "delete", "compact,delete", "delete"},
                {"delete.topic.enable", NULL, "false", "false"},
                {"delete.topic.enable", "false", "true", "false"},
                {"log.flush.interval.messages", "1", "1000", "1"},
        };

        (void)state;
        for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
                cleanup_with(znode_config_done) struct znode_config stored = {0};
                const char *key = cases[i / 2].key, *values[] = {cases[i / 2].first, cases[i / 2].second};

                take(&stored, "1", key, values[i % 2]);
                take(&stored, "2", key, values[1 - i % 2]);
                take(&stored, "1", key, NULL); /* an omission changes nothing */
                assert_string_equal(znode_config_get(&stored, key) ?: "none", cases[i / 2].kept ?: "none");
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(one_file_takes_nothing_from_the_brokers_that_lack_the_key),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
