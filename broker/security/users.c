#include "security/users.h"

#include <ctype.h>

#include "auth/sasl.h"
#include "base/map.h"
#include "security/records.h"
#include "wire/error.h"
#include "zk/znode.h"

#define VERSION_KEY "" /* the znode's version, among the loaded settings of a user */

void users_decode_name(char *znode_name)
{
        char *to = znode_name;

        for (const char *p = znode_name; *p; p++, to++) {
                if (*p == '%' && isxdigit((unsigned char)p[1]) && isxdigit((unsigned char)p[2])) {
                        *to = (char)strtol((char[]){p[1], p[2], '\0'}, NULL, 16);
                        p += 2;
                } else {
                        *to = *p;
                }
        }
        *to = '\0';
}

char *users_encode_name(struct wire_str name, char *out)
{
        for (int32_t i = 0; i < name.len; i++) {
                unsigned char c = (unsigned char)name.data[i];

                out += snprintf(out, 4, isalnum(c) || c == '-' || c == '_' || c == '.' ? "%c" : "%%%02X", c);
        }
        return out;
}

int users_load(struct records_source from, json_t **ret)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct records all;
        int r = records_read(from, ZNODE_USERS, &a, &all);

        *ret = json_object();
        for (size_t i = 0; r == 0 && i < all.n; i++) {
                json_auto_t *root = record_parse_config(&all.values[i]);
                json_t *settings = json_object_get(root, "config");

                users_decode_name(all.names[i]);
                if (json_is_object(settings) &&
                    json_object_set_new(settings, VERSION_KEY, json_integer(all.values[i].version)) < 0)
                        return -ENOMEM;
                if (json_object_set_nocheck(*ret, all.names[i], settings ?: json_null()) < 0)
                        r = -ENOMEM;
        }
        return r;
}

bool users_may_have_deleted(json_t *before, json_t *now, enum sasl_mechanism m)
{
        const json_t *old = json_object_get(before, sasl_mechanism_names[m]);
        const json_t *current = json_object_get(now, sasl_mechanism_names[m]);
        json_int_t writes = json_integer_value(json_object_get(now, VERSION_KEY)) -
                            json_integer_value(json_object_get(before, VERSION_KEY));

        if (!old || json_equal(old, current))
                return false;
        if (!current || writes <= 0)
                return true;
        for (void *it = json_object_iter(now); it; it = json_object_iter_next(now, it)) {
                const char *key = json_object_iter_key(it);

                writes -= strcmp(key, VERSION_KEY) != 0 &&
                          !json_equal(json_object_iter_value(it), json_object_get(before, key));
        }
        return writes > 0;
}

bool users_find(const json_t *users, struct wire_str name, enum sasl_mechanism m,
                struct scram_credential *ret)
{
        const json_t *settings = json_object_getn(users, name.data, (size_t)name.len);

        return scram_parse(json_string_value(json_object_get(settings, sasl_mechanism_names[m])), ret) == 0;
}

static int describe_user(const json_t *users, struct wire_str name, struct arena *a,
                         struct describe_user_scram_credentials_response_result *out)
{
        struct scram_credential c;

        out->user = name;
        out->credential_infos.items =
                WIRE_NEW(a, describe_user_scram_credentials_response_credential_info, 2);
        if (!out->credential_infos.items || name.len < 0)
                return -ENOMEM;
        for (enum sasl_mechanism m = SASL_SCRAM_SHA_256; m <= SASL_SCRAM_SHA_512; m++)
                if (users_find(users, name, m, &c))
                        out->credential_infos.items[out->credential_infos.n++] =
                                (struct describe_user_scram_credentials_response_credential_info){
                                        (int8_t)m, c.iterations};
        out->error_code = record_error(out->credential_infos.n > 0 ? 0 : -ESRCH, &out->error_message);
        return 0;
}

int users_describe(json_t *users, int error, const struct describe_user_scram_credentials_request *req,
                   struct arena *a, struct describe_user_scram_credentials_response *res)
{
        int r = 0;

        res->error_code = record_error(error, &res->error_message);
        if (res->error_code != KAFKA_NONE)
                return 0;
        res->results.items = WIRE_NEW(a, describe_user_scram_credentials_response_result,
                                      req->users.n > 0 ? (size_t)req->users.n : json_object_size(users));
        if (!res->results.items)
                return -ENOMEM;
        for (int32_t i = 0; r == 0 && i < req->users.n; i++)
                r = describe_user(users, req->users.items[i].name, a, &res->results.items[res->results.n++]);
        for (void *it = json_object_iter(users); r == 0 && req->users.n <= 0 && it;
             it = json_object_iter_next(users, it)) {
                struct describe_user_scram_credentials_response_result *out =
                        &res->results.items[res->results.n];
                const char *name = json_object_iter_key(it);

                r = describe_user(users, wire_str(arena_strndup(a, name, strlen(name))), a, out);
                res->results.n += out->error_code == KAFKA_NONE; /* some users have only quotas */
        }
        return r;
}

/* Deletions and upsertions as one list. A deletion has a null salt. */
static struct alter_user_scram_credentials_request_upsertion
change_at(const struct alter_user_scram_credentials_request *req, int32_t i)
{
        if (i >= req->deletions.n)
                return req->upsertions.items[i - req->deletions.n];
        return (struct alter_user_scram_credentials_request_upsertion){
                .name = req->deletions.items[i].name,
                .mechanism = req->deletions.items[i].mechanism,
                .salt = WIRE_NULL_BYTES};
}

int users_list_results(const struct alter_user_scram_credentials_request *req, int16_t error, struct arena *a,
                       struct alter_user_scram_credentials_response *res)
{
        cleanup_with(map_freep) struct map *seen = map_new();
        int32_t n = req->deletions.n + req->upsertions.n;

