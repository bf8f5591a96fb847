/* Runs the trial of cli/protect/trial_core.h. It needs root, and blocks for at most two minutes. */
#pragma once

#include <jansson.h>

/* Returns the temporary unit as it was after its run, or NULL. It leaves no unit or file behind. */
json_t *trial_run(const json_t *unit);
