/* Kafka's ACL model. A set is built by one thread and may then be read by any. */
#pragma once

#include "base/map.h"
#include "wire/create_acls.h"

/* The protocol's numbers. ACL_ANY is valid for all four, in filters only. */
enum { ACL_ANY = 1 };
enum acl_resource {
        ACL_TOPIC = 2,
        ACL_GROUP,
        ACL_CLUSTER,
        ACL_TRANSACTIONAL_ID,
        ACL_DELEGATION_TOKEN,
        ACL_USER,
        N_ACL_RESOURCES
};
enum { ACL_MATCH = 2, ACL_LITERAL, ACL_PREFIXED };
enum { ACL_DENY = 2, ACL_ALLOW };
enum acl_operation {
        ACL_ALL = 2,
        ACL_READ,
        ACL_WRITE,
        ACL_CREATE,
        ACL_DELETE,
        ACL_ALTER,
        ACL_DESCRIBE,
        ACL_CLUSTER_ACTION,
        ACL_DESCRIBE_CONFIGS,
        ACL_ALTER_CONFIGS,
        ACL_IDEMPOTENT_WRITE,
        ACL_CREATE_TOKENS,
        ACL_DESCRIBE_TOKENS,
        ACL_TWO_PHASE_COMMIT,
        N_ACL_OPERATIONS
};
#define ACL_BIT(operation) (1 << (operation))
#define ACL_EVERYTHING     (ACL_BIT(N_ACL_OPERATIONS) - 1)
#define ACL_CLUSTER_NAME   "kafka-cluster"
#define ACL_NAME_MAX_BYTES 512
#define ACL_OPERATIONS_HELP                                                                                  \
        "All, Read, Write, Create, Delete, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs "   \
        "and IdempotentWrite"

/* By number, as spelled in znodes; NULL-terminated. */
extern const char *const acl_resource_names[],
        *const acl_pattern_names[], *const acl_operation_names[], *const acl_permission_names[];

struct acl_identity {
        struct wire_str principal; /* "User:alice" */
        char host[48];             /* as Java prints it: IPv6 is not abbreviated */
        struct wire_str alias;     /* another spelling of the principal; empty if there is none */
};

struct acl_list { /* of one resource pattern; never empty */
        struct acl *items;
        size_t n;
};

struct acl_set { /* all zero: empty */
        struct arena arena;
        struct map *lists[N_ACL_RESOURCES][2]; /* [type][is prefixed]: name -> struct acl_list */
        int32_t longest_prefix;
        size_t count, n_removed; /* ACLs */
};

const char *acl_problem(const struct acl *a);       /* NULL if it can be stored */
const char *acl_never_matches(const struct acl *a); /* the part of that which holds for Apache Kafka too */
bool acl_filter_is_valid(const struct acl *filter);
bool acl_matches(const struct acl *filter, const struct acl *a);

int acl_set_add(struct acl_set *s, struct acl_list *list) must_check; /* @list lives in s->arena */
/* Takes out the list of that resource pattern, if there is one. Its memory stays in the arena. */
void acl_set_remove(struct acl_set *s, const struct acl *resource);
void acl_set_done(struct acl_set *s);
/* Appends the matching `struct acl`s, those of one resource pattern together. -ENOMEM. */
int acl_set_select(const struct acl_set *s, const struct acl *filter, struct buf *out) must_check;
/* ACL_BITs of what @who may do. @open: everything, if no ACL covers the resource. */
int32_t acl_set_allowed(const struct acl_set *s, const struct acl_identity *who, enum acl_resource type,
                        struct wire_str name, bool open);
bool acl_set_allows_some_write(const struct acl_set *s, const struct acl_identity *who, bool open);
