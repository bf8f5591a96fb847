/* The sidecar's background work for drivers whose drains do not end on their own: it reports a restart of the
 * broker until the cluster has taken note, and lets the driver finish what drains left behind.
 *
 * A restart that is still unreported survives a restart of the sidecar. Use it on the run's loop only. */
#pragma once

#include "drain/drain_run.h"

struct upkeep;

/* @run and @config must outlive it. -ENOMEM. */
int upkeep_new(struct loop *loop, struct drain_run *run, const struct sidecar_config *config,
               struct upkeep **ret) must_check;
struct upkeep *upkeep_free(struct upkeep *u);

/* A new broker process has started. */
void upkeep_restarted(struct upkeep *u);
/* The run has entered state @to. */
void upkeep_note_drain(struct upkeep *u, enum drain_phase to);
/* Logs a failed upkeep request, unless it repeats the failure in @logged. */
void upkeep_log(const struct controller_result *r, struct reason *logged);
