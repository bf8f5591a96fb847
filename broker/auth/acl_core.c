#include "auth/acl.h"

#include <ctype.h>
#include <errno.h>

#include "auth/acl_host.h"

const char *const acl_resource_names[] = {
        "Unknown", "Any", "Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User", NULL};
const char *const acl_pattern_names[] = {"Unknown", "Any", "Match", "Literal", "Prefixed", NULL};
const char *const acl_operation_names[] = {"Unknown",
                                           "Any",
                                           "All",
                                           "Read",
                                           "Write",
                                           "Create",
                                           "Delete",
                                           "Alter",
                                           "Describe",
                                           "ClusterAction",
                                           "DescribeConfigs",
                                           "AlterConfigs",
                                           "IdempotentWrite",
                                           "CreateTokens",
                                           "DescribeTokens",
                                           "TwoPhaseCommit",
                                           NULL};
const char *const acl_permission_names[] = {"Unknown", "Any", "Deny", "Allow", NULL};

static bool is_text(struct wire_str s)
{
        for (int32_t i = 0; i < s.len; i++)
                if ((unsigned char)s.data[i] < ' ')
                        return false;
        return s.len > 0 && s.len <= ACL_NAME_MAX_BYTES;
}

/* ZooKeeper rejects U+007F to U+009F, U+E000 to U+F8FF, and everything from U+FFF0 on. These are their first
 * bytes in UTF-8. */
static bool fits_znode_path(struct wire_str s)
{
        const unsigned char *p = (const unsigned char *)s.data;

        for (int32_t i = 0; i < s.len; i++) {
                int second = i + 1 < s.len ? p[i + 1] : 0, third = i + 2 < s.len ? p[i + 2] : 0;

                if (p[i] == 0x7f || (p[i] == 0xc2 && second <= 0x9f) || p[i] == 0xee || p[i] >= 0xf0 ||
                    (p[i] == 0xef && (second <= 0xa3 || (second == 0xbf && third >= 0xb0))))
                        return false;
        }
        return true;
}

bool acl_filter_is_valid(const struct acl *f)
{
        return f->resource_type >= ACL_ANY && f->resource_type < N_ACL_RESOURCES &&
               f->resource_pattern_type >= ACL_ANY && f->resource_pattern_type <= ACL_PREFIXED &&
               f->operation >= ACL_ANY && f->operation < N_ACL_OPERATIONS && f->permission_type >= ACL_ANY &&
               f->permission_type <= ACL_ALLOW;
}

static bool is_topic_pattern(const struct acl *a)
{
        const struct wire_str name = a->resource_name;

        for (int32_t i = 0; i < name.len; i++)
                if (!isalnum((unsigned char)name.data[i]) && !(name.data[i] && strchr("._-", name.data[i])))
                        return a->resource_pattern_type == ACL_LITERAL && wire_str_equal(name, "*");
        return true;
}

/* Such a Deny would look like a protection. */
const char *acl_never_matches(const struct acl *a)
{
        const struct wire_str who = a->principal;

        if (a->resource_type == ACL_TOPIC && !is_topic_pattern(a))
                return "no topic can have that name; write one topic, a prefix without '*', or a literal '*' "
                       "for all";
        if (who.len > 5 && strncasecmp(who.data, "User:", 5) == 0 &&
            (memcmp(who.data, "User:", 5) != 0 || who.data[5] == ' '))
                return "write the principal as User:NAME, with a capital U and no space";
        return acl_host_problem(a->host);
}

const char *acl_problem(const struct acl *a)
{
        const char *problem;

        if (!acl_filter_is_valid(a) || a->resource_type == ACL_ANY ||
            a->resource_pattern_type < ACL_LITERAL || a->operation == ACL_ANY ||
            a->permission_type == ACL_ANY)
                return "specify one resource type, pattern type, operation and permission";
        if (!is_text(a->resource_name) || !is_text(a->principal) || !is_text(a->host))
                return "the resource name, principal and host must each be 1 to 512 bytes of text";
        if (memchr(a->resource_name.data, '/', (size_t)a->resource_name.len) ||
            wire_str_equal(a->resource_name, ".") || wire_str_equal(a->resource_name, ".."))
                return "ZooKeeper cannot store a resource name that is '.' or '..' or contains '/'; use a "
                       "prefixed ACL";
        if (!fits_znode_path(a->resource_name))
                return "ZooKeeper cannot store a resource name with a control or private-use character, or "
                       "one "
                       "beyond U+FFEF such as an emoji; use a prefixed ACL";
        if ((problem = acl_never_matches(a)))
                return problem;
        if (a->resource_type == ACL_CLUSTER && !wire_str_equal(a->resource_name, ACL_CLUSTER_NAME))
                return "the cluster resource must be named " ACL_CLUSTER_NAME;
        return memchr(a->principal.data, ':', (size_t)a->principal.len) ? NULL
                                                                        : "write the principal as User:NAME";
}

static bool number_matches(int8_t wanted, int8_t value)
{
        return wanted == ACL_ANY || wanted == value;
}

static bool text_matches(struct wire_str wanted, struct wire_str value)
{
        return wanted.len < 0 || wire_str_same(wanted, value);
}

static bool pattern_matches(const struct acl *filter, const struct acl *a)
{
        struct wire_str name = filter->resource_name;

        if (filter->resource_pattern_type != ACL_MATCH)
                return number_matches(filter->resource_pattern_type, a->resource_pattern_type) &&
                       text_matches(name, a->resource_name);
        if (a->resource_pattern_type == ACL_PREFIXED)
                name.len = MIN(name.len, a->resource_name.len);
        else if (wire_str_equal(a->resource_name, "*"))
                return true;
        return text_matches(name, a->resource_name);
}

