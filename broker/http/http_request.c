/* A request on its way: collect the body, route, suspend while others work, answer. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/metrics.h"
#include "base/parse.h"
#include "http/http_internal.h"

/* The path of a route may hold one "{id}". Returns false when @path is not of its form. */
static bool route_matches(const struct http_route *route, const char *path, int32_t *ret_id)
{
        const char *hole = strstr(route->path, "{id}"), *rest;
        char digits[16];
        size_t prefix, n;

        *ret_id = -1;
        if (!hole)
                return strcmp(route->path, path) == 0;
        prefix = (size_t)(hole - route->path);
        if (strncmp(route->path, path, prefix) != 0)
                return false;
        rest = path + prefix;
        n = strcspn(rest, "/");
        if (n == 0 || n >= sizeof(digits) || strcmp(rest + n, hole + strlen("{id}")) != 0)
                return false;
        memcpy(digits, rest, n);
        digits[n] = '\0';
        return parse_int32(digits, 0, INT32_MAX, ret_id) == 0;
}

static struct exchange *exchange_free(struct exchange *x)
{
        if (!x)
                return NULL;
        if (x->what)
                x->free_what(x->what);
        free(x->uri);
        free(x->authorization);
        free((char *)(uintptr_t)x->pub.path);
        free(x->pub.location);
        buf_done(&x->pub.body);
        buf_done(&x->answer);
        free(x);
        return NULL;
}

/* Called with the request line as it came, before on_access() is; the result is the latter's context. */
void *http_on_uri(void *cls, const char *uri, struct MHD_Connection *c)
{
        struct exchange *x = calloc(1, sizeof(*x));

        if (!x)
                return NULL;
        x->server = cls;
        x->connection = c;
        x->pub.owner = x->server->options.owner;
        x->pub.id = -1;
        buf_init(&x->pub.body, HTTP_BODY_MAX_BYTES);
        buf_init(&x->answer, 0);
        x->uri = strdup(uri);
        return x->uri ? x : exchange_free(x);
}

/* --- answers --- */

void http_wait_begin(struct http_request *r)
{
        struct exchange *x = exchange_of(r);
        struct http_server *s = x->server;

        pthread_mutex_lock(&s->lock);
        s->pending++;
        x->waiting = true;
        pthread_mutex_unlock(&s->lock);
        if (http_peer_of(x->connection))
                http_peer_of(x->connection)->waiting = true;
        MHD_suspend_connection(x->connection);
}

/* A request that waited goes on: the lock orders the answer's bytes before the server thread's reading of
 * them. */
static void answered(struct exchange *x)
{
        struct http_server *s = x->server;
        bool waited = x->waiting;

        pthread_mutex_lock(&s->lock);
        x->answered = true;
        pthread_mutex_unlock(&s->lock);
        if (!waited)
                return;
        MHD_resume_connection(x->connection);
        http_wake(s);
        pthread_mutex_lock(&s->lock);
        if (--s->pending == 0)
                pthread_cond_broadcast(&s->idle);
        pthread_mutex_unlock(&s->lock);
}

void http_reply_text(struct http_request *r, unsigned status, const char *content_type, struct buf *text)
{
        struct exchange *x = exchange_of(r);

        x->status = status;
        x->content_type = content_type;
        x->answer = buf_take(text);
        answered(x);
}

void http_reply_rendered(struct http_request *r, void *what,
                         void (*render)(struct http_request *r, void *what), void (*free_what)(void *what))
{
        struct exchange *x = exchange_of(r);

        x->what = what;
        x->render = render;
        x->free_what = free_what;
        answered(x);
}

void http_reply_json(struct http_request *r, unsigned status, json_t *body)
{
        cleanup_with(freep) char *text = body ? json_dumps(body, JSON_INDENT(2) | JSON_PRESERVE_ORDER) : NULL;
        struct buf b;

        json_decref(body);
        buf_init(&b, 0);
        if (!text || buf_append_str(&b, text) < 0 || buf_append(&b, "\n", 1) < 0)
                status = MHD_HTTP_INTERNAL_SERVER_ERROR;
        http_reply_text(r, status, "application/json", &b);
}

void http_reply_error(struct http_request *r, unsigned status, const char *code, const char *message)
{
        http_reply_json(r, status, json_pack("{s:s, s:s}", "error", code, "message", message));
}

void http_reply_metrics(struct http_request *r)
{
        struct buf b;

        buf_init(&b, 0);
        if (metrics_print(r->may_read, &b) < 0) {
                buf_done(&b);
                http_reply_error(r, MHD_HTTP_INTERNAL_SERVER_ERROR, "out_of_memory",
                                 "not enough memory to print the metrics");
                return;
        }
        http_reply_text(r, MHD_HTTP_OK, "text/plain; version=0.0.4", &b);
}

const char *http_query(const struct http_request *r, const char *name)
{
        return MHD_lookup_connection_value(exchange_of(r)->connection, MHD_GET_ARGUMENT_KIND, name);
}

