/* Brokers as pods of a StatefulSet with the update strategy OnDelete: whoever deletes a pod gets one of the
 * current revision in its place. The pod is evicted, so that its disruption budget and every admission hook
 * are asked; 429 means to ask again (lifecycle of an eviction: Kubernetes' own kubectl drain does the same).
 *
 * A job is a circle of requests, one at a time, each begun by its timer. A pod is Running before its
 * broker can fail, so a job that has succeeded stays to watch that pod. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "base/list.h"
#include "base/text.h"
#include "cli/roll/kube_api.h"
#include "cli/roll/pod_plan_core.h"
#include "cli/roll/pod_trial_core.h"
#include "cli/roll/roll_backend.h"
#include "kube/api_retry_core.h"

#define POLL_MS  1000
#define AGAIN_MS 5000 /* after a 429 that does not say when */

enum step { ASK_SET, ASK_POD, TRY_POD, EVICT, ASK_EVENTS, WATCH, N_STEPS };

struct pods {
        struct roll_backend base;
        struct loop *loop;
        const struct roll_options *options;
        struct roll_record *record;
        struct kube_target target;
        struct api_server *api;
        struct list jobs;
};

struct pod_job {
        struct list node;
        struct pods *pods;
        struct api_call *call;
        struct loop_timer *timer;
        int32_t id;
        enum roll_job job;
        enum step step;
        bool old_api;    /* policy/v1beta1, before Kubernetes 1.22 */
        bool deletes;    /* instead of evicting */
        bool is_removed; /* the old pod is leaving or gone */
        int64_t deadline_ms;
        struct pod_clocks clocks;
        struct api_retry retries[N_STEPS];
        int64_t deleted_ms, refused_ms; /* since when the set is missing, and the dry run fails; or 0 */
        json_t *set, *pod;              /* as last read; no pod: NULL */
        char victim[64];                /* uid of the pod that has to go; "": not known yet */
        char revision[254];             /* of `set` */
        enum roll_result result;
        bool over;
        char text[1000];
};

static struct pod_job *job_free(struct pod_job *j)
{
        if (!j)
                return NULL;
        list_remove(&j->node);
        (void)api_call_cancel(j->call);
        (void)loop_timer_remove(j->timer);
        json_decref(j->set);
        json_decref(j->pod);
        free(j);
        return NULL;
}
DEFINE_FREEP(struct pod_job, job_free)

static const char *pod_of(const struct pod_job *j)
{
        return roll_record_note(j->pods->record, j->id)->host;
}

static void again(struct pod_job *j, enum step step, int64_t delay_ms)
{
        j->step = step;
        loop_timer_arm(j->timer, delay_ms, 0);
}

static void end(struct pod_job *j, enum roll_result result, const char *fmt, ...) printf_like(3, 4);

static void end(struct pod_job *j, enum roll_result result, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void)vsnprintf(j->text, sizeof(j->text), fmt, ap);
        va_end(ap);
        j->result = result;
        j->over = true;
        loop_timer_arm(j->timer, 0, 0);
}

static void say(const struct pod_job *j, const char *text)
{
        j->pods->base.events->say(j->id, text, j->pods->base.events->userdata);
}

/* Ends the roll. Unlike ROLL_HARM, ROLL_FAILED returns a drained broker that still runs to service. */
static void give_up(struct pod_job *j, const char *what, const char *why)
{
        roll_end(&j->pods->record->roll, ROLL_COMMAND_FAILED, j->id, clock_mono_ms());
        end(j, j->job == ROLL_JOB_RESTART && !j->is_removed ? ROLL_FAILED : ROLL_HARM, "%s: %s", what, why);
}

static bool has_lasted(int64_t *since_ms)
{
        *since_ms = *since_ms ?: clock_mono_ms();
        return clock_mono_ms() - *since_ms >= API_REJECTION_MS;
}

static void keep(json_t **slot, json_t *object)
{
        json_decref(*slot);
        *slot = json_incref(object);
}

/* --- what comes back --- */

