/* Keys that are valid, but that a sidecar of this kind never reads. */
#pragma once

#include "drain/sidecar_config.h"

/* Logs a warning, with the remedy, for each such key that was set in the loaded @config. They are not errors,
 * because a file that once started a sidecar must keep doing so. */
void unused_keys_warn(const struct sidecar_config *config);