        res->results.items = WIRE_NEW(a, alter_user_scram_credentials_response_result, (size_t)n);
        if (!seen || !res->results.items)
                return -ENOMEM;
        for (int32_t i = 0; i < n; i++) {
                struct wire_str name = change_at(req, i).name;
                int r = map_put(seen, name.data, (size_t)name.len, seen);

                if (r == -ENOMEM)
                        return r;
                if (r == 0)
                        res->results.items[res->results.n++] =
                                (struct alter_user_scram_credentials_response_result){name, error,
                                                                                      WIRE_NULL_STR};
        }
        return 0;
}

struct user_change {
        bool named[N_SASL_MECHANISMS];
        char credential[N_SASL_MECHANISMS][SCRAM_TEXT_SIZE]; /* "": delete it */
};

/* Whatever the mechanism: a command changes both in separate requests, and must not be left half done. */
static bool locks_out(struct alter_user_scram_credentials_request_upsertion u,
                      const struct scram_account *own)
{
        uint8_t salted[SCRAM_KEY_MAX_BYTES];

        if (!own || !wire_str_equal(u.name, own->user))
                return false;
        return u.salt.len < 0 || (size_t)u.salted_password.len != scram_key_bytes(u.mechanism) ||
               scram_salt_password(u.mechanism, own->password, u.salt, u.iterations, salted) < 0 ||
               memcmp(salted, u.salted_password.data, (size_t)u.salted_password.len) != 0;
}

static int16_t plan(struct alter_user_scram_credentials_request_upsertion u, const struct scram_account *own,
                    struct user_change *c, struct wire_str *ret_message)
{
        *ret_message = wire_str("a user name must be 1 to 255 bytes of text");
        if (u.name.len < 1 || u.name.len > SASL_USER_MAX_BYTES ||
            memchr(u.name.data, '\0', (size_t)u.name.len) || wire_str_equal(u.name, ".") ||
            wire_str_equal(u.name, ".."))
                return KAFKA_UNACCEPTABLE_CREDENTIAL;
        *ret_message = wire_str("use SCRAM-SHA-256 or SCRAM-SHA-512");
        if (u.mechanism != SASL_SCRAM_SHA_256 && u.mechanism != SASL_SCRAM_SHA_512)
                return KAFKA_UNSUPPORTED_SASL_MECHANISM;
        *ret_message = wire_str("a request may change only one credential of a user, and only once");
        if (c->named[SASL_SCRAM_SHA_256] || c->named[SASL_SCRAM_SHA_512])
                return KAFKA_DUPLICATE_RESOURCE;
        c->named[u.mechanism] = true;
        *ret_message = wire_str("use 4096 to 16384 iterations and a salt of 1 to 256 bytes");
        if (u.salt.len >= 0 && (u.iterations < SCRAM_ITERATIONS_MIN || u.iterations > SCRAM_ITERATIONS_MAX ||
                                scram_format((enum sasl_mechanism)u.mechanism, u.salt, u.salted_password,
                                             u.iterations, c->credential[u.mechanism]) < 0))
                return KAFKA_UNACCEPTABLE_CREDENTIAL;
        *ret_message = wire_str("the brokers log in to each other as this user, so replication would stop: "
                                "first give them another user in sasl.jaas.config");
        return locks_out(u, own) ? KAFKA_UNACCEPTABLE_CREDENTIAL : KAFKA_NONE;
}

/* Other settings, such as quotas, stay. */
static int edit(const struct zk_value *old, const void *userdata, json_t **ret)
{
        const struct user_change *c = userdata;
        json_t *settings;

        *ret = record_parse_config(old);
        settings = json_object_get(*ret, "config");
        if (!json_is_object(settings))
                return -EBADMSG;
        for (enum sasl_mechanism m = 0; m < N_SASL_MECHANISMS; m++) {
                if (c->credential[m][0] &&
                    json_object_set_new(settings, sasl_mechanism_names[m], json_string(c->credential[m])) < 0)
                        return -ENOMEM;
                if (c->named[m] && !c->credential[m][0] &&
                    json_object_del(settings, sasl_mechanism_names[m]) < 0)
                        return -ESRCH;
        }
        return 0;
}

static int store(struct zk_admin *z, struct wire_str name, const struct user_change *c)
{
        char path[RECORD_PATH_SIZE];

        users_encode_name(name, stpcpy(path, ZNODE_USERS "/"));
        return record_change_config(z, (struct record_change){.path = path, .edit = edit, .userdata = c});
}

int users_alter(struct zk_admin *z, struct between_writes keep_up, const struct scram_account *own,
                const struct alter_user_scram_credentials_request *req, struct arena *a,
                struct alter_user_scram_credentials_response *res)
{
        int32_t n = req->deletions.n + req->upsertions.n;
        int r = users_list_results(req, n > USERS_PER_REQUEST_MAX ? KAFKA_INVALID_REQUEST : KAFKA_NONE, a,
                                   res);

        for (int32_t i = 0; r == 0 && i < res->results.n; i++) {
                struct alter_user_scram_credentials_response_result *out = &res->results.items[i];
                struct user_change c = {0};

                out->error_message = wire_str("change at most 1000 credentials per request");
                for (int32_t k = 0; out->error_code == KAFKA_NONE && k < n; k++)
                        if (wire_str_same(change_at(req, k).name, out->user))
                                out->error_code = plan(change_at(req, k), own, &c, &out->error_message);
                if (out->error_code == KAFKA_NONE)
                        out->error_code = record_error(record_may_write(keep_up) ?: store(z, out->user, &c),
                                                       &out->error_message);
        }
        return r;
}