static void on_set(struct pod_job *j, const struct api_reply *r)
{
        struct kube_set set;

        if (r->status == 404 && has_lasted(&j->deleted_ms)) {
                give_up(j, "the StatefulSet has been deleted", r->why.text);
                return;
        }
        if (r->status != 200 || !r->body || kube_parse_set(r->body, &set) < 0) {
                say(j, r->why.text[0] ? r->why.text : "the API server's response is not a StatefulSet");
                again(j, ASK_SET, POLL_MS);
                return;
        }
        if (set.stale) {
                say(j, "waiting for Kubernetes to process the last change of the StatefulSet");
                again(j, ASK_SET, POLL_MS);
                return;
        }
        j->deleted_ms = 0;
        keep(&j->set, r->object);
        memcpy(j->revision, set.revision, sizeof(j->revision));
        again(j, ASK_POD, 0);
}

/* Ends the job if the new pod has failed. @pod is NULL while there is none. */
static void judge_stuck(struct pod_job *j, const struct pod *pod, enum step next)
{
        const char *stuck = pod ? pod->stuck : "";

        if (stuck[0])
                say(j, stuck);
        if (!pod_plan_has_failed(&j->clocks, pod, j->pods->options->return_ms, clock_mono_ms()))
                again(j, next, POLL_MS);
        else if (stuck[0] || next == WATCH)
                end(j, ROLL_HARM, "the new pod fails to start: %s", stuck[0] ? stuck : "it is not running");
        else
                again(j, ASK_EVENTS, 0);
}

static void on_events(struct pod_job *j, const struct api_reply *r)
{
        const json_t *event = pod_plan_find_event(r->object, pod_of(j));
        const char *what = j->pod ? "the new pod fails to start" : "Kubernetes does not create the new pod";

        if (event)
                end(j, ROLL_HARM, "%s: %s: %s", what, json_get_text(event, "reason"),
                    json_get_text(event, "message"));
        else
                end(j, ROLL_HARM, "%s: see kubectl -n %s get events", what, j->pods->target.namespace);
}

/* A refusal must last, because a quota's usage lags behind the pods that have ended. */
static void on_tried(struct pod_job *j, const struct api_reply *r)
{
        const char *message = json_get_text(r->body, "message");
        const enum trial_result result = pod_trial_judge(r->status, message, j->pod);

        if (result == TRIAL_UNKNOWN)
                say(j, "a dry run cannot tell whether Kubernetes will admit the new pod; continuing");
        if (result != TRIAL_REFUSED) {
                end(j, ROLL_OK, "%s", "");
        } else if (has_lasted(&j->refused_ms)) {
                give_up(j, "Kubernetes would not admit the new pod, so the old one stays", message);
        } else {
                say(j, r->why.text);
                again(j, ASK_SET, AGAIN_MS);
        }
}

/* The successor would get the set's latest revision, and only the roll's own has been checked. */
static void replace(struct pod_job *j)
{
        if (strcmp(j->revision, j->pods->record->revision) != 0)
                give_up(j, "the StatefulSet has changed during the roll, and its new revision needs another",
                        j->revision);
        else
                again(j, j->job == ROLL_JOB_CHECK ? TRY_POD : EVICT, 0);
}

static void on_watched(struct pod_job *j, const struct api_reply *r)
{
        struct pod pod;

        if (r->object && pod_parse(r->object, &pod) == 0)
                judge_stuck(j, &pod, WATCH);
        else
                again(j, WATCH, POLL_MS);
}

static void judge_new(struct pod_job *j, const struct pod *pod)
{
        if (strcmp(pod->revision, j->revision) != 0) {
                end(j, ROLL_HARM, "the new pod has revision %.60s, not %.60s", pod->revision, j->revision);
        } else if (pod->started && !pod->stuck[0]) {
                end(j, ROLL_OK, "%s", "");
        } else {
                judge_stuck(j, pod, ASK_POD);
        }
}

static bool must_replace(const struct pod_job *j, const struct pod *pod)
{
        struct roll_record *record = j->pods->record;
        /* A pod whose broker is not registered gets no turn, but its process may hang. */
        bool is_original = roll_find(&record->roll, j->id)->was_down &&
                           strcmp(pod->uid, roll_record_note(record, j->id)->pod) == 0;

        return j->job == ROLL_JOB_RESTART || strcmp(pod->revision, j->revision) != 0 ||
               (j->pods->options->all_pods && is_original);
}

