#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "config/remembered_core.h"
#include "config/settings.h"

#define RETENTION "log.retention.ms"
#define POLICY    "log.cleanup.policy"

/* Starts a broker whose file has @first and @second, each "KEY=VALUE" or NULL. Returns the value of @key that
 * it takes from the cluster, or "none". */
static const char *start(struct znode_config *stored, int broker, const char *key, const char *first,
                         const char *second)
{
        static char value[64];
        cleanup_with(broker_config_done) struct broker_config file = {0};
        char id[32], *error = NULL;

        (void)snprintf(id, sizeof(id), "broker.id=%d", broker);
        assert_int_equal(broker_config_load(
                                 NULL, (const char *[]){id, "zookeeper.connect=z:2181", first, second, NULL},
                                 &file, &error),
                         0);
        (void)snprintf(value, sizeof(value), "%s", remembered_value(&file, stored, key) ?: "none");
        assert_true(remembered_take_file(stored, &file) >= 0);
        assert_string_equal(remembered_value(&file, stored, key) ?: "none", value);
        assert_int_equal(remembered_take_file(stored, &file), 0);
        return value;
}

/* The same for a file that has @key with @value, or lacks it for NULL. */
static const char *start_with(struct znode_config *stored, int broker, const char *key, const char *value)
{
        char setting[128];

        (void)snprintf(setting, sizeof(setting), "%s=%s", key, value ?: "");
        return start(stored, broker, key, value ? setting : NULL, NULL);
}

/* A broker that remembers nothing reports its file. */
static void ask(struct znode_config *stored, const char *broker, const char *ms, const char *hours)
{
        struct describe_configs_response_synonym synonyms[] = {
                {wire_str(RETENTION), wire_str(ms ?: "0"), ms ? SOURCE_FILE : SOURCE_DEFAULT},
                {wire_str("log.retention.hours"), wire_str(hours ?: "168"),
                 hours ? SOURCE_FILE : SOURCE_DEFAULT}};
        struct describe_configs_response_config config = {.name = wire_str(RETENTION),
                                                          .synonyms = {synonyms, 2}};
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
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                cleanup_with(znode_config_done) struct znode_config stored = {0};
                const char *key = cases[i].key;

                (void)start_with(&stored, 1, key, cases[i].first);
                (void)start_with(&stored, 2, key, cases[i].second);
                for (int broker = 1; broker <= 3; broker++)
                        assert_string_equal(start_with(&stored, broker, key, NULL), cases[i].kept ?: "none");
        }
}

static void a_broker_cannot_take_back_what_the_others_have_adopted(void **state)
{
        cleanup_with(znode_config_done) struct znode_config stored = {0};

        (void)state;
        (void)start_with(&stored, 1, RETENTION, NULL);
        (void)start_with(&stored, 2, RETENTION, "-1");
        (void)start_with(&stored, 2, RETENTION, "1000");
        assert_string_equal(start_with(&stored, 1, RETENTION, NULL), "-1");
        (void)start_with(&stored, 1, RETENTION, "1000");
        assert_string_equal(start_with(&stored, 1, RETENTION, NULL), "1000");
}

static void a_broker_that_has_dropped_a_short_retention_does_not_return_to_it(void **state)
{
        cleanup_with(znode_config_done) struct znode_config stored = {0};

        (void)state;
        (void)start_with(&stored, 2, RETENTION, NULL);
        (void)start_with(&stored, 1, RETENTION, "1000");
        (void)start_with(&stored, 1, RETENTION, NULL);
        (void)start_with(&stored, 2, RETENTION, "1000");
        assert_string_equal(start_with(&stored, 1, RETENTION, NULL), "none");
}

static void an_older_broker_that_lacks_the_key_counts_with_the_default_in_any_order(void **state)
{
        (void)state;
        for (int order = 0; order < 2; order++) {
                cleanup_with(znode_config_done) struct znode_config stored = {0};

                ask(&stored, "1", NULL, order ? "1" : NULL);
                ask(&stored, "2", NULL, order ? NULL : "1");
                for (int broker = 1; broker <= 3; broker++)
                        assert_string_equal(start_with(&stored, broker, RETENTION, NULL), "none");
        }
}