const char *http_header(const struct http_request *r, const char *name)
{
        return MHD_lookup_connection_value(exchange_of(r)->connection, MHD_HEADER_KIND, name);
}

/* Not the decoded path, where that can be helped: it would be another one. */
const char *http_target(const struct http_request *r)
{
        const char *uri = exchange_of(r)->uri;

        for (const char *c = uri; *c; c++)
                if (*c <= ' ' || *c > '~')
                        return r->path;
        return uri[0] == '/' ? uri : r->path;
}

/* --- requests --- */

/* Decoded, a path would end at such a byte and pass for another one. */
static bool holds_nul(const char *uri)
{
        const char *at = strstr(uri, "%00"), *query = strchr(uri, '?');

        return at && (!query || at < query);
}

static void reply_unknown(struct exchange *x)
{
        const struct http_server_options *o = &x->server->options;
        char paths[1024] = "see";
        size_t len = strlen(paths);

        for (size_t i = 0; i < o->n_routes && len < sizeof(paths); i++)
                if (i == 0 || strcmp(o->routes[i - 1].path, o->routes[i].path) != 0)
                        len += (size_t)snprintf(paths + len, sizeof(paths) - len, "%s %s", i > 0 ? "," : "",
                                                o->routes[i].path);
        http_reply_error(&x->pub, MHD_HTTP_NOT_FOUND, "no_such_path", paths);
}

static void serve(struct exchange *x, const struct http_route *at)
{
        const struct http_server_options *o = &x->server->options;
        bool permitted = http_permits(x, at->access);

        x->pub.may_read = at->access == HTTP_OPEN ? http_permits(x, HTTP_READS) : permitted;
        if (permitted)
                at->handle(&x->pub);
        else
                http_reply_json(
                        &x->pub, MHD_HTTP_UNAUTHORIZED,
                        json_pack("{s:s, s:s, s:s*}", "error", "unauthorized", "message",
                                  "this request requires the bearer token or a trusted client certificate",
                                  "cluster_id", o->cluster_id ? o->cluster_id(o->owner) : NULL));
}

/* A browser asks in this way before it sends the token to another broker than the one of its page. */
static bool is_preflight(const struct exchange *x)
{
        return strcmp(x->pub.method, "OPTIONS") == 0 && http_header(&x->pub, MHD_HTTP_HEADER_ORIGIN) &&
               strstr(x->allow, "GET");
}

static void route(struct exchange *x)
{
        const struct http_server_options *o = &x->server->options;
        struct http_request *r = &x->pub;

        if (x->refused) {
                char message[64];

                (void)snprintf(message, sizeof(message), "the request body exceeds %zu KiB",
                               r->body.ceiling / 1024);
                http_reply_error(r, MHD_HTTP_CONTENT_TOO_LARGE, "body_too_large", message);
                return;
        }
        for (size_t i = 0; i < o->n_routes; i++) {
                const struct http_route *at = &o->routes[i];
                bool get = strcmp(at->method, "GET") == 0;

                if (holds_nul(x->uri) || !route_matches(at, r->path, &r->id))
                        continue;
                (void)snprintf(x->allow + strlen(x->allow), sizeof(x->allow) - strlen(x->allow), "%s%s%s",
                               x->allow[0] ? ", " : "", at->method, get ? ", HEAD" : "");
                if (strcmp(at->method, r->method) != 0 && !(get && strcmp(r->method, "HEAD") == 0))
                        continue;
                serve(x, at);
                return;
        }
        if (is_preflight(x))
                http_reply_text(r, MHD_HTTP_OK, "text/plain", &(struct buf){0});
        else if (x->allow[0] != '\0')
                http_reply_error(r, MHD_HTTP_METHOD_NOT_ALLOWED, "method_not_allowed",
                                 "method not allowed for this path");
        else
                reply_unknown(x);
}

