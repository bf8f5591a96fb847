/* How the cluster's ACLs, quotas and users differ from the file. See changes.h. */
#include "cli/apply/changes.h"
#include "cli/security/password.h"
#include "cli/security/security_ask.h"
#include "client/identity.h"
#include "wire/alter_client_quotas.h"
#include "wire/api_versions.h"
#include "wire/describe_acls.h"
#include "wire/describe_user_scram_credentials.h"

/* --- ACLs --- */

static int list_acls(struct cluster *c, struct map *present)
{
        const struct describe_acls_request req = {ACL_ANY,       WIRE_NULL_STR, ACL_ANY, WIRE_NULL_STR,
                                                  WIRE_NULL_STR, ACL_ANY,       ACL_ANY};
        cleanup_with(buf_donep) struct buf key = {0};
        struct describe_acls_response res;
        int r = security_ask(c, KEY_DESCRIBE_ACLS, &req, &res)
                        ?: security_check(c, res.error_code, res.error_message);

        for (int32_t i = 0; r >= 0 && i < res.resources.n; i++) {
                const struct describe_acls_response_resource *on = &res.resources.items[i];

                for (const struct describe_acls_response_acl *a = on->acls.items;
                     r >= 0 && a < on->acls.items + on->acls.n; a++) {
                        key.len = 0;
                        r = wanted_acl_key(&(struct acl){on->resource_type, on->resource_name,
                                                         on->pattern_type, a->principal, a->host,
                                                         a->operation, a->permission_type},
                                           &key)
                                    ?: map_set(present, key.data, key.len, c, NULL);
                }
        }
        return MIN(r, 0);
}

static int add_acl(struct changes *all, const struct acl *a)
{
        cleanup_with(buf_donep) struct buf resource = {0}, right = {0};
        const bool has_host = !wire_str_equal(a->host, "*");
        int r = buf_printf(&resource, "%s %s%s", acl_resource_names[a->resource_type],
                           a->resource_pattern_type == ACL_PREFIXED ? "prefix " : "", a->resource_name.data)
                        ?: buf_printf(&right, "%s %s%s%s", acl_permission_names[a->permission_type],
                                      acl_operation_names[a->operation], has_host ? " from " : "",
                                      has_host ? a->host.data : "");
        const enum change_kind kind = a->permission_type == ACL_DENY ? CHANGE_DENY : CHANGE_ALLOW;

        return r ?: changes_add_row(all, (struct change_row){"acl", a->principal.data, buf_cstr(&resource), NULL, buf_cstr(&right), false})
                 ?: buf_append(&all->items[a->resource_type == ACL_CLUSTER ? CHANGE_CLUSTER_ACL : kind], a, sizeof(*a));
}

int changes_find_acls(struct changes *all, const struct wanted *w)
{
        cleanup_with(map_freep) struct map *present = map_new();
        int r = !present ? -ENOMEM : w->acls.n > 0 ? list_acls(all->c, present) : 0;

        for (int32_t i = 0; r == 0 && i < w->acls.n; i++) {
                cleanup_with(buf_donep) struct buf key = {0};

                r = wanted_acl_key(&w->acls.items[i], &key);
                if (r == 0 && !map_get(present, key.data, key.len))
                        r = add_acl(all, &w->acls.items[i]);
        }
        return r;
}

/* --- quotas --- */

static int take_quotas(struct arena *arena, struct describe_client_quotas_response_entry *e,
                       struct map *present)
{
        struct wanted_quota q = {0};
        int r = 0;

        for (const struct quota_component *part = e->entity.items; part < e->entity.items + e->entity.n;
             part++)
                for (enum quota_type type = 0; type < N_QUOTA_TYPES; type++)
                        if (wire_str_equal(part->entity_type, quota_type_names[type]))
                                q.names[type] = part->entity_name.len < 0
                                                        ? WANTED_DEFAULT
                                                        : arena_strndup(arena, part->entity_name.data,
                                                                        (size_t)part->entity_name.len);
        for (int32_t i = 0; r >= 0 && i < e->values.n; i++) {
                cleanup_with(buf_donep) struct buf key = {0};

                q.key = arena_strndup(arena, e->values.items[i].key.data, (size_t)e->values.items[i].key.len);
                r = q.key ? wanted_quota_key(&q, &key)
                                    ?: map_set(present, key.data, key.len, &e->values.items[i].value, NULL)
                          : -ENOMEM;
        }
        return MIN(r, 0);
}

