#include "security/quota_znodes.h"

#include <assert.h>
#include <math.h>

#include "base/slog.h"
#include "security/records.h"
#include "security/users.h"
#include "zk/znode.h"

static const char *const folders[N_QUOTA_TYPES] = {"users", "clients", "ips"};

int quota_decode(const struct zk_value *v, struct quota *q)
{
        json_auto_t *root = record_parse_config(v);
        const json_t *settings = json_object_get(root, "config");
        bool malformed = !json_is_object(settings);
        int n = 0;

        for (int kind = 0; kind < N_QUOTA_KINDS; kind++) {
                const json_t *setting = json_object_get(settings, quota_keys[kind]);
                const char *text = json_string_value(setting) ?: "";
                char *end;
                double value = strtod(text, &end);
                bool valid = end > text && !*end && isfinite(value) && value >= 0;

                q->values[kind] = valid ? value : -1;
                malformed |= setting && !valid;
                n += valid;
        }
        return malformed ? -EBADMSG : n;
}

static int decode_name(const char *znode, struct arena *a, struct wire_str *ret)
{
        char *name = arena_strndup(a, znode, strlen(znode));

        if (!name)
                return -ENOMEM;
        users_decode_name(name);
        *ret = strcmp(znode, ZNODE_DEFAULT_ENTITY) == 0 ? WIRE_NULL_STR : wire_str(name);
        return 0;
}

struct loader {
        struct records_source from;
        struct quota_set *set;
        struct arena *scratch;
};

/* @user: the znode name of the user that @path belongs to, or NULL. */
static int load_folder(const struct loader *l, const char *path, enum quota_type type, const char *user,
                       struct records *all)
{
        struct arena *a = l->scratch;
        int r = records_read(l->from, path, l->scratch, all);

        for (size_t i = 0; r == 0 && i < all->n; i++) {
                struct quota q = {0};

                if (quota_decode(&all->values[i], &q) < 0)
                        slog_error("quota-malformed",
                                   "a znode has an invalid quota, which is ignored; set it again or delete "
                                   "the znode",
                                   SL_STR("parent", path), SL_STR("name", all->names[i]));
                if (decode_name(all->names[i], a, &q.entity.names[type]) < 0 ||
                    (user && decode_name(user, a, &q.entity.names[QUOTA_USER]) < 0))
                        return -ENOMEM;
                /* A name that decodes to nothing would make the quota apply to other clients. */
                if (q.entity.names[type].len != 0 && (!user || q.entity.names[QUOTA_USER].len != 0))
                        r = quota_set_put(l->set, &q);
        }
        return r;
}

static int load_clients_of(const struct loader *l, const struct records *users)
{
        struct records clients;
        int r = 0;

        for (size_t i = 0; r == 0 && i < users->n; i++) {
                char *path;

                if (users->values[i].n_children == 0)
                        continue;
                path = arena_alloc(l->scratch, sizeof(ZNODE_USERS "//clients") + strlen(users->names[i]), 1);
                if (!path)
                        return -ENOMEM;
                stpcpy(stpcpy(stpcpy(path, ZNODE_USERS "/"), users->names[i]), "/clients");
                r = load_folder(l, path, QUOTA_CLIENT_ID, users->names[i], &clients);
        }
        return r;
}

int quotas_load(const struct mirror_core *cache, uint64_t since, struct quota_set *set)
{
        cleanup_with(arena_donep) struct arena scratch = {0};
        const struct loader l = {{NULL, cache, since}, set, &scratch};
        int r = 0;

        for (enum quota_type type = 0; r == 0 && type < N_QUOTA_TYPES; type++) {
                struct records all;
                char path[32];

                (void)snprintf(path, sizeof(path), "/config/%s", folders[type]);
                r = load_folder(&l, path, type, NULL, &all);
                if (r == 0 && type == QUOTA_USER && all.n > 0)
                        r = load_clients_of(&l, &all);
        }
        return r;
}

static int edit(const struct zk_value *old, const void *userdata, json_t **ret)
{
        const struct alter_client_quotas_request_entry *change = userdata;
        json_t *settings;

        *ret = record_parse_config(old);
        settings = json_object_get(*ret, "config");
        if (!json_is_object(settings))
                return -EBADMSG;
        for (int32_t i = 0; i < change->ops.n; i++) {
                const struct alter_client_quotas_request_op *op = &change->ops.items[i];
                /* Kafka reads a long. The largest one arrives as the double 2^63. */
                long long value = op->remove || op->value >= 0x1p63 ? INT64_MAX : (long long)op->value;

                if (op->remove)
                        (void)json_object_deln(settings, op->key.data,
                                               (size_t)op->key.len); /* it may be absent */
                else if (json_object_setn_new(settings, op->key.data, (size_t)op->key.len,
                                              json_sprintf("%lld", value)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int quota_store(struct zk_admin *z, const struct quota_entity *e,
                const struct alter_client_quotas_request_entry *change)
{
        char path[N_QUOTA_TYPES * (3 * QUOTA_NAME_MAX_BYTES + 16)], *at = stpcpy(path, "/config");

        for (enum quota_type type = 0; type < N_QUOTA_TYPES; type++) {
                if (e->names[type].len == 0)
                        continue;
                assert(e->names[type].len <= QUOTA_NAME_MAX_BYTES);
                at = stpcpy(stpcpy(stpcpy(at, "/"), folders[type]), "/");
                at = e->names[type].len < 0 ? stpcpy(at, ZNODE_DEFAULT_ENTITY)
                                            : users_encode_name(e->names[type], at);
        }
        /* Loading appends "/clients" to a user's path. */
        if (strlen(path) + sizeof("/clients") > RECORD_PATH_SIZE)
                return -ENAMETOOLONG;
        return record_change_config(z,
                                    (struct record_change){.path = path, .edit = edit, .userdata = change});
}
