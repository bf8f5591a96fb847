#include "driver/query.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "base/text.h"

#define RETRY_MS     200
#define MESSAGE_SIZE 768

struct query {
        struct list node;
        struct querier *querier;
        struct driver_request request;
        struct stop_request ask;
        struct query_policy policy;
        query_fn fn;
        void *userdata;
        struct query **handle;
        struct driver_call *call;
        struct loop_timer *retry;
        bool walks, stops_loop;
        int at, tried;
        bool electing;            /* in this walk, a broker responded but its controller did not */
        char heard[MESSAGE_SIZE]; /* the last error response, which explains more than a later timeout */
};

/* --- the result --- */

/* "scheme://host:port" of a URL. */
static void base_of(const char *url, char *out, size_t size)
{
        const char *host = strstr(url, "://");
        size_t len = host ? (size_t)(host + 3 - url) + strcspn(host + 3, "/?#") : 0;

        if (len >= size)
                len = 0;
        memcpy(out, url, len);
        out[len] = '\0';
}

static bool read_document(const struct query *q, struct document *d, struct controller_result *r)
{
        if (!status_is_success(r->http_status) || document_parse(q->request.op, r->json, d) < 0)
                return false;
        if (q->policy.accept && !q->policy.accept(d, q->userdata))
                return false;
        r->doc = d;
        if (q->request.op == DRIVER_OWN_STATUS)
                r->broker = &d->own;
        return true;
}

static void explain_failure(enum driver_op op, const struct controller_result *r, const struct refusal_doc *d,
                            char out[MESSAGE_SIZE])
{
        const char *url = r->raw->url ?: "", *colon = url[0] ? ": " : "";
        /* A drain's status line has no space for the whole URL. */
        bool brief = url[0] && (driver_op_is_drain(op) || op == DRIVER_OWN_STATUS);

        if (r->raw->error == -EACCES && r->raw->detail[0] &&
            brief) /* it concerns a certificate, not a permission */
                (void)snprintf(out, MESSAGE_SIZE, "%s: %s", r->base, r->raw->detail);
        else if (r->raw->error < 0 && brief)
                (void)snprintf(out, MESSAGE_SIZE, "%s: %s%s%s", r->base, strerrordesc_np(-r->error),
                               r->raw->detail[0] ? ": " : "", r->raw->detail);
        else if (r->raw->error < 0)
                (void)snprintf(out, MESSAGE_SIZE, "%.150s%s%s", url, colon, r->raw->detail);
        else if (status_is_success(r->http_status))
                (void)snprintf(out, MESSAGE_SIZE, "%.150s%sunexpected response", url, colon);
        else if (r->http_status == 401 && json_get_text(r->json, "cluster_id")[0])
                (void)snprintf(out, MESSAGE_SIZE, "%.200s requires the admin token: " QUERY_TOKEN_FIX,
                               r->base);
        else if (!url[0])
                text_copy(out, MESSAGE_SIZE, d->message);
        else if (brief)
                (void)snprintf(out, MESSAGE_SIZE, "%s returned %d %s%s%s", r->base, r->http_status, d->code,
                               d->message[0] ? ": " : "", d->message);
        else
                (void)snprintf(out, MESSAGE_SIZE, "%.150s: HTTP %d %.256s", url, r->http_status,
                               d->message[0] ? d->message : r->raw->body);
}

/* @r points into @d and @message afterwards. */
static void read_query(const struct query *q, struct document *d, char message[MESSAGE_SIZE],
                       struct controller_result *r)
{
        struct refusal_doc refusal = {0};

        if (r->error == 0 && read_document(q, d, r)) {
                r->reply.kind = RESPONSE_OK;
                return;
        }
        if (r->error == 0)
                refusal = document_parse_refusal(r->http_status, r->json);
        r->reply.kind = refusal.kind;
        r->reply.zookeeper_down = refusal.zookeeper_down;
        r->reply.has_replicas = refusal.has_replicas;
        explain_failure(q->request.op, r, &refusal, message);
}

