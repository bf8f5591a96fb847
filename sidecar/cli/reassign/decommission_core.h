/* Plans the reassignments that empty a set of brokers, or those of a rebalance. Pure: the plan depends only
 * on the cluster's current state, so an interrupted command resumes by planning again. It decides which
 * partitions can move, and balance_core.h decides where to.
 *
 * In a decommission only replicas on the leaving brokers move, and every partition keeps its replication
 * factor. With a new factor, only the added replicas are copied. */
#pragma once

#include "cli/reassign/reassign_kafka.h"

struct decommission_input {
        const int32_t *leaving;
        int32_t n_leaving;                        /* 0: a rebalance */
        const char *topic;                        /* a rebalance of this topic only; NULL: of all */
        int32_t factor;                           /* its new replication factor; 0: unchanged */
        const struct metadata_response *metadata; /* sorted */
        const struct reassign_moving *moving;     /* sorted; fetched before the metadata */
        size_t n_moving;
        bool has_started; /* this process has reassigned a partition */
};

struct broker_share { /* of the partitions in the plan's scope; a running move counts as complete */
        int32_t id;
        struct wire_str rack;
        struct share {
                int64_t replicas, leaders;
        } before, after;
};

struct decommission_plan {
        struct znode_partition_list moves, before; /* reassignments to start; the same partitions, sorted */
        /* Those of `moves` that redirect a running move, and only take a new replica out of it. */
        struct znode_partition_list shortened;
        size_t remaining; /* partitions that must, or may have to, finish a move */
        size_t blocked;   /* those that cannot start to move */
        size_t stalled;   /* reassignments in progress that cannot complete */
        size_t unrelated; /* reassignments in progress that do not serve this plan */
        size_t misled;    /* partitions in its scope whose preferred replica is in sync, but does not lead */
        struct broker_share *shares; /* the online brokers that stay, by ID */
        size_t n_shares;
        int32_t awaited; /* a broker that a running move needs in the ISR; -1: none */
        bool too_few_brokers;
        bool lowers_factor; /* of a partition, or of its running move's target */
        char problem[900];  /* why a partition is blocked or stalled, and the fix; "": none is */
};

static inline bool decommission_is_rebalance(const struct decommission_input *in)
{
        return in->n_leaving == 0;
}

/* The lists in *ret live in @arena. -ENOMEM. */
int decommission_plan(struct arena *arena, const struct decommission_input *in, struct decommission_plan *ret)
        must_check;
