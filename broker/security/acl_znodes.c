#include "security/acl_znodes.h"

#include <assert.h>

#include "auth/security_settings.h"
#include "base/slog.h"
#include "security/records.h"

static size_t parent_path(const struct acl *a, char out[RECORD_PATH_SIZE])
{
        return (size_t)snprintf(out, RECORD_PATH_SIZE, "/kafka-acl%s/%s",
                                a->resource_pattern_type == ACL_PREFIXED ? "-extended/prefixed" : "",
                                acl_resource_names[a->resource_type]);
}

static struct wire_str keep(struct arena *a, const char *s)
{
        return wire_str(arena_strndup(a, s, strlen(s)));
}

int acls_decode(const struct acl *resource, const char *text, size_t len, struct arena *a,
                struct acl_list *ret)
{
        json_auto_t *root = len > 0 ? json_loadb(text, len, 0, NULL) : NULL;
        json_t *entries = json_object_get(root, "acls");

        ret->n = json_array_size(entries);
        ret->items = arena_alloc(a, ret->n + 1, sizeof(*ret->items));
        if (!ret->items)
                return -ENOMEM;
        for (size_t i = 0; i < ret->n; i++) {
                const char *principal, *host, *operation, *permission;
                struct acl *acl = &ret->items[i];

                if (json_unpack(json_array_get(entries, i), "{s:s, s:s, s:s, s:s}", "principal", &principal,
                                "host", &host, "operation", &operation, "permissionType", &permission) < 0)
                        return -EBADMSG;
                *acl = *resource;
                acl->principal = keep(a, principal);
                acl->host = keep(a, host);
                acl->operation = (int8_t)find_name(acl_operation_names, wire_str(operation));
                acl->permission_type = (int8_t)find_name(acl_permission_names, wire_str(permission));
                if (!acl->principal.data || !acl->host.data)
                        return -ENOMEM;
                if (acl->operation <= ACL_ANY || acl->permission_type <= ACL_ANY)
                        return -EBADMSG;
        }
        return len == 0 || json_is_array(entries) ? 0 : -EBADMSG;
}

/* A malformed znode may have held a denial, so it denies everything. */
static int load_resource(struct acl resource, const struct zk_value *v, struct acl_set *set)
{
        struct acl_list *list = arena_alloc(&set->arena, 1, sizeof(*list));
        int r = list && resource.resource_name.data
                        ? acls_decode(&resource, v->data, v->len, &set->arena, list)
                        : -ENOMEM;

        if (r == -EBADMSG) {
                slog_error("acl-malformed",
                           "an ACL znode is malformed; only super users can use the resource until it is "
                           "repaired and one of its ACLs is changed",
                           SL_STR("resource_type", acl_resource_names[resource.resource_type]),
                           SL_STR("resource", resource.resource_name.data));
                resource.principal = wire_str("User:*");
                resource.host = wire_str("*");
                resource.operation = ACL_ALL;
                resource.permission_type = ACL_DENY;
                list->items[0] = resource;
                list->n = 1;
                r = 0;
        }
        if (r == 0)
                acl_set_remove(set, &resource);
        return r == 0 && list->n > 0 ? acl_set_add(set, list) : r;
}

static struct acl kind_at(int i)
{
        return (struct acl){.resource_type = (int8_t)(i / 2),
                            .resource_pattern_type = (int8_t)(ACL_LITERAL + i % 2)};
}

static int drop_deleted(const struct mirror_core *cache, const struct mirror_node *folder, struct acl kind,
                        struct acl_set *set)
{
        cleanup_with(buf_donep) struct buf gone = {0};

