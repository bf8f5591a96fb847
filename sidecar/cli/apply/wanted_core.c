#include "cli/apply/wanted_core.h"

#include <math.h>

#include "auth/security_settings.h"
#include "base/properties.h"
#include "base/text.h"
#include "base/replica_assignment.h"

#define ITEMS_MAX 100000 /* of each kind */
#define POLICY    "cleanup.policy"

/* The shorter one of these is, the sooner records go. -1 is no limit. */
#define DELETING_KEYS                                                                                        \
        "retention.ms|retention.bytes|delete.retention.ms|min.compaction.lag.ms|max.compaction.lag.ms"
#define INTERNAL_TOPICS "__consumer_offsets|__transaction_state|__share_group_state|__stepdown"

struct reader {
        struct arena *arena;
        struct wanted *w;
        struct map *seen;
        char place[320]; /* of what is being read, for errors */
        struct reason *why;
};

#define reject(rd, format, ...) reason_set((rd)->why, "%s: " format, (rd)->place __VA_OPT__(, ) __VA_ARGS__)

static bool read_number(const char *text, long double *ret)
{
        char *end;

        *ret = strtold(text, &end);
        return end > text && !*end && isfinite(*ret);
}

bool wanted_is_same(const char *value, const char *present)
{
        struct wire_str a, b;
        long double x, y;

        if (read_number(value, &x) && read_number(present, &y))
                return x == y;
        while (list_next_item(&value, ',', &a))
                if (!list_next_item(&present, ',', &b) || a.len != b.len ||
                    strncasecmp(a.data, b.data, (size_t)a.len) != 0)
                        return false;
        return !list_next_item(&present, ',', &b);
}

static bool adds_word(const char *value, const char *present, const char *word)
{
        return strcasestr(value, word) && !(present && strcasestr(present, word));
}

bool wanted_deletes_records(const char *key, const char *value, const char *present)
{
        int64_t after, before;

        /* Each policy deletes records that the other keeps. */
        if (strcmp(key, POLICY) == 0)
                return adds_word(value, present, "delete") || adds_word(value, present, "compact");
        /* Apache Kafka then deletes what only its remote storage has. */
        if (strcmp(key, "remote.storage.enable") == 0)
                return adds_word(value, present, "false");
        if (!list_has(DELETING_KEYS, '|', key))
                return false;
        /* An unknown value may be the longest. */
        if (properties_int64(value, INT64_MIN, INT64_MAX, &after) < 0 || !present ||
            properties_int64(present, INT64_MIN, INT64_MAX, &before) < 0)
                return strcmp(value, "-1") != 0;
        return after >= 0 && (before < 0 || after < before);
}

int wanted_acl_key(const struct acl *a, struct buf *out)
{
        return buf_printf(out, "acl %d %d %d %d %d %d %.*s%.*s%.*s", a->resource_type,
                          a->resource_pattern_type, a->operation, a->permission_type, a->principal.len,
                          a->host.len, a->principal.len, a->principal.data, a->host.len, a->host.data,
                          a->resource_name.len, a->resource_name.data);
}

int wanted_quota_key(const struct wanted_quota *q, struct buf *out)
{
        int r = buf_printf(out, "quota ");

        for (enum quota_type type = 0; r >= 0 && type < N_QUOTA_TYPES; type++)
                r = q->names[type]
                            ? buf_printf(out, "%d %zu %s", type, strlen(q->names[type]), q->names[type])
                            : 0;
        return r < 0 ? r : buf_printf(out, " %s", q->key);
}

/* --- shapes --- */

/* @keys: "a|b", or NULL for any. An entry without a value counts as an empty mapping. */
static int check_mapping(struct reader *rd, json_t *mapping, const char *keys)
{
        const char *key;
        json_t *value;

        if (mapping && !json_is_null(mapping) && !json_is_object(mapping))
                return reject(rd, "write a mapping, with one 'key: value' per line and no dashes");
        json_object_foreach(mapping, key, value) if (keys && !list_has(keys, '|', key)) return reject(
                rd, "unknown key '%.100s'; the keys here are %s", key, keys);
        return json_object_size(mapping) > ITEMS_MAX ? reject(rd, "the limit is %d entries", ITEMS_MAX) : 0;
}

