/* Keeps the brokers away from ZooKeeper during a recovery. While the fence is up, a running broker exits and
 * a starting one does not register, so a service manager may restart them at any time. The fence outlasts an
 * interrupted command. Every function blocks, and returns the errors of zk_admin.h unless stated. */
#pragma once

#include "cli/recover/source_core.h"
#include "zk/zk_admin.h"

struct fence {
        struct zk_admin *zk;
        int64_t timeout_ms;
        char *replaced;  /* the earlier data of the znode; NULL: there was none */
        char broker[16]; /* after -EBUSY: one that is registered */
};

void fence_done(struct fence *f);
/* -EBUSY after the timeout. A restored ZooKeeper lists the brokers of that time until their sessions expire.
 */
int fence_await_no_brokers(struct fence *f) must_check;
int fence_raise(struct fence *f) must_check;
/* Puts the znode back as it was. Only if nothing else has been written. */
int fence_withdraw(struct fence *f) must_check;
/* Records that the recovery is complete, and that it has taken every backup of @s into account. */
int fence_complete(struct fence *f, const struct source *s, const struct backup_marks *marks) must_check;
