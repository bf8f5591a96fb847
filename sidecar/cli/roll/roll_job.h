/* `stepdown roll --job`: reads what roll_job_core.h judges, and acts on it. Blocks; main thread. */
#pragma once

#include "cli/roll/roll_run.h"

/* Plans the roll once nothing is in its way, and performs it with @run. Returns the exit status. */
int roll_job_run(const struct roll_setup *setup, int (*run)(const struct roll_setup *setup));
