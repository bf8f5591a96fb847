/* Planned leader changes, between the writer, the senders and model/move_core.h. Controller thread only.
 * A partition's move is never cancelled or changed while a write of it is in flight. */
#pragma once

#include "controller/engine/controller_internal.h"

struct leader_and_isr_response_partition_error;

/* Whether the leader of @p takes part in an election of this @kind. */
bool moves_is_planned(const struct controller *c, const struct ctx_partition *p, enum election_kind kind);
/* Whether election result @to may be written now. A result that is not a planned move cancels a pending
 * one, or forces it if the leader has failed. A poll is queued, and counted in `writer.polled`; the caller
 * kicks the senders. */
enum move_action moves_admit(struct controller *c, struct ctx_partition *p, const struct election_result *to);
void moves_cancel(struct controller *c, struct ctx_partition *p);
/* Broker @from has reported on a transfer in its response to LeaderAndIsr. */
void moves_on_report(struct controller *c, struct ctx_partition *p, int32_t from,
                     const struct leader_and_isr_response_partition_error *e);
/* After @p has taken the state of @pl. */
void moves_on_written(struct controller *c, struct ctx_partition *p, const struct writer_plan *pl);
