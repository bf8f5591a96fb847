#include "cli/roll/roll_job.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/text.h"
#include "cli/roll/roll_job_core.h"
#include "cli/roll/roll_leftover.h"
#include "cli/roll/roll_plan.h"

#define POLL_S 2

struct job {
        const struct roll_setup *setup;
        const char *name; /* NULL in a roll by hand */
        struct kube_target target;
        struct kube_set set; /* as first read with this Job's name */
        struct ensemble_watch ensemble;
        bool is_alone, has_undone;
        int status;        /* anything but CLI_OK ends a wait */
        struct reason why; /* of the current wait */
};

/* Before and after the roll there is nothing to undo, and a container's first process has no default action.
 */
static void on_sigterm(int number)
{
        (void)number;
        _exit(CLI_INCOMPLETE);
}

/* NULL, with j->why, after a failure. */
static json_t *call(struct job *j, const char *method, const char *group, const char *resource,
                    const json_t *body)
{
        char path[600];

        (void)snprintf(path, sizeof(path), "/%s/v1/namespaces/%s/%s", group, j->target.namespace, resource);
        return kube_call(&j->target, method, path, body, j->why.text).object;
}

static enum job_wait claim_revision(struct job *j, struct kube_pods *ret_pods)
{
        struct kube_set set;

        if (kube_find_pods(&j->target, &set, ret_pods, j->why.text) < 0)
                return JOB_WAIT_API;
        if (!j->set.uid[0] && strcmp(set.job, j->name) == 0)
                j->set = set;
        /* This pod has checked the image, the settings and the Secrets of one revision only. */
        if (strcmp(set.job, j->name) != 0 || strcmp(set.revision, j->set.revision) != 0) {
                reason_format(&j->why, "the StatefulSet has revision %s, which this Job has not checked",
                              set.revision);
                return JOB_WAIT_REVISION;
        }
        memcpy(j->setup->record->revision, set.revision, sizeof(set.revision));
        return JOB_WAIT_NONE;
}

/* A roll may have outlasted the command that started it. It cancels its drain when its pod is deleted. The
 * response lists the Jobs that still existed. */
static enum job_wait delete_predecessors(struct job *j)
{
        json_auto_t *deleted = NULL;
        char others[200];

        (void)snprintf(others, sizeof(others),
                       "jobs?propagationPolicy=Foreground&labelSelector=stepdown/job,stepdown/job!=%.63s",
                       j->name);
        deleted = call(j, "DELETE", "apis/batch", others, NULL);
        if (!deleted)
                return JOB_WAIT_API;
        reason_format(&j->why, "deleting the Jobs of earlier revisions");
        j->is_alone = json_array_size(json_object_get(deleted, "items")) == 0;
        return j->is_alone ? JOB_WAIT_NONE : JOB_WAIT_PREDECESSOR;
}

/* A predecessor that was killed has left its broker drained, also if this Job has nothing to roll. */
static enum job_wait undo_leftovers(struct job *j, const struct kube_pods *pods)
{
        /* That drain has been followed by its stop, whose hook may be using it. */
        for (int32_t i = 0; i < pods->n; i++)
                if (pods->items[i].terminating)
                        return JOB_WAIT_NONE;
        j->has_undone = j->has_undone || roll_leftovers_undo(j->setup->config, &j->why) == 0;
        return j->has_undone ? JOB_WAIT_NONE : JOB_WAIT_CONTROLLER;
}

static enum job_wait renew_zookeeper(struct job *j)
{
        cleanup_with(kube_pods_done) struct kube_pods pods = {0};
        struct kube_target target = j->target;
        enum ensemble_progress progress;
        const struct pod *next;
        struct kube_set set;

        if (!kube_is_name(j->set.zookeeper))
                return JOB_WAIT_NONE;
        text_copy(target.set, sizeof(target.set), j->set.zookeeper);
        if (kube_find_pods(&target, &set, &pods, j->why.text) < 0)
                return JOB_WAIT_API;
        if (j->setup->options->dry_run) {
                for (int32_t i = 0; i < pods.n; i++)
                        if (strcmp(pods.items[i].revision, set.revision) != 0)
                                (void)cli_fail(CLI_OK, "roll", "would first replace the outdated pod %s",
                                               pods.items[i].name);
                return JOB_WAIT_NONE;
        }
        if (roll_plan_delete_broken(&target, &set, &pods, j->why.text) < 0)
                return JOB_WAIT_API;
        next = job_choose_server(&j->ensemble, &set, &pods, clock_mono_ms());
        /* A roll by hand may be the repair of a broker whose node also runs the missing server. */
        if (!j->name && !j->ensemble.was_outdated)
                return JOB_WAIT_NONE;
        if (next) {
                if (kube_delete_pod(&target, next, j->why.text) < 0)
                        return JOB_WAIT_API;
                (void)cli_fail(CLI_OK, "roll", "replacing the outdated pod %s", next->name);
        }
        progress = job_judge_ensemble(&j->ensemble, &set, &pods, clock_mono_ms(), &j->why);
        if (progress == ENSEMBLE_HAS_FAILED)
                j->status = cli_fail(CLI_RISK, "roll", "giving up: %s", j->why.text);
        return progress == ENSEMBLE_IS_WHOLE ? JOB_WAIT_NONE : JOB_WAIT_ZOOKEEPER;
}

