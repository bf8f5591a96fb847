#include "kube/caller_core.h"

#include <string.h>

#define CONTROLLER(name) "system:serviceaccount:kube-system:" name

static bool is_program(const struct gate_review *r)
{
        return strncmp(r->user, "system:serviceaccount:", strlen("system:serviceaccount:")) == 0 ||
               strcmp(r->user, "system:kube-controller-manager") == 0;
}

/* The pod's state does not show this. The chart lists them too. The node controller is not among them: it
 * also deletes healthy pods, for a taint. */
bool caller_cleans_up(const struct gate_review *r)
{
        return r->deletion && (strcmp(r->user, CONTROLLER("namespace-controller")) == 0 ||
                               strcmp(r->user, CONTROLLER("generic-garbage-collector")) == 0);
}

enum caller caller_of(const struct gate_review *r, const struct pod *pod)
{
        /* Without service accounts, all controllers have one name, and only the pod's condition differs. */
        bool may_manage_taints = strcmp(r->user, CONTROLLER("node-controller")) == 0 ||
                                 strcmp(r->user, "system:kube-controller-manager") == 0;

        if (!r->deletion || !is_program(r))
                return CALLER_RETRIES;
        return may_manage_taints && pod->tainted ? CALLER_GIVES_UP : CALLER_BACKS_OFF;
}

const char *caller_force(const struct gate_review *r, int64_t pod_grace_s, const struct pod_wait *wait,
                         int64_t now_ms)
{
        bool shortens_grace = r->has_grace && r->grace_s < pod_grace_s;

        if (!r->deletion)
                return NULL;
        /* This is kubectl's --force. */
        if (shortens_grace && r->grace_s == 0)
                return "the deletion is forced";
        /* The node ends at that time in any case, and a rejection would only cost Kafka its SIGTERM. A person
         * who shortens the grace period has no such deadline. */
        if (shortens_grace && is_program(r))
                return "the deletion shortens the grace period, as a platform does at its deadline";
        if (pod_wait_has_exhausted(wait, r->user, now_ms))
                return "the caller has stopped waiting for its eviction, as a platform does at its deadline";
        return NULL;
}

/* The taint manager makes five attempts, and its library repeats each until Kubernetes clears the pod's
 * condition after two minutes, so this lasts for about ten minutes. Each pod has a goroutine of its own
 * there. Another controller would block one of its few workers, and kubectl would hide the reason. */
int caller_retry_after_s(enum caller caller)
{
        return caller == CALLER_GIVES_UP ? 20 : 0;
}
