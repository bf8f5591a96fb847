/* Closes a cluster's existing znodes to clients without its password. For a thread that may block. */
#pragma once

#include "zk/zk_admin.h"

/* Gives the chroot or the root, and the cluster's znodes below it, the ACL that this process would create
 * them with (zk_auth.h). The znodes of other applications keep their ACLs. Errors are those of zk_admin.h. */
int zk_protect_all(struct zk_admin *z) must_check;
