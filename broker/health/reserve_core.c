#include "health/reserve_core.h"

#include "base/util.h"

#define MIB            (INT64_C(1) << 20)
#define UNIT_MAX       (32 * MIB)
#define RECOVERY_UNITS 4

/* 1/256 of the volume, but at least one batch of the default maximum size unless the volume is tiny. */
static int64_t unit_of(const struct volume *v)
{
        if (v->size_bytes == 0)
                return MIB;
        return MIN(MAX(v->size_bytes / 256, MIN(MIB, v->size_bytes / 16)), UNIT_MAX);
}

struct reserve_plan reserve_plan(const struct volume *v, bool was_full, bool exhausted)
{
        int64_t unit = unit_of(v);
        struct reserve_plan plan = {
                .full = v->out_of_inodes ||
                        (v->size_bytes > 0 && v->free_bytes < (was_full ? RECOVERY_UNITS : 1) * unit),
                /* Many brokers may share a large volume, so the whole unit is taken only when it fills. */
                .keep_bytes = v->free_bytes > v->size_bytes / 4 ? MIN(unit, MIB) : unit,
        };

        /* A quota does not show in the free space. Only an allocation reveals it. */
        if (!plan.full && (was_full || exhausted))
                plan.trial_bytes = (RECOVERY_UNITS - 1) * unit;
        return plan;
}