static int check_list(struct reader *rd, const json_t *list)
{
        if (list && !json_is_null(list) && !json_is_array(list))
                return reject(rd, "write a list, with a dash before each entry");
        return json_array_size(list) > ITEMS_MAX ? reject(rd, "the limit is %d entries", ITEMS_MAX) : 0;
}

/* *@ret is NULL if the key is absent. An empty value is often a template's mistake, so it is no default. */
static int read_text(struct reader *rd, const json_t *mapping, const char *key, const char **ret)
{
        const json_t *value = json_object_get(mapping, key);

        *ret = json_string_value(value);
        return value && !is_set(*ret) ? reject(rd, "give %.100s a single value", key) : 0;
}

/* The same for a value that may also be a list, whose items are joined by commas. */
static int read_items(struct reader *rd, const json_t *mapping, const char *key, const char **ret)
{
        const json_t *list = json_object_get(mapping, key);
        cleanup_with(buf_donep) struct buf text = {0};

        if (!json_is_array(list))
                return read_text(rd, mapping, key, ret);
        for (size_t i = 0; i < json_array_size(list); i++) {
                const char *item = json_string_value(json_array_get(list, i));

                if (!item || buf_printf(&text, "%s%s", i > 0 ? "," : "", item) < 0)
                        return reject(rd, "give %.100s a list of single values", key);
        }
        *ret = arena_strndup(rd->arena, text.len > 0 ? (char *)text.data : "", text.len);
        return *ret ? 0 : reject(rd, "out of memory");
}

static int read_count(struct reader *rd, const json_t *mapping, const char *key, int32_t max, int32_t *ret)
{
        const char *text;
        int64_t value = -1;

        if (read_text(rd, mapping, key, &text) < 0)
                return -EINVAL;
        if (text && properties_int64(text, 1, max, &value) < 0)
                return reject(rd, "%s must be a whole number from 1 to %d", key, max);
        *ret = (int32_t)value;
        return 0;
}

static int read_flag(struct reader *rd, const json_t *mapping, const char *key, bool *ret)
{
        const char *text;

        *ret = false;
        if (read_text(rd, mapping, key, &text) < 0)
                return -EINVAL;
        return text && properties_bool(text, ret) < 0 ? reject(rd, "%s must be true or false", key) : 0;
}

/* 1: @key is new. @r: of making it. */
static int is_new(struct reader *rd, int r, const struct buf *key)
{
        if (r >= 0 && map_get(rd->seen, key->data, key->len))
                return 0;
        return r < 0 || map_put(rd->seen, key->data, key->len, rd) < 0 ? reject(rd, "out of memory") : 1;
}

/* --- sections --- */

static int read_settings(struct reader *rd, json_t *configs, struct wanted_topic *t)
{
        const char *key;
        json_t *value;

        if (check_mapping(rd, configs, NULL) < 0)
                return -EINVAL;
        t->settings = arena_alloc(rd->arena, json_object_size(configs) + 1, sizeof(*t->settings));
        if (!t->settings)
                return reject(rd, "out of memory");
        json_object_foreach(configs, key, value)
        {
                struct wanted_setting *s = &t->settings[t->n_settings++];

                s->key = key;
                if (read_items(rd, configs, key, &s->value) < 0)
                        return -EINVAL;
                if (list_has(DELETING_KEYS, '|', key) &&
                    properties_int64(s->value, -1, INT64_MAX, &(int64_t){0}) < 0)
                        return reject(rd, "%s must be a whole number without a unit, such as 604800000", key);
        }
        return 0;
}

static int read_topic(struct reader *rd, const char *name, json_t *entry)
{
        struct wanted_topic *t = &rd->w->topics.items[rd->w->topics.n++];
        char error[ASSIGNMENT_TEXT_SIZE];

        t->name = name;
        if (topic_name_check(name, strlen(name), error) < 0)
                return reject(rd, "%s", error);
        /* More partitions would separate the groups and transactions from their state. */
        if (list_has(INTERNAL_TOPICS, '|', name))
                return reject(rd, "the brokers manage this topic; remove it from the file");
        return check_mapping(rd, entry, "partitions|replication-factor|configs")
               ?: read_count(rd, entry, "partitions", INT32_MAX, &t->partitions)
               ?: read_count(rd, entry, "replication-factor", INT16_MAX, &t->replication_factor)
               ?: read_settings(rd, json_object_get(entry, "configs"), t);
}

