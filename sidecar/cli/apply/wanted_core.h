/* What the file of `stepdown apply` asks for, and how a value differs from the cluster's. Pure. */
#pragma once

#include <jansson.h>

#include "auth/acl.h"
#include "base/reason.h"
#include "wire/describe_client_quotas.h"

struct wanted_setting {
        const char *key, *value;
};

struct wanted_topic {
        const char *name;
        int32_t partitions, replication_factor; /* -1: the cluster decides */
        struct wanted_setting *settings;
        size_t n_settings;
};

struct wanted_user {
        const char *name, *password_file;
        const char *password; /* for the caller to fill in */
};

#define WANTED_DEFAULT "<default>"

struct wanted_quota {
        const char *names[N_QUOTA_TYPES]; /* NULL: the entity has no such component; or WANTED_DEFAULT */
        const char *key;
        double value;
};

/* No item repeats another. */
struct wanted {
        WIRE_ARRAY(struct wanted_topic) topics;
        WIRE_ARRAY(struct wanted_user) users;
        WIRE_ARRAY(struct acl) acls; /* each has one operation */
        WIRE_ARRAY(struct wanted_quota) quotas;
};

/* @file is a result of yaml_to_json(). *@ret borrows from it and from @arena. -EINVAL and @why. */
int wanted_read(json_t *file, struct arena *arena, struct wanted *ret, struct reason *why) must_check;

/* Whether two values of a topic's setting differ only in their spelling. */
bool wanted_is_same(const char *value, const char *present);
/* Whether replacing @present by @value can delete records that would have stayed. @present NULL: unknown. */
bool wanted_deletes_records(const char *key, const char *value, const char *present);

/* Keys for sets. They append to @out. -ENOMEM. */
int wanted_acl_key(const struct acl *a, struct buf *out) must_check;
int wanted_quota_key(const struct wanted_quota *q, struct buf *out) must_check;
