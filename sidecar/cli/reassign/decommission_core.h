/* Plans the reassignments that empty a set of brokers. Pure: the plan depends only on the cluster's current
 * state, so an interrupted decommission resumes by planning again.
 *
 * Only replicas on the leaving brokers move, and every partition keeps its replication factor. */
#pragma once

#include "cli/reassign/reassign_kafka.h"

struct decommission_input {
        const int32_t *leaving;
        int32_t n_leaving;
        const struct metadata_response *metadata; /* sorted */
        const struct reassign_moving *moving;     /* sorted; fetched before the metadata */
        size_t n_moving;
};

struct decommission_plan {
        struct znode_partition_list moves, before; /* reassignments to start; the same partitions, sorted */
        size_t remaining; /* partitions that have, or may have, a replica on a leaving broker */
        size_t blocked;   /* those that cannot start to move */
        size_t unrelated; /* reassignments in progress that do not empty the leaving brokers */
        bool too_few_brokers;
        char problem[512]; /* why a partition is blocked or stalled, and the fix; "": none is */
};

/* The lists in *ret live in @arena. -ENOMEM. */
int decommission_plan(struct arena *arena, const struct decommission_input *in, struct decommission_plan *ret)
        must_check;
