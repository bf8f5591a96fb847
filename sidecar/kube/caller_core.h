/* Who requests a pod's stop, and what a rejection means to that caller. Pure. */
#pragma once

#include "kube/waits_core.h"

/* Kubernetes' own cleanup, which deletes a pod only when its namespace or its owner is gone. */
bool caller_cleans_up(const struct gate_review *r);
enum caller caller_of(const struct gate_review *r, const struct pod *pod);
/* Why this deletion will happen whatever the gate says, or NULL. @wait may be NULL. */
const char *caller_force(const struct gate_review *r, int64_t pod_grace_s, const struct pod_wait *wait,
                         int64_t now_ms);
/* The seconds after which the caller's client library is to repeat a rejected request by itself, or 0. */
int caller_retry_after_s(enum caller caller);
