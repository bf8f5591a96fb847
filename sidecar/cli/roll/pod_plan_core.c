#include "cli/roll/pod_plan_core.h"

#include <string.h>

#include "base/json_get.h"

#define CRASHING_MS 20000 /* the kubelet has tried three times by then */
#define MISSING_MS  45000 /* a new kube-controller-manager has taken over by then */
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

static enum pod_wait wait_of(const struct pod *pod)
{
        if (!pod)
                return POD_WAIT_CREATION;
        /* The latest attempt may be the one that succeeds. */
        if (!pod->stuck[0])
                return pod->started ? POD_WAIT_NONE : POD_WAIT_START;
        if (pod->unschedulable)
                return POD_WAIT_NODE;
        return pod->crashed ? POD_WAIT_CRASH : POD_WAIT_CONTAINER;
}

bool pod_plan_has_failed(struct pod_clocks *clocks, const struct pod *pod, int64_t return_ms, int64_t now_ms)
{
        /* An autoscaler needs minutes for a node, and so does a volume that moves to it. */
        const int64_t patience_ms[N_POD_WAITS] = {
                [POD_WAIT_NONE] = INT64_MAX,     [POD_WAIT_CREATION] = MISSING_MS,
                [POD_WAIT_NODE] = return_ms,     [POD_WAIT_START] = return_ms,
                [POD_WAIT_CONTAINER] = STUCK_MS, [POD_WAIT_CRASH] = CRASHING_MS};
        const enum pod_wait wait = wait_of(pod);
        const int64_t since_ms = clocks->since_ms[wait] ?: now_ms;

        /* These two precede the others, which take turns while the kubelet retries. */
        if (wait == POD_WAIT_CREATION || wait == POD_WAIT_NODE)
                *clocks = (struct pod_clocks){0};
        clocks->since_ms[POD_WAIT_CREATION] = 0;
        clocks->since_ms[wait] = since_ms;
        /* The first restart follows the crash immediately, so a poll may see only its count. */
        if (pod && pod->restarted && clocks->since_ms[POD_WAIT_CRASH] == 0)
                clocks->since_ms[POD_WAIT_CRASH] = now_ms;
        return now_ms - since_ms >= patience_ms[wait];
}

const json_t *pod_plan_find_event(const json_t *list, const char *name)
{
        const json_t *items = json_object_get(list, "items"), *latest = NULL;
        char word[260];

        (void)snprintf(word, sizeof(word), " %.253s ", name);
        for (size_t i = 0; i < json_array_size(items); i++) {
                const json_t *event = json_array_get(items, i);
                bool concerns_pod = json_has_text(json_object_get(event, "involvedObject"), "name", name) ||
                                    strstr(json_get_text(event, "message"), word);

                if (concerns_pod && strcmp(json_get_text(event, "lastTimestamp"),
                                           json_get_text(latest, "lastTimestamp")) >= 0)
                        latest = event;
        }
        return latest;
}
