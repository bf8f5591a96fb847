/* What the ACL, user and quota znodes have in common. The calls block on ZooKeeper. */
#pragma once

#include <jansson.h>

#include "mirror/feed_core.h"
#include "mirror/mirror_core.h"
#include "wire/types.h"

#define RECORD_PATH_SIZE 1024
#define RECORDS_AT_ONCE  (ZK_ADMIN_MULTI_MAX / 2)

struct records {
        char **names;
        struct zk_value *values; /* r is -ENOENT for one that was deleted meanwhile */
        size_t n;
};

/* Called before each write of a request, so that a long one delays no revocation. An error becomes the result
 * of the write. `fn` may be NULL. */
struct between_writes {
        int (*fn)(void *userdata);
        void *userdata;
};

static inline int record_may_write(struct between_writes b)
{
        return b.fn ? b.fn(b.userdata) : 0;
}

struct records_source {
        struct zk_admin *z; /* used only without a cache */
        const struct mirror_core *cache;
        uint64_t since; /* see mirror_core_list() */
};

/* The children of @parent, which need not exist. After -EPERM, *@ret has the
 * children, if they could be listed. */
int records_read(struct records_source from, const char *parent, struct arena *a, struct records *ret)
        must_check;

struct record_change {
        const char *path, *notification_prefix, *notification;
        /* Returns the new content in *ret, or leaves it NULL to delete the znode. It runs again after a
         * conflict. */
        int (*edit)(const struct zk_value *old, const void *userdata, json_t **ret);
        const void *userdata;
        bool skips_same; /* the session has read after the request arrived, so equal content needs no write */
};

/* Writes the znode and its notification atomically. */
int record_change(struct zk_admin *z, const struct record_change *c) must_check;
/* The same for @n different znodes, in one transaction if possible, with a result for each in @ret. Every
 * broker reads ZooKeeper after each transaction. A change may be made twice. */
void records_change(struct zk_admin *z, const struct record_change *c, size_t n, int *ret);
/* As record_change(), for a znode under /config, whose notification it supplies. */
int record_change_config(struct zk_admin *z, struct record_change c) must_check;
/* The content of such a znode, with no settings if it is empty or absent; NULL if it is not JSON. */
json_t *record_parse_config(const struct zk_value *v);
/* Kafka's error code and a message for a result of these calls. */
int16_t record_error(int r, struct wire_str *ret_message);
