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

static void a_broker_cannot_take_back_what_the_others_have_adopted(void **state)
{
        cleanup_with(znode_config_done) struct znode_config stored = {0};
        const char *key = "log.retention.ms";

        (void)state;
        take(&stored, "1", key, NULL);
        take(&stored, "2", key, "-1");
        take(&stored, "2", key, "1000");
        assert_string_equal(znode_config_get(&stored, key), "-1");
        take(&stored, "1", key, "1000");
        assert_string_equal(znode_config_get(&stored, key), "1000");
}

static void a_broker_that_has_dropped_a_short_retention_does_not_return_to_it(void **state)
{
        cleanup_with(znode_config_done) struct znode_config stored = {0};
        const char *key = "log.retention.ms";
        struct broker_config file = {.broker_id = 1};

        (void)state;
        take(&stored, "2", key, NULL);
        take(&stored, "1", key, "1000");
        assert_int_equal(remembered_take_file(&stored, &file), 1);
        take(&stored, "2", key, "1000");
        assert_null(remembered_value(&file, &stored, key));
}

static void each_broker_keeps_its_own_cleanup_policy(void **state)
{
        static const char *const policies[] = {"delete", "compact", NULL, "compact,delete"};
        cleanup_with(znode_config_done) struct znode_config stored = {0};
        const char *key = "log.cleanup.policy";

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(policies); i++)
                take(&stored, (char[]){(char)('0' + i), '\0'}, key, policies[i]);
        for (size_t i = 0; i <= ARRAY_SIZE(policies); i++) {
                const struct broker_config file = {.broker_id = (int32_t)i};

                /* The last one is new, and takes the policy from before the disagreement. */
                assert_string_equal(remembered_value(&file, &stored, key) ?: "none",
                                    policies[i % ARRAY_SIZE(policies)] ?: "none");
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(one_file_takes_nothing_from_the_brokers_that_lack_the_key),
                cmocka_unit_test(a_broker_cannot_take_back_what_the_others_have_adopted),
                cmocka_unit_test(a_broker_that_has_dropped_a_short_retention_does_not_return_to_it),
                cmocka_unit_test(each_broker_keeps_its_own_cleanup_policy),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
