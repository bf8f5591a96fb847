/* What a roll does about the pods of a StatefulSet whose brokers it cannot drain, and when a new pod has
 * failed. Pure. */
#pragma once

#include "cli/roll/kube_api.h"

enum pod_step {
        POD_KEEP,      /* it is up to date */
        POD_RESTART,   /* drain its broker, and replace it */
        POD_AWAIT,     /* its broker is down or leaving: replace the pod if it is outdated, and stop no other
                          meanwhile */
        POD_UNMATCHED, /* it needs a restart and may serve, but under an address that does not name it */
};

/* @pod is NULL while the StatefulSet has yet to create it. @registered: its broker is. */
enum pod_step pod_plan_step(const struct kube_set *set, const struct pod *pod, bool registered,
                            bool all_pods);

/* Whether the kubelet reports that a pod runs no broker. If it is outdated, it may then go even without a
 * controller, and despite its disruption budget. */
bool pod_plan_is_broken(const struct pod *pod);

/* The number at the end of its name; -1 if there is none. */
int32_t pod_plan_ordinal(const struct pod *pod);

/* Whether a new pod, first seen stuck @stuck_for_ms ago, fails the roll. @return_ms is --return-timeout. */
bool pod_plan_has_failed(const struct pod *pod, int64_t stuck_for_ms, int64_t return_ms);
