#include "cli/roll/roll_job_core.h"

#include "base/json_get.h"

#define APPLY_MS   30000 /* a tool may create the Job before it updates the StatefulSet */
#define DEFAULT_MS 300000

static int64_t patience_ms(enum job_wait wait, const struct roll_options *o)
{
        if (wait == JOB_WAIT_REVISION)
                return APPLY_MS;
        /* Pods may need a new node, or their whole grace period. */
        return wait == JOB_WAIT_ZOOKEEPER || wait == JOB_WAIT_SCALE_DOWN ? o->return_ms : DEFAULT_MS;
}

bool job_has_waited_enough(struct job_clocks *clocks, enum job_wait wait, int64_t elapsed_ms,
                           const struct roll_options *o)
{
        clocks->spent_ms[wait] += elapsed_ms;
        return clocks->spent_ms[wait] >= patience_ms(wait, o);
}

static const struct pod *find_pod(const struct kube_pods *pods, int32_t ordinal)
{
        for (int32_t i = 0; i < pods->n; i++)
                if (pod_ordinal(pods->items[i].name) == ordinal)
                        return &pods->items[i];
        return NULL;
}

const struct pod *job_choose_server(struct ensemble_watch *w, const struct kube_set *set,
                                    const struct kube_pods *pods, int64_t now_ms)
{
        const struct pod *last = NULL, *stalled = NULL;
        bool are_all_ready = true;

        for (int32_t ordinal = set->ordinals.first; ordinal < set->ordinals.end; ordinal++) {
                const struct pod *pod = find_pod(pods, ordinal);

                are_all_ready &= pod && pod->ready && !pod->terminating;
                if (!pod || pod->terminating || strcmp(pod->revision, set->revision) == 0)
                        continue;
                last = pod;
                stalled = pod->ready ? stalled : pod;
        }
        w->was_outdated |= last != NULL;
        w->stalled_since_ms = stalled ? w->stalled_since_ms ?: now_ms : 0;
        if (!stalled)
                return are_all_ready ? last : NULL;
        /* A new pod is part of the quorum before it is ready. Later, the new revision may be its cure. */
        if (now_ms - w->stalled_since_ms < ENSEMBLE_JOIN_MS)
                return NULL;
        w->stalled_since_ms = 0;
        return stalled;
}

enum ensemble_progress job_judge_ensemble(struct ensemble_watch *w, const struct kube_set *set,
                                          const struct kube_pods *pods, int64_t now_ms, struct reason *why)
{
        bool is_updating = false;

        for (int32_t ordinal = set->ordinals.first; ordinal < set->ordinals.end; ordinal++) {
                const struct pod *pod = find_pod(pods, ordinal);
                const char *obstacle =
                        pod ? pod->stuck : "it does not exist; see the events of its StatefulSet";

                is_updating |= pod && (pod->terminating || strcmp(pod->revision, set->revision) != 0);
                /* The readiness probe passes only for a member of the quorum. */
                if (pod && (pod->ready || pod->terminating))
                        continue;
                if (w->ordinal != ordinal)
                        w->clocks = (struct pod_clocks){0};
                w->ordinal = ordinal;
                reason_format(why, "ZooKeeper's pod %d is not ready%s%s", (int)ordinal,
                              obstacle[0] ? ": " : "", obstacle);
                /* It is about to be replaced, so its failures say nothing about this revision. */
                if (pod && strcmp(pod->revision, set->revision) != 0) {
                        w->clocks = (struct pod_clocks){0};
                        return ENSEMBLE_IS_AWAITED;
                }
                /* The Job's own clock limits the waits that can take minutes. */
                return pod_plan_has_failed(&w->clocks, pod, INT64_MAX, now_ms) ? ENSEMBLE_HAS_FAILED
                                                                               : ENSEMBLE_IS_AWAITED;
        }
        w->clocks = (struct pod_clocks){0};
        reason_format(why, "ZooKeeper's pods are being replaced");
        return is_updating ? ENSEMBLE_IS_AWAITED : ENSEMBLE_IS_WHOLE;
}

enum job_ending job_judge_ending(const char *name, bool has_succeeded, const struct kube_set *before,
                                 const struct kube_set *now)
{
        const bool is_superseded = strcmp(now->job, name) != 0;
        /* That revert has found this Job still there, and a pod may have got the revision in between. */
        const bool was_reverted =
                now->generation > before->generation + 1 && strcmp(now->revision, before->revision) == 0;

        if (was_reverted && !is_superseded)
                return JOB_REPEATS;
        /* A tool that recreates missing objects would otherwise continue a roll that has stopped for harm. */
        return has_succeeded || is_superseded ? JOB_EXPIRES : JOB_STAYS;
}

bool job_is_hook(const json_t *job)
{
        const json_t *fields = json_object_get(json_object_get(job, "metadata"), "managedFields");

        for (size_t i = 0; i < json_array_size(fields); i++)
                if (strstr(json_get_text(json_array_get(fields, i), "manager"), "argocd"))
                        return true;
        /* The chart sets this only if Helm itself installs it. */
        return json_object_get(json_object_get(job, "spec"), "ttlSecondsAfterFinished");
}
