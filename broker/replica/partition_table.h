/* Finds a partition by its topic's ID and its index. Neighbouring partitions share one entry of the hash map,
 * so the lookups of a wide topic stay in the processor's cache.
 *
 * The table borrows its partitions, and is not thread-safe. Any index is accepted. */
#pragma once

#include "base/map.h"
#include "base/uuid.h"

struct partition;

struct partition_table {
        struct map *blocks; /* starts as NULL */
};

struct partition *partition_table_get(const struct partition_table *t, const struct uuid *id, int32_t index);
/* Replaces what was there. 0 or -ENOMEM. */
int partition_table_set(struct partition_table *t, const struct uuid *id, int32_t index, struct partition *p)
        must_check;
void partition_table_remove(struct partition_table *t, const struct uuid *id, int32_t index);
void partition_table_done(struct partition_table *t);
