/* The ACL model and the text formats of credentials. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "auth/acl.h"
#include "auth/acl_host.h"
#include "auth/scram.h"
#include "base/properties.h"

#define ENTRY(name, pattern, who, host, operation, permission)                                               \
        (&(struct acl){ACL_TOPIC, wire_str(name), ACL_##pattern, wire_str(who), wire_str(host),              \
                       ACL_##operation, ACL_##permission})

static const struct acl_identity alice = {.principal = {"User:alice", 10}, .host = "10.0.0.1"};

static void add(struct acl_set *s, struct acl *entry)
{
        struct acl_list *list = arena_alloc(&s->arena, 1, sizeof(*list));

        *list = (struct acl_list){entry, 1};
        assert_null(acl_problem(entry));
        assert_int_equal(acl_set_add(s, list), 0);
}

static int32_t rights(const struct acl_set *s, const char *topic, bool open)
{
        return acl_set_allowed(s, &alice, ACL_TOPIC, wire_str(topic), open);
}

static void only_an_allowed_operation_implies_describe(void **state)
{
        cleanup_with(acl_set_done) struct acl_set s = {0};

        (void)state;
        add(&s, ENTRY("a", PREFIXED, "User:alice", "10.0.0.1", READ, ALLOW));
        add(&s, ENTRY("ab", LITERAL, "User:*", "*", READ, DENY));
        add(&s, ENTRY("c", LITERAL, "User:alice", "*", ALTER_CONFIGS, ALLOW));
        assert_int_equal(rights(&s, "abc", false), ACL_BIT(ACL_READ) | ACL_BIT(ACL_DESCRIBE));
        assert_int_equal(rights(&s, "ab", false), ACL_BIT(ACL_DESCRIBE));
        assert_int_equal(rights(&s, "c", false), ACL_BIT(ACL_ALTER_CONFIGS) | ACL_BIT(ACL_DESCRIBE_CONFIGS));
        assert_int_equal(acl_set_allowed(&s, &alice, ACL_GROUP, wire_str("a"), false), 0);
}

static void any_acl_closes_an_open_resource(void **state)
{
        cleanup_with(acl_set_done) struct acl_set s = {0};

        (void)state;
        add(&s, ENTRY("host", LITERAL, "User:alice", "10.0.0.2", ALL, ALLOW));
        add(&s, ENTRY("user", LITERAL, "User:alice2", "*", ALL, ALLOW));
        assert_int_equal(rights(&s, "host", true) | rights(&s, "user", true) | rights(&s, "other", false), 0);
        assert_int_equal(rights(&s, "other", true), ACL_EVERYTHING);
}

static void a_producer_id_needs_a_topic_that_no_denial_covers(void **state)
{
        cleanup_with(acl_set_done) struct acl_set s = {0};

        (void)state;
        add(&s, ENTRY("ab", PREFIXED, "User:alice", "*", WRITE, ALLOW));
        add(&s, ENTRY("ab", LITERAL, "User:alice", "*", WRITE, DENY));
        assert_true(acl_set_allows_some_write(&s, &alice, false));
        add(&s, ENTRY("a", PREFIXED, "User:alice", "*", ALL, DENY));
        assert_false(acl_set_allows_some_write(&s, &alice, false));
}

static void a_match_filter_finds_the_patterns_that_cover_a_name(void **state)
{
        const struct acl *filter = ENTRY("ab", MATCH, NULL, NULL, ANY, ANY);

        (void)state;
        assert_true(acl_matches(filter, ENTRY("a", PREFIXED, "User:x", "*", READ, DENY)));
        assert_true(acl_matches(filter, ENTRY("*", LITERAL, "User:x", "*", READ, DENY)));
        assert_false(acl_matches(filter, ENTRY("a", LITERAL, "User:x", "*", READ, DENY)));
        assert_false(acl_matches(filter, ENTRY("abc", PREFIXED, "User:x", "*", READ, DENY)));
        assert_non_null(acl_problem(filter));
        assert_non_null(acl_problem(ENTRY("a/b", LITERAL, "User:x", "*", READ, DENY)));
}

static void a_host_matches_by_value_and_by_network(void **state)
{
        static const struct {
                const char *host, *client;
                bool matches;
        } cases[] = {{"10.0.0.0/8", "10.255.0.1", true},
                     {"10.0.0.0/8", "11.0.0.1", false},
                     {"10.0.0.128/25", "10.0.0.128", true},
                     {"10.0.0.128/25", "10.0.0.127", false},
                     {"10.1.2.3/16", "10.1.9.9", true},
                     {"10.0.0.1/32", "10.0.0.1", true},
                     {"10.0.0.1/32", "10.0.0.0", false},
                     {"0.0.0.0/0", "200.1.1.1", true},
                     {"0.0.0.0/0", "0:0:0:0:0:0:0:1", false},
                     {"::/0", "10.0.0.1", false},
                     {"::1", "0:0:0:0:0:0:0:1", true},
                     {"2001:DB8::/33", "2001:db8:7fff:0:0:0:0:1", true},
                     {"2001:db8::/33", "2001:db8:8000:0:0:0:0:1", false},
                     {"::1/128", "0:0:0:0:0:0:0:1", true}};
        cleanup_with(acl_set_done) struct acl_set s = {0};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                assert_null(acl_host_problem(wire_str(cases[i].host)));
                assert_int_equal(acl_host_matches(wire_str(cases[i].host), cases[i].client),
                                 cases[i].matches);
        }
        add(&s, ENTRY("a", PREFIXED, "User:alice", "10.0.0.0/8", READ, ALLOW));
        add(&s, ENTRY("ab", LITERAL, "User:*", "10.0.0.0/30", ALL, DENY));
        assert_int_equal(rights(&s, "ac", false), ACL_BIT(ACL_READ) | ACL_BIT(ACL_DESCRIBE));
        assert_int_equal(rights(&s, "ab", false), 0);
}

static void an_acl_that_cannot_match_or_be_stored_is_rejected(void **state)
{
        static const char *const hosts[] = {"localhost", "10.0.0.0/33",   "10.0.0.0/", "10.0.0.0/-1",
                                            "10.0.*",    "10.0.0",        "::1/129",   "::ffff:10.0.0.1",
                                            "[::1]",     "10.0.0.1:9092", "10.0.0.1 "};
        static const char *const names[] = {"a\x7f", "a\xc2\x85", "\uE000", "\uF8FF", "\uFFFD", "\U00020BB7"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(hosts); i++)
                assert_non_null(acl_problem(ENTRY("a", LITERAL, "User:x", hosts[i], READ, DENY)));
        for (size_t i = 0; i <= ARRAY_SIZE(names); i++) {
                const bool is_storable = i == ARRAY_SIZE(names);
                struct acl a = *ENTRY(is_storable ? "gr\u00fcn\u00a0\u91ce\uF900\uFF21" : names[i], LITERAL,
                                      "User:x", "*", READ, DENY);

                assert_non_null(acl_never_matches(&a));
                a.resource_type = ACL_GROUP;
                assert_int_equal(!acl_problem(&a), is_storable);
        }
}

static void properties_are_read_as_java_writes_them(void **state)
{
        static const char *const expected[][2] = {{"a", "1"}, {"b", "x y"}, {"c", "\xc3\xa4=\\"}, {"d", ""}};
        char file[] = "# comment\r\n a = 1 \r\n! too\nb:x \\\r\n   y\n\nc \\u00e4\\=\\\\\nd", *text = file,
             *key, *value;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(expected); i++) {
                assert_int_equal(properties_next(&text, &key, &value), 1);
                assert_string_equal(key, expected[i][0]);
                assert_string_equal(value, expected[i][1]);
        }
        assert_int_equal(properties_next(&text, &key, &value), 0);
}

static void a_jaas_option_is_not_found_inside_a_value(void **state)
{
        const char *jaas = "Module required\n user_a = 'x user_b=\"y\"' user_bc=plain;";
        char value[JAAS_WORD_SIZE];

        (void)state;
        assert_int_equal(jaas_option(jaas, "user_", "b", value), 0);
        assert_int_equal(jaas_option(jaas, "user_", "a", value), 1);
        assert_string_equal(value, "x user_b=\"y\"");
        assert_int_equal(jaas_option("Module required a=\"open", "", "a", value), -EINVAL);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_an_allowed_operation_implies_describe),
                cmocka_unit_test(any_acl_closes_an_open_resource),
                cmocka_unit_test(a_producer_id_needs_a_topic_that_no_denial_covers),
                cmocka_unit_test(a_match_filter_finds_the_patterns_that_cover_a_name),
                cmocka_unit_test(a_host_matches_by_value_and_by_network),
                cmocka_unit_test(an_acl_that_cannot_match_or_be_stored_is_rejected),
                cmocka_unit_test(properties_are_read_as_java_writes_them),
                cmocka_unit_test(a_jaas_option_is_not_found_inside_a_value),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
