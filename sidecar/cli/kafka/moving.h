/* The reassignments in progress (KIP-455), over Kafka's protocol or from ZooKeeper. Metadata lists the old
 * and the new replicas of such a partition together, so only this tells its replication factor. Main thread.
 */
#pragma once

#include "base/arena.h"
#include "wire/metadata.h"

struct cluster;

struct reassign_moving {
        const char *topic;
        int32_t partition;
        int32_t *replicas, *adding, *removing;
        size_t n_replicas, n_adding, n_removing;
};

/* All of the cluster's, sorted, in its arena. -EPROTO: the request was rejected, and c->error says why. Other
 * errors are those of cluster_fail(). */
int cluster_moving(struct cluster *c, struct reassign_moving **ret, size_t *ret_n) must_check;
/* NULL: the partition is not in that list. */
const struct reassign_moving *reassign_moving_find(const struct reassign_moving *all, size_t n,
                                                   const char *topic, int32_t partition);

enum moving_side { MOVING_ORIGIN, MOVING_TARGET };
/* Writes the replicas before or after the move to @ret, which holds m->n_replicas, and returns their number.
 */
size_t reassign_moving_side(const struct reassign_moving *m, enum moving_side side, int32_t *ret);
/* Gives the moving partitions in the sorted @m the replicas of that side. -ENOMEM. */
int reassign_moving_apply(struct arena *arena, const struct reassign_moving *all, size_t n,
                          enum moving_side side, struct metadata_response *m) must_check;
