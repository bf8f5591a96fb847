/* ACLs in Kafka's znodes, and the APIs that manage them. The calls block on ZooKeeper. */
#pragma once

#include "auth/acl.h"
#include "mirror/mirror_core.h"
#include "wire/delete_acls.h"
#include "wire/describe_acls.h"

/* The entries of @resource's znode, in @a. -EBADMSG, -ENOMEM. */
int acls_decode(const struct acl *resource, const char *text, size_t len, struct arena *a,
                struct acl_list *ret) must_check;
int acls_load(struct zk_admin *z, const struct mirror_core *cache, struct acl_set *ret) must_check;
/* Adds or removes exactly @acl and notifies the brokers. Idempotent. */
int acls_change(struct zk_admin *z, const struct acl *acl, bool present) must_check;

/* These report failures in the response, which points into @a and @set, and return only -ENOMEM. */
int acls_create(struct zk_admin *z, const struct create_acls_request *req, struct arena *a,
                struct create_acls_response *res) must_check;
int acls_describe(struct zk_admin *z, const struct describe_acls_request *req, struct acl_set *set,
                  struct describe_acls_response *res) must_check;
int acls_delete(struct zk_admin *z, const struct delete_acls_request *req, struct acl_set *set,
                struct delete_acls_response *res) must_check;
