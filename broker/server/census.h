/* Counts this broker's replicas for the admin listener and the health monitor.
 *
 * Counting takes every partition's lock, and a thread that is blocked on a disk may hold one. It therefore
 * runs on a thread of its own, and no caller waits for it without a limit. Any thread. */
#pragma once

#include "replica/replica_manager.h"

struct census;

struct census_result {
        struct replica_counts counts;
        bool in_sync, caught_up; /* as in struct admin_broker_status */
};

int census_new(int32_t broker_id, struct replica_manager *replicas, struct metadata_cache *metadata,
               struct census **ret) must_check;
struct census *census_free(struct census *c); /* waits for a running count */
DEFINE_FREEP(struct census, census_free)

/* Starts a count and waits up to a second for it, unless an earlier one is overdue. False: *ret is the last
 * completed count. */
bool census_take(struct census *c, struct census_result *ret);
/* Starts a count, and returns the last completed one. */
struct census_result census_peek(struct census *c);
