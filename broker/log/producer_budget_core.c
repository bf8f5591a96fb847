#include "log/producer_budget_core.h"

#include "base/util.h"

#define ENTRY_BYTES   384 /* with its part of the map, and the allocator's overhead */
#define DEFAULT_BYTES (INT64_C(1) << 30)
#define SHARE_MIN     INT64_C(4)

int64_t producer_budget_for_memory(int64_t limit_bytes)
{
        return (limit_bytes > 0 ? limit_bytes / 4 : DEFAULT_BYTES) / ENTRY_BYTES;
}

int64_t producer_budget_share(const struct producer_budget *b)
{
        int64_t n_logs = atomic_load(&b->n_logs);
        int64_t share = b->max_entries / 4 / MAX(n_logs, INT64_C(1));

        return MAX(share, SHARE_MIN);
}

int64_t producer_budget_allowance(const struct producer_budget *b, int64_t n_entries, int64_t n_added)
{
        int64_t excess = atomic_load(&b->n_entries) - b->max_entries / 4 * 3;
        /* A log only stops growing. The excess may be that of other logs, and its own producers active. */
        int64_t n_evicted = MIN(excess, n_added);

        if (b->max_entries == 0 || n_evicted <= 0)
                return n_entries;
        return MAX(n_entries - n_evicted, producer_budget_share(b));
}

bool producer_budget_needs_trim(const struct producer_budget *b)
{
        return b->max_entries > 0 && atomic_load(&b->n_entries) > b->max_entries / 8 * 5;
}