/* @r points into @from and @message afterwards. */
static void read_report(const struct query *q, const struct driver_reply *from, char message[MESSAGE_SIZE],
                        struct controller_result *r)
{
        struct drain_report *report = from->drain;
        enum response_kind kind = report->reply.kind;

        assert(from->refusal || r->http_status == 0);
        drain_report_complete(report);
        r->reply = report->reply;
        r->details = &report->details;
        r->has_cause = report->cause.text[0] && (kind == RESPONSE_OK || drain_reply_waits(&r->reply));
        if (r->has_cause || (report->cause.text[0] && kind == RESPONSE_DENIED))
                text_copy(message, MESSAGE_SIZE, report->cause.text);
        else if (report->message.text[0] || r->http_status == 0)
                text_copy(message, MESSAGE_SIZE, report->message.text);
        else if (kind != RESPONSE_OK) /* only the admin API's errors come without a message */
                explain_failure(q->request.op, r, from->refusal, message);
}

/* --- the walk --- */

static void on_reply(const struct driver_reply *reply, void *userdata);

static int attempt(struct query *q)
{
        struct driver *d = q->querier->driver;

        if (q->walks)
                q->request.endpoint = endpoints_get(&q->querier->endpoints, q->at);
        return d->ops->call(d, &q->request, on_reply, q, &q->call);
}

static int on_retry(struct loop *l, void *userdata)
{
        int r = attempt(userdata);

        (void)l;
        if (r < 0)
                on_reply(
                        &(struct driver_reply){
                                .http = {.error = r, .detail = "cannot send the request", .body = ""}},
                        userdata);
        return 0;
}

/* Every endpoint leads to the same controller, so none would change its decision. */
static bool is_final(const struct query *q, const struct controller_result *r)
{
        if (r->reply.kind == RESPONSE_OK || r->reply.kind == RESPONSE_UNKNOWN_NODE)
                return true;
        if (r->rejected)
                return q->policy.rejection_is_final;
        if (r->error < 0 || r->reply.zookeeper_down)
                return false;
        return driver_op_is_drain(q->request.op) && r->reply.kind != RESPONSE_UNAVAILABLE;
}

/* During an election a broker reports that it has no controller, or redirects to the previous one. */
static bool suggests_election(const struct query *q, const struct controller_result *r)
{
        if (r->raw->error < 0)
                return r->base[0] && strcmp(r->base, q->request.endpoint) != 0;
        return r->reply.kind == RESPONSE_WAIT || r->reply.kind == RESPONSE_UNAVAILABLE;
}

/* Returns whether another attempt follows. */
static bool continue_walk(struct query *q, const struct controller_result *r)
{
        struct querier *c = q->querier;
        int64_t now_ms = clock_mono_ms();

        c->first = q->at;
        if (is_final(q, r))
                return false;
        if (r->raw->error == 0)
                text_copy(q->heard, sizeof(q->heard), r->message);
        q->electing |= suggests_election(q, r);
        c->first = q->at = (q->at + 1) % c->endpoints.n;
        if (q->policy.last_start_ms > 0 && now_ms > q->policy.last_start_ms)
                return false;
        if (++q->tried < c->endpoints.n) {
                loop_timer_arm(q->retry, 0, 0);
                return true;
        }
        if (!q->electing || now_ms + RETRY_MS >= q->policy.election_until_ms)
                return false;
        q->tried = 0;
        q->electing = false;
        loop_timer_arm(q->retry, RETRY_MS, 0);
        return true;
}

