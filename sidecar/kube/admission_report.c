#include "kube/admission_report.h"

#include <string.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "base/slog.h"
#include "base/text.h"

#define RECENT_PODS 64
/* Clients retry many times a minute, so a pod gets a repeated outcome only this often. */
#define NEW_REASON_MS  10000
#define SAME_REASON_MS 60000

#define DECISIONS(outcome)                                                                                   \
        {                                                                                                    \
                .type = METRIC_T_COUNTER, .name = "stepdown_gate_decisions_total",                           \
                .help = "Evictions and deletions that the stand-alone gate has decided",                     \
                .labels = "outcome=\"" outcome "\""                                                          \
        }

static struct metric decisions[N_ADMISSION_OUTCOMES] = {
        [ADMISSION_FOREIGN] = DECISIONS("foreign"), [ADMISSION_EXEMPT] = DECISIONS("exempt"),
        [ADMISSION_CLEARED] = DECISIONS("cleared"), [ADMISSION_WAITS] = DECISIONS("rejected"),
        [ADMISSION_WARNED] = DECISIONS("warned"),   [ADMISSION_UNGUARDED] = DECISIONS("unguarded"),
};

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

static void post_event(struct admission_report *r, const struct admission *a)
{
        char text[sizeof(a->why.text) + 16], message[sizeof(text)];
        const struct pod_event event = {.component = "stepdown-gate",
                                        .namespace = a->review.namespace,
                                        .pod = a->pod.name,
                                        .uid = a->pod.uid,
                                        .reason = events[a->outcome].reason,
                                        .type = a->gap != GAP_NONE ? "Warning" : events[a->outcome].type,
                                        .message = message};

        (void)snprintf(text, sizeof(text), "%s: %s", gate_review_operation(&a->review), a->why.text);
        text_copy(message, sizeof(message), text);
        (void)!api_server_post_event(r->api, &event, on_posted, r); /* the log has the same facts */
}

void admission_report(struct admission_report *r, const struct admission *a)
{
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
                  SL_INT("broker", a->node), SL_STR("user", a->review.user));
        if (a->pod_json && events[a->outcome].reason)
                post_event(r, a);
}

int admission_report_new(struct api_server *api, struct admission_report **ret)
{
        struct admission_report *r = calloc(1, sizeof(*r));

        if (!r)
                return -ENOMEM;
        r->api = api;
        for (size_t i = 0; i < ARRAY_SIZE(decisions); i++)
                metrics_register(&decisions[i]);
        *ret = r;
        return 0;
}
