/* One POST per event. */
#include "kube/k8s_events.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "base/text.h"
#include "kube/api_server.h"

#define PROGRESS_MS 30000
#define NAME_BYTES  254

struct k8s_events {
        struct api_server *api;
        char namespace[NAME_BYTES], pod[NAME_BYTES], uid[NAME_BYTES];
        int64_t progress_ms; /* when progress was told last */
        int pending;
        bool failed; /* it was said */
};

struct kind {
        const char *reason, *type;
};

static const struct kind started = {"DrainStarted", "Normal"}, progress = {"DrainProgress", "Normal"};
static const struct kind endings[N_DRAIN_PHASES] = {
        [DRAIN_DRAINED] = {"Drained", "Normal"},
        [DRAIN_CLEARED] = {"Cleared", "Normal"},
        [DRAIN_CLUSTER_STOP] = {"Drained", "Normal"},
        [DRAIN_STALE] = {"Drained", "Normal"},
        [DRAIN_UNKNOWN_BROKER] = {"Drained", "Normal"},
        [DRAIN_INCOMPLETE] = {"DrainIncomplete", "Warning"},
        [DRAIN_NO_CONTROLLER] = {"DrainIncomplete", "Warning"},
        [DRAIN_BROKER_GONE] = {"DrainIncomplete", "Warning"},
        [DRAIN_ABORTED] = {"DrainIncomplete", "Warning"},
        [DRAIN_SKIPPED] = {"DrainIncomplete", "Warning"},
};

/* --- the API server --- */

static void note_failure(struct k8s_events *e, const char *why, int status)
{
        if (!e->failed)
                slog_warning(
                        "events-not-told", "cannot send drain events to the API server; the drain continues",
                        SL_STR("why", why), SL_INT("status", status), SL_STR("url", api_server_url(e->api)));
        e->failed = true;
}

static void on_reply(const struct api_reply *r, void *userdata)
{
        struct k8s_events *e = userdata;

        e->pending--;
        if (r->status == 0 || r->status >= 300)
                note_failure(e, r->status == 0 ? r->why.text : "rejected: check the service account's Role",
                             r->status);
        else
                e->failed = false;
}

void k8s_events_post(struct k8s_events *e, const char *reason, const char *type, const char *message)
{
        const struct pod_event event = {.component = "stepdown-sidecar",
                                        .namespace = e->namespace,
                                        .pod = e->pod,
                                        .uid = e->uid,
                                        .reason = reason,
                                        .type = type,
                                        .message = message};
        int r = api_server_post_event(e->api, &event, on_reply, e, NULL);

        if (r == 0)
                e->pending++;
        else
                note_failure(e, strerrordesc_np(-r), 0);
}

static void tell(struct k8s_events *e, const struct kind *k, const struct stop_status *s)
{
        const char *unprotected = drain_status_unprotected(s);
        char line[512], text[1024], message[sizeof(text)];

        drain_status_line(s, line, sizeof(line));
        (void)snprintf(text, sizeof(text), "%s%s%s", line, unprotected ? "; unprotected: " : "",
                       unprotected ?: "");
        text_copy(message, sizeof(message), text);
        k8s_events_post(e, k->reason, unprotected ? "Warning" : k->type, message);
}

/* --- what is told --- */

void k8s_events_change(struct k8s_events *e, const struct stop_status *s, enum drain_phase from)
{
        int64_t now_ms = clock_mono_ms();

        if (drain_phase_is_active(s->state) && !drain_phase_is_active(from) && s->state != DRAIN_UNDOING) {
                e->progress_ms = now_ms;
                tell(e, &started, s);
        } else if (s->state != from && endings[s->state].reason) {
                tell(e, &endings[s->state], s);
        } else if (drain_phase_is_active(s->state) && now_ms - e->progress_ms >= PROGRESS_MS) {
                e->progress_ms = now_ms;
                tell(e, &progress, s);
        }
}

bool k8s_events_pending(const struct k8s_events *e)
{
        return e->pending > 0;
}

/* --- life --- */

int k8s_events_new(struct loop *loop, const struct sidecar_config *config, struct k8s_events **ret,
                   char **ret_error)
{
        cleanup_with(k8s_events_freep) struct k8s_events *e = calloc(1, sizeof(*e));
        int r;

        *ret_error = NULL;
        if (!e)
                return -ENOMEM;
        if (sscanf(config->kubernetes_pod, "%253[a-z0-9-]/%253[a-z0-9.-]/%253[A-Za-z0-9-]", e->namespace,
                   e->pod, e->uid) != 3)
                return config_problem(ret_error, "kubernetes.pod is not of the form namespace/name/uid");
        r = api_server_new(loop, config, &e->api, ret_error);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(e);
        return 0;
}

struct k8s_events *k8s_events_free(struct k8s_events *e)
{
        if (!e)
                return NULL;
        (void)api_server_free(e->api);
        free(e);
        return NULL;
}
