/* One POST an event. The token is read anew for each drain: the kubelet replaces it from time to time. */
#include "kube/k8s_events.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/slog.h"
#include "io/http_client.h"

#define PROGRESS_MS 30000
#define TOKEN_BYTES 16384
#define NAME_BYTES  254

struct k8s_events {
        struct loop *loop;
        const struct sidecar_config *config;
        char namespace[NAME_BYTES], pod[NAME_BYTES], uid[NAME_BYTES], url[768];
        struct http_client *client; /* of the drain that is told about; NULL: no token could be read */
        int64_t progress_ms;        /* when progress was told last */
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
                slog_warning("events-not-told",
                             "cannot send drain events to the API server; the drain continues",
                             SL_STR("why", why), SL_INT("status", status), SL_STR("url", e->url));
        e->failed = true;
}

static void on_reply(const struct http_reply *r, void *userdata)
{
        struct k8s_events *e = userdata;

        e->pending--;
        if (r->error < 0 || r->status >= 300)
                note_failure(e, r->error < 0 ? r->detail : "rejected: check the service account's Role",
                             r->status);
        else
                e->failed = false;
}

static int read_token(const char *path, char token[TOKEN_BYTES])
{
        cleanup_with(buf_donep) struct buf b = {0};
        const char *text;
        int r;

        buf_init(&b, TOKEN_BYTES);
        r = fs_read_file(path, TOKEN_BYTES - 1, &b);
        if (r < 0)
                return r;
        text = buf_cstr(&b);
        if (!text)
                return -ENOMEM;
        (void)snprintf(token, TOKEN_BYTES, "%.*s", (int)strcspn(text, "\r\n"), text);
        return token[0] ? 0 : -ENODATA;
}

static void connect_anew(struct k8s_events *e)
{
        const struct http_limits limits = {.connect_ms = 5000, .total_ms = 5000, .body_bytes = 65536};
        const char *dir = e->config->kubernetes_credentials;
        char token[TOKEN_BYTES], path[4096], ca[4096];
        struct http_identity who = {.token = token, .ca = ca};
        int r;

        e->client = http_client_free(e->client);
        e->pending = 0;
        (void)snprintf(path, sizeof(path), "%s/token", dir);
        (void)snprintf(ca, sizeof(ca), "%s/ca.crt", dir);
        r = read_token(path, token);
        if (r == 0)
                r = http_client_new(e->loop, &limits, &who, &e->client);
        explicit_bzero(token, sizeof(token));
        if (r < 0) {
                e->client = http_client_free(e->client);
                note_failure(e, strerrordesc_np(-r), 0);
        }
}

static char *format_event(const struct k8s_events *e, const struct kind *k, const struct drain_status *s)
{
        cleanup_with(json_decrefp) json_t *o = NULL;
        char now[32], line[512], prefix[NAME_BYTES + 2];

        format_time_utc(clock_real_ms(), now);
        (void)snprintf(now + strlen("2026-01-01T00:00:00"), 2, "Z"); /* whole seconds are asked for */
        (void)snprintf(prefix, sizeof(prefix), "%s.", e->pod);
        drain_status_line(s, line, sizeof(line));
        o = json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s, s:s, s:s, s:s, s:s}, s:s, s:s, s:s, s:{s:s}, s:s, "
                      "s:s, s:i, "
                      "s:s, s:s}",
                      "apiVersion", "v1", "kind", "Event", "metadata", "generateName", prefix, "namespace",
                      e->namespace, "involvedObject", "apiVersion", "v1", "kind", "Pod", "namespace",
                      e->namespace, "name", e->pod, "uid", e->uid, "reason", k->reason, "type", k->type,
                      "message", line, "source", "component", "stepdown-sidecar", "firstTimestamp", now,
                      "lastTimestamp", now, "count", 1, "reportingComponent", "stepdown-sidecar",
                      "reportingInstance", e->pod);
        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

static void tell(struct k8s_events *e, const struct kind *k, const struct drain_status *s)
{
        cleanup_with(freep) char *body = NULL;
        struct http_call *call;

        if (!e->client)
                return;
        body = format_event(e, k, s);
        if (body && http_client_call(e->client, "POST", e->url, body, on_reply, e, &call) == 0)
                e->pending++;
        else
                note_failure(e, "out of memory", 0);
}

/* --- what is told --- */

void k8s_events_change(struct k8s_events *e, const struct drain_status *s, enum drain_phase from)
{
        int64_t now_ms = clock_mono_ms();

        if (drain_phase_is_active(s->state) && !drain_phase_is_active(from) && s->state != DRAIN_UNDOING) {
                connect_anew(e);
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

static int fail(char **ret_error, const char *sentence)
{
        *ret_error = strdup(sentence);
        return *ret_error ? -EINVAL : -ENOMEM;
}

static int find_server(struct k8s_events *e, char **ret_error)
{
        const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");
        char base[320];

        if (e->config->kubernetes_api[0] != '\0')
                (void)snprintf(base, sizeof(base), "%s", e->config->kubernetes_api);
        else if (host && port)
                (void)snprintf(base, sizeof(base), strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s",
                               host, port);
        else
                return fail(ret_error, "kubernetes.pod is set, but the sidecar is not running in a pod: "
                                       "$KUBERNETES_SERVICE_HOST is missing; set kubernetes.api");
        (void)snprintf(e->url, sizeof(e->url), "%s/api/v1/namespaces/%s/events", base, e->namespace);
        return 0;
}

int k8s_events_new(struct loop *loop, const struct sidecar_config *config, struct k8s_events **ret,
                   char **ret_error)
{
        cleanup_with(k8s_events_freep) struct k8s_events *e = calloc(1, sizeof(*e));
        int r;

        *ret_error = NULL;
        if (!e)
                return -ENOMEM;
        e->loop = loop;
        e->config = config;
        if (sscanf(config->kubernetes_pod, "%253[a-z0-9-]/%253[a-z0-9.-]/%253[A-Za-z0-9-]", e->namespace,
                   e->pod, e->uid) != 3)
                return fail(ret_error, "kubernetes.pod is not of the form namespace/name/uid");
        r = find_server(e, ret_error);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(e);
        return 0;
}

struct k8s_events *k8s_events_free(struct k8s_events *e)
{
        if (!e)
                return NULL;
        (void)http_client_free(e->client);
        free(e);
        return NULL;
}
