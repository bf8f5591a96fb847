/* What `stepdown topics alter` shares with `stepdown partitions add`. Main thread. */
#pragma once

#include "cli/kafka/cluster.h"

/* Gives @topic @total partitions, and reports that as the subcommand @verb. Returns the exit status. */
int partitions_extend(const char *verb, const struct cluster_options *where, const char *topic,
                      int32_t total);
