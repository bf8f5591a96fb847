/* Holds a failover back until the members of the ISR have reported where their logs end (model/tail_core.h).
 * Controller thread only.
 *
 * The request is a LeaderAndIsr that repeats the partition's state. Nothing is written for it, so a new
 * controller simply asks again. */
#pragma once

#include "controller/engine/controller_internal.h"

/* Whether the election result @to for @in has to wait for reports. @p is then decided again after each one,
 * and when the wait ends. Requests are counted in `writer.polled`; the caller kicks the senders. */
bool tails_are_awaited(struct controller *c, struct ctx_partition *p, const struct election_input *in,
                       const struct election_result *to);
