/* What others want to know of a drain. Pure, and changes nothing. */
#include "stop/wait_core.h"

bool drain_is_stalled(const struct stop_machine *d, int64_t now_ms)
{
        return drain_phase_is_active(d->state) && now_ms - d->progress_ms >= d->params.stall_ms;
}

bool drain_may_extend(const struct stop_machine *d, int64_t now_ms)
{
        /* Progress without a controller there is none: partitions move because it answers. */
        return drain_phase_is_active(d->state) && (drain_is_blocked(d) || now_ms < d->deadline_ms) &&
               now_ms < wait_contact_limit_ms(d);
}

int64_t drain_rate_milli(const struct stop_machine *d, int64_t now_ms)
{
        int64_t end_ms = drain_phase_is_ended(d->state) ? d->ended_ms : now_ms;

        if (d->initial == DRAIN_UNKNOWN || d->remaining == DRAIN_UNKNOWN || end_ms <= d->started_ms)
                return 0;
        return (int64_t)(d->initial - d->remaining) * 1000 * 1000 / (end_ms - d->started_ms);
}

enum wait_exit drain_exit(const struct stop_machine *d)
{
        bool has_verdict = d->state == DRAIN_CLEARED || d->state == DRAIN_DRAINED;

        return has_verdict ? exit_of_cause(d->ruling.cause) : d->exit;
}