static int read_user(struct reader *rd, const char *name, json_t *entry)
{
        struct wanted_user *u = &rd->w->users.items[rd->w->users.n++];

        u->name = name;
        if (check_mapping(rd, entry, "password-file") < 0 ||
            read_text(rd, entry, "password-file", &u->password_file) < 0)
                return -EINVAL;
        return u->password_file ? 0 : reject(rd, "add password-file, whose first line is the password");
}

static int add_operations(struct reader *rd, struct acl a, const char *operations)
{
        for (struct wire_str name; list_next_item(&operations, ',', &name);) {
                cleanup_with(buf_donep) struct buf key = {0};
                int r;

                a.operation = (int8_t)find_name(acl_operation_names, name);
                if (a.operation <= ACL_ANY)
                        return reject(rd, "unknown operation '%.*s'; use " ACL_OPERATIONS_HELP,
                                      MIN(name.len, 100), name.data);
                if (acl_never_matches(&a))
                        return reject(rd, "%s", acl_never_matches(&a));
                r = is_new(rd, wanted_acl_key(&a, &key), &key);
                if (r < 0)
                        return r;
                if (r > 0 && rd->w->acls.n == ITEMS_MAX)
                        return reject(rd, "the limit is %d ACLs", ITEMS_MAX);
                if (r > 0)
                        rd->w->acls.items[rd->w->acls.n++] = a;
        }
        return 0;
}

/* The keys are the options of `stepdown acls add`. */
static int read_acl(struct reader *rd, json_t *entry)
{
        const char *names[N_ACL_RESOURCES] = {0}, *principal, *host, *operations;
        bool is_cluster, is_prefixed, denies;
        int r = check_mapping(rd, entry, "principal|operations|topic|group|transactional-id|cluster|prefixed|deny|host")
                ?: read_text(rd, entry, "principal", &principal) ?: read_text(rd, entry, "host", &host)
                ?: read_items(rd, entry, "operations", &operations)
                ?: read_text(rd, entry, "topic", &names[ACL_TOPIC]) ?: read_text(rd, entry, "group", &names[ACL_GROUP])
                ?: read_text(rd, entry, "transactional-id", &names[ACL_TRANSACTIONAL_ID])
                ?: read_flag(rd, entry, "cluster", &is_cluster) ?: read_flag(rd, entry, "prefixed", &is_prefixed)
                ?: read_flag(rd, entry, "deny", &denies);

        if (r != 0)
                return r;
        names[ACL_CLUSTER] = is_cluster ? ACL_CLUSTER_NAME : NULL;
        if (!principal || !strchr(principal, ':') || !operations || !operations[strspn(operations, ", ")] ||
            !(is_cluster || names[ACL_TOPIC] || names[ACL_GROUP] || names[ACL_TRANSACTIONAL_ID]))
                return reject(rd,
                              "an ACL needs a principal such as User:alice, operations, and topic, group, "
                              "transactional-id or cluster");
        for (int type = ACL_TOPIC; r == 0 && type < N_ACL_RESOURCES; type++) {
                const struct acl a = {.resource_type = (int8_t)type,
                                      .resource_name = wire_str(names[type]),
                                      .resource_pattern_type =
                                              is_prefixed && type != ACL_CLUSTER ? ACL_PREFIXED : ACL_LITERAL,
                                      .principal = wire_str(principal),
                                      .host = wire_str(host ?: "*"),
                                      .permission_type = denies ? ACL_DENY : ACL_ALLOW};

                r = names[type] ? add_operations(rd, a, operations) : 0;
        }
        return r;
}

static int add_quota(struct reader *rd, struct wanted_quota q, const char *text)
{
        cleanup_with(buf_donep) struct buf key = {0};
        long double value;
        int r;

        if (!text || !read_number(text, &value) || value <= 0 || value > INT64_MAX)
                return reject(rd, "%.100s must be a positive number without a unit, such as 1048576", q.key);
        r = is_new(rd, wanted_quota_key(&q, &key), &key);
        if (r <= 0)
                return r
                               ?: reject(rd, "an earlier entry sets %.100s for the same clients; remove one",
                                         q.key);
        q.value = (double)value;
        rd->w->quotas.items[rd->w->quotas.n++] = q;
        return 0;
}

