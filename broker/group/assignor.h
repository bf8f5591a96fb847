/* The server-side assignors of KIP-848. Members are numbered from 0. Pure; any thread. */
#pragma once

#include "base/util.h"

#define NO_OWNER (-1)

struct assignor_topic {
        int32_t n_partitions, n_subscribers; /* at least one subscriber */
        int32_t *subscribers;                /* ascending */
        int32_t *owners; /* per partition: the previous owner or NO_OWNER on entry, a subscriber on return */
};

/* Contiguous ranges per topic, so that topics with equal partition counts and subscribers stay
 * co-partitioned. */
void assign_range(struct assignor_topic *topics, size_t n_topics);
/* Balances the partition counts. With equal subscriptions they differ by at most one, and no more partitions
 * move than that requires. @loads: @n_members zeroes, as working memory. */
void assign_uniform(struct assignor_topic *topics, size_t n_topics, int32_t *loads, int32_t n_members);