static void on_pod(struct pod_job *j, const struct api_reply *r)
{
        struct pod pod;

        keep(&j->pod, r->object);
        if (r->status == 404) { /* between two lives */
                j->is_removed = true;
                judge_stuck(j, NULL, ASK_POD);
        } else if (r->status != 200 || !r->body || pod_parse(r->body, &pod) < 0) {
                say(j, r->why.text[0] ? r->why.text : "the API server's response is not a pod");
                again(j, j->is_removed ? ASK_POD : ASK_SET, POLL_MS);
        } else if (j->job == ROLL_JOB_CHECK) {
                replace(j);
        } else if (pod.terminating) {
                text_copy(j->victim, sizeof(j->victim), pod.uid); /* by us before, or by somebody else */
                j->is_removed = true;
                if (j->job == ROLL_JOB_START)
                        say(j, "waiting for its previous pod to terminate");
                again(j, ASK_POD, POLL_MS);
        } else if (strcmp(pod.uid, j->victim) == 0) {
                /* The eviction was refused, but the budget protects nothing in a pod that runs no broker. */
                j->deletes = j->pods->options->delete || pod_plan_is_broken(&pod);
                replace(j);
        } else if (!j->victim[0] && must_replace(j, &pod)) {
                text_copy(j->victim, sizeof(j->victim), pod.uid);
                replace(j);
        } else {
                judge_new(j, &pod);
        }
}

static int64_t retry_after_ms(const struct api_reply *r)
{
        const json_t *s = json_object_get(json_object_get(r->body, "details"), "retryAfterSeconds");
        json_int_t seconds = json_integer_value(s);

        return seconds > 0 && seconds <= 60 ? (int64_t)seconds * 1000 : AGAIN_MS;
}

static void on_evicted(struct pod_job *j, const struct api_reply *r)
{
        if (kube_pod_is_removed(r->status)) {
                j->is_removed = true;
                again(j, ASK_POD, POLL_MS / 4);
        } else if (r->status == 400 && !j->old_api && !j->deletes) {
                j->old_api = true;
                again(j, EVICT, 0);
        } else {
                give_up(j, "the request was rejected", r->why.text);
        }
}

/* A 429 comes from the disruption budget or an eviction gate. The set may change during any such delay. */
static void retry(struct pod_job *j, const struct api_reply *r)
{
        say(j, r->why.text);
        again(j, j->is_removed || j->step == WATCH ? j->step : ASK_SET,
              r->status == 429 ? retry_after_ms(r) : POLL_MS);
}

static void on_reply(const struct api_reply *r, void *userdata)
{
        static void (*const by_step[])(struct pod_job *, const struct api_reply *) = {
                [ASK_SET] = on_set,   [ASK_POD] = on_pod,       [TRY_POD] = on_tried,
                [EVICT] = on_evicted, [ASK_EVENTS] = on_events, [WATCH] = on_watched};
        struct pod_job *j = userdata;
        const enum api_outcome outcome = api_retry_judge(&j->retries[j->step], r->status, clock_mono_ms());
        /* The roll can do without these, and its account may lack their rights. */
        const bool is_optional = j->step == TRY_POD || j->step == ASK_EVENTS;

        if (j->pods->target.login && kube_login_on_status(j->pods->target.login, r->status))
                again(j, j->step, 0);
        else if (outcome == API_FINAL || is_optional)
                by_step[j->step](j, r);
        else if (outcome == API_RETRY)
                retry(j, r);
        else
                give_up(j, "the request was rejected", r->why.text);
}

/* --- requests --- */

static json_t *eviction(const struct pod_job *j)
{
        json_t *only_this = json_pack("{s:{s:s}}", "preconditions", "uid", j->victim);

        if (j->deletes)
                return only_this;
        return json_pack("{s:s, s:s, s:{s:s, s:s}, s:o}", "apiVersion",
                         j->old_api ? "policy/v1beta1" : "policy/v1", "kind", "Eviction", "metadata", "name",
                         pod_of(j), "namespace", j->pods->target.namespace, "deleteOptions", only_this);
}

