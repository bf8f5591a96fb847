/* The roster (base/roster_core.h) for a command that places replicas itself. */
#pragma once

#include "base/roster_core.h"
#include "cli/kafka/cluster.h"

/* For --zookeeper: the online brokers of @m, and those that the present controller expects back. @roster
 * starts zeroed; release it with roster_done() even after a failure. *@ret_min_isr is that of @topic. @config
 * has the settings of a new topic, and is NULL for an existing one. The errors are those of zk_admin.h. */
int cluster_roster_read(struct cluster *c, const struct metadata_response *m, const char *topic,
                        const struct znode_config *config, struct roster *roster, int32_t *ret_min_isr)
        must_check;
/* For --zookeeper: the default.replication.factor that the cluster remembers, or REPLICATION_UNSET. */
int cluster_roster_default_factor(struct cluster *c, int32_t *ret) must_check;
