/* The guard of every subcommand that can move a leader of Apache Kafka, which elects any member of the ISR.
 * driver/kafka/lag_core.h defines "caught up". With --force, it only warns on stderr.
 * Main thread; errors are those of cluster_fail(). */
#pragma once

#include "cli/kafka/cluster.h"

/* A request, by the replicas that it lets Kafka elect. */
enum leader_change {
        CHANGE_TO_PREFERRED,
        CHANGE_TO_ASSIGNED, /* any of the partition's `replicas` in the list, unless its leader is among them
                             */
        CHANGE_TO_FOLLOWER, /* any other member of the ISR */
};

/* Without a controller in ZooKeeper, the next one may be Apache Kafka's. */
int successors_identify_controller(struct cluster *c, bool *ret_is_kafka) must_check;
/* Fresh metadata for successors_split(). NULL if the controller is a Stepdown broker, which hands the records
 * over itself. */
int successors_metadata(struct cluster *c, struct metadata_response **ret) must_check;

/* Both lists are sorted, live in the cluster's arena, and borrow their topics and replicas. */
struct successors {
        struct znode_partition_list ready;  /* the request may name these */
        struct znode_partition_list behind; /* a replica that may be elected is not known to be caught up */
        const char **why;                   /* for each of `behind`: the cause and the way out */
};
/* Reads the log ends for preferred elections in the sorted list @l. Send the request immediately afterwards.
 * It returns as soon as one successor is caught up, so repeat it for the others while any is ready. */
int successors_split(struct cluster *c, const struct metadata_response *m,
                     const struct znode_partition_list *l, struct successors *ret) must_check;

/* For a request that cannot leave partitions out: -EBUSY with a message if one is behind. */
int successors_require(struct cluster *c, enum leader_change change, const struct znode_partition_list *l)
        must_check;
/* The same for all partitions that @broker leads. */
int successors_require_of(struct cluster *c, int32_t broker) must_check;
