/* How much a reassignment copies, how long that takes with a throttle, and whether there is room for it:
 * asked of the brokers that have the replicas and of those that get them (DescribeLogDirs, KIP-113 and
 * KIP-827). */
#pragma once

#include <jansson.h>

#include "cli/kafka/cluster.h"
#include "cli/kafka/moving.h"

struct reassign_load {
        int32_t broker;
        int64_t in_bytes, out_bytes;
        int64_t free_bytes, total_bytes; /* on all of its volumes; free_bytes -1: not known */
        bool receives;                   /* a replica that no running move gives it yet */
        int32_t n_volumes;
};

struct reassign_size {
        int64_t bytes;               /* without those that are copied already */
        size_t replicas;             /* that are new where they go */
        size_t unknown;              /* of these, whose size nobody told */
        struct reassign_load *loads; /* brokers that send or get; in the cluster's arena */
        size_t n_loads;
        char why[400]; /* a sentence about the last broker that did not tell; "" */
};

/* @wanted and @before: the same partitions in the same order, sorted. A broker that does not answer within
 * five seconds leaves a gap in *ret and is no error. -ENOMEM. */
int reassign_size_ask(struct cluster *c, const struct znode_partition_list *wanted,
                      const struct znode_partition_list *before, const struct metadata_response *m,
                      struct reassign_size *ret) must_check;
/* The same for @wanted together with the running moves that it does not replace. */
int reassign_size_ask_with(struct cluster *c, const struct znode_partition_list *wanted,
                           const struct znode_partition_list *before, const struct reassign_moving *moving,
                           size_t n_moving, const struct metadata_response *m, struct reassign_size *ret)
        must_check;
/* -ENOSPC, with the cause in c->error, if the copies would fill a broker's disks. Only a report can prove
 * that, so what is unknown passes, with a line on stderr if @warns. */
int reassign_size_require_space(struct cluster *c, const struct reassign_size *s, bool warns) must_check;
/* At least so long with @rate bytes a second to and from each broker. */
int64_t reassign_size_ms(const struct reassign_size *s, int64_t rate);
/* For people, some lines; @rate 0: no throttle. */
void reassign_size_print(const struct reassign_size *s, int64_t rate, FILE *to);
json_t *reassign_size_json(const struct reassign_size *s, int64_t rate);
