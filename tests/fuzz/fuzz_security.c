/* Any bytes as a properties file, a JAAS entry, a stored credential, an ACL or quota znode, a change
 * notification, and as SASL tokens separated by newlines. */
#include "fuzz.h"

#include "auth/acl_host.h"
#include "auth/sasl.h"
#include "base/properties.h"
#include "mirror/feed_core.h"
#include "security/acl_znodes.h"
#include "security/quota_znodes.h"
#include "security/users.h"

static bool find_scram(void *userdata, const char *user, enum sasl_mechanism m, struct scram_credential *ret)
{
        struct wire_bytes secret = wire_str_as_bytes(wire_str("secret"));
        char text[SCRAM_TEXT_SIZE];

        (void)userdata;
        FUZZ_CHECK(scram_format(m, secret, secret, SCRAM_ITERATIONS_MIN, text) == 0 &&
                   scram_parse(text, ret) == 0);
        return strcmp(user, "alice") == 0;
}

static void log_in(enum sasl_mechanism m, const uint8_t *data, size_t size)
{
        const struct sasl_users users = {"Module required user_alice=secret;", find_scram, NULL};
        cleanup_with(sasl_exchange_freep) struct sasl_exchange *x = sasl_exchange_serve(m, &users);
        struct wire_bytes out;
        int r = 0;

        for (size_t at = 0, len; r == 0 && at < size; at += len + 1) {
                const uint8_t *end = memchr(data + at, '\n', size - at);

                len = (end ? (size_t)(end - data) : size) - at;
                r = sasl_exchange_step(x, (struct wire_bytes){data + at, (int32_t)len}, &out);
        }
        if (r == 1)
                FUZZ_CHECK(m == SASL_PLAIN && strcmp(sasl_exchange_user(x), "alice") == 0 &&
                           memmem(data, size, "secret", 6));
}

static void read_acls(const char *text)
{
        const struct acl resource = {.resource_type = ACL_TOPIC,
                                     .resource_name = wire_str("t"),
                                     .resource_pattern_type = ACL_PREFIXED};
        cleanup_with(arena_donep) struct arena a = {0};
        struct acl_list list;

        if (acl_host_matches(wire_str(text), "10.0.0.1") || acl_host_matches(wire_str(text), "::1"))
                FUZZ_CHECK(!acl_host_problem(wire_str(text)));
        if (acls_decode(&resource, text, strlen(text), &a, &list) < 0)
                return;
        for (size_t i = 0; i < list.n; i++)
                FUZZ_CHECK(acl_filter_is_valid(&list.items[i]) &&
                           acl_matches(&list.items[i], &list.items[i]));
}

static void read_quota(const char *text)
{
        const struct quota_client client = {QUOTA_PRODUCE, wire_str(text), wire_str(text)};
        cleanup_with(quota_usage_done) struct quota_usage usage = {0};
        cleanup_with(quota_set_done) struct quota_set set = {0};
        struct quota q = {.entity = {{WIRE_NULL_STR, WIRE_NULL_STR}}};

        if (quota_decode(&(struct zk_value){.data = text, .len = strlen(text)}, &q) != 0)
                FUZZ_CHECK(quota_set_put(&set, &q) == 0 &&
                           quota_charge(&set, &usage, &client, INT32_MAX, 1).throttle_ms >= 0);
}

static void read_notification(enum feed_kind kind, const char *text)
{
        cleanup_with(freep) char *path = NULL;
        struct mirror_core mirror;

        if (notification_decode(kind, text, strlen(text), &path) < 0)
                return;
        FUZZ_CHECK(path[0] == '/');
        FUZZ_CHECK(mirror_core_init(&mirror, 1) == 0 && mirror_core_recall(&mirror, path, text) == 0);
        (void)mirror_core_forget(&mirror, path);
        mirror_core_done(&mirror);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        cleanup_with(freep) char *text = strndup(size > 0 ? (const char *)data : "", size);
        char word[JAAS_WORD_SIZE], *rest = text, *key, *value;
        struct scram_credential credential;
        struct reason why;

        FUZZ_CHECK(text && sasl_library_init((1U << N_SASL_MECHANISMS) - 1, &why) == 0);
        for (enum sasl_mechanism m = 0; m <= SASL_SCRAM_SHA_512; m++)
                log_in(m, data, size);
        for (enum feed_kind kind = 0; kind < N_FEEDS; kind++)
                read_notification(kind, text);
        read_acls(text);
        read_quota(text);
        if (jaas_option(text, "user_", "alice", word) == 1)
                FUZZ_CHECK(strlen(word) < size);
        if (scram_parse(text, &credential) == 0)
                FUZZ_CHECK(strlen(credential.salt) < size);
        users_decode_name(text);
        while (properties_next(&rest, &key, &value) > 0)
                FUZZ_CHECK(strlen(key) + strlen(value) <= size);
        return 0;
}
