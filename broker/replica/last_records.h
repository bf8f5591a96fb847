/* A broker's part in a cluster shutdown (controller/drain/shutdown_copy.h). Control thread.
 *
 * While the cluster stops, leaders treat every write as if it had acks=all. The unprotected records
 * (transfer_core.h) are then a fixed set, so a count of zero stays true until the shutdown ends. */
#pragma once

#include "replica/replica_manager.h"

/* Begins, continues or ends the shutdown. *ret_uncopied: the unprotected records that followers still lack,
 * or -1 without @cluster_stops. -ENOMEM. */
int last_records_update(struct replica_manager *m, bool cluster_stops, int64_t *ret_uncopied) must_check;
/* Whether the controller has announced a shutdown. Apache Kafka's never does. */
bool last_records_are_counted(struct replica_manager *m);
/* An upper bound of the unprotected records that this process had acknowledged, and the next leader lacked,
 * summed over every leadership that it has lost. It only grows, and grows before the role changes. Any
 * thread. */
int64_t last_records_abandoned(struct replica_manager *m);
