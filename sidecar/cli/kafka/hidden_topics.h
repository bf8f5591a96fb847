/* Metadata omits the topics that ACLs hide, so a broker with replicas can look empty. Main thread. */
#pragma once

#include "cli/kafka/cluster.h"

/* -EPERM, with the cause in c->error, if a reachable broker stores a topic that is hidden from @all. */
int hidden_topics_check(struct cluster *c, const struct metadata_response *all) must_check;
