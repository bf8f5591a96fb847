/* Connects recovery_core.h to the controller: stored eligibility, log reports, and what operators see of
 * partitions that wait for a broker. Controller thread only. */
#pragma once

#include "controller/model/context.h"
#include "controller/model/history_core.h"
#include "controller/model/recovery_core.h"

struct controller;
struct leader_and_isr_response_partition_error;

/* @p has just taken a state that was read from ZooKeeper, last modified at @mzxid. */
void recovery_on_state_read(struct ctx_partition *p, const struct znode_state *state, int64_t mzxid);
/* @p has just taken a state that this controller wrote. */
void recovery_on_state_written(struct ctx_partition *p, const struct election_result *result);
/* The leader epoch that brokers are told for @p. */
static inline int32_t recovery_request_epoch(const struct ctx_partition *p)
{
        return p->has_state ? p->leader_epoch : HISTORY_NO_EPOCH;
}
/* Whether the replicas of @p are asked for their logs: in a recovery, and in a failover (tails.h). */
static inline bool recovery_wants_reports(const struct ctx_partition *p)
{
        return p->leader < 0 || p->tail_wait.is_open;
}
/* Whether @p has no state, and gets none before this replica has reported its log (history_core.h). */
bool recovery_needs_first_report(const struct ctx_partition *p, const struct ctx_slot *slot);
/* @p is in its topic's znode without a state, and this controller has not just created it. Queues the
 * requests for those reports, and its metadata: a producer that saw only some partitions would misplace its
 * keys. */
void recovery_on_state_missing(struct controller *c, struct ctx_partition *p);
/* Take the log report of a LeaderAndIsr response, unless it is missing, invalid or outdated. */
void recovery_on_report(struct controller *c, struct ctx_partition *p, struct ctx_slot *slot,
                        const struct leader_and_isr_response_partition_error *response);
/* A LeaderAndIsr response has set slot->damage_reported: decide the partition again if that is news. */
void recovery_on_damage_report(struct controller *c, struct ctx_partition *p, struct ctx_slot *slot);
/* Store the brokers that @p waits for in @ret and return their number; 0 if it does not wait. */
int recovery_awaited(const struct controller *c, const struct ctx_partition *p,
                     int32_t ret[ZNODE_MAX_REPLICAS]);
/* Whether that broker runs, but has reported that it has no log of @p. */
bool recovery_lacks_log(const struct ctx_partition *p, int32_t broker_id);
/* Refresh the metrics of waiting partitions. Call periodically while active. */
void recovery_tick(struct controller *c);
/* Remove those metrics, at resignation. */
void recovery_forget(struct controller *c);
