/* `stepdown-sidecar --verify-gate`, which the chart's hooks run: the doctor of the stand-alone gate, in a
 * process that listens nowhere. */
#pragma once

#include "drain/sidecar_config.h"

/* Repeats the examination until it proves the configuration, or @limit_ms have passed. Prints what is wrong,
 * and returns the exit status. */
int gate_verify(const struct sidecar_config *config, int64_t limit_ms);
