#include "cli/apply/changes.h"

#include "cli/security/security_ask.h"
#include "wire/alter_client_quotas.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/error.h"
#include "wire/incremental_alter_configs.h"

struct batch {
        struct cluster *c;
        void *items;
        int32_t n, timeout_ms;
        bool validates;
};

void changes_done(struct changes *all)
{
        for (enum change_kind kind = 0; kind < N_CHANGE_KINDS; kind++)
                buf_done(&all->items[kind]);
        json_decref(all->rows);
}

int changes_add_row(struct changes *all, struct change_row row)
{
        json_t *j =
                json_pack("{s:s, s:s, s:s?, s:s?, s:s?, s:b}", "kind", row.kind, "name", row.name, "key",
                          row.key, "from", row.from, "to", row.to, "deletes_records", row.deletes_records);

        return json_array_append_new(all->rows, j) < 0 ? -ENOMEM : 0;
}

static int check(const struct batch *b, const char *what, struct wire_str name, int16_t error,
                 struct wire_str message)
{
        if (error == KAFKA_NONE)
                return 0;
        (void)snprintf(b->c->error, sizeof(b->c->error), "the cluster rejected %s %.*s: %s%s%.*s", what,
                       MIN(MAX(name.len, 0), 150), name.data ?: "", kafka_error_name(error),
                       message.len > 0 ? ": " : "", MIN(MAX(message.len, 0), 250), message.data ?: "");
        return -EPERM;
}

/* A change without a result has not been confirmed. */
static int check_count(const struct batch *b, int r, const int32_t *n)
{
        return r ?: *n == b->n ? 0 : -EBADMSG;
}

static int send_acls(const struct batch *b)
{
        const struct create_acls_request req = {{b->items, b->n}};
        struct create_acls_response res;
        int r = check_count(b, security_ask(b->c, KEY_CREATE_ACLS, &req, &res), &res.results.n);

        for (int32_t i = 0; r == 0 && i < b->n; i++)
                r = check(b, "an ACL for", req.creations.items[i].principal, res.results.items[i].error_code,
                          res.results.items[i].error_message);
        return r;
}

static int send_quotas(const struct batch *b)
{
        const struct alter_client_quotas_request req = {{b->items, b->n}, b->validates};
        struct alter_client_quotas_response res;
        int r = check_count(b, security_ask(b->c, KEY_ALTER_CLIENT_QUOTAS, &req, &res), &res.entries.n);

        for (int32_t i = 0; r == 0 && i < b->n; i++) {
                const struct alter_client_quotas_response_entry *e = &res.entries.items[i];
                struct wire_str name = e->entity.n > 0 ? e->entity.items[0].entity_name : WIRE_NULL_STR;

                r = check(b, "a quota of", name.len < 0 ? wire_str(WANTED_DEFAULT) : name, e->error_code,
                          e->error_message);
        }
        return r;
}

static int send_settings(const struct batch *b)
{
        const struct incremental_alter_configs_request req = {{b->items, b->n}, b->validates};
        struct incremental_alter_configs_response res;
        int r = check_count(b, security_ask(b->c, KEY_INCREMENTAL_ALTER_CONFIGS, &req, &res),
                            &res.responses.n);

        for (int32_t i = 0; r == 0 && i < b->n; i++)
                r = check(b, "the settings of topic", res.responses.items[i].resource_name,
                          res.responses.items[i].error_code, res.responses.items[i].error_message);
        return r;
}

static int send_partitions(const struct batch *b)
{
        const struct create_partitions_request req = {{b->items, b->n}, b->timeout_ms, b->validates};
        struct create_partitions_response res;
        int r = check_count(b, security_ask(b->c, KEY_CREATE_PARTITIONS, &req, &res), &res.results.n);

        for (int32_t i = 0; r == 0 && i < b->n; i++)
                r = check(b, "new partitions of topic", res.results.items[i].name,
                          res.results.items[i].error_code, res.results.items[i].error_message);
        return r;
}

static int send_topics(const struct batch *b)
{
        const struct create_topics_request req = {{b->items, b->n}, b->timeout_ms, b->validates};
        struct create_topics_response res;
        int r = check_count(b, security_ask(b->c, KEY_CREATE_TOPICS, &req, &res), &res.topics.n);

        for (int32_t i = 0; r == 0 && i < b->n; i++)
                r = check(b, "topic", res.topics.items[i].name, res.topics.items[i].error_code,
                          res.topics.items[i].error_message);
        return r;
}

static int send_passwords(const struct batch *b)
{
        const struct alter_user_scram_credentials_request req = {.upsertions = {b->items, b->n}};
        struct alter_user_scram_credentials_response res;
        int r = check_count(b, security_ask(b->c, KEY_ALTER_USER_SCRAM_CREDENTIALS, &req, &res),
                            &res.results.n);

        for (int32_t i = 0; r == 0 && i < b->n; i++)
                r = check(b, "the password of", res.results.items[i].user, res.results.items[i].error_code,
                          res.results.items[i].error_message);
        return r;
}

static const struct {
        int (*send)(const struct batch *b);
        size_t item_bytes;
        bool can_validate;
} kinds[N_CHANGE_KINDS] = {
        [CHANGE_CLUSTER_ACL] = {send_acls, sizeof(struct acl), false},
        [CHANGE_DENY] = {send_acls, sizeof(struct acl), false},
        [CHANGE_ALLOW] = {send_acls, sizeof(struct acl), false},
        [CHANGE_QUOTA] = {send_quotas, sizeof(struct alter_client_quotas_request_entry), true},
        [CHANGE_SETTINGS] = {send_settings, sizeof(struct incremental_alter_configs_request_resource), true},
        [CHANGE_PARTITIONS] = {send_partitions, sizeof(struct create_partitions_request_topic), true},
        [CHANGE_TOPIC] = {send_topics, sizeof(struct create_topics_request_topic), true},
        [CHANGE_SCRAM_256] = {send_passwords, sizeof(struct alter_user_scram_credentials_request_upsertion),
                              false},
        [CHANGE_SCRAM_512] = {send_passwords, sizeof(struct alter_user_scram_credentials_request_upsertion),
                              false},
};

int changes_send(struct changes *all, bool validates)
{
        struct batch b = {.c = all->c,
                          .timeout_ms = (int32_t)MIN(all->c->o->timeout_ms, (int64_t)INT32_MAX),
                          .validates = validates};
        int r = 0;

        for (enum change_kind kind = 0; kind < N_CHANGE_KINDS; kind++) {
                size_t n = validates && !kinds[kind].can_validate
                                   ? 0
                                   : all->items[kind].len / kinds[kind].item_bytes;

                for (size_t i = 0; r == 0 && i < n; i += CHANGES_PER_REQUEST) {
                        b.items = all->items[kind].data + i * kinds[kind].item_bytes;
                        b.n = (int32_t)MIN(n - i, (size_t)CHANGES_PER_REQUEST);
                        r = kinds[kind].send(&b);
                }
        }
        return r;
}
