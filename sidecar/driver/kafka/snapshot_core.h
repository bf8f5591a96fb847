/* The topics of one Metadata response, packed into about 36 bytes per partition. Pure.
 *
 * A snapshot is filled one topic at a time, while the response is decoded. Afterwards it does not change, so
 * any number of threads may build their views from it. */
#pragma once

#include "wire/metadata.h"

struct snapshot_partition {
        int32_t partition_index, leader_id;
        uint8_t n_replicas, n_isr, n_offline;
        bool leader_unlisted; /* it has a leader, which lacks the request's listener */
        int32_t replicas[];   /* followed by the ISR, and then by the offline replicas */
};

struct snapshot_topic {
        struct uuid id;
        int32_t n_partitions; /* at least one; they follow the name, in the order of their indexes */
        int32_t name_bytes;   /* with the NUL and the padding */
        char name[];
};

/* Zero it, and release it with snapshot_done(). */
struct snapshot {
        struct buf packed; /* each topic, followed by its partitions */
        int32_t n_topics, n_partitions;
        int16_t topic_error; /* of a topic that exists, but whose partitions the response lacks */
        bool filtered;       /* keep only the partitions with a replica on `broker` */
        int32_t broker;
};

static inline void snapshot_done(struct snapshot *s)
{
        buf_done(&s->packed);
        *s = (struct snapshot){0};
}

/* A wire_sink's function for struct metadata_response_topic. -ENOMEM; -E2BIG beyond ZNODE_MAX_REPLICAS. */
int snapshot_add_topic(void *topic, void *snapshot) must_check;

static inline const struct snapshot_partition *snapshot_first(const struct snapshot_topic *t)
{
        return (const void *)(t->name + t->name_bytes);
}

/* The topic's next partition or, after its last one, the next topic. */
static inline const void *snapshot_next(const struct snapshot_partition *p)
{
        return p->replicas + p->n_replicas + p->n_isr + p->n_offline;
}
