/* A fake ZooKeeper behind zk_admin.h, in the caller's thread. As in the real one, each read is atomic but a
 * batch is not, a folder's cversion counts creations and deletions, and a watch fires once. Loops start no
 * thread, so the test runs them with fake_run(). */
#pragma once

#include "zk/zk_admin.h"

extern struct fake_zookeeper {
        struct loop *thread_loop;             /* the last one whose thread was to start */
        int (*before_read)(const char *path); /* may change znodes, or fail the call */
        int n_reads, n_transactions;
        const char *unreplicated; /* reads miss this znode until the next transaction */
} fake;

void fake_reset(void);
void fake_put(const char *path, const char *data); /* and its parents */
void fake_erase(const char *path);                 /* and its children */
void fake_deny(const char *path, bool denied);
const char *fake_data(const char *path);
/* For a path under /config. A @lost notification is deleted before it can be read. */
void fake_notify(const char *path, bool lost);
void fake_expire_session(void);
void fake_run(struct loop *l);
