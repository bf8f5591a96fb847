/* Partitions whose state in ZooKeeper says nothing about their logs. Pure.
 *
 * Another program may delete a topic's znodes and put them back, with old states or with none. The controller
 * cannot tell that from a new topic, so it asks the replicas. It first writes a state without a leader, in
 * which every replica is eligible and none is trusted. If all logs are empty, the partition is new. Otherwise
 * leader recovery (recovery_core.h) compares them.
 *
 * Leader epochs never go back, because replicas and clients remember them. A replica that knows a later one
 * rejects the state and names the next epoch that it would accept. That starts the same procedure there. */
#pragma once

#include "controller/model/election_core.h"

/* Whether the partition needs that state without a leader now. */
bool history_is_unknown(const struct election_input *in);
/* Fills all of *ret with it. */
void history_reset(const struct election_input *in, struct election_result *ret);
/* Whether the partition has that state as its first, and all online replicas have reported unused logs. */
bool history_is_empty(const struct election_input *in);
