/* Keeps the roster (base/roster_core.h) in step with the cluster, and stores it in ZooKeeper. No request
 * waits for that write: a successor that misses it only counts an absence from its own election, or does not
 * know a broker that has just come and gone. Controller thread only. */
#pragma once

#include "controller/engine/controller_internal.h"
#include "zk/znode_roster.h"

struct roster_store {
        struct znode_roster stored;
        bool exists, is_writing;
        int64_t retry_ms; /* loop clock: no write before */
        ctl_drop_fn loaded;
        atomic_bool is_all_online; /* read by other threads */
};

/* Calls @loaded with @c, unless the term ends first. */
void roster_load(struct controller *c, ctl_drop_fn loaded);
void roster_forget(struct controller *c);
/* Updates the roster and stores any change. Does nothing unless the controller is active. */
void roster_tick(struct controller *c);
/* As of now, once the topics are loaded. Valid until the next call here. NULL: no memory. */
const struct roster *roster_current(struct controller *c);
/* After roster_current(): whether a broker that still has replicas has been away too long to be in it. */
bool roster_misses_a_broker(const struct controller *c);
