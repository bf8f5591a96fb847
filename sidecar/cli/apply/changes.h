/* The requests that make a cluster match the file of `stepdown apply`. Blocks; main thread.
 *
 * Each changes_find_*() only reads the cluster, and adds what differs. Errors are those of cluster_fail(). */
#pragma once

#include "cli/apply/wanted_core.h"
#include "cli/kafka/cluster.h"

/* In the order of sending, so that no topic or login is ever more open than the file says. Passwords come
 * last, because one of them may be this command's own. */
enum change_kind {
        /* struct acl. Together, because the first of them can take this command's own rights away. */
        CHANGE_CLUSTER_ACL,
        CHANGE_DENY,       /* struct acl */
        CHANGE_ALLOW,      /* struct acl */
        CHANGE_QUOTA,      /* struct alter_client_quotas_request_entry */
        CHANGE_SETTINGS,   /* struct incremental_alter_configs_request_resource */
        CHANGE_PARTITIONS, /* struct create_partitions_request_topic */
        CHANGE_TOPIC,      /* struct create_topics_request_topic */
        /* struct alter_user_scram_credentials_request_upsertion. Kafka accepts one per user in a request. */
        CHANGE_SCRAM_256,
        CHANGE_SCRAM_512,
        N_CHANGE_KINDS
};

#define CHANGES_PER_REQUEST 200

struct changes {
        struct cluster *c; /* its arena holds what the items point to */
        struct buf items[N_CHANGE_KINDS];
        json_t *rows; /* the same for people */
};

struct change_row {
        const char *kind, *name, *key, *from, *to; /* NULL: there is none */
        bool deletes_records;
};

void changes_done(struct changes *all);
int changes_add_row(struct changes *all, struct change_row row) must_check;

/* -EPERM also for a topic that no request here can make match. */
int changes_find_topics(struct changes *all, const struct wanted *w) must_check;
int changes_find_acls(struct changes *all, const struct wanted *w) must_check;
int changes_find_quotas(struct changes *all, const struct wanted *w) must_check;
int changes_find_users(struct changes *all, const struct wanted *w) must_check;

/* Stops at the first request that has a rejected item. @validates: the brokers only check what Kafka's
 * protocol lets them check, and change nothing. */
int changes_send(struct changes *all, bool validates) must_check;
