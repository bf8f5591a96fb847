/* Runs `stepdown roll` on an open local cluster, with `stepdown dev` in place of ssh and systemctl. Main
 * thread. */
#pragma once

#include "cli/dev/dev_cluster.h"

/* Starts the brokers that are down, aborts an unfinished roll, and replaces this process with a new one.
 * Returns only on failure, with -errno after a line on stderr. */
int dev_roll(const struct dev_cluster *c) must_check;
