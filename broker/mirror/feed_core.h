/* Kafka's change notifications: sequential znodes, each of which names a znode that has changed. Pure. */
#pragma once

#include "base/util.h"

#define ZNODE_ACL_CHANGES          "/kafka-acl-changes"
#define ZNODE_ACL_EXTENDED_CHANGES "/kafka-acl-extended-changes"

enum feed_kind { FEED_LITERAL, FEED_PREFIXED, FEED_CONFIGS, N_FEEDS };

extern const struct notification_feed {
        const char *folder;
        const char *prefix; /* of a notification's path, to which ZooKeeper appends ten digits */
} notification_feeds[N_FEEDS];

/* What a folder's metadata says about its notifications. Zeroed, the folder does not exist. */
struct feed_position {
        int64_t folder_zxid; /* the transaction that created the folder */
        int64_t next;        /* the number that the next notification gets */
};

struct feed_position feed_position_of(int64_t czxid, int32_t cversion, int32_t n_children);
/* How many notifications were created between the two. -1: unknown. */
int64_t feed_count_between(struct feed_position earlier, struct feed_position later);

/* The path of the znode that a notification names; free() it. -EBADMSG, -ENOMEM. */
int notification_decode(enum feed_kind kind, const char *text, size_t len, char **ret) must_check;