        map_for_each (struct acl_list, l,
                      set->lists[kind.resource_type][kind.resource_pattern_type == ACL_PREFIXED]) {
                const struct mirror_node *n =
                        folder ? mirror_core_find(cache, folder, l->items->resource_name.data) : NULL;

                if ((!n || n->value.r < 0) && buf_append(&gone, l->items, sizeof(*l->items)) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < gone.len / sizeof(struct acl); i++)
                acl_set_remove(set, (struct acl *)gone.data + i);
        return 0;
}

static int update_kind(const struct mirror_core *cache, uint64_t since, struct acl kind, struct acl_set *set)
{
        char path[RECORD_PATH_SIZE];
        struct mirror_node *folder = (parent_path(&kind, path), map_get_str(cache->nodes, path));
        int r = 0;

        if (folder)
                mirror_for_each (n, &folder->children) {
                        if (r < 0 || n->value.r < 0 || n->since <= since)
                                continue;
                        kind.resource_name = keep(&set->arena, mirror_node_name(n));
                        r = load_resource(kind, &n->value, set);
                }
        return r == 0 && mirror_core_has_lost(cache, MIRROR_ACLS, since)
                       ? drop_deleted(cache, folder, kind, set)
                       : r;
}

int acls_update(const struct mirror_core *cache, uint64_t since, struct acl_set *set)
{
        int r = 0;

        /* A znode that cannot be read may hold a denial. */
        for (int i = 2 * ACL_TOPIC; r == 0 && i < 2 * N_ACL_RESOURCES; i++) {
                cleanup_with(arena_donep) struct arena a = {0};
                const struct acl kind = kind_at(i);
                char parent[RECORD_PATH_SIZE];
                struct records all;

                parent_path(&kind, parent);
                r = records_read((struct records_source){NULL, cache, UINT64_MAX}, parent, &a, &all);
        }
        for (int i = 2 * ACL_TOPIC; r == 0 && i < 2 * N_ACL_RESOURCES; i++)
                r = update_kind(cache, since, kind_at(i), set);
        return r;
}

static int append_entry(json_t *entries, const struct acl *a)
{
        json_t *entry = json_pack("{s:s#, s:s, s:s, s:s#}", "principal", a->principal.data, a->principal.len,
                                  "permissionType", acl_permission_names[a->permission_type], "operation",
                                  acl_operation_names[a->operation], "host", a->host.data, a->host.len);

        return json_array_append_new(entries, entry) < 0 ? -EILSEQ : 0;
}

/* Puts the ACLs into @seen, and appends those that were not in it to @entries, which may be NULL. */
static int take_new(struct map *seen, const struct acl *acls, size_t n, json_t *entries)
{
        cleanup_with(buf_donep) struct buf key = {0};
        int r = 0;

        for (const struct acl *a = acls; r >= 0 && a < acls + n; a++) {
                key.len = 0;
                r = buf_printf(&key, "%d %d %d %.*s%.*s", a->operation, a->permission_type, a->host.len,
                               a->host.len, a->host.data, a->principal.len, a->principal.data);
                if (r < 0 || map_get(seen, key.data, key.len))
                        continue;
                r = map_put(seen, key.data, key.len, seen);
                if (r == 0 && entries)
                        r = append_entry(entries, a);
        }
        return MIN(r, 0);
}

static int edit(const struct zk_value *old, const void *userdata, json_t **ret)
{
        cleanup_with(arena_donep) struct arena a = {0};
        cleanup_with(map_freep) struct map *seen = map_new();
        json_auto_t *entries = json_array();
        const struct acl_change *w = userdata;
        struct acl_list list;
        int r = seen ? acls_decode(w->acls, old->data, old->len, &a, &list) : -ENOMEM;

        if (r == 0 && !w->present)
                r = take_new(seen, w->acls, w->n, NULL);
        if (r == 0)
                r = take_new(seen, list.items, list.n, entries);
        if (r == 0 && w->present)
                r = take_new(seen, w->acls, w->n, entries);
        if (r < 0 || json_array_size(entries) == 0)
                return r;
        *ret = json_pack("{s:i, s:O}", "version", 1, "acls", entries);
        return *ret ? 0 : -ENOMEM;
}

struct change_texts {
        char path[RECORD_PATH_SIZE], notification[RECORD_PATH_SIZE * 2];
};

static struct record_change describe_change(const struct acl_change *change, struct change_texts *t)
{
        const struct acl *acl = change->acls;
        const char *type = acl_resource_names[acl->resource_type];
        const struct wire_str name = acl->resource_name;
        const bool is_prefixed = acl->resource_pattern_type == ACL_PREFIXED;
        json_auto_t *event = json_pack("{s:i, s:s, s:s#, s:s}", "version", 1, "resourceType", type, "name",
                                       name.data, name.len, "patternType", "PREFIXED");
        size_t used = parent_path(acl, t->path);

        (void)snprintf(t->path + used, sizeof(t->path) - used, "/%.*s", name.len, name.data);
        memset(t->notification, 0, sizeof(t->notification));
        /* Without memory it stays empty, and a malformed notification makes the brokers read all ACLs. */
        if (is_prefixed)
                (void)json_dumpb(event, t->notification, sizeof(t->notification) - 1, JSON_COMPACT);
        else
                (void)snprintf(t->notification, sizeof(t->notification), "%s:%.*s", type, name.len,
                               name.data);
        return (struct record_change){
                t->path,         notification_feeds[is_prefixed ? FEED_PREFIXED : FEED_LITERAL].prefix,
                t->notification, edit,
                change,          .skips_same = true};
}

void acls_change(struct zk_admin *z, const struct acl_change *changes, size_t n, int *ret)
{
        struct record_change records[RECORDS_AT_ONCE] = {0};
        struct change_texts texts[RECORDS_AT_ONCE];

        assert(n <= RECORDS_AT_ONCE);
        for (size_t i = 0; i < n; i++)
                records[i] = describe_change(&changes[i], &texts[i]);
        records_change(z, records, n, ret);
}
