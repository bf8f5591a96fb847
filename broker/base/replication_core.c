#include "base/replication_core.h"

#include <assert.h>

int32_t replication_min_isr(int32_t configured, int32_t factor)
{
        assert(configured >= REPLICATION_UNSET);
        if (configured != REPLICATION_UNSET)
                return configured;
        /* With two replicas, a minimum of two would stop writes during every restart. */
        return factor >= REPLICATION_SAFE_FACTOR ? 2 : 1;
}

int32_t replication_default_factor(int32_t configured, int32_t n_brokers)
{
        assert(configured == REPLICATION_UNSET || configured > 0);
        /* A factor that the operator chose is never lowered: the creation fails instead. */
        if (configured != REPLICATION_UNSET)
                return configured;
        if (n_brokers >= REPLICATION_SAFE_FACTOR)
                return REPLICATION_SAFE_FACTOR;
        return n_brokers > 1 ? n_brokers : 1;
}

int64_t replication_growth_end_ms(int32_t configured, int32_t n_brokers, bool misses_broker, int64_t now_ms)
{
        const int64_t start_up_ms = 3600000;

        if (configured != REPLICATION_UNSET || n_brokers >= REPLICATION_SAFE_FACTOR)
                return 0;
        /* A cluster that stays small for longer is meant to be. Its next broker may be a replacement. */
        return misses_broker ? INT64_MAX : now_ms + start_up_ms;
}
