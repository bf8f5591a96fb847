#include "kube/admission_report.h"

#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "base/slog.h"
#include "base/text.h"
#include "stop/exit_log.h"

#define RECENT_PODS 64
/* Clients retry many times a minute, so a pod gets a repeated outcome only this often. */
#define NEW_REASON_MS  10000
#define SAME_REASON_MS 60000
#define REMIND_MS      60000 /* most callers retry sooner */

#define DECISIONS(outcome)                                                                                   \
        {.type = METRIC_T_COUNTER,                                                                           \
         .name = "stepdown_gate_decisions_total",                                                            \
         .help = "Evictions and deletions that the stand-alone gate has decided",                            \
         .labels = "outcome=\"" outcome "\""}

static struct metric decisions[N_ADMISSION_OUTCOMES] = {
        [ADMISSION_FOREIGN] = DECISIONS("foreign"), [ADMISSION_EXEMPT] = DECISIONS("exempt"),
        [ADMISSION_CLEARED] = DECISIONS("cleared"), [ADMISSION_WAITS] = DECISIONS("rejected"),
        [ADMISSION_WARNED] = DECISIONS("warned"),   [ADMISSION_UNGUARDED] = DECISIONS("unguarded"),
};

METRIC_TABLE(blocked, "stepdown_gate_stop_blocked_seconds",
             "How long a rejected stop has been unsafe without progress ahead of it");
METRIC_TABLE(unretried, "stepdown_gate_stop_unretried_seconds",
             "How long a controller's rejected deletion has been safe without being repeated");

static const struct {
        const char *reason, *type;
} events[N_ADMISSION_OUTCOMES] = {
        [ADMISSION_CLEARED] = {"StopCleared", "Normal"},
        [ADMISSION_WAITS] = {"StopRejected", "Warning"},
        [ADMISSION_WARNED] = {"StopWouldBeRejected", "Warning"},
        [ADMISSION_UNGUARDED] = {"StopUnchecked", "Warning"},
};

struct admission_report {
        struct api_server *api;
        bool failing;
        struct recent {
                char pod[GATE_NAME_MAX];
                enum admission_outcome outcome;
                struct reason why;
                int64_t at_ms;
        } recent[RECENT_PODS];
};

/* Records the outcome unless it is a repetition. */
static bool is_news(struct admission_report *r, const struct admission *a)
{
        struct recent *entry = r->recent, *oldest = r->recent;
        int64_t now_ms = clock_mono_ms();

        for (; entry < r->recent + RECENT_PODS && strcmp(entry->pod, a->review.pod) != 0; entry++)
                if (entry->at_ms < oldest->at_ms)
                        oldest = entry;
        if (entry == r->recent + RECENT_PODS)
                entry = oldest;
        else if (a->outcome == ADMISSION_WAITS && entry->outcome == ADMISSION_WAITS &&
                 now_ms - entry->at_ms <
                         (strcmp(entry->why.text, a->why.text) == 0 ? SAME_REASON_MS : NEW_REASON_MS))
                return false;
        *entry = (struct recent){.outcome = a->outcome, .why = a->why, .at_ms = now_ms};
        memcpy(entry->pod, a->review.pod, sizeof(entry->pod));
        return true;
}

static void on_posted(const struct api_reply *reply, void *userdata)
{
        struct admission_report *r = userdata;

        if (!reply->object && !r->failing)
                slog_warning("gate-event-failed", "cannot create a pod's Event",
                             SL_STR("why", reply->why.text));
        r->failing = !reply->object;
}

static void post_event(struct admission_report *r, const struct admission *a, const char *reason,
                       const char *type, const char *what)
{
        char text[sizeof(a->verdict.message) + 16], message[sizeof(text)];
        const struct pod_event event = {.component = "stepdown-gate",
                                        .namespace = a->review.namespace,
                                        .pod = a->pod.name,
                                        .uid = a->pod.uid,
                                        .reason = reason,
                                        .type = type,
                                        .message = message};

        (void)snprintf(text, sizeof(text), "%s: %s", gate_review_operation(&a->review), what);
        text_copy(message, sizeof(message), text);
        (void)!api_server_post_event(r->api, &event, on_posted, r, NULL); /* the log has the same facts */
}

