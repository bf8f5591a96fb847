/* Closes a cluster's existing znodes to clients without its password. For a thread that may block. */
#pragma once

#include "zk/zk_admin.h"

/* Gives every znode the ACL that this process would create it with (zk_auth.h), including the chroot or the
 * root. ZooKeeper's own subtree keeps its ACLs. Errors are those of zk_admin.h. */
int zk_protect_all(struct zk_admin *z) must_check;