static int list_quotas(struct cluster *c, struct map *present)
{
        struct describe_client_quotas_response res;
        int r = security_ask(c, KEY_DESCRIBE_CLIENT_QUOTAS, &(struct describe_client_quotas_request){0}, &res)
                        ?: security_check(c, res.error_code, res.error_message);

        for (int32_t i = 0; r == 0 && i < res.entries.n; i++)
                r = take_quotas(&c->arena, &res.entries.items[i], present);
        return r;
}

static int add_quota_row(struct changes *all, const struct wanted_quota *q, const double *present)
{
        cleanup_with(buf_donep) struct buf name = {0};
        char from[32], to[32];

        for (enum quota_type type = 0; type < N_QUOTA_TYPES; type++)
                if (q->names[type] && buf_printf(&name, "%s%s=%s", name.len > 0 ? "," : "",
                                                 quota_type_names[type], q->names[type]) < 0)
                        return -ENOMEM;
        (void)snprintf(from, sizeof(from), "%.15g", present ? *present : 0);
        (void)snprintf(to, sizeof(to), "%.15g", q->value);
        return changes_add_row(
                all, (struct change_row){"quota", buf_cstr(&name), q->key, present ? from : NULL, to, false});
}

/* Kafka rejects a request that names an entity twice, so the first of its quotas makes an entry for all. */
static int add_quota(struct changes *all, const struct wanted_quota *q, struct map *positions)
{
        struct buf *entries = &all->items[CHANGE_QUOTA];
        struct alter_client_quotas_request_entry *e, first = {0};
        struct alter_client_quotas_request_op *ops;
        struct wanted_quota entity = *q;
        cleanup_with(buf_donep) struct buf key = {0};
        size_t *at;

        entity.key = "";
        if (wanted_quota_key(&entity, &key) < 0)
                return -ENOMEM;
        at = map_get(positions, key.data, key.len);
        if (!at) {
                at = arena_alloc(&all->c->arena, 1, sizeof(*at));
                first.entity.items = WIRE_NEW(&all->c->arena, quota_component, N_QUOTA_TYPES);
                if (!at || !first.entity.items)
                        return -ENOMEM;
                for (enum quota_type type = 0; type < N_QUOTA_TYPES; type++)
                        if (q->names[type])
                                first.entity.items[first.entity.n++] = (struct quota_component){
                                        wire_str(quota_type_names[type]),
                                        wire_str(strcmp(q->names[type], WANTED_DEFAULT) == 0
                                                         ? NULL
                                                         : q->names[type])};
                *at = entries->len / sizeof(first);
                if (map_put(positions, key.data, key.len, at) < 0 ||
                    buf_append(entries, &first, sizeof(first)) < 0)
                        return -ENOMEM;
        }
        e = (struct alter_client_quotas_request_entry *)(void *)entries->data + *at;
        ops = WIRE_NEW(&all->c->arena, alter_client_quotas_request_op, (size_t)e->ops.n + 1);
        if (!ops)
                return -ENOMEM;
        for (int32_t i = 0; i < e->ops.n; i++)
                ops[i] = e->ops.items[i];
        ops[e->ops.n++] = (struct alter_client_quotas_request_op){wire_str(q->key), q->value, false};
        e->ops.items = ops;
        return 0;
}

int changes_find_quotas(struct changes *all, const struct wanted *w)
{
        cleanup_with(map_freep) struct map *present = map_new();
        cleanup_with(map_freep) struct map *positions = map_new();
        int r = !present || !positions ? -ENOMEM : w->quotas.n > 0 ? list_quotas(all->c, present) : 0;

        for (int32_t i = 0; r == 0 && i < w->quotas.n; i++) {
                const struct wanted_quota *q = &w->quotas.items[i];
                cleanup_with(buf_donep) struct buf key = {0};
                const double *value;

                if (wanted_quota_key(q, &key) < 0)
                        return -ENOMEM;
                value = map_get(present, key.data, key.len);
                if (!value || *value != q->value)
                        r = add_quota_row(all, q, value) ?: add_quota(all, q, positions);
        }
        return r;
}

/* --- users --- */

struct address {
        char host[256];
        uint16_t port;
};

