/* Repairs damaged replicas, one segment at a time, with records that it fetches from the other replicas.
 *
 * It reads as Kafka's replica verification tool does, with replica ID -2, so leaders and followers of every
 * release and of Apache Kafka can supply records up to their high watermark. The damaged replica goes on
 * replicating meanwhile. */
#pragma once

#include "base/loop.h"

struct partition;
struct replica_manager;
struct repairer;

/* Runs on @loop, which must not be running yet. -ENOMEM. */
int repairer_new(struct replica_manager *m, struct loop *loop, struct repairer **ret) must_check;
/* A replica has become damaged, or sound. [any thread, also with locks held] */
void repairer_wake(struct repairer *r);
/* Logs and counts that the offsets from @from to before @to are given up. [any thread] */
void repairer_report_loss(const struct partition *p, int64_t from, int64_t to);
/* Abandons the repair in progress and begins no other. On the loop's thread, before it stops. */
void repairer_stop(struct repairer *r);
struct repairer *repairer_free(struct repairer *r); /* after loop_free(), which runs posted wake-ups and drops
                                                       the timer; accepts NULL */