static void an_uncovered_synonym_shortens_nothing(void **state)
{
        static const struct {
                const char *cover, *covered, *kept, *changed;
        } cases[] = {
                {RETENTION "=-1", "log.retention.hours=1", "-1", "log.retention.hours=2"},
                {RETENTION "=-1", "log.retention.minutes=1", "-1", RETENTION "=60000"},
                {"log.retention.minutes=100000", "log.retention.hours=1", "6000000000",
                 "log.retention.minutes=60"},
                {RETENTION "=86400000", "log.retention.hours=1", "604800000", "log.retention.hours=2"},
                {RETENTION "=1000", "log.retention.hours=720", "none", "log.retention.hours=2"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                cleanup_with(znode_config_done) struct znode_config stored = {0};

                (void)start(&stored, 2, RETENTION, NULL, NULL);
                (void)start(&stored, 1, RETENTION, cases[i].covered, cases[i].cover);
                for (int broker = 1; broker <= 3; broker++)
                        assert_string_equal(start(&stored, broker, RETENTION, cases[i].covered, NULL),
                                            cases[i].kept);
                assert_string_equal(start(&stored, 1, RETENTION, cases[i].covered, cases[i].changed), "none");
        }
}

static void an_upgrade_may_uncover_a_synonym(void **state)
{
        (void)state;
        for (int is_reported = 0; is_reported < 2; is_reported++) {
                cleanup_with(znode_config_done) struct znode_config stored = {0};

                ask(&stored, "2", "-1", is_reported ? "168" : NULL);
                for (int broker = 1; broker <= 2; broker++)
                        assert_string_equal(
                                start(&stored, broker, RETENTION, "log.retention.hours=168", NULL), "-1");
        }
}

static void an_upgrade_shortens_nothing_on_a_broker_that_never_had_the_key(void **state)
{
        (void)state;
        for (int is_longer = 0; is_longer < 2; is_longer++) {
                cleanup_with(znode_config_done) struct znode_config stored = {0};

                ask(&stored, "2", is_longer ? "-1" : "1000", NULL);
                assert_int_equal(remembered_take_past(&stored, &(struct broker_config){.broker_id = 1}), 0);
                assert_string_equal(start(&stored, 1, RETENTION, NULL, NULL), is_longer ? "-1" : "none");
        }
}

static void a_synonym_that_stands_alone_is_explicit(void **state)
{
        cleanup_with(znode_config_done) struct znode_config stored = {0};

        (void)state;
        ask(&stored, "2", "3600000", "1");
        ask(&stored, "3", NULL, "720");
        assert_string_equal(start(&stored, 1, RETENTION, NULL, NULL), "2592000000");
        assert_string_equal(start(&stored, 2, RETENTION, "log.retention.hours=1", NULL), "none");
}

static void each_broker_keeps_its_own_cleanup_policy(void **state)
{
        static const char *const policies[] = {NULL, "compact", "delete", "compact,delete", NULL};
        cleanup_with(znode_config_done) struct znode_config stored = {0};

        (void)state;
        for (int i = 0; i < 4; i++)
                (void)start_with(&stored, i, POLICY, policies[i]);
        for (int i = 0; i < 5; i++)
                assert_string_equal(start_with(&stored, i, POLICY, NULL), policies[i] ?: "none");
        for (int i = 0; i < 5; i++)
                (void)start_with(&stored, i, POLICY, "compact");
        assert_string_equal(start_with(&stored, 5, POLICY, NULL), "compact");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(one_file_takes_nothing_from_the_brokers_that_lack_the_key),
                cmocka_unit_test(a_broker_cannot_take_back_what_the_others_have_adopted),
                cmocka_unit_test(a_broker_that_has_dropped_a_short_retention_does_not_return_to_it),
                cmocka_unit_test(an_older_broker_that_lacks_the_key_counts_with_the_default_in_any_order),
                cmocka_unit_test(an_uncovered_synonym_shortens_nothing),
                cmocka_unit_test(an_upgrade_may_uncover_a_synonym),
                cmocka_unit_test(an_upgrade_shortens_nothing_on_a_broker_that_never_had_the_key),
                cmocka_unit_test(a_synonym_that_stands_alone_is_explicit),
                cmocka_unit_test(each_broker_keeps_its_own_cleanup_policy),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
