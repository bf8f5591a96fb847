#include "stop/outcome_core.h"

#include <assert.h>

static bool leaves_leaders(const struct stop_evidence *e)
{
        bool goes_down = e->ending != ENDING_PENDING && !e->keeps_running;
        /* After a completed drain or in a shutdown, leaders stay on purpose, and the cluster counts the
         * records that their followers lack. */
        bool are_counted = e->ending == ENDING_COMPLETED || e->ending == ENDING_SHUTDOWN;

        return goes_down && !are_counted && proof_has_led(&e->proof, e->leaders);
}

static enum stop_gap gap_of_ending(const struct stop_evidence *e)
{
        bool is_ruled = e->ruling.decision != RULING_NONE || e->ruling.gap != GAP_NONE;
        enum stop_gap ruled = e->ruling.gap;

        switch (e->ending) {
        /* The drain is still running, so a missing ruling is no gap yet. */
        case ENDING_PENDING:
                return ruled;
        /* A broker that leads nothing can still be a replica that others need. */
        case ENDING_COMPLETED:
                return is_ruled ? ruled : GAP_UNCHECKED;
        /* A drain that has failed is never protected, whatever was ruled before. */
        case ENDING_FAILED:
                return ruled ?: e->obstacle ?: GAP_NOT_DRAINED;
        /* The broker's death may have caused the outage that the stop was waiting to avoid. But a broker that
         * crashed could not have waited for the drain slot, so lacking the slot is no gap. */
        case ENDING_DIED:
                if (!is_ruled)
                        return leaves_leaders(e) ? GAP_RECORDS_AT_RISK : GAP_UNCHECKED;
                return ruled == GAP_NO_SLOT ? GAP_NONE : ruled;
        /* The broker is offline already, so its stop harms no further partition. */
        case ENDING_OFFLINE:
                return GAP_NONE;
        /* A shutdown gives up availability, but not records. */
        case ENDING_SHUTDOWN:
                if (!is_ruled)
                        return GAP_UNCHECKED;
                return ruled == GAP_RECORDS_AT_RISK ? ruled : GAP_NONE;
        /* No ruling is known to have held until the broker stopped. */
        default:
                return MAX(ruled, (enum stop_gap)GAP_UNCHECKED);
        }
}

struct stop_outcome stop_outcome_of(const struct stop_evidence *e)
{
        struct stop_outcome o = {.gap = MAX(gap_of_ending(e), e->recorded),
                                 .has_forced_leaders = e->forced_moves > 0 || e->proof.abandoned != 0,
                                 .leaves_leaders = leaves_leaders(e)};

        assert(e->ending < N_STOP_ENDINGS && o.gap < N_STOP_GAPS);
        /* Every count predates the election that replaces such leaders. */
        o.records_at_risk =
                o.leaves_leaders ? PROOF_UNKNOWN : proof_records_at_risk(&e->proof, e->records_at_risk);
        /* Even a count of zero leaves out what was written with acks=0 after the leader's last report. */
        if (o.has_forced_leaders)
                o.gap = MAX(o.gap, (enum stop_gap)GAP_RECORDS_AT_RISK);
        /* The gap of a failed drain already says why its leaders were not transferred. */
        if (o.records_at_risk != 0 && (o.gap == GAP_NONE || e->ending != ENDING_FAILED))
                o.gap = MAX(o.gap, (enum stop_gap)GAP_RECORDS_AT_RISK);
        return o;
}