static void allow_origin(struct exchange *x, struct MHD_Response *resp)
{
        const struct http_server_options *o = &x->server->options;
        const char *origin = http_header(&x->pub, MHD_HTTP_HEADER_ORIGIN);

        if (!origin || !o->allows_origin || !(strcmp(x->pub.method, "GET") == 0 || is_preflight(x)) ||
            !o->allows_origin(o->owner, origin))
                return;
        (void)MHD_add_response_header(resp, MHD_HTTP_HEADER_ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        (void)MHD_add_response_header(resp, "Access-Control-Allow-Headers", MHD_HTTP_HEADER_AUTHORIZATION);
}

static void add_headers(struct exchange *x, struct MHD_Response *resp)
{
        struct http_request *r = &x->pub;
        char seconds[16];

        (void)MHD_add_response_header(resp, MHD_HTTP_HEADER_CONTENT_TYPE, x->content_type);
        (void)MHD_add_response_header(resp, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
        allow_origin(x, resp);
        if (x->server->options.no_keep_alive)
                (void)MHD_add_response_header(resp, MHD_HTTP_HEADER_CONNECTION, "close");
        if (r->location)
                (void)MHD_add_response_header(resp, MHD_HTTP_HEADER_LOCATION, r->location);
        if (x->challenge && x->status == MHD_HTTP_UNAUTHORIZED)
                (void)MHD_add_response_header(resp, MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Bearer");
        if (x->status == MHD_HTTP_METHOD_NOT_ALLOWED)
                (void)MHD_add_response_header(resp, MHD_HTTP_HEADER_ALLOW, x->allow);
        if (x->status == MHD_HTTP_TOO_MANY_REQUESTS)
                r->retry_after_s = MAX(r->retry_after_s, 1);
        if (r->retry_after_s > 0 &&
            (x->status == MHD_HTTP_SERVICE_UNAVAILABLE || x->status == MHD_HTTP_TOO_MANY_REQUESTS)) {
                (void)snprintf(seconds, sizeof(seconds), "%d", r->retry_after_s);
                (void)MHD_add_response_header(resp, MHD_HTTP_HEADER_RETRY_AFTER, seconds);
        }
}

static enum MHD_Result send_answer(struct exchange *x)
{
        struct MHD_Response *resp;
        enum MHD_Result ok;

        resp = MHD_create_response_from_buffer(x->answer.len, x->answer.data,
                                               x->answer.data ? MHD_RESPMEM_MUST_FREE
                                                              : MHD_RESPMEM_PERSISTENT);
        if (!resp)
                return MHD_NO;
        (void)buf_take(&x->answer); /* it is the response's */
        add_headers(x, resp);
        ok = MHD_queue_response(x->connection, x->status, resp);
        MHD_destroy_response(resp);
        return ok;
}

static int take_path(struct exchange *x, const char *url)
{
        const char *path = x->server->options.token_path;
        size_t len = path ? strlen(path) : 0;

        if (!path || strncmp(url, path, len) != 0 || url[len] != '/') {
                path = url;
        } else if (asprintf(&x->authorization, "Bearer %s", url + len + 1) < 0) {
                x->authorization = NULL;
                return -ENOMEM;
        }
        x->pub.path = strdup(path);
        return x->pub.path ? 0 : -ENOMEM;
}

/* The headers are there, the body is not yet. */
static enum MHD_Result begin(struct exchange *x, const char *url, const char *method)
{
        const char *length = http_header(&x->pub, MHD_HTTP_HEADER_CONTENT_LENGTH);
        int64_t n;

        x->pub.method = method;
        if (take_path(x, url) < 0)
                return MHD_NO;
        if (x->server->options.authorized_body_bytes > 0 && http_permits(x, HTTP_CHANGES))
                buf_init(&x->pub.body, x->server->options.authorized_body_bytes);
        if (!length || (parse_int64(length, 0, INT64_MAX, &n) == 0 && (uint64_t)n <= x->pub.body.ceiling))
                return MHD_YES;
        x->refused = x->routed = true; /* answered now: nobody needs to send it first */
        route(x);
        return send_answer(x);
}

static void render(struct exchange *x)
{
        x->waiting = false; /* what follows answers at once */
        x->render(&x->pub, x->what);
        x->free_what(x->what);
        x->what = NULL;
}

enum MHD_Result http_on_access(void *cls, struct MHD_Connection *c, const char *url, const char *method,
                               const char *version, const char *upload, size_t *upload_len, void **ctx)
{
        struct http_server *s = cls;
        struct exchange *x = *ctx;
        bool done;

        (void)c;
        (void)version;
        if (!x)
                return MHD_NO; /* no memory for it */
        if (!x->pub.path)
                return begin(x, url, method);
        if (*upload_len > 0) {
                if (x->refused) /* it goes on sending: enough is enough */
                        return MHD_NO;
                x->refused = buf_append(&x->pub.body, upload, *upload_len) < 0;
                *upload_len = 0;
                return MHD_YES;
        }
        if (!x->routed) {
                x->routed = true;
                route(x);
                if (x->waiting)
                        return MHD_YES; /* called again once resumed */
        }
        pthread_mutex_lock(&s->lock);
        done = x->answered;
        pthread_mutex_unlock(&s->lock);
        if (!done)
                return MHD_YES;
        if (x->render)
                render(x);
        return send_answer(x);
}

void http_on_completed(void *cls, struct MHD_Connection *c, void **ctx, enum MHD_RequestTerminationCode why)
{
        struct http_peer *p = http_peer_of(c);
        struct http_server *s = cls;
        struct exchange *x = *ctx;

        if (x && x->pub.on_over)
                x->pub.on_over(&x->pub);
        if (p)
                p->waiting = false;
        if (p && why == MHD_REQUEST_TERMINATED_COMPLETED_OK) {
                list_remove(&p->node);
                list_push_back(&s->peers, &p->node);
        }
        *ctx = exchange_free(x);
}
