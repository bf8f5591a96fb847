/* Partitions whose state in ZooKeeper says nothing about their logs. Pure.
 *
 * Another program may delete a topic's znodes and put them back, with old states or with none. The controller
 * cannot tell that from a new topic, so it requests log reports before it writes a first state. If a log has
 * been used, it resets the state: there is no leader, every replica is eligible and none is trusted. Leader
 * recovery (recovery_core.h) then compares the logs.
 *
 * Leader epochs never go back, because replicas and clients remember them. A replica that knows a later one
 * rejects the request and names the next epoch that it would accept, which also resets the state. */
#pragma once

#include "controller/model/election_core.h"

/* The leader epoch of a request for log reports that precedes the first state. */
#define HISTORY_NO_EPOCH (-1)

enum history_verdict {
        HISTORY_KNOWN,       /* the state describes the logs, or the partition is new */
        HISTORY_REPORTS_DUE, /* online replicas have yet to report their logs */
        HISTORY_LOST,        /* the state must be reset */
};

enum history_verdict history_judge(const struct election_input *in);
/* Fills all of *ret with the reset state. */
void history_reset(const struct election_input *in, struct election_result *ret);
