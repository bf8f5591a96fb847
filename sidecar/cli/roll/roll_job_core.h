/* What the Helm chart's Job decides before and after its roll. It keeps no state outside its process, so that
 * another of its pods can continue at any point. Pure. */
#pragma once

#include "cli/roll/pod_plan_core.h"

#define JOB_EXPIRY_S 10

/* In the order in which they are checked. */
enum job_wait {
        JOB_WAIT_NONE,
        JOB_WAIT_API,
        JOB_WAIT_REVISION, /* the StatefulSet names another Job */
        JOB_WAIT_PREDECESSOR,
        JOB_WAIT_ZOOKEEPER,
        JOB_WAIT_CONTROLLER,
        JOB_WAIT_SCALE_DOWN,
        N_JOB_WAITS
};

/* It starts zeroed. */
struct job_clocks {
        int64_t spent_ms[N_JOB_WAITS];
};

/* Adds @elapsed_ms to the clock of @wait, and returns whether the Job fails for it. */
bool job_has_waited_enough(struct job_clocks *clocks, enum job_wait wait, int64_t elapsed_ms,
                           const struct roll_options *o);

#define ENSEMBLE_JOIN_MS 60000 /* a server that can join its quorum is ready by then */

struct ensemble_watch {
        int32_t ordinal; /* of the server that is awaited */
        struct pod_clocks clocks;
        int64_t stalled_since_ms; /* since when an outdated pod is not ready; 0: none is */
        bool was_outdated;        /* some pod, at any poll */
};

enum ensemble_progress { ENSEMBLE_IS_WHOLE, ENSEMBLE_IS_AWAITED, ENSEMBLE_HAS_FAILED };

/* Whether every ZooKeeper pod is up to date and in the quorum; otherwise sets @why. @w starts zeroed. */
enum ensemble_progress job_judge_ensemble(struct ensemble_watch *w, const struct kube_set *set,
                                          const struct kube_pods *pods, int64_t now_ms, struct reason *why);
/* The outdated ZooKeeper pod to delete now, or NULL. A ready one is chosen only while all others are ready.
 */
const struct pod *job_choose_server(struct ensemble_watch *w, const struct kube_set *set,
                                    const struct kube_pods *pods, int64_t now_ms);

enum job_ending {
        JOB_STAYS,   /* as the record of its failure */
        JOB_EXPIRES, /* so that a revert, which has the same Job, creates it again */
        JOB_REPEATS, /* in a new pod */
};

/* @before is the StatefulSet as the Job @name began its roll; zeroed if it has not. */
enum job_ending job_judge_ending(const char *name, bool has_succeeded, const struct kube_set *before,
                                 const struct kube_set *now);
/* Whether the tool that has created @job replaces it whenever it applies a revision. */
bool job_is_hook(const json_t *job);
