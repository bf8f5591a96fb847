#include "kube/api_server.h"

#include <limits.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/json_get.h"
#include "base/text.h"
#include "drain/drain_status.h"

#define TOKEN_BYTES 16384
#define PAGE_PODS   50 /* parsed JSON needs many times its size */
#define BODY_BYTES  (16 << 20)
#define CALL_MS     5000

struct api_server {
        const struct sidecar_config *config; /* NULL outside a sidecar */
        struct api_access access;
        struct http_client *client;
        struct list calls;
        char url[ENDPOINT_SIZE], token_file[PATH_MAX], ca_file[PATH_MAX];
        struct reason error;
};

struct api_call {
        struct list node;
        struct http_call *http;
        struct api_call **handle;
        api_reply_fn fn;
        void *userdata;
};

int api_read_line(const char *path, char *out, size_t size)
{
        cleanup_with(buf_donep) struct buf b = {0};
        const char *text;
        size_t len;
        int r;

        buf_init(&b, size + 8);
        r = fs_read_text(path, size, &b);
        if (r < 0)
                return r;
        text = (const char *)b.data;
        len = strcspn(text, "\r\n");
        if (len == 0 || len >= size || text[len + strspn(text + len, "\r\n")] != '\0')
                return -EINVAL;
        memcpy(out, text, len);
        out[len] = '\0';
        return 0;
}

static int log_in(struct api_server *s)
{
        char token[TOKEN_BYTES] = "";
        struct http_identity who = {.token = token, .ca = s->ca_file};
        int r = 0;

        if (s->access.identify)
                r = s->access.identify(s->access.userdata, &who, &s->error);
        else if (s->token_file[0] && (r = api_read_line(s->token_file, token, sizeof(token))) < 0)
                reason_format(&s->error, "cannot read a token from %.500s: %s", s->token_file,
                              strerrordesc_np(-r));
        if (r == 0)
                r = http_client_identify(s->client, &who);
        explicit_bzero(token, sizeof(token));
        return r;
}

struct api_call *api_call_cancel(struct api_call *c)
{
        if (!c)
                return NULL;
        (void)http_call_cancel(c->http);
        list_remove(&c->node);
        free(c);
        return NULL;
}

static void on_reply(const struct http_reply *http, void *userdata)
{
        cleanup_with(freep) struct api_call *c = userdata;
        json_auto_t *o = http->error == 0 ? json_loadb(http->body, http->body_len, 0, NULL) : NULL;
        struct api_reply r = {.status = http->error == 0 ? http->status : 0,
                              .body = json_is_object(o) ? o : NULL};
        char message[700];

        text_copy(message, sizeof(message), json_get_text(o, "message"));
        if (http->error < 0)
                reason_format(&r.why, "the API server is not responding: %s", http->detail);
        else if (r.status >= 300 || !r.body)
                reason_format(&r.why, "the API server returned %d: %s", r.status,
                              message[0] ? message : "unexpected response");
        else
                r.object = o;
        list_remove(&c->node);
        if (c->handle)
                *c->handle = NULL;
        c->fn(&r, c->userdata);
}

int api_server_call(struct api_server *s, const char *method, const char *path, const json_t *body,
                    api_reply_fn fn, void *userdata, struct api_call **handle)
{
        cleanup_with(freep) char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
        cleanup_with(freep) struct api_call *c = malloc(sizeof(*c));
        cleanup_with(buf_donep) struct buf url = {0};
        int r;

        reason_format(&s->error, "cannot send a request to %s", s->url);
        if (!c || (body && !text) || buf_printf(&url, "%s%s", s->url, path) < 0 || !buf_cstr(&url))
                return -ENOMEM;
        *c = (struct api_call){.handle = handle, .fn = fn, .userdata = userdata};
        r = log_in(s) ?: http_client_call(s->client, method, buf_cstr(&url), text, on_reply, c, &c->http);
        if (r < 0)
                return r;
        if (handle)
                *handle = c;
        list_push_back(&s->calls, &TAKE_PTR(c)->node);
        return 0;
}

