/* The ZooKeeper identity of this process, and the ACLs of the znodes that it creates. */
#pragma once

#include "base/reason.h"
#include "base/util.h"

struct ACL_vector;

/* Before any session exists. @digest_file holds USER:PASSWORD; NULL or "": no authentication. */
int zk_auth_configure(const char *digest_file, bool set_acl, struct reason *why) must_check;
/* Any thread. */
const char *zk_auth_digest(void); /* "": none */
const struct ACL_vector *zk_auth_acl(const char *path);