static int read_quotas(struct reader *rd, json_t *entry)
{
        const int32_t before = rd->w->quotas.n;
        struct wanted_quota q = {0};
        int r = check_mapping(rd, entry, NULL);
        json_t *value;

        for (enum quota_type type = 0; r == 0 && type < N_QUOTA_TYPES; type++)
                r = read_text(rd, entry, quota_type_names[type], &q.names[type]);
        json_object_foreach(entry, q.key, value) if (r == 0 && !list_has("user|client-id|ip", '|', q.key)) r =
                add_quota(rd, q, json_string_value(value));
        if (r == 0 && (rd->w->quotas.n == before ||
                       !(q.names[QUOTA_USER] || q.names[QUOTA_CLIENT_ID] || q.names[QUOTA_IP])))
                return reject(rd,
                              "a quota needs user, client-id or ip, and a limit such as producer_byte_rate");
        return r;
}

static int read_named(struct reader *rd, json_t *file, const char *section,
                      int (*read_entry)(struct reader *, const char *, json_t *))
{
        json_t *entries = json_object_get(file, section), *entry;
        const char *name;

        text_copy(rd->place, sizeof(rd->place), section);
        if (check_mapping(rd, entries, NULL) < 0)
                return -EINVAL;
        json_object_foreach(entries, name, entry)
        {
                (void)snprintf(rd->place, sizeof(rd->place), "%s: %.255s", section, name);
                if (read_entry(rd, name, entry) < 0)
                        return -EINVAL;
        }
        return 0;
}

static int read_listed(struct reader *rd, json_t *file, const char *section,
                       int (*read_entry)(struct reader *, json_t *))
{
        const json_t *entries = json_object_get(file, section);
        int r;

        text_copy(rd->place, sizeof(rd->place), section);
        r = check_list(rd, entries);
        for (size_t i = 0; r == 0 && i < json_array_size(entries); i++) {
                (void)snprintf(rd->place, sizeof(rd->place), "%s: entry %zu", section, i + 1);
                r = read_entry(rd, json_array_get(entries, i));
        }
        return r;
}

static bool make_room(struct arena *a, const json_t *file, struct wanted *w)
{
        const json_t *quotas = json_object_get(file, "quotas");
        size_t n_acls = json_array_size(json_object_get(file, "acls")) * N_ACL_OPERATIONS * N_ACL_RESOURCES;
        size_t n_quotas = 0;

        for (size_t i = 0; i < json_array_size(quotas); i++)
                n_quotas += json_object_size(json_array_get(quotas, i));
        w->topics.items = arena_alloc(a, json_object_size(json_object_get(file, "topics")) + 1,
                                      sizeof(*w->topics.items));
        w->users.items =
                arena_alloc(a, json_object_size(json_object_get(file, "users")) + 1, sizeof(*w->users.items));
        w->acls.items = arena_alloc(a, MIN(n_acls, (size_t)ITEMS_MAX) + 1, sizeof(*w->acls.items));
        w->quotas.items = arena_alloc(a, n_quotas + 1, sizeof(*w->quotas.items));
        return w->topics.items && w->users.items && w->acls.items && w->quotas.items;
}

int wanted_read(json_t *file, struct arena *arena, struct wanted *ret, struct reason *why)
{
        cleanup_with(map_freep) struct map *seen = map_new();
        struct wanted w = {0};
        struct reader rd = {.arena = arena, .w = &w, .seen = seen, .place = "at the top level", .why = why};

        if (!seen || !make_room(arena, file, &w))
                return reason_set(why, "out of memory");
        /* A failed template or download must not look like a cluster that matches. */
        if (json_is_null(file))
                return reason_set(why, "it is empty; write topics, users, acls or quotas");
        if (check_mapping(&rd, file, "topics|users|acls|quotas") < 0 ||
            read_named(&rd, file, "topics", read_topic) < 0 ||
            read_named(&rd, file, "users", read_user) < 0 || read_listed(&rd, file, "acls", read_acl) < 0 ||
            read_listed(&rd, file, "quotas", read_quotas) < 0)
                return -EINVAL;
        *ret = w;
        return 0;
}