static int request(struct pod_job *j, struct reason *why)
{
        const struct kube_target *t = &j->pods->target;
        const char *method = "GET";
        json_auto_t *body = NULL;
        char path[700];

        if (j->step == ASK_SET)
                (void)snprintf(path, sizeof(path), "/apis/apps/v1/namespaces/%s/statefulsets/%s",
                               t->namespace, t->set);
        else if (j->step == TRY_POD)
                (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods?dryRun=All", t->namespace);
        else if (j->step == ASK_EVENTS)
                (void)snprintf(
                        path, sizeof(path),
                        "/api/v1/namespaces/%s/events?fieldSelector=type=Warning,involvedObject.name=%s",
                        t->namespace, j->pod ? pod_of(j) : t->set);
        else
                (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s%s", t->namespace, pod_of(j),
                               j->step == EVICT && !j->deletes ? "/eviction" : "");
        if (j->step == EVICT || j->step == TRY_POD) {
                method = j->step == EVICT && j->deletes ? "DELETE" : "POST";
                body = j->step == EVICT ? eviction(j) : pod_trial_build(j->set, j->pod);
                if (!body)
                        return reason_set(why, "out of memory");
        }
        if (api_server_call(j->pods->api, method, path, body, on_reply, j, &j->call) < 0)
                return reason_set(why, "%s", api_server_error(j->pods->api));
        return 0;
}

static bool is_back(const struct pod_job *j)
{
        const struct roll_broker *b = roll_find(&j->pods->record->roll, j->id);

        return b->phase == ROLL_DONE && b->now.registered;
}

static int on_timer(struct loop *l, void *userdata)
{
        cleanup_with(job_freep) struct pod_job *j = userdata;
        const struct roll_backend_events *ev = j->pods->base.events;
        struct reason why;

        (void)l;
        if (!j->over && j->step != WATCH && clock_mono_ms() >= j->deadline_ms)
                end(j, ROLL_FAILED, "%s", "timed out");
        if (!j->over && j->job == ROLL_JOB_CHECK && j->pods->record->roll.state != ROLL_GOING)
                end(j, ROLL_NOT_YET, "%s", "");
        if (j->over && j->step == WATCH) {
                ev->lost(j->id, j->text, ev->userdata);
                return 0;
        }
        if (j->over) {
                ev->done(j->id, j->job, j->result, j->text, ev->userdata);
                if (j->result != ROLL_OK || j->job == ROLL_JOB_CHECK)
                        return 0;
                j->over = false;
                j->step = WATCH;
        }
        if (j->step == WATCH && is_back(j)) {
                again(j, WATCH, POLL_MS);
        } else if (request(j, &why) < 0) { /* e.g. the token cannot be read */
                say(j, why.text);
                again(j, j->step, POLL_MS);
        }
        j = NULL; /* it goes on */
        return 0;
}

static int begin(struct roll_backend *backend, int32_t id, enum roll_job job)
{
        struct pods *p = container_of(backend, struct pods, base);
        cleanup_with(job_freep) struct pod_job *j = calloc(1, sizeof(*j));
        int r;

        if (!j)
                return -ENOMEM;
        *j = (struct pod_job){.pods = p,
                              .id = id,
                              .job = job,
                              .deletes = p->options->delete,
                              .deadline_ms = clock_mono_ms() + p->options->command_ms};
        list_push_back(&p->jobs, &j->node);
        r = loop_add_timer(p->loop, on_timer, j, &j->timer);
        if (r < 0)
                return r;
        again(j, ASK_SET, 0);
        j = NULL;
        return 0;
}

static struct roll_backend *pods_free(struct roll_backend *backend)
{
        struct pods *p = container_of(backend, struct pods, base);

        list_for_each_safe (it, tmp, &p->jobs)
                (void)job_free(list_entry(it, struct pod_job, node));
        (void)api_server_free(p->api);
        kube_target_done(&p->target);
        free(p);
        return NULL;
}

static const struct roll_backend_ops ops = {begin, pods_free};

int roll_pods_new(struct loop *loop, const struct roll_options *options, struct roll_record *record,
                  const struct roll_backend_events *events, struct roll_backend **ret)
{
        struct pods *p = calloc(1, sizeof(*p));
        char error[400];

        if (!p)
                return -ENOMEM;
        *p = (struct pods){
                .base = {.ops = &ops, .events = events}, .loop = loop, .options = options, .record = record};
        list_init(&p->jobs);
        if (kube_target_init(&p->target, options, error) < 0) {
                events->say(ROLL_UNKNOWN, error, events->userdata);
                free(p);
                return -EINVAL;
        }
        if (kube_target_open(&p->target, loop, &p->api) < 0) {
                (void)pods_free(&p->base);
                return -ENOMEM;
        }
        *ret = &p->base;
        return 0;
}
