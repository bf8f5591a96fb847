/* Reassignments over Kafka's protocol (KIP-455). Errors are those of kafka_admin.h. */
#pragma once

#include "cli/kafka/cluster.h"
#include "cli/kafka/moving.h"

struct reassign_result {
        int16_t error;
        const char *message; /* NULL: none; in the cluster's arena */
};

/* Ask the controller to give each partition of @l, which is sorted, its replicas; @cancel: to stop giving it
 * new ones. @ret: a result for each. -EPROTO: the whole request was refused; c->error says why.
 * -EBUSY: see successors_require(). */
int reassign_kafka_alter(struct cluster *c, const struct znode_partition_list *l, bool cancel,
                         struct reassign_result *ret) must_check;
/* The same, but a controller that supports KIP-860 rejects a change of the replication factor. */
int reassign_kafka_move(struct cluster *c, const struct znode_partition_list *l, struct reassign_result *ret)
        must_check;
/* Appends the partitions of cluster_moving() to @l, which the caller releases with znode_partitions_done().
 */
int reassign_kafka_list(struct cluster *c, struct znode_partition_list *l) must_check;
