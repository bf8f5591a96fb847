/* What others want to know of a drain. Pure, and changes nothing. */
#include "core/wait_core.h"

bool drain_is_stalled(const struct drain *d, int64_t now_ms)
{
        return drain_phase_is_active(d->state) && now_ms - d->progress_ms >= d->params.stall_ms;
}

bool drain_may_extend(const struct drain *d, int64_t now_ms)
{
        /* Progress without a controller there is none: partitions move because it answers. */
        return drain_phase_is_active(d->state) && (drain_is_blocked(d) || now_ms < drain_limit_ms(d)) &&
               now_ms < wait_contact_limit_ms(d);
}

int64_t drain_rate_milli(const struct drain *d, int64_t now_ms)
{
        int64_t end_ms = drain_phase_is_ended(d->state) ? d->ended_ms : now_ms;

        if (d->initial == DRAIN_UNKNOWN || d->remaining == DRAIN_UNKNOWN || end_ms <= d->started_ms)
                return 0;
        return (int64_t)(d->initial - d->remaining) * 1000 * 1000 / (end_ms - d->started_ms);
}

enum wait_exit drain_exit(const struct drain *d)
{
        bool has_verdict = d->state == DRAIN_CLEARED || d->state == DRAIN_DRAINED;

        return has_verdict ? exit_of_cause(d->ruling.cause) : d->exit;
}

enum stop_gap drain_gap(enum drain_phase state, enum drain_why why, enum stop_gap ruled)
{
        static const enum stop_gap gaps[N_DRAIN_WHYS] = {
                [DRAIN_WHY_NO_CONTROLLER] = GAP_UNCHECKED,
                [DRAIN_WHY_ZOOKEEPER] = GAP_UNCHECKED,
                [DRAIN_WHY_REFUSED] = GAP_UNCHECKED,
                [DRAIN_WHY_WRONG_HOST] = GAP_UNCHECKED,
                [DRAIN_WHY_SLOT] = GAP_NO_SLOT,
                [DRAIN_WHY_SLOT_LOST] = GAP_NO_SLOT,
                [DRAIN_WHY_UNSAFE] = GAP_UNSAFE,
                [DRAIN_WHY_SINGLE] = GAP_SINGLE_REPLICA,
        };

        switch (state) {
        /* No broker is left whose stop could be protected. */
        case DRAIN_STALE:
        case DRAIN_UNKNOWN_BROKER:
                return GAP_NONE;
        /* Its exit has caused the outage that the stop was waiting to avoid. */
        case DRAIN_BROKER_GONE:
                return ruled == GAP_UNSAFE ? ruled : GAP_NONE;
        /* A shutdown gives up availability, but not records. */
        case DRAIN_CLUSTER_STOP:
                return ruled == GAP_RECORDS_AT_RISK ? ruled : GAP_NONE;
        /* A drain that has failed is never protected, whatever was ruled before. */
        case DRAIN_INCOMPLETE:
        case DRAIN_NO_CONTROLLER:
        case DRAIN_SKIPPED:
        case DRAIN_ABORTED:
        case DRAIN_LOST:
                if (ruled != GAP_NONE)
                        return ruled;
                return gaps[why] != GAP_NONE ? gaps[why] : GAP_NOT_DRAINED;
        default:
                return ruled;
        }
}