static void post_decision(struct admission_report *r, const struct admission *a)
{
        struct gate_verdict verdict;

        admission_verdict(a, &verdict);
        post_event(r, a, events[a->outcome].reason, a->gap != GAP_NONE ? "Warning" : events[a->outcome].type,
                   a->outcome == ADMISSION_WAITS ? verdict.message : a->why.text);
}

static void remind(struct admission_report *r, const struct admission *a)
{
        struct pod_wait *wait = a->pod_json ? waits_find(a->policy.waits, a->pod.uid) : NULL;
        struct reason advice;

        if (!wait || wait->reminded || pod_wait_unretried_ms(wait, a->policy.now_ms) < REMIND_MS)
                return;
        wait->reminded = true;
        reason_format(
                &advice,
                "the stop can go ahead now, but its caller has not retried; run kubectl -n %s delete pod %s",
                a->review.namespace, a->review.pod);
        slog_warning("gate-stop-unretried", advice.text, SL_STR("pod", a->review.pod),
                     SL_STR("user", a->review.user));
        post_event(r, a, "StopNotRetried", "Warning", advice.text);
}

static void export_waits(struct metric *m, const struct waits *w,
                         int64_t (*measure_ms)(const struct pod_wait *, int64_t), int64_t now_ms)
{
        cleanup_with(buf_donep) struct buf rows = {0};

        /* Only valid Kubernetes names get a wait, so they need no escaping. */
        for (const struct pod_wait *p = w->items; p < w->items + w->n; p++)
                if (buf_printf(&rows, "%s{kafka_pod=\"%s\",uid=\"%s\"} %" PRId64 "\n", m->name, p->review.pod,
                               p->review.pod_uid, measure_ms(p, now_ms) / 1000) < 0)
                        break;
        metric_set_rows(m, &rows);
}

void admission_report_waits(const struct waits *w, int64_t now_ms)
{
        export_waits(&blocked, w, pod_wait_blocked_ms, now_ms);
        export_waits(&unretried, w, pod_wait_unretried_ms, now_ms);
}

void admission_report(struct admission_report *r, const struct admission *a)
{
        exit_log_change(a->node, &a->evidence_before, &a->evidence_after);
        if (a->policy.follows) {
                remind(r, a);
                return;
        }
        if (a->policy.statefulset && a->outcome != ADMISSION_FOREIGN)
                slog_info("eviction-asked", a->verdict.allow ? "eviction allowed" : "eviction deferred",
                          SL_STR("pod", a->review.pod), SL_INT("broker", a->node),
                          SL_STR("user", a->review.user), SL_STR("why", a->verdict.message),
                          SL_STR("dry_run", a->review.dry_run ? "yes" : "no"));
        if (a->policy.statefulset || a->review.dry_run)
                return;
        metric_add(&decisions[a->outcome], 1);
        if (a->outcome == ADMISSION_FOREIGN || !is_news(r, a))
                return;
        slog_info("gate-decided", a->why.text, SL_STR("outcome", admission_outcome_name(a->outcome)),
                  SL_STR("operation", gate_review_operation(&a->review)), SL_STR("pod", a->review.pod),
                  SL_INT("broker", a->node), SL_STR("user", a->review.user),
                  SL_STR("wait_exit", a->outcome == ADMISSION_CLEARED && a->exit ? exit_name(a->exit) : ""));
        if (a->pod_json && events[a->outcome].reason)
                post_decision(r, a);
}

int admission_report_new(struct api_server *api, struct admission_report **ret)
{
        struct admission_report *r = calloc(1, sizeof(*r));

        if (!r)
                return -ENOMEM;
        r->api = api;
        for (size_t i = 0; i < ARRAY_SIZE(decisions); i++)
                metrics_register(&decisions[i]);
        metrics_register(&blocked);
        metrics_register(&unretried);
        *ret = r;
        return 0;
}
