/* Each answer either leads to the next request of the same question, or ends it. */
#include "driver/redpanda.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "driver/api_json.h"

enum step { STEP_CHANGE, STEP_WHO, STEP_STATUS, STEP_HOLDER, STEP_CLUSTER };

struct status { /* maintenance_status of a broker */
        bool known, draining, finished;
        int32_t eligible; /* leaderships that can move; DRAIN_UNKNOWN if not told */
};

static void on_reply(const struct http_reply *reply, void *userdata);

static int ask(struct controller_call *call, enum step step, const char *method, const char *path)
{
        char url[512];

        call->step = (int)step;
        (void)snprintf(url, sizeof(url), "%s%s", call->base, path);
        return http_client_call(call->redpanda->http, method, url, NULL, on_reply, call, &call->http);
}

static int ask_status(struct controller_call *call)
{
        char path[64];

        (void)snprintf(path, sizeof(path), "/v1/brokers/%" PRId32, call->broker);
        return ask(call, STEP_STATUS, "GET", path);
}

int redpanda_begin(struct controller_call *call)
{
        char path[64];

        if (call->want == WANT_CLUSTER)
                return ask(call, STEP_CLUSTER, "GET", "/v1/brokers");
        if (call->want == WANT_BROKER)
                return ask(call, STEP_WHO, "GET", "/v1/node_config");
        if (call->verb == DRAIN_CALL_GET)
                return ask_status(call);
        (void)snprintf(path, sizeof(path), "/v1/brokers/%" PRId32 "/maintenance", call->broker);
        return ask(call, STEP_CHANGE, call->verb == DRAIN_CALL_PUT ? "PUT" : "DELETE", path);
}

/* --- reading --- */

static struct status read_status(const json_t *broker)
{
        const json_t *m = json_object_get(broker, "maintenance_status");
        const json_t *eligible = json_object_get(m, "eligible");
        struct status s = {.known = json_is_boolean(json_object_get(m, "draining")),
                           .eligible = DRAIN_UNKNOWN};

        s.draining = json_is_true(json_object_get(m, "draining"));
        s.finished = s.draining && json_is_true(json_object_get(m, "finished"));
        if (s.finished)
                s.eligible = 0;
        else if (s.draining && json_is_integer(eligible) && json_integer_value(eligible) >= 0 &&
                 json_integer_value(eligible) <= INT32_MAX)
                s.eligible = (int32_t)json_integer_value(eligible);
        return s;
}

/* --- ending --- */

static void end(struct controller_call *call, struct controller_result *res)
{
        res->base = call->base;
        call->fn(res, call->userdata);
        free(call);
}

static void end_unknown(struct controller_call *call, int status, const char *why)
{
        end(call, &(struct controller_result){.error = -ENODATA, .http_status = status, .message = why});
}

static void end_drain(struct controller_call *call, enum controller_drain_state state, int32_t remaining)
{
        struct drain_answer a = {.broker = call->broker,
                                 .controller = -1,
                                 .epoch = DRAIN_UNKNOWN,
                                 .generation = DRAIN_UNKNOWN,
                                 .state = state,
                                 .remaining = remaining,
                                 .blocked_total = remaining};

        memcpy(a.drain_id, call->drain_id, sizeof(a.drain_id));
        end(call, &(struct controller_result){.http_status = 200, .message = "", .drain = &a});
}

static void on_status(struct controller_call *call, const json_t *broker)
{
        struct status s = read_status(broker);
        struct broker_answer own = {.broker = call->broker,
                                    .leaders = s.eligible,
                                    .controller = -1,
                                    .epoch = DRAIN_UNKNOWN,
                                    .no_epochs = true,
                                    .in_sync = json_is_true(json_object_get(broker, "is_alive")),
                                    .state = "running"};

        if (call->want == WANT_BROKER) {
                end(call, &(struct controller_result){.http_status = 200, .message = "", .broker = &own});
        } else if (!s.known) {
                end_unknown(call, 200, "the broker does not report whether it is in maintenance mode");
        } else if (!s.draining) {
                /* Right after the request it may not have been applied yet. */
                bool ended = call->redpanda->seen && call->verb == DRAIN_CALL_GET;

                call->redpanda->seen = false;
                end_drain(call, ended ? CONTROLLER_CANCELLED : CONTROLLER_NONE, 0);
        } else if (s.eligible == DRAIN_UNKNOWN) {
                end_unknown(call, 200, "the broker has not started transferring leadership");
        } else {
                call->redpanda->seen = true;
                end_drain(call, s.finished ? CONTROLLER_DRAINED : CONTROLLER_DRAINING, s.eligible);
        }
}

