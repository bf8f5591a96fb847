/* The rules for a scale-down of the brokers' StatefulSet: it must not remove a broker that has replicas.
 * Pure.
 */
#pragma once

#include "kube/gate_core.h"

/* Whether @review removes brokers from @set ("namespace/name"). A scale to 0 does not: it stops the cluster
 * and keeps every replica for its next start. */
bool scale_removes_brokers(const struct gate_review *review, const char *set);
/* Makes the ordinals of a Scale count from the first one of its @statefulset. */
void scale_locate(struct gate_review *review, const json_t *statefulset);
/* The refusal of a Scale whose StatefulSet cannot be read, for the reason @why. */
void scale_refuse_unlocated(const char *why, struct gate_verdict *ret);
/* The lowest ordinal above @previous that @review removes; -1 if there is none. */
int32_t scale_next_removed(const struct gate_review *review, int32_t previous);

/* Whether the result of DRIVER_BROKER proves that the broker has no replicas. */
bool scale_broker_is_empty(const struct controller_result *r);
/* Why the scale-down is refused, if that is not so for @broker. @id_offset is broker.id.offset. */
void scale_refuse(const struct gate_review *review, int32_t id_offset, int32_t broker,
                  const struct controller_result *r, struct gate_verdict *ret);
