/* Makes every response that can release a stop rest on a roll call that began after its request, and
 * remembers the partitions for which a stop has waited. Controller thread. */
#pragma once

#include "controller/drain/drain_call.h"

/* Whether @q, which concerns the live broker @b, has to wait for a roll call. If so, this takes @q over, and
 * passes it to drain_serve() afterwards. */
bool drain_evidence_defers(struct controller *c, const struct ctx_broker *b, struct drain_call *q);
/* Whether the ControlledShutdown requests of @d have their evidence. Call it at the end of every step. */
bool drain_evidence_permits_exit(struct controller *c, struct drain *d);

/* A new controller does not know why the stops in the queue wait, and assumes that replicas are the cause. */
void drain_evidence_resume(struct controller *c);
/* Forgets the waits of stops that are over. */
void drain_evidence_tick(struct controller *c);
