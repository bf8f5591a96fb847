/* Tests what a client without credentials can do to a Stepdown cluster, by trying it. It changes nothing.
 * Blocks; main thread, in a process that has no ZooKeeper password. */
#pragma once

#include "doctor/findings.h"
#include "drain/sidecar_config.h"

/* Adds "znode_access", and "listener_access" for the listeners of f->broker. Neither ever fails, because a
 * stop is protected without them. */
void exposure_examine(const struct sidecar_config *config, struct findings *f);
