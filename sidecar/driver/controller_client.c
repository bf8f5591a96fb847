/* Validates a driver's replies and turns them into results. */
#include "driver/controller_client.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"
#include "driver/api_json.h"
#include "base/parse.h"

struct controller_client {
        struct driver *driver;
};

struct controller_call {
        struct driver_call *call;
        enum driver_op op;
        int32_t broker;
        controller_result_fn fn;
        void *userdata;
};

int endpoint_normalise(const char *text, char *out, size_t size)
{
        const char *scheme = "http", *rest = text;
        char host_port[300], host[256];
        uint16_t port;
        size_t len;
        int n;

        if (strncasecmp(text, "http://", 7) == 0) {
                rest = text + 7;
        } else if (strncasecmp(text, "https://", 8) == 0) {
                scheme = "https";
                rest = text + 8;
        }
        len = strlen(rest);
        while (len > 0 && rest[len - 1] == '/')
                len--;
        if (len >= sizeof(host_port))
                return -ENAMETOOLONG;
        memcpy(host_port, rest, len);
        host_port[len] = '\0';
        /* parse_host_port() accepts no path, user or query: such a URL would mean something else than it says
         */
        if (strpbrk(host_port, "/@?#\\ ") || parse_host_port(host_port, host, &port) < 0)
                return -EINVAL;
        n = snprintf(out, size, "%s://%s", scheme, host_port);
        return n < 0 || (size_t)n >= size ? -ENAMETOOLONG : 0;
}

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

static bool is_success(int status)
{
        return status == 200 || status == 201 || status == 202;
}

/* Memory that results point into; lives on the stack of on_reply(). */
struct room {
        char base[320], code[64], message[768];
        struct slot_info slot;
        struct affected_topics affected;
        struct drain_answer drain;
        struct broker_answer broker;
        struct blocked_partition blocked[BLOCKED_MAX];
};

static bool is_about_drain(const struct controller_call *call)
{
        return call->op != DRIVER_OWN_STATUS && call->op != DRIVER_CLUSTER;
}

static int parse_success(const struct controller_call *call, const struct http_reply *reply,
                         struct room *room, struct cluster_answer *cluster, struct controller_result *res)
{
        int r;

        if (call->op == DRIVER_OWN_STATUS) {
                r = api_parse_broker(reply->body, reply->body_len, &room->broker);
                res->broker = r == 0 ? &room->broker : NULL;
        } else if (call->op == DRIVER_CLUSTER) {
                r = cluster ? api_parse_cluster(reply->body, reply->body_len, cluster) : -ENOMEM;
                res->cluster = r == 0 ? cluster : NULL;
        } else {
                r = api_parse_drain(reply->body, reply->body_len, call->broker, room->blocked, &room->drain);
                res->drain = r == 0 ? &room->drain : NULL;
                res->has_cause =
                        r == 0 && !room->base[0] &&
                        api_parse_cause(reply->body, reply->body_len, room->message, sizeof(room->message));
        }
        return r;
}

/* D1: the broker is drained already, under another id: that is an answer, one joins. */
static bool joins_other_drain(const struct controller_call *call, const struct http_reply *reply,
                              struct room *room, struct controller_result *res)
{
        if (reply->status != 409 || !is_about_drain(call) ||
            api_parse_drain(reply->body, reply->body_len, call->broker, room->blocked, &room->drain) < 0 ||
            room->drain.drain_id[0] == '\0')
                return false;
        res->drain = &room->drain;
        return true;
}

static void read_refusal(const struct controller_call *call, const struct http_reply *reply,
                         struct room *room, struct controller_result *res)
{
        char said[256];

