/* The rules for a scale-down of the brokers' StatefulSet: it must not remove a broker that has replicas.
 * Pure.
 */
#pragma once

#include "kube/gate_core.h"

/* The ordinals that @review removes from @set ("namespace/name"). There are none for any other request, and
 * none for a scale to 0, which stops the cluster and keeps every replica for its next start. */
struct ordinals scale_removed(const struct gate_review *review, const char *set);

/* Whether the result of DRIVER_BROKER proves that the broker has no replicas. */
bool scale_broker_is_empty(const struct controller_result *r);
/* Why the scale-down is refused, if that is not so for @broker. @id_offset is broker.id.offset. */
void scale_refuse(const struct gate_review *review, int32_t id_offset, int32_t broker,
                  const struct controller_result *r, struct gate_verdict *ret);
