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
#include "base/list.h"
#include "base/text.h"
#include "cli/roll/kube_api.h"
#include "cli/roll/pod_plan_core.h"
#include "cli/roll/roll_backend.h"

#define POLL_MS  1000
#define AGAIN_MS 5000 /* after a 429 that does not say when */

enum step { ASK_SET, ASK_POD, EVICT, WATCH };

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
        bool old_api; /* policy/v1beta1, before Kubernetes 1.22 */
        bool deletes; /* instead of evicting */
        int64_t deadline_ms, stuck_ms;
        char victim[64];    /* uid of the pod that has to go; "": not known yet */
        char revision[254]; /* that the new one must have */
        enum roll_result result;
        bool over;
        char text[400];
};

static struct pod_job *job_free(struct pod_job *j)
{
        if (!j)
                return NULL;
        list_remove(&j->node);
        (void)api_call_cancel(j->call);
        (void)loop_timer_remove(j->timer);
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

/* --- what comes back --- */

static void on_set(struct pod_job *j, const struct api_reply *r)
{
        struct kube_set set;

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
        memcpy(j->revision, set.revision, sizeof(j->revision));
        again(j, ASK_POD, 0);
}

/* Ends the job if the pod has failed. */
static void judge_stuck(struct pod_job *j, const struct pod *pod, enum step next)
{
        /* The first restart follows the crash immediately, so a poll may see only its count. */
        if (j->stuck_ms == 0 && (pod->stuck[0] || pod->restarted))
                j->stuck_ms = clock_mono_ms();
        if (pod->stuck[0])
                say(j, pod->stuck);
        if (pod_plan_has_failed(pod, clock_mono_ms() - j->stuck_ms, j->pods->options->return_ms))
                end(j, ROLL_HARM, "the new pod fails to start: %s", pod->stuck);
        else
                again(j, next, POLL_MS);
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
        } else if (pod->stuck[0]) {
                judge_stuck(j, pod, ASK_POD);
        } else if (pod->started) {
                end(j, ROLL_OK, "%s", "");
        } else {
                again(j, ASK_POD, POLL_MS);
        }
}

static void on_pod(struct pod_job *j, const struct api_reply *r)
{
        struct pod pod;

        if (r->status == 404) { /* between two lives */
                again(j, ASK_POD, POLL_MS);
        } else if (r->status != 200 || !r->body || pod_parse(r->body, &pod) < 0) {
                say(j, r->why.text[0] ? r->why.text : "the API server's response is not a pod");
                again(j, ASK_POD, POLL_MS);
        } else if (pod.terminating) {
                text_copy(j->victim, sizeof(j->victim), pod.uid); /* by us before, or by somebody else */
                if (j->job == ROLL_JOB_START)
                        say(j, "waiting for its previous pod to terminate");
                again(j, ASK_POD, POLL_MS);
        } else if (strcmp(pod.uid, j->victim) == 0) {
                /* The eviction was refused, but the budget protects nothing in a pod that runs no broker. */
                j->deletes = j->pods->options->delete || pod_plan_is_broken(&pod);
                again(j, EVICT, 0);
        } else if (!j->victim[0] && (j->job == ROLL_JOB_RESTART || strcmp(pod.revision, j->revision) != 0)) {
                text_copy(j->victim, sizeof(j->victim), pod.uid);
                again(j, EVICT, 0);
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
        if (r->status == 200 || r->status == 201 || r->status == 202 || r->status == 404 ||
            r->status == 409) {
                again(j, ASK_POD, POLL_MS / 4);
        } else if (r->status == 400 && !j->old_api && !j->deletes) {
                j->old_api = true;
                again(j, EVICT, 0);
        } else if (r->status == 403 || r->status == 400) {
                end(j, ROLL_HARM, "the request was rejected: %s", r->why.text);
        } else {
                say(j, r->why.text); /* 429: the disruption budget, or an eviction gate, says how long it
                                        takes */
                again(j, ASK_POD, r->status == 429 ? retry_after_ms(r) : POLL_MS);
        }
}

static void on_reply(const struct api_reply *r, void *userdata)
{
        static void (*const by_step[])(struct pod_job *, const struct api_reply *) = {
                [ASK_SET] = on_set, [ASK_POD] = on_pod, [EVICT] = on_evicted, [WATCH] = on_watched};
        struct pod_job *j = userdata;

        if (j->pods->target.login && kube_login_on_status(j->pods->target.login, r->status))
                again(j, j->step, 0);
        else if (r->status == 401) /* as after an uninstallation, which deletes the account */
                end(j, ROLL_HARM, "the request was rejected: %s", r->why.text);
        else
                by_step[j->step](j, r);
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
        else
                (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s%s", t->namespace, pod_of(j),
                               j->step == EVICT && !j->deletes ? "/eviction" : "");
        if (j->step == EVICT) {
                method = j->deletes ? "DELETE" : "POST";
                body = eviction(j);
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
        if (j->over && j->step == WATCH) {
                ev->lost(j->id, j->text, ev->userdata);
                return 0;
        }
        if (j->over) {
                ev->done(j->id, j->job, j->result, j->text, ev->userdata);
                if (j->result != ROLL_OK)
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
