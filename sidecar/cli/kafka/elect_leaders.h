/* The ElectLeaders request of the election subcommands. */
#pragma once

#include "cli/kafka/cluster.h"
#include "wire/elect_leaders.h"

enum elect_type { ELECT_PREFERRED, ELECT_UNCLEAN }; /* the protocol's values */

/* Request an election for the sorted list @partitions (NULL: all) from the controller, following controller
 * changes. It leaves out the preferred replicas of Apache Kafka that are not caught up, and reports them as
 * unavailable. *ret lives as long as @c. Returns 0, or -errno for cluster_fail(). */
int elect_leaders(struct cluster *c, enum elect_type type, const struct znode_partition_list *partitions,
                  const struct elect_leaders_response **ret) must_check;
/* Whether an election that failed with @error may succeed when it is retried. */
bool elect_error_is_retriable(int16_t error);
