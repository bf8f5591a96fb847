/* Whether broken links keep one partition from taking writes under its leader, but not under a follower.
 * Pure.
 *
 * In a large cluster, a broker can be cut off from the other replicas of a partition and still reach most
 * brokers. It then does not step down (health/isolation_core.h), and only that partition needs a new leader.
 */
#pragma once

#include "controller/model/election_core.h"

/* @leader is the replica in->leader. */
bool leader_is_stranded(const struct election_input *in, const struct election_replica *leader);
