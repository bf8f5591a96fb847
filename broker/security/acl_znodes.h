/* ACLs in Kafka's znodes, and the APIs that manage them. The calls block on ZooKeeper. */
#pragma once

#include "auth/acl.h"
#include "mirror/mirror_core.h"
#include "security/records.h"
#include "wire/delete_acls.h"
#include "wire/describe_acls.h"

/* The entries of @resource's znode, in @a. -EBADMSG, -ENOMEM. */
int acls_decode(const struct acl *resource, const char *text, size_t len, struct arena *a,
                struct acl_list *ret) must_check;
/* Makes @set equal to @cache. It has what @cache had at the clock @since, so only later changes are parsed; 0
 * for an empty set. -EPERM leaves it unchanged. After -ENOMEM, only a repeated call makes it usable. */
int acls_update(const struct mirror_core *cache, uint64_t since, struct acl_set *set) must_check;

struct acl_change { /* adds or removes exactly these, which have one resource pattern */
        const struct acl *acls;
        size_t n;
        bool present;
};
/* Writes each of up to RECORDS_AT_ONCE patterns once, or not at all if nothing changes, and notifies the
 * brokers. @ret gets a result for each. */
void acls_change(struct zk_admin *z, const struct acl_change *changes, size_t n, int *ret);

struct acl_source {
        struct zk_admin *z;
        const struct acl_set *set; /* it has every change from before the request, unless `error` is set */
        int error;
        struct between_writes keep_up; /* it may change `set` */
};

/* These report failures in the response, which points into @a, and return only -ENOMEM. */
int acls_create(const struct acl_source *from, const struct create_acls_request *req, struct arena *a,
                struct create_acls_response *res) must_check;
int acls_describe(const struct acl_source *from, const struct describe_acls_request *req, struct arena *a,
                  struct describe_acls_response *res) must_check;
int acls_delete(const struct acl_source *from, const struct delete_acls_request *req, struct arena *a,
                struct delete_acls_response *res) must_check;
