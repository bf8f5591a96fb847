/* Whether a stop is protected, and how many records it has put at risk. See drain_status.h. */
#include "drain/drain_status.h"

/* Whether the broker stops, or has died, without proof that it had transferred every leader. */
static bool leaves_leaders(const struct drain_status *s)
{
        /* A broker that was offline before its stop began has never been seen with any. */
        bool has_led = s->remaining == DRAIN_UNKNOWN ? s->proof.leads : s->remaining > 0;
        /* With these verdicts the leaders stay on purpose, and the cluster counts what their followers lack.
         */
        bool is_counted = s->state == DRAIN_CLUSTER_STOP || s->state == DRAIN_CLEARED;

        return s->before_stop && drain_phase_is_ended(s->state) && has_led && !is_counted;
}

void drain_status_count_risk(struct drain_status *s)
{
        if (leaves_leaders(s)) {
                s->forced.records_at_risk = DRAIN_UNKNOWN;
                s->forced.reported = s->forced.count > 0; /* a zero predates their replacement */
        } else if (s->proof.abandoned != 0) {
                s->forced.records_at_risk = proof_records_at_risk(&s->proof, s->forced.records_at_risk);
                s->forced.reported = true;
        }
}

enum stop_gap drain_status_gap(const struct drain_status *s)
{
        enum stop_gap gap = drain_gap(s->state, s->why, s->ruling.gap);

        /* The gap of a failed drain already says why its leaders were not transferred. */
        if (gap != GAP_NONE && s->forced.count == 0 && s->proof.abandoned == 0)
                return gap;
        return MAX(gap, stop_transfer_gap(s->forced.count, s->forced.records_at_risk));
}

const char *drain_status_unprotected(const struct drain_status *s)
{
        enum stop_gap gap = drain_status_gap(s);
        /* A drain is lost only if its broker has kept running. */
        bool stops = s->before_stop && drain_phase_is_ended(s->state) && s->state != DRAIN_LOST;

        if (!stops || gap == GAP_NONE)
                return NULL;
        return s->message[0] && gap != GAP_RECORDS_AT_RISK ? s->message : stop_gap_text(gap);
}