const char *api_server_error(const struct api_server *s)
{
        return s->error.text;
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
int api_server_select_pods(struct api_server *s, const char *selector, const char *name, const char *next,
                           api_reply_fn fn, void *userdata, struct api_call **handle)
{
        cleanup_with(buf_donep) struct buf path = {0};

        if (buf_printf(&path, "/api/v1/namespaces/%s/pods?limit=%d", s->config->gate_namespace, PAGE_PODS) <
                    0 ||
            add_argument(&path, "&labelSelector=", selector) < 0 ||
            add_argument(&path, "&fieldSelector=metadata.name%3D", name) < 0 ||
            add_argument(&path, "&continue=", next) < 0 || !buf_cstr(&path))
                return -ENOMEM;
        return api_server_call(s, "GET", buf_cstr(&path), NULL, fn, userdata, handle);
}

int api_server_list_pods(struct api_server *s, const char *name, const char *next, api_reply_fn fn,
                         void *userdata, struct api_call **handle)
{
        return api_server_select_pods(s, s->config->gate_selector, name, next, fn, userdata, handle);
}

int api_server_post_event(struct api_server *s, const struct pod_event *e, api_reply_fn fn, void *userdata,
                          struct api_call **handle)
{
        json_auto_t *o = NULL;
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
        if (e->name && json_object_set_new(json_object_get(o, "metadata"), "name", json_string(e->name)) < 0)
                return -ENOMEM;
        return o ? api_server_call(s, "POST", path, o, fn, userdata, handle) : -ENOMEM;
}

const char *api_server_url(const struct api_server *s)
{
        return s->url;
}

bool api_server_in_pod(char url[ENDPOINT_SIZE])
{
        const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");

        if (host && port)
                (void)snprintf(url, ENDPOINT_SIZE, strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s",
                               host, port);
        return host && port;
}

int api_server_open(struct loop *loop, const struct api_access *access, struct api_server **ret)
{
        const struct http_limits limits = {.connect_ms = CALL_MS,
                                           .total_ms = access->timeout_ms,
                                           .body_bytes = BODY_BYTES,
                                           .redirects = 3};
        cleanup_with(freep) struct api_server *s = calloc(1, sizeof(*s));

        if (!s || http_client_new(loop, &limits, NULL, &s->client) < 0)
                return -ENOMEM;
        s->access = (struct api_access){.identify = access->identify, .userdata = access->userdata};
        list_init(&s->calls);
        (void)snprintf(s->url, sizeof(s->url), "%s", access->url);
        (void)snprintf(s->token_file, sizeof(s->token_file), "%s", access->token_file);
        (void)snprintf(s->ca_file, sizeof(s->ca_file), "%s", access->ca_file);
        *ret = TAKE_PTR(s);
        return 0;
}

int api_server_new(struct loop *loop, const struct sidecar_config *config, struct api_server **ret,
                   char **ret_error)
{
        char url[ENDPOINT_SIZE], token[PATH_MAX], ca[PATH_MAX];
        const struct api_access access = {
                .url = url, .timeout_ms = CALL_MS, .token_file = token, .ca_file = ca};
        int r;

        (void)snprintf(url, sizeof(url), "%s", config->kubernetes_api);
        (void)snprintf(token, sizeof(token), "%s/token", config->kubernetes_credentials);
        (void)snprintf(ca, sizeof(ca), "%s/ca.crt", config->kubernetes_credentials);
        if (!url[0] && !api_server_in_pod(url))
                return config_problem(ret_error,
                                      "%s is set, but the sidecar is not running in a pod: "
                                      "$KUBERNETES_SERVICE_HOST is missing; set kubernetes.api",
                                      config->kubernetes_pod[0] ? "kubernetes.pod"
                                      : sidecar_is_gate(config) ? "gate.selector"
                                                                : "gate.zookeeper");
        r = api_server_open(loop, &access, ret);
        if (r == 0)
                (*ret)->config = config;
        return r;
}

struct api_server *api_server_free(struct api_server *s)
{
        if (!s)
                return NULL;
        list_for_each_safe (it, tmp, &s->calls)
                (void)api_call_cancel(list_entry(it, struct api_call, node));
        (void)http_client_free(s->client);
        free(s);
        return NULL;
}
