#include "kube/api_server.h"

#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "drain/drain_status.h"

#define TOKEN_BYTES 16384
#define PAGE_PODS   5 /* parsed JSON needs many times its size */
#define BODY_BYTES  (2 << 20)
#define CALL_MS     5000

struct api_server {
        const struct sidecar_config *config;
        struct http_client *client;
        char url[320];
};

/* The kubelet replaces the token from time to time, so every call reads it. */
static int log_in(struct api_server *s)
{
        const char *dir = s->config->kubernetes_credentials;
        cleanup_with(buf_donep) struct buf token = {0};
        char path[4096], ca[4096];
        int r;

        (void)snprintf(path, sizeof(path), "%s/token", dir);
        (void)snprintf(ca, sizeof(ca), "%s/ca.crt", dir);
        r = fs_read_file(path, TOKEN_BYTES, &token);
        if (r < 0 || !buf_cstr(&token))
                return r < 0 ? r : -ENOMEM;
        token.data[strcspn((char *)token.data, "\r\n")] = '\0';
        r = token.data[0] ? http_client_identify(
                                    s->client, &(struct http_identity){.token = (char *)token.data, .ca = ca})
                          : -ENODATA;
        explicit_bzero(token.data, token.len);
        return r;
}

int api_server_call(struct api_server *s, const char *path, const char *body, http_reply_fn fn,
                    void *userdata, struct http_call **ret)
{
        cleanup_with(buf_donep) struct buf url = {0};
        int r = log_in(s);

        if (r < 0)
                return r;
        if (buf_printf(&url, "%s%s", s->url, path) < 0 || !buf_cstr(&url))
                return -ENOMEM;
        return http_client_call(s->client, body ? "POST" : "GET", buf_cstr(&url), body, fn, userdata, ret);
}

static int add_argument(struct buf *path, const char *prefix, const char *value)
{
        char escaped[8192] = "";

        if (!value)
                return 0;
        return http_append_escaped(escaped, sizeof(escaped), value)
                       ?: buf_printf(path, "%s%s", prefix, escaped);
}

/* The API server evaluates the selector, so it has the same syntax and meaning as for kubectl. */
int api_server_list_pods(struct api_server *s, const char *name, const char *next, http_reply_fn fn,
                         void *userdata, struct http_call **ret)
{
        cleanup_with(buf_donep) struct buf path = {0};

        if (buf_printf(&path, "/api/v1/namespaces/%s/pods?limit=%d", s->config->gate_namespace, PAGE_PODS) <
                    0 ||
            add_argument(&path, "&labelSelector=", s->config->gate_selector) < 0 ||
            add_argument(&path, "&fieldSelector=metadata.name%3D", name) < 0 ||
            add_argument(&path, "&continue=", next) < 0 || !buf_cstr(&path))
                return -ENOMEM;
        return api_server_call(s, buf_cstr(&path), NULL, fn, userdata, ret);
}

int api_server_post_event(struct api_server *s, const struct pod_event *e, http_reply_fn fn, void *userdata)
{
        json_auto_t *o = NULL;
        cleanup_with(freep) char *body = NULL;
        struct http_call *call;
        char now[32], path[320];

        format_time_utc(clock_real_ms(), now);
        (void)snprintf(now + strlen("2026-01-01T00:00:00"), 2, "Z"); /* an Event's times are whole seconds */
        (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/events", e->namespace);
        o = json_pack("{s:s, s:s, s:{s:s+, s:s}, s:{s:s, s:s, s:s, s:s, s:s}, s:s, s:s, s:s, s:{s:s}, s:s, "
                      "s:s, s:i, s:s, s:s}",
                      "apiVersion", "v1", "kind", "Event", "metadata", "generateName", e->pod, ".",
                      "namespace", e->namespace, "involvedObject", "apiVersion", "v1", "kind", "Pod",
                      "namespace", e->namespace, "name", e->pod, "uid", e->uid, "reason", e->reason, "type",
                      e->type, "message", e->message, "source", "component", e->component, "firstTimestamp",
                      now, "lastTimestamp", now, "count", 1, "reportingComponent", e->component,
                      "reportingInstance", e->pod);
        body = o ? json_dumps(o, JSON_COMPACT) : NULL;
        return body ? api_server_call(s, path, body, fn, userdata, &call) : -ENOMEM;
}

json_t *api_server_result(const struct http_reply *reply, struct reason *why)
{
        json_auto_t *o = reply->error == 0 ? json_loadb(reply->body, reply->body_len, 0, NULL) : NULL;
        const char *message = json_string_value(json_object_get(o, "message"));

        if (reply->error < 0)
                reason_format(why, "the API server does not respond: %s", reply->detail);
        else if (reply->status >= 300 || !json_is_object(o))
                reason_format(why, "the API server returned %d: %s", reply->status,
                              message ?: "unexpected response");
        else
                return TAKE_PTR(o);
        return NULL;
}

const char *api_server_url(const struct api_server *s)
{
        return s->url;
}

int api_server_new(struct loop *loop, const struct sidecar_config *config, struct api_server **ret,
                   char **ret_error)
{
        const struct http_limits limits = {
                .connect_ms = CALL_MS, .total_ms = CALL_MS, .body_bytes = BODY_BYTES};
        const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");
        cleanup_with(api_server_freep) struct api_server *s = calloc(1, sizeof(*s));

        if (!s || http_client_new(loop, &limits, NULL, &s->client) < 0)
                return -ENOMEM;
        s->config = config;
        if (config->kubernetes_api[0] != '\0')
                (void)snprintf(s->url, sizeof(s->url), "%s", config->kubernetes_api);
        else if (host && port)
                (void)snprintf(s->url, sizeof(s->url),
                               strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s", host, port);
        else
                return config_problem(ret_error,
                                      "%s is set, but the sidecar is not running in a pod: "
                                      "$KUBERNETES_SERVICE_HOST is missing; set kubernetes.api",
                                      config->kubernetes_pod[0] ? "kubernetes.pod" : "gate.selector");
        *ret = TAKE_PTR(s);
        return 0;
}

struct api_server *api_server_free(struct api_server *s)
{
        if (s)
                (void)http_client_free(s->client);
        free(s);
        return NULL;
}
