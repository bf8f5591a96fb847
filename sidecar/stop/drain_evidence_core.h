/* Translates the state of a drain into evidence for stop_outcome_of(). Pure; any thread. */
#pragma once

#include "stop/machine_core.h"
#include "stop/outcome_core.h"

/* @remaining: the cluster's last count of leaders, or DRAIN_UNKNOWN. The caller adds the forced moves. */
struct stop_evidence drain_evidence(enum drain_phase state, enum drain_why why, struct ruling ruling,
                                    const struct stop_proof *proof, int32_t remaining);
/* The ruling behind a @verdict that another process has judged and recorded. For any other verdict, a missing
 * ruling means that the stop is unchecked. */
struct ruling drain_ruling_of_record(enum drain_phase verdict, struct ruling stored);
/* The evidence in a stop @record of any release. Every member is optional. */
struct stop_evidence drain_evidence_of_record(const json_t *record);