/* One broker at a time may be in maintenance mode; the refusal does not say which is. */
static void on_brokers(struct controller_call *call, const json_t *list)
{
        struct slot_info slot = {.held = true, .broker = -1, .epoch = DRAIN_UNKNOWN, .state = "draining"};
        struct controller_result res = {.http_status = 429,
                                        .slot_held = true,
                                        .slot = &slot,
                                        .remaining = DRAIN_UNKNOWN,
                                        .message = "another broker is in maintenance mode"};
        const json_t *b;
        size_t i;

        json_array_foreach(list, i, b)
        {
                if (read_status(b).draining && json_is_integer(json_object_get(b, "node_id")))
                        slot.broker = (int32_t)json_integer_value(json_object_get(b, "node_id"));
        }
        slot.held = slot.broker >= 0;
        end(call, &res);
}

static void on_refusal(struct controller_call *call, const struct http_reply *reply, const json_t *body)
{
        const char *said = json_string_value(json_object_get(body, "message"));
        char message[512];

        (void)snprintf(message, sizeof(message), "%s returned %d: %s", call->base, reply->status,
                       said ? said : "");
        if (reply->status == 400 && said && strstr(said, "single node")) {
                end_drain(call, CONTROLLER_CLUSTER_STOP, 0); /* it is the whole cluster that stops */
        } else if (reply->status == 400 && said && strstr(said, "invalid state transition") &&
                   call->step == STEP_CHANGE) {
                if (ask(call, STEP_HOLDER, "GET", "/v1/brokers") < 0)
                        end_unknown(call, reply->status, message);
        } else if (reply->status == 404 && !(said && strstr(said, "not found"))) {
                end_unknown(call, reply->status, message); /* any web server says that */
        } else {
                end(call, &(struct controller_result){.http_status = reply->status,
                                                      .message = message,
                                                      .remaining = DRAIN_UNKNOWN});
        }
}

static void on_success(struct controller_call *call, const json_t *body)
{
        static const struct cluster_answer nobody = {.controller = -1}; /* it does not tell admin listeners */
        const json_t *id = json_object_get(body, "node_id");
        int r = 0;

        switch ((enum step)call->step) {
        case STEP_CHANGE:
                if (call->verb == DRAIN_CALL_PUT) {
                        r = ask_status(call);
                        break;
                }
                call->redpanda->seen = false;
                end_drain(call, CONTROLLER_NONE, 0);
                return;
        case STEP_WHO:
                call->broker = json_is_integer(id) ? (int32_t)json_integer_value(id) : -1;
                r = call->broker >= 0 ? ask_status(call) : -EBADMSG;
                break;
        case STEP_STATUS:
                on_status(call, body);
                return;
        case STEP_HOLDER:
                on_brokers(call, body);
                return;
        case STEP_CLUSTER:
                end(call, &(struct controller_result){.http_status = 200, .message = "", .cluster = &nobody});
                return;
        }
        if (r < 0)
                end_unknown(call, 200, "invalid Redpanda admin API response");
}

static void on_reply(const struct http_reply *reply, void *userdata)
{
        cleanup_with(json_decrefp) json_t *body = json_loadb(reply->body, reply->body_len, 0, NULL);
        struct controller_call *call = userdata;
        char message[512];

        call->http = NULL;
        if (reply->error < 0) {
                (void)snprintf(message, sizeof(message), "%s: %s%s%s", call->base,
                               strerrordesc_np(-reply->error), reply->detail[0] ? ": " : "", reply->detail);
                end(call, &(struct controller_result){.error = reply->error, .message = message});
        } else if (reply->status == 200) {
                on_success(call, body);
        } else {
                on_refusal(call, reply, body);
        }
}
