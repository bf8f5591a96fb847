/* The proof that a simulated hook gathers, and the outcome that it records. */
#pragma once

#include "core/drain_evidence_core.h"

/* Adds to @ev what sidecar/drain/drain_run.c reads from such a response. */
static inline void hook_add_proof(struct drain_event *ev, bool is_kafka)
{
        ev->proof.is_fenced |= is_kafka && ev->http_status == 404;
        if (ev->type == DRAIN_EV_BROKER_FAILED) {
                ev->proof.source =
                        !is_kafka && ev->probe.contact == CONTACT_HANGS ? PROOF_HANG : PROOF_SILENCE;
        } else if (ev->type == DRAIN_EV_BROKER_ANSWER) {
                ev->proof.source = PROOF_SIGHTING;
                ev->proof.seen = (struct proof_sighting){.process_ms = ev->broker.process_ms,
                                                         .epoch = ev->broker.epoch,
                                                         .count = is_kafka ? PROOF_UNKNOWN : 0,
                                                         .leads = ev->broker.leaders != 0};
        }
}

static inline struct stop_outcome hook_outcome(const struct drain *d)
{
        const struct stop_evidence e = drain_evidence(d->state, d->why, d->ruling, &d->proof, d->remaining);

        return stop_outcome_of(&e);
}
