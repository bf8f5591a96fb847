#include "cli/roll/pod_plan_core.h"

#include <string.h>

#include "base/parse.h"

#define CRASHING_MS 20000 /* the kubelet has tried three times by then */
#define STUCK_MS    60000 /* a registry may only be slow */

static bool is_outdated(const struct kube_set *set, const struct pod *pod)
{
        return strcmp(pod->revision, set->revision) != 0;
}

enum pod_step pod_plan_step(const struct kube_set *set, const struct pod *pod, bool registered, bool all_pods)
{
        /* Its successor gets the current revision, as after a roll that was interrupted. */
        if (!pod || pod->terminating)
                return POD_AWAIT;
        if (registered)
                return is_outdated(set, pod) || all_pods ? POD_RESTART : POD_KEEP;
        /* Absence from the cluster does not prove that it is down: the roll may be looking at another one. */
        if (pod->ready)
                return is_outdated(set, pod) || all_pods ? POD_UNMATCHED : POD_KEEP;
        /* All such pods together, because those that are leaving may be waiting for this one. */
        return POD_AWAIT;
}

bool pod_plan_is_broken(const struct pod *pod)
{
        return pod->stuck[0] && !pod->running && !pod->terminating;
}

int32_t pod_plan_ordinal(const struct pod *pod)
{
        const char *dash = strrchr(pod->name, '-');
        int32_t ordinal;

        return dash && parse_int32(dash + 1, 0, INT32_MAX, &ordinal) == 0 ? ordinal : -1;
}

bool pod_plan_has_failed(const struct pod *pod, int64_t stuck_for_ms, int64_t return_ms)
{
        /* The latest attempt may be the one that succeeds. */
        if (!pod->stuck[0])
                return false;
        /* Its node may return, or an autoscaler may add one, which takes minutes. */
        if (pod->unschedulable)
                return stuck_for_ms >= return_ms;
        return stuck_for_ms >= (pod->crashed ? CRASHING_MS : STUCK_MS);
}
