/* What others want to know of a drain. Pure, and changes nothing. */
#include "core/drain_core.h"

bool drain_must_force(const struct drain *d, int64_t now_ms)
{
        if (d->params.unsafe != DRAIN_UNSAFE_WAIT)
                return d->params.unsafe == DRAIN_UNSAFE_FORCE;
        return (d->state == DRAIN_WAITING_SAFE || d->needed > 0) && d->params.policy != DRAIN_ABORT &&
               drain_limit_ms(d) - now_ms <= d->params.force_ms;
}

bool drain_is_stalled(const struct drain *d, int64_t now_ms)
{
        return drain_phase_is_active(d->state) && now_ms - d->progress_ms >= d->params.stall_ms;
}

bool drain_may_extend(const struct drain *d, int64_t now_ms)
{
        /* Progress without a controller there is none: partitions move because it answers. */
        return drain_phase_is_active(d->state) && now_ms < drain_limit_ms(d) &&
               now_ms - d->contact_ms < d->params.no_controller_ms;
}

int64_t drain_rate_milli(const struct drain *d, int64_t now_ms)
{
        int64_t end_ms = drain_phase_is_ended(d->state) ? d->ended_ms : now_ms;

        if (d->initial == DRAIN_UNKNOWN || d->remaining == DRAIN_UNKNOWN || end_ms <= d->started_ms)
                return 0;
        return (int64_t)(d->initial - d->remaining) * 1000 * 1000 / (end_ms - d->started_ms);
}
