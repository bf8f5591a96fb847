/* How many producers the logs of one broker remember together. An *entry* is one producer in one log. Pure;
 * any thread.
 *
 * Three quarters of the budget are a pool that any log may fill. The rest is divided evenly, so a log has its
 * *share* even when others have filled the pool. A periodic trim (replica/replica_producers.c) keeps part of
 * the pool free, so it runs out only in a burst of new producers, or when recovery replays one. */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct producer_budget {
        int64_t max_entries; /* set before the first log is opened; 0: no limit */
        _Atomic int64_t n_logs, n_entries;
        _Atomic int64_t n_evicted;
};

/* The value of max_entries for a memory.limit.bytes, which may be 0. */
int64_t producer_budget_for_memory(int64_t limit_bytes);
/* How many of its most recent producers every log may keep. */
int64_t producer_budget_share(const struct producer_budget *b);
/* How many of its @n_entries a log may keep after it has added @n_added of them. @b counts them already. */
int64_t producer_budget_allowance(const struct producer_budget *b, int64_t n_entries, int64_t n_added);
bool producer_budget_needs_trim(const struct producer_budget *b);