/* A server may have stopped during the roll. A later revision's pods are left to its own Job. */
static enum job_wait await_zookeeper(struct job *j)
{
        cleanup_with(kube_pods_done) struct kube_pods pods = {0};

        return claim_revision(j, &pods) == JOB_WAIT_REVISION ? JOB_WAIT_NONE : renew_zookeeper(j);
}

static enum job_wait plan(struct job *j)
{
        const int status = roll_plan(j->setup->options, j->setup->config, j->setup->record);

        reason_format(&j->why, "the roll cannot begin yet");
        if (status == CLI_UNAVAILABLE)
                return JOB_WAIT_CONTROLLER;
        if (status == CLI_INCOMPLETE)
                return JOB_WAIT_SCALE_DOWN;
        j->status = status;
        return JOB_WAIT_NONE;
}

static enum job_wait prepare(struct job *j)
{
        cleanup_with(kube_pods_done) struct kube_pods pods = {0};
        enum job_wait wait = claim_revision(j, &pods);

        if (wait != JOB_WAIT_NONE)
                return wait;
        /* This stops no broker, so a revert repairs these pods whatever else it waits for. */
        if (!j->setup->options->brokers &&
            roll_plan_delete_broken(&j->target, &j->set, &pods, j->why.text) < 0)
                return JOB_WAIT_API;
        /* Any later Job belongs to the next upgrade. The pods are listed again once the last earlier one has
         * ended. */
        if (!j->is_alone) {
                wait = delete_predecessors(j);
                return wait ?: prepare(j);
        }
        wait = undo_leftovers(j, &pods);
        /* Without a controller, ZooKeeper's pods may need their repair first. */
        return renew_zookeeper(j) ?: wait ?: plan(j);
}

/* Repeats @step until it waits for nothing, or until the Job has failed. */
static void await(struct job *j, enum job_wait (*step)(struct job *j))
{
        struct job_clocks clocks = {0};
        struct reason logged = {""};

        while (j->status == CLI_OK) {
                const int64_t began_ms = clock_mono_ms();
                const enum job_wait wait = step(j);

                if (wait == JOB_WAIT_NONE || j->status != CLI_OK)
                        return;
                if (strcmp(logged.text, j->why.text) != 0)
                        (void)cli_fail(CLI_OK, "roll", "waiting: %s", j->why.text);
                logged = j->why;
                (void)sleep(POLL_S);
                if (job_has_waited_enough(&clocks, wait, clock_mono_ms() - began_ms, j->setup->options))
                        j->status = cli_fail(CLI_RISK, "roll", "giving up: %s", j->why.text);
        }
}

static bool expire(struct job *j)
{
        json_auto_t *patch = json_pack("{s:{s:i}}", "spec", "ttlSecondsAfterFinished", JOB_EXPIRY_S);
        json_auto_t *own = NULL, *patched = NULL;
        char resource[80];

        (void)snprintf(resource, sizeof(resource), "jobs/%.63s", j->name);
        own = call(j, "GET", "apis/batch", resource, NULL);
        if (!own || job_is_hook(own))
                return own != NULL;
        patched = call(j, "PATCH", "apis/batch", resource, patch);
        return patched != NULL;
}

static int finish(struct job *j)
{
        cleanup_with(kube_pods_done) struct kube_pods pods = {0};
        struct kube_set now;

        if (kube_find_pods(&j->target, &now, &pods, j->why.text) == 0) {
                const enum job_ending ending = job_judge_ending(j->name, j->status == CLI_OK, &j->set, &now);

                if (ending == JOB_REPEATS)
                        return cli_fail(
                                CLI_INCOMPLETE, "roll",
                                "the StatefulSet was changed and reverted meanwhile; the Job starts again");
                if (ending == JOB_STAYS || expire(j))
                        return j->status;
        }
        return cli_fail(j->status ?: CLI_UNAVAILABLE, "roll", "%s", j->why.text);
}

int roll_job_renew_zookeeper(const struct roll_setup *setup)
{
        cleanup_with(kube_pods_done) struct kube_pods pods = {0};
        struct job j = {.setup = setup};

        if (kube_target_init(&j.target, setup->options, j.why.text) < 0)
                return cli_fail(CLI_USAGE, "roll", "%s", j.why.text);
        if (kube_find_pods(&j.target, &j.set, &pods, j.why.text) < 0)
                j.status = cli_fail(CLI_UNAVAILABLE, "roll", "%s", j.why.text);
        await(&j, renew_zookeeper);
        kube_target_done(&j.target);
        return j.status;
}

int roll_job_run(const struct roll_setup *setup, int (*run)(const struct roll_setup *setup))
{
        struct job j = {.setup = setup, .name = setup->options->job};
        int status;

        if (kube_target_init(&j.target, setup->options, j.why.text) < 0)
                return cli_fail(CLI_USAGE, "roll", "%s", j.why.text);
        (void)signal(SIGTERM, on_sigterm);
        await(&j, prepare);
        if (j.status == CLI_OK && setup->record->roll.n > 0) {
                j.status = run(setup);
                await(&j, await_zookeeper);
        }
        status = finish(&j);
        kube_target_done(&j.target);
        return status;
}
