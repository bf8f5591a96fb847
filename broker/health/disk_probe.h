/* Probes one log directory on a thread of its own, which is the only one that the probe can block.
 *
 * A probe overwrites and syncs the first block of the file .stepdown_reserve, and adjusts the space that the
 * file holds (reserve_core.h). All functions and the callback run on the owner's loop. */
#pragma once

#include "base/loop.h"
#include "log/log_space.h"

struct disk_probe;

struct disk_state {
        bool probed; /* a probe has completed */
        bool full, slow;
        int error;          /* -errno of the last probe, unless it was for lack of space */
        int32_t wait_ticks; /* for which the current probe has been outstanding */
};

/* @dir and @space are borrowed. @on_change runs when a probe has changed the state or ended a long wait. */
int disk_probe_new(struct loop *owner, const char *dir, struct log_space *space, loop_task_fn on_change,
                   void *userdata, struct disk_probe **ret) must_check;
/* Waits for the outstanding probe. Call it after the owner's loop has stopped, and before that is freed. */
void disk_probe_stop(struct disk_probe *p);
struct disk_probe *disk_probe_free(struct disk_probe *p); /* after the owner's loop was freed */
DEFINE_FREEP(struct disk_probe, disk_probe_free)

/* Starts a probe, or counts another tick for the outstanding one. */
void disk_probe_tick(struct disk_probe *p);
struct disk_state disk_probe_state(struct disk_probe *p);
