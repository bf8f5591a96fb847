/* Partitions that a command has just written to ZooKeeper have no leader until the controller has their
 * replicas' log reports. A client that starts before then backs off or fails. */
#pragma once

#include "cli/kafka/cluster.h"

/* Waits, for at most --timeout, until the partitions of @topic from number @first on have a state. Without a
 * controller or an online replica there is nothing to wait for. The partitions exist in any case, so a
 * missing leader is only a warning on stderr. Requires c->zk. */
void first_leaders_wait(struct cluster *c, const char *topic, int32_t first);
