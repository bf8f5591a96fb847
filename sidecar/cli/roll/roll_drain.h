/* Drains of a rolling restart: handed over by the controller, watched from here, undone when they do not
 * succeed.
 *
 * The broker's own stop drains too, but a drain from outside can still be undone when something else goes
 * wrong, and the stop then finds nothing left to do. On its loop's thread only. */
#pragma once

#include "cli/roll/roll_backend.h"
#include "drain/drain_status.h"
#include "drain/sidecar_config.h"

#define ROLL_REQUESTER "stepdown roll"

struct roll_drains;

/* How a drain stands; at every change. */
typedef void (*roll_drain_fn)(int32_t id, const struct stop_status *st, void *userdata);

/* All must outlive it; @events->done tells how a drain or an undo ended, @progress gets the same userdata.
 * -ENOMEM. */
int roll_drains_new(struct loop *loop, const struct sidecar_config *config,
                    const struct roll_options *options, struct roll_record *record,
                    const struct roll_backend_events *events, roll_drain_fn progress,
                    struct roll_drains **ret) must_check;
struct roll_drains *roll_drains_free(struct roll_drains *d);
DEFINE_FREEP(struct roll_drains, roll_drains_free)

/* ROLL_JOB_DRAIN, or ROLL_JOB_UNDO, which ends a drain that runs, and spares one that another command has
 * requested. -errno: done() does not come. */
int roll_drains_begin(struct roll_drains *d, int32_t id, enum roll_job job) must_check;
/* Stops watching a drain that still runs, without an undo and without done(). */
void roll_drains_abandon(struct roll_drains *d, int32_t id);
/* Of the drain or undo that runs, or NULL. Valid until the next call. */
const struct stop_status *roll_drains_status(struct roll_drains *d, int32_t id);
