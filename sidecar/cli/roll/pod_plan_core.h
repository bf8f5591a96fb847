/* What a roll does about the pods of a StatefulSet whose brokers it cannot drain, and when a new pod has
 * failed. Pure. */
#pragma once

#include "cli/roll/kube_api.h"

enum pod_step {
        POD_KEEP,      /* it is up to date */
        POD_RESTART,   /* drain its broker, and replace it */
        POD_AWAIT,     /* its broker is down or leaving: replace the pod if it is outdated or all are
                          wanted, and stop no other meanwhile */
        POD_UNMATCHED, /* it needs a restart and may serve, but under an address that does not name it */
};

/* @pod is NULL while the StatefulSet has yet to create it. @registered: its broker is. */
enum pod_step pod_plan_step(const struct kube_set *set, const struct pod *pod, bool registered,
                            bool all_pods);

/* Whether the kubelet reports that a pod runs no broker. If it is outdated, it may then go even without a
 * controller, and despite its disruption budget. */
bool pod_plan_is_broken(const struct pod *pod);

enum pod_wait {
        POD_WAIT_NONE,
        POD_WAIT_CREATION, /* there is no pod */
        POD_WAIT_NODE,
        POD_WAIT_START,     /* its status names no obstacle, as for a volume that cannot be mounted */
        POD_WAIT_CONTAINER, /* its image or its configuration */
        POD_WAIT_CRASH,
        N_POD_WAITS
};

/* When a new pod was first seen waiting for each cause; 0: it was not. */
struct pod_clocks {
        int64_t since_ms[N_POD_WAITS];
};

/* Notes the state of a new pod, which is NULL while it does not exist. Returns whether that fails the roll.
 * @return_ms is --return-timeout. */
bool pod_plan_has_failed(struct pod_clocks *clocks, const struct pod *pod, int64_t return_ms, int64_t now_ms);

/* The latest of the events in @list that is about the pod @name or that names it; NULL if there is none. */
const json_t *pod_plan_find_event(const json_t *list, const char *name);