/* Logs in at @b with the TLS settings of @own. The login's thread may keep the identity for a moment. */
static enum contact try_login(struct cluster *c, const struct address *b, struct identity *own,
                              const struct security_settings *login)
{
        cleanup_with(identity_unrefp) struct identity *as = calloc(1, sizeof(*as));
        cleanup_with(kafka_admin_donep) struct kafka_admin k = {0};
        const struct api_versions_request req = {0};
        struct api_versions_response res;
        struct kpool_call call = {.api = wire_api_find(KEY_API_VERSIONS),
                                  .body = &req,
                                  .response = &res,
                                  .skips_negotiation = true,
                                  .port = b->port,
                                  .host = b->host};
        struct reason why;

        kafka_admin_init(&k, NULL, c->kafka.timeout_ms);
        if (!as)
                return CONTACT_UNKNOWN;
        *as = (struct identity){
                .refs = 1, .protocol = own->protocol, .tls = own->tls, .lender = identity_ref(own)};
        if (kafka_admin_open_pool(&k) < 0 || sasl_password_new(login, &as->sasl, &why) < 0)
                return CONTACT_UNKNOWN;
        kpool_set_identity(k.pool, as);
        kpool_run(k.pool, &call, 1, k.timeout_ms, &k.arena);
        return call.contact;
}

/* No request returns a password, so only a login can show that it is unchanged. SCRAM does not reveal it. */
static bool has_password(struct cluster *c, const struct address *b, const struct wanted_user *u)
{
        cleanup_with(identity_unrefp) struct identity *own = identity_get();
        bool is_accepted = false;

        for (enum sasl_mechanism m = SASL_SCRAM_SHA_256; own && own->sasl && m <= SASL_SCRAM_SHA_512; m++) {
                const struct security_settings login = {.mechanism = (char *)sasl_mechanism_names[m],
                                                        .username = (char *)u->name,
                                                        .password = (char *)u->password};
                const enum contact result = try_login(c, b, own, &login);

                /* A listener may offer only one of the two. But an earlier password may be left in either. */
                if (result != CONTACT_RESPONDS && result != CONTACT_RESET)
                        return false;
                is_accepted |= result == CONTACT_RESPONDS;
        }
        return is_accepted;
}

static int add_user(struct changes *all, const struct wanted_user *u, bool exists)
{
        int r = changes_add_row(all,
                                (struct change_row){"user", u->name, "password", exists ? "(hidden)" : NULL,
                                                    u->password_file, false});

        for (enum sasl_mechanism m = SASL_SCRAM_SHA_256; r == 0 && m <= SASL_SCRAM_SHA_512; m++) {
                struct alter_user_scram_credentials_request_upsertion item;

                r = password_upsertion(u->name, m, (struct password){u->password, PASSWORD_ITERATIONS},
                                       &all->c->arena, &item)
                            ?: buf_append(&all->items[m == SASL_SCRAM_SHA_256 ? CHANGE_SCRAM_256
                                                                              : CHANGE_SCRAM_512],
                                          &item, sizeof(item));
        }
        return r;
}

int changes_find_users(struct changes *all, const struct wanted *w)
{
        const struct describe_user_scram_credentials_request req = {{NULL, -1}};
        cleanup_with(map_freep) struct map *present = map_new();
        struct describe_user_scram_credentials_response res = {0};
        struct address controller;
        int32_t id;
        int r;

        if (w->users.n == 0)
                return 0;
        if (!present)
                return -ENOMEM;
        r = security_ask(all->c, KEY_DESCRIBE_USER_SCRAM_CREDENTIALS, &req, &res)
                    ?: security_check(all->c, res.error_code, res.error_message)
 ?: kafka_admin_controller(&all->c->kafka, &id, controller.host, &controller.port);
        for (int32_t i = 0; r >= 0 && i < res.results.n; i++)
                r = map_set(present, res.results.items[i].user.data, (size_t)res.results.items[i].user.len,
                            &res.results.items[i].credential_infos.n, NULL);
        for (int32_t i = 0; r >= 0 && i < w->users.n; i++) {
                const struct wanted_user *u = &w->users.items[i];
                const int32_t *mechanisms = map_get(present, u->name, strlen(u->name));

                if (!mechanisms || *mechanisms < 2 || !has_password(all->c, &controller, u))
                        r = add_user(all, u, mechanisms);
        }
        return MIN(r, 0);
}
