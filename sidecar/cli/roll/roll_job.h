/* `stepdown roll --job`: reads what roll_job_core.h judges, and acts on it. Blocks; main thread. */
#pragma once

#include "cli/roll/roll_run.h"

/* For a roll without --job: replaces the outdated pods of the chart's ZooKeeper, if the StatefulSet names
 * one. A dry run lists them. Returns the exit status. */
int roll_job_renew_zookeeper(const struct roll_setup *setup);
/* Plans the roll once nothing is in its way, and performs it with @run. Returns the exit status. */
int roll_job_run(const struct roll_setup *setup, int (*run)(const struct roll_setup *setup));