bool acl_matches(const struct acl *filter, const struct acl *a)
{
        return number_matches(filter->resource_type, a->resource_type) && pattern_matches(filter, a) &&
               text_matches(filter->principal, a->principal) && text_matches(filter->host, a->host) &&
               number_matches(filter->operation, a->operation) &&
               number_matches(filter->permission_type, a->permission_type);
}

int acl_set_add(struct acl_set *s, struct acl_list *list)
{
        const struct acl *a = list->items;
        bool prefixed = a->resource_pattern_type == ACL_PREFIXED;
        struct map **m = &s->lists[a->resource_type][prefixed];

        if (!*m)
                *m = map_new();
        if (prefixed)
                s->longest_prefix = MAX(s->longest_prefix, a->resource_name.len);
        s->count += list->n;
        return *m ? map_put(*m, a->resource_name.data, (size_t)a->resource_name.len, list) : -ENOMEM;
}

void acl_set_remove(struct acl_set *s, const struct acl *resource)
{
        struct map *m = s->lists[resource->resource_type][resource->resource_pattern_type == ACL_PREFIXED];
        const struct acl_list *list =
                m ? map_remove(m, resource->resource_name.data, (size_t)resource->resource_name.len) : NULL;

        s->count -= list ? list->n : 0;
        s->n_removed += list ? list->n : 0;
}

void acl_set_done(struct acl_set *s)
{
        for (int i = 0; i < 2 * N_ACL_RESOURCES; i++)
                map_free(s->lists[i / 2][i % 2]);
        arena_done(&s->arena);
        *s = (struct acl_set){0};
}

static int select_from(const struct acl_list *l, const struct acl *filter, struct buf *out)
{
        int r = 0;

        for (size_t k = 0; r == 0 && l && k < l->n; k++)
                r = acl_matches(filter, &l->items[k]) ? buf_append(out, &l->items[k], sizeof(struct acl)) : 0;
        return r;
}

int acl_set_select(const struct acl_set *s, const struct acl *filter, struct buf *out)
{
        const struct wire_str name = filter->resource_name;
        bool is_exact = name.len > 0 && filter->resource_pattern_type != ACL_MATCH;
        int r = 0;

        for (int i = 0; r == 0 && i < 2 * N_ACL_RESOURCES; i++) {
                const struct map *lists = s->lists[i / 2][i % 2];

                if (is_exact && lists)
                        r = select_from(map_get(lists, name.data, (size_t)name.len), filter, out);
                else
                        map_for_each (struct acl_list, l, lists)
                                r = r ?: select_from(l, filter, out);
        }
        return r;
}

struct rights {
        int32_t allowed, denied;
        bool covered;
};

/* ACLs for both spellings apply together, so a Deny for one overrides an Allow for the other. */
static bool applies_to(const struct acl *a, const struct acl_identity *who)
{
        return wire_str_same(a->principal, who->principal) || wire_str_equal(a->principal, "User:*") ||
               (who->alias.len > 0 && wire_str_same(a->principal, who->alias));
}

static void collect(const struct map *lists, struct wire_str name, const struct acl_identity *who,
                    struct rights *r)
{
        const struct acl_list *l = lists && name.len > 0 ? map_get(lists, name.data, (size_t)name.len) : NULL;

        for (size_t i = 0; l && i < l->n; i++) {
                const struct acl *a = &l->items[i];
                int32_t *bits = a->permission_type == ACL_ALLOW ? &r->allowed : &r->denied;

                r->covered = true;
                if (applies_to(a, who) && acl_host_matches(a->host, who->host))
                        *bits |= a->operation == ACL_ALL ? ACL_EVERYTHING : ACL_BIT(a->operation);
        }
}

/* Without @literal: for names that merely start with @name. */
static int32_t evaluate(const struct acl_set *s, const struct acl_identity *who, enum acl_resource type,
                        struct wire_str name, bool literal, bool open)
{
        struct rights r = {0};

        if (literal)
                collect(s->lists[type][false], name, who, &r);
        collect(s->lists[type][false], wire_str("*"), who, &r);
        for (name.len = MIN(name.len, s->longest_prefix); name.len > 0; name.len--)
                collect(s->lists[type][true], name, who, &r);
        if (r.allowed & (ACL_BIT(ACL_READ) | ACL_BIT(ACL_WRITE) | ACL_BIT(ACL_DELETE) | ACL_BIT(ACL_ALTER)))
                r.allowed |= ACL_BIT(ACL_DESCRIBE);
        if (r.allowed & ACL_BIT(ACL_ALTER_CONFIGS))
                r.allowed |= ACL_BIT(ACL_DESCRIBE_CONFIGS);
        return open && !r.covered ? ACL_EVERYTHING : r.allowed & ~r.denied;
}

int32_t acl_set_allowed(const struct acl_set *s, const struct acl_identity *who, enum acl_resource type,
                        struct wire_str name, bool open)
{
        return evaluate(s, who, type, name, true, open);
}

bool acl_set_allows_some_write(const struct acl_set *s, const struct acl_identity *who, bool open)
{
        for (int prefixed = 0; prefixed < 2; prefixed++)
                map_for_each (struct acl_list, l, s->lists[ACL_TOPIC][prefixed])
                        if (evaluate(s, who, ACL_TOPIC, l->items->resource_name, !prefixed, false) &
                            ACL_BIT(ACL_WRITE))
                                return true;
        return evaluate(s, who, ACL_TOPIC, wire_str(""), false, open) & ACL_BIT(ACL_WRITE);
}