static void on_reply(const struct driver_reply *from_driver, void *userdata)
{
        const struct http_reply *reply = &from_driver->http;
        json_auto_t *json =
                reply->error == 0 && !from_driver->drain ? document_load(reply->body, reply->body_len) : NULL;
        cleanup_with(document_done) struct document d = {0};
        char base[ENDPOINT_SIZE], message[MESSAGE_SIZE] = "";
        struct controller_result r = {.error = reply->error,
                                      .http_status = reply->status,
                                      .contact = reply->contact,
                                      .message = message,
                                      .base = base,
                                      .raw = reply,
                                      .probe = from_driver->probe,
                                      .reply = drain_reply_of(RESPONSE_NONE),
                                      .json = json};
        struct query *q = userdata;

        q->call = NULL;
        base_of(reply->url ?: "", base, sizeof(base));
        assert(reply->error < 0 || driver_op_is_drain(q->request.op) == (from_driver->drain != NULL));
        if (from_driver->drain)
                read_report(q, from_driver, message, &r);
        else
                read_query(q, &d, message, &r);
        if (r.error == 0 && r.reply.kind == RESPONSE_NONE)
                r.error = -EBADMSG;
        r.rejected = response_is_rejection(r.reply.kind) || r.http_status == DRIVER_UNSUPPORTED;
        if (q->walks && continue_walk(q, &r))
                return;
        if (reply->error < 0 && q->heard[0])
                r.message = q->heard;
        if (q->handle)
                *q->handle = NULL;
        if (q->stops_loop)
                loop_stop(q->querier->loop);
        q->fn(&r, q->userdata);
        (void)query_cancel(q);
}

int query_walk(struct querier *c, const struct driver_request *request, struct query_policy policy,
               query_fn fn, void *userdata, struct query **handle)
{
        struct query *q = malloc(sizeof(*q));
        int r;

        if (!q)
                return -ENOMEM;
        *q = (struct query){.querier = c,
                            .request = *request,
                            .policy = policy,
                            .fn = fn,
                            .userdata = userdata,
                            .handle = handle,
                            .walks = !request->endpoint,
                            .at = c->first};
        list_push_back(&c->queries, &q->node);
        if (request->ask) {
                q->ask = *request->ask;
                q->request.ask = &q->ask;
        }
        r = loop_add_timer(c->loop, on_retry, q, &q->retry);
        if (r == 0)
                r = attempt(q);
        if (r < 0)
                q = query_cancel(q);
        if (handle)
                *handle = q;
        return r;
}

int query_send(struct querier *c, const struct driver_request *request, query_fn fn, void *userdata,
               struct query **handle)
{
        return query_walk(c, request, (struct query_policy){0}, fn, userdata, handle);
}

struct query *query_cancel(struct query *q)
{
        if (!q)
                return NULL;
        if (q->call)
                q->querier->driver->ops->cancel(q->call);
        (void)loop_timer_remove(q->retry);
        list_remove(&q->node);
        free(q);
        return NULL;
}

int query_run(const struct driver_config *config, const struct driver_request *request,
              struct query_policy policy, query_fn fn, void *userdata)
{
        cleanup_with(loop_freep) struct loop *loop = NULL;
        cleanup_with(querier_freep) struct querier *c = NULL;
        struct query *q;
        int r = loop_new("query", &loop);

        if (r == 0)
                r = querier_new(loop, config, &c);
        if (r == 0)
                r = query_walk(c, request, policy, fn, userdata, &q);
        if (r != 0)
                return r;
        q->stops_loop = true;
        return loop_run(loop);
}

void query_keep_document(const struct controller_result *r, void *document)
{
        document_move(document, r->doc);
}

int querier_new(struct loop *loop, const struct driver_config *config, struct querier **ret)
{
        cleanup_with(freep) struct querier *c = calloc(1, sizeof(*c));
        const struct driver_ops *ops = driver_of(config->kind);
        int r = 0;

        if (!c)
                return -ENOMEM;
        c->loop = loop;
        list_init(&c->queries);
        if (config->kind == BROKER_KAFKA)
                c->endpoints = (struct endpoints){.n = 1, .broker = {-1}};
        else
                r = endpoints_parse(&c->endpoints, config->endpoints);
        if (r == 0)
                r = ops->open(ops, loop, config, &c->driver);
        if (r == 0)
                *ret = TAKE_PTR(c);
        return r;
}

int querier_identify(struct querier *c, const struct http_identity *who)
{
        return c->driver->ops->identify(c->driver, who);
}

struct querier *querier_free(struct querier *c)
{
        if (!c)
                return NULL;
        list_for_each_safe (it, tmp, &c->queries)
                (void)query_cancel(list_entry(it, struct query, node));
        c->driver->ops->close(c->driver);
        free(c);
        return NULL;
}