        api_parse_refusal(reply->body, reply->body_len, room->code, said);
        (void)snprintf(room->message, sizeof(room->message), "%s returned %d %s%s%s", room->base,
                       reply->status, room->code, said[0] ? ": " : "", said);
        if (!room->base[0])
                text_copy(room->message, sizeof(room->message), said);
        res->zookeeper_down = strstr(room->code, "zookeeper") != NULL;
        res->drain_ended = strcmp(room->code, "drain_ended") == 0;
        res->slot_held = strcmp(room->code, "slot_held") == 0;
        api_parse_holder(reply->body, reply->body_len, &room->slot);
        res->slot = &room->slot;
        res->unsafe = strcmp(room->code, "unsafe") == 0;
        if (res->slot_held || res->unsafe) {
                api_parse_waiting(reply->body, reply->body_len, room->blocked, &res->n_blocked,
                                  &res->blocked_total, &res->remaining);
                res->blocked = room->blocked;
                /* It says it all, and it is no failure. */
                text_copy(room->message, sizeof(room->message), said);
                res->has_cause =
                        api_parse_cause(reply->body, reply->body_len, room->message, sizeof(room->message));
        }
        if (reply->status == DRIVER_DENIED)
                (void)api_parse_cause(reply->body, reply->body_len, room->message, sizeof(room->message));
        /* Any web server answers 404: only the API's own says that the broker is unknown (L1, L3). */
        if (reply->status == 404 && is_about_drain(call) && strcmp(room->code, "unknown_broker") != 0)
                res->error = -EBADMSG;
}

static void read_reply(const struct controller_call *call, const struct http_reply *reply, struct room *room,
                       struct cluster_answer *cluster, struct controller_result *res)
{
        if (reply->error < 0 && !room->base[0]) {
                res->error = reply->error;
                driver_explain(reply, room->message, sizeof(room->message));
        } else if (reply->error < 0) {
                res->error = reply->error;
                (void)snprintf(room->message, sizeof(room->message), "%s: %s%s%s", room->base,
                               strerrordesc_np(-reply->error), reply->detail[0] ? ": " : "", reply->detail);
        } else if (is_success(reply->status)) {
                res->error = parse_success(call, reply, room, cluster, res);
                if (res->error < 0)
                        (void)snprintf(room->message, sizeof(room->message),
                                       "%s returned %d with an invalid admin API response", room->base,
                                       reply->status);
        } else if (!joins_other_drain(call, reply, room, res)) {
                read_refusal(call, reply, room, res);
        }
        if (res->drain || res->slot_held || res->unsafe) {
                api_parse_affected(reply->body, reply->body_len, &room->affected);
                res->affected = room->drain.affected = room->affected.known ? &room->affected : NULL;
        }
}

static void on_reply(const struct http_reply *reply, void *userdata)
{
        cleanup_with(freep) struct controller_call *call = userdata;
        cleanup_with(freep) struct cluster_answer *cluster =
                call->op == DRIVER_CLUSTER ? calloc(1, sizeof(*cluster)) : NULL;
        cleanup_with(freep) struct room *room = calloc(1, sizeof(*room));
        struct controller_result res = {.http_status = reply->status, .message = "", .base = ""};

        if (!room) {
                res.error = -ENOMEM;
                res.message = "out of memory";
        } else {
                base_of(reply->url, room->base, sizeof(room->base));
                res.base = room->base;
                res.message = room->message;
                read_reply(call, reply, room, cluster, &res);
        }
        call->fn(&res, call->userdata);
}

int controller_call(struct controller_client *c, const struct driver_request *request,
                    controller_result_fn fn, void *userdata, struct controller_call **ret)
{
        cleanup_with(freep) struct controller_call *call = malloc(sizeof(*call));
        int r;

        if (!call)
                return -ENOMEM;
        *call = (struct controller_call){
                .op = request->op, .broker = request->broker, .fn = fn, .userdata = userdata};
        r = driver_call(c->driver, request, on_reply, call, &call->call);
        if (r == 0)
                *ret = TAKE_PTR(call);
        return r;
}

struct controller_call *controller_call_cancel(struct controller_call *call)
{
        if (call) {
                (void)driver_cancel(call->call);
                free(call);
        }
        return NULL;
}

int controller_client_new(struct loop *loop, const struct driver_config *config,
                          struct controller_client **ret)
{
        cleanup_with(freep) struct controller_client *c = calloc(1, sizeof(*c));
        int r = c ? driver_open(loop, config, &c->driver) : -ENOMEM;

        if (r == 0)
                *ret = TAKE_PTR(c);
        return r;
}

struct driver *controller_client_driver(struct controller_client *c)
{
        return c->driver;
}

int controller_client_identify(struct controller_client *c, const struct http_identity *who)
{
        return driver_identify(c->driver, who);
}

struct controller_client *controller_client_free(struct controller_client *c)
{
        if (c) {
                (void)driver_close(c->driver);
                free(c);
        }
        return NULL;
}
