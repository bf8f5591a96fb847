/* The driver for Redpanda: a drain is its maintenance mode.
 *
 * Redpanda reports no broker epochs, and the mode outlives a restart. Only the draining broker itself reports
 * its progress without delay, so its admin listener comes first in admin.endpoints. A member that a response
 * lacks is unknown, never zero. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "base/text.h"
#include "stop/ruling_json.h"
#include "driver/worker.h"

/* An error from a step that has already stored the reply. */
#define REPLIED (-EALREADY)

struct redpanda {
        struct loop *loop;
        const atomic_bool *closing;
        struct http_client *http;
        bool seen; /* maintenance mode was on, so finding it off means that another client ended it */

        /* The current operation. */
        const struct driver_request *request;
        struct worker_reply *reply;
        int32_t broker;
        json_t *brokers, *health;
        struct ruling ruling;
        struct reason risk;
        /* The last HTTP exchange. */
        struct http_call *call;
        int error, status;
        json_t *body;
};

/* --- requests --- */

static void on_reply(const struct http_reply *reply, void *userdata)
{
        struct redpanda *p = userdata;

        p->call = NULL;
        p->error = reply->error;
        p->reply->probe.contact = reply->contact;
        p->status = reply->status;
        if (reply->error < 0)
                reason_format(&p->reply->why, "%s: %s", p->request->endpoint, reply->detail);
        else
                p->body = json_loadb(reply->body, reply->body_len, 0, NULL);
        loop_stop(p->loop);
}

static int exchange(struct redpanda *p, const char *method, const char *path)
{
        char url[ENDPOINT_SIZE + 64];
        int r;

        json_decref(TAKE_PTR(p->body));
        (void)snprintf(url, sizeof(url), "%s%s", p->request->endpoint, path);
        r = http_client_call(p->http, method, url, NULL, on_reply, p, &p->call);
        while (r == 0 && p->call)
                r = atomic_load(p->closing) ? -ECANCELED : loop_run(p->loop);
        p->call = http_call_cancel(p->call);
        return r < 0 ? r : p->error;
}

static bool rejected_with(const struct redpanda *p, int status, const char *words)
{
        return p->status == status && strstr(json_get_text(p->body, "message"), words);
}

static int unknown(struct redpanda *p, const char *why)
{
        reason_format(&p->reply->why, "%s: %s", p->request->endpoint, why);
        return -ENODATA;
}

static int replied(int r)
{
        return r < 0 ? r : REPLIED;
}

static int expect_success(struct redpanda *p, int r)
{
        if (r < 0 || p->status == DRIVER_OK)
                return r;
        if (p->status == 404)
                return unknown(p, "HTTP 404: this is not Redpanda's admin API");
        if (p->reply->drain)
                return replied(worker_refuse(p->reply, response_of_status(p->status), "%s returned %d: %s",
                                             p->request->endpoint, p->status,
                                             json_get_text(p->body, "message")));
        return replied(worker_reject(p->reply, p->status, "redpanda", "%s returned %d: %s",
                                     p->request->endpoint, p->status, json_get_text(p->body, "message")));
}

static int get(struct redpanda *p, const char *path, json_t **ret)
{
        int r = expect_success(p, exchange(p, "GET", path));

        if (r == 0)
                *ret = TAKE_PTR(p->body);
        return r;
}

static int set_maintenance(struct redpanda *p, const char *method, int32_t broker)
{
        char path[64];

        (void)snprintf(path, sizeof(path), "/v1/brokers/%" PRId32 "/maintenance", broker);
        return exchange(p, method, path);
}

/* --- responses --- */

/* -1 if the member is absent or out of range. */
static int32_t number(const json_t *o, const char *key)
{
        int64_t n = json_get_int(o, key, -1);

        return n >= 0 && n <= INT32_MAX ? (int32_t)n : -1;
}

static json_t *known(int32_t n)
{
        return n < 0 ? json_null() : json_integer(n);
}

static bool in_maintenance(const json_t *broker)
{
        return json_is_true(json_object_get(json_object_get(broker, "maintenance_status"), "draining"));
}

/* Redpanda counts a broker's leaderships only in maintenance mode; otherwise -1. */
static int32_t leaders_of(const json_t *broker)
{
        const json_t *status = json_object_get(broker, "maintenance_status");

        if (!in_maintenance(broker))
                return -1;
        return json_is_true(json_object_get(status, "finished")) ? 0 : number(status, "eligible");
}

static enum controller_drain_state drain_state(const json_t *broker)
{
        if (!in_maintenance(broker))
                return CONTROLLER_NONE;
        return json_is_true(json_object_get(json_object_get(broker, "maintenance_status"), "finished"))
                       ? CONTROLLER_DRAINED
                       : CONTROLLER_DRAINING;
}

static const char *drain_state_name(const json_t *broker)
{
        return controller_state_name(drain_state(broker));
}

/* Only the list of brokers has this member. */
static bool is_alive(const json_t *listed)
{
        return json_is_true(json_object_get(listed, "is_alive"));
}

static const json_t *listed(const struct redpanda *p, int32_t id)
{
        for (size_t i = 0; i < json_array_size(p->brokers); i++)
                if (number(json_array_get(p->brokers, i), "node_id") == id)
                        return json_array_get(p->brokers, i);
        return NULL;
}

/* The broker in maintenance mode, or -1. Redpanda allows only one. */
static int32_t holder(const struct redpanda *p)
{
        for (size_t i = 0; i < json_array_size(p->brokers); i++)
                if (in_maintenance(json_array_get(p->brokers, i)))
                        return number(json_array_get(p->brokers, i), "node_id");
        return -1;
}

static json_t *holders_json(const struct redpanda *p)
{
        return holder(p) < 0 ? json_array()
                             : json_pack("[{s:i, s:s}]", "broker", holder(p), "state", "draining");
}

/* Older releases have only the list. */
static int32_t health_count(const struct redpanda *p, const char *count, const char *list)
{
        const json_t *items = json_object_get(p->health, list);

        return MAX(number(p->health, count), json_is_array(items) ? (int32_t)json_array_size(items) : -1);
}

static int32_t offline(const struct redpanda *p)
{
        return health_count(p, "leaderless_count", "leaderless_partitions");
}

static int32_t under_replicated(const struct redpanda *p)
{
        return health_count(p, "under_replicated_count", "under_replicated_partitions");
}

/* Maintenance mode starts whatever the cluster's health, so the driver checks it. */
static bool find_risk(const struct redpanda *p, struct reason *ret)
{
        for (size_t i = 0; i < json_array_size(p->brokers); i++) {
                const json_t *b = json_array_get(p->brokers, i);

                if (number(b, "node_id") != p->broker && !is_alive(b)) {
                        reason_format(ret, "broker %" PRId32 " is down", number(b, "node_id"));
                        return true;
                }
        }
        if (number(p->health, "controller_id") < 0)
                reason_format(ret, "the cluster has no controller");
        else if (offline(p) > 0)
                reason_format(ret, "%" PRId32 " partitions have no leader", offline(p));
        else if (under_replicated(p) > 0)
                reason_format(ret, "%" PRId32 " partitions are under-replicated", under_replicated(p));
        else
                return false;
        return true;
}

/* @risk describes CAUSE_CLUSTER_HEALTH. */
static struct stop_facts gather_facts(const struct redpanda *p, struct reason *risk)
{
        struct stop_facts f = {0};

        if (json_is_false(json_object_get(listed(p, p->broker), "is_alive")))
                f.cure[CAUSE_OFFLINE] = STOP_WAIT_OFFLINE;
        else if (find_risk(p, risk))
                f.cure[CAUSE_CLUSTER_HEALTH] = STOP_WAIT_CATCH_UP;
        if (holder(p) >= 0 && holder(p) != p->broker)
                f.cure[CAUSE_SLOT_HELD] = STOP_WAIT_DRAINED;
        return f;
}

static int load_brokers(struct redpanda *p)
{
        int r = get(p, "/v1/brokers", &p->brokers);

        if (r == 0 && !json_is_array(p->brokers))
                return unknown(p, "invalid Redpanda admin API response");
        if (r == 0 && p->broker >= 0 && !listed(p, p->broker))
                return replied(worker_refuse(p->reply, RESPONSE_UNKNOWN_NODE,
                                             "the cluster has no broker %" PRId32, p->broker));
        return r;
}

static int load_cluster(struct redpanda *p)
{
        int r = load_brokers(p);

        if (r == 0)
                r = get(p, "/v1/cluster/health_overview", &p->health);
        if (r == 0 && offline(p) < 0)
                return unknown(p, "the health overview lacks the leaderless partitions");
        return r;
}

static int load_own(struct redpanda *p, json_t **ret)
{
        char path[64];

        (void)snprintf(path, sizeof(path), "/v1/brokers/%" PRId32, p->broker);
        return get(p, path, ret);
}

static int find_local_broker(struct redpanda *p)
{
        cleanup_with(json_decrefp) json_t *config = NULL;
        int r = get(p, "/v1/node_config", &config);

        p->broker = number(config, "node_id");
        return r == 0 && p->broker < 0 ? unknown(p, "the node configuration has no node_id") : r;
}

/* --- drains --- */

static bool is_forced(const struct redpanda *p)
{
        return p->request->ask && p->request->ask->terms.force != FORCE_NONE;
}

/* Loads the cluster's state, and sets p->ruling and p->risk. */
static int rule(struct redpanda *p)
{
        const struct stop_request *ask = p->request->ask;
        struct stop_facts facts;
        int r = load_cluster(p);

        if (r < 0)
                return r;
        facts = gather_facts(p, &p->risk);
        p->ruling = stop_ruling(
                &facts, (struct stop_policy){.forced = is_forced(p), .ignores_holders = ask && ask->replace});
        return 0;
}

/* A dead broker would never report that its maintenance mode has finished. */
static bool stops_dead_broker(const struct redpanda *p)
{
        const struct stop_request *ask = p->request->ask;

        return p->ruling.cause == CAUSE_OFFLINE && ask && ask->before_stop && !p->request->attempt.renew_only;
}

static int respond_drain(struct redpanda *p, enum controller_drain_state state, int32_t remaining,
                         bool unsafe)
{
        const struct stop_request *ask = p->request->ask;
        struct drain_reply *r = &p->reply->drain->reply;

        drain_report_init(p->reply->drain, RESPONSE_OK);
        r->ruling = p->ruling;
        r->state = state;
        r->broker = p->broker;
        r->remaining = r->blocked_total = remaining;
        r->isr_needed = unsafe;
        /* The mode has no ID, so every client regards it as its own drain. */
        text_copy(r->drain_id, sizeof(r->drain_id), ask ? ask->drain_id : "");
        return 0;
}

static int respond_wait(struct redpanda *p, bool for_slot)
{
        struct drain_report *report = p->reply->drain;

        drain_report_init(report, RESPONSE_WAIT);
        report->reply.ruling = ruling_of_refusal(p->ruling, for_slot);
        if (holder(p) >= 0)
                report->reply.slot = (struct slot_info){.held = true,
                                                        .intent = STOP_INTENT_UNDECIDED,
                                                        .broker = holder(p),
                                                        .epoch = DRAIN_UNKNOWN,
                                                        .state = "draining"};
        reason_format(&report->message, "%s",
                      for_slot ? "another broker is in maintenance mode"
                               : stop_cause_text(CAUSE_CLUSTER_HEALTH));
        if (!for_slot)
                report->cause = p->risk;
        return 0;
}

static int report_drain(struct redpanda *p)
{
        cleanup_with(json_decrefp) json_t *own = NULL;
        bool cancelled = p->seen && p->request->op == DRIVER_DRAIN_POLL, unsafe;
        int r = load_own(p, &own);

        if (r < 0)
                return r;
        if (!json_is_boolean(json_object_get(json_object_get(own, "maintenance_status"), "draining")))
                return unknown(p, "the broker does not report whether it is in maintenance mode");
        /* Right after a start request the mode may not have been applied yet. */
        p->seen = in_maintenance(own);
        if (!p->seen)
                return respond_drain(p, cancelled ? CONTROLLER_CANCELLED : CONTROLLER_NONE, 0, false);
        if (leaders_of(own) < 0)
                return unknown(p, "the broker has not started transferring leadership");
        unsafe = p->ruling.decision != RULING_GO;
        return respond_drain(p, unsafe && leaders_of(own) == 0 ? CONTROLLER_INCOMPLETE : drain_state(own),
                             leaders_of(own), unsafe);
}

static int poll_drain(struct redpanda *p)
{
        int r = rule(p);

        if (r == 0 && stops_dead_broker(p))
                return respond_drain(p, CONTROLLER_CLEARED, 0, false);
        return r < 0 ? r : report_drain(p);
}

/* Redpanda may know of a holder that its list did not show yet. */
static int wait_for_holder(struct redpanda *p)
{
        if (p->ruling.decision == RULING_GO)
                p->ruling = (struct ruling){RULING_WAIT, CAUSE_SLOT_HELD, GAP_NO_SLOT};
        return replied(respond_wait(p, true));
}

static int enter_maintenance(struct redpanda *p)
{
        int r = 0;

        if (holder(p) >= 0 && holder(p) != p->broker) {
                if (!p->request->ask->replace)
                        return wait_for_holder(p);
                r = expect_success(p, set_maintenance(p, "DELETE", holder(p)));
        }
        if (r == 0)
                r = set_maintenance(p, "PUT", p->broker);
        if (r == 0 && rejected_with(p, 400, "single node"))
                return replied(respond_drain(p, CONTROLLER_CLUSTER_STOP, 0, false));
        if (r == 0 && rejected_with(p, 400, "invalid state transition"))
                return wait_for_holder(p);
        return expect_success(p, r);
}

static int start_drain(struct redpanda *p)
{
        const struct stop_request *ask = p->request->ask;
        int r;

        if (ask->cluster_stop) {
                p->ruling.decision = RULING_GO; /* the operator has given up availability */
                return respond_drain(p, CONTROLLER_CLUSTER_STOP, 0, false);
        }
        r = rule(p);
        if (r == 0 && stops_dead_broker(p))
                return respond_drain(p, CONTROLLER_CLEARED, 0, false);
        if (r == 0 && holder(p) < 0 && p->ruling.decision != RULING_GO)
                return respond_wait(p, false);
        if (r == 0)
                r = enter_maintenance(p);
        return r < 0 ? r : report_drain(p);
}

static int leave_maintenance(struct redpanda *p)
{
        int r = load_brokers(p);

        if (r == 0 && json_array_size(p->brokers) > 1) /* a single node rejects the request */
                r = expect_success(p, set_maintenance(p, "DELETE", p->broker));
        if (r == 0)
                p->seen = false;
        return r;
}

static int undo_drain(struct redpanda *p)
{
        int r = leave_maintenance(p);

        return r < 0 ? r : respond_drain(p, CONTROLLER_NONE, 0, false);
}

static int restarted(struct redpanda *p)
{
        int r = p->broker < 0 ? find_local_broker(p) : 0;

        if (r == 0)
                r = leave_maintenance(p);
        return r < 0 ? r : worker_respond(p->reply, DRIVER_OK, json_pack("{s:i}", "broker", p->broker));
}

/* --- queries --- */

static int own_status(struct redpanda *p)
{
        cleanup_with(json_decrefp) json_t *own = NULL;
        int r = find_local_broker(p);

        if (r == 0)
                r = load_brokers(p);
        if (r == 0)
                r = load_own(p, &own);
        if (r < 0)
                return r;
        return worker_respond(p->reply, DRIVER_OK,
                              json_pack("{s:i, s:o, s:b, s:s, s:b, s:b}", "broker", p->broker, "leaders",
                                        known(leaders_of(own)), "in_sync", is_alive(listed(p, p->broker)),
                                        "state", "running", "fenced", 0, "no_epochs", 1));
}

static json_t *member_json(const json_t *b)
{
        const char *host = json_string_value(json_object_get(b, "internal_rpc_address"));

        return json_pack("{s:i, s:s, s:i, s:s, s:b, s:s, s:o, s:n}", "id", number(b, "node_id"), "host",
                         host ? host : "", "port", MAX(number(b, "internal_rpc_port"), 0), "admin", "",
                         "draining", in_maintenance(b), "drain_state", drain_state_name(b), "leaders",
                         known(leaders_of(b)), "replicas");
}

static int cluster(struct redpanda *p)
{
        cleanup_with(json_decrefp) json_t *members = json_array(), *id = NULL;
        const char *uuid;
        int r = load_cluster(p);

        if (r == 0)
                r = get(p, "/v1/cluster/uuid", &id);
        if (r < 0)
                return r;
        for (size_t i = 0; i < json_array_size(p->brokers); i++)
                if (is_alive(json_array_get(p->brokers, i)) &&
                    json_array_append_new(members, member_json(json_array_get(p->brokers, i))) < 0)
                        return -ENOMEM;
        uuid = json_string_value(json_object_get(id, "cluster_uuid"));
        return worker_respond(p->reply, DRIVER_OK,
                              json_pack("{s:s, s:i, s:b, s:n, s:n, s:o, s:i, s:O, s:o}", "cluster_id",
                                        uuid ? uuid : "", "controller", number(p->health, "controller_id"),
                                        "controller_available", number(p->health, "controller_id") >= 0,
                                        "topics", "partitions", "under_replicated",
                                        known(under_replicated(p)), "offline", offline(p), "brokers", members,
                                        "slot_holders", holders_json(p)));
}

static int broker(struct redpanda *p)
{
        int32_t controller;
        const json_t *b;
        int r = load_cluster(p);

        if (r < 0)
                return r;
        b = listed(p, p->broker);
        controller = number(p->health, "controller_id");
        return worker_respond(p->reply, DRIVER_OK,
                              json_pack("{s:i, s:b, s:b, s:i, s:b, s:b, s:[], s:{s:s}}", "broker", p->broker,
                                        "registered", is_alive(b), "is_controller", controller == p->broker,
                                        "controller", controller, "controller_available", controller >= 0,
                                        "caught_up", is_alive(b) && under_replicated(p) == 0, "catching_up",
                                        "drain", "state", drain_state_name(b)));
}

static int check(struct redpanda *p)
{
        struct reason risk;
        struct stop_facts facts;
        json_t *conditions, *body;
        bool unsafe;
        int r = load_cluster(p);

        if (r < 0)
                return r;
        facts = gather_facts(p, &risk);
        unsafe = facts.cure[CAUSE_CLUSTER_HEALTH] != STOP_WAIT_NOTHING;
        conditions = unsafe ? json_pack("[{s:s, s:s, s:s}]", "name", "cluster_health", "message", risk.text,
                                        "goes_away", "catch_up")
                            : json_array();
        body = json_pack("{s:i, s:b, s:{}, s:{}, s:o, s:s, s:o, s:b, s:b}", "broker", p->broker, "safe",
                         stop_is_harmless(&facts), "risks", "estimate", "conditions", conditions,
                         "drain_state", drain_state_name(listed(p, p->broker)), "slot_holders",
                         holders_json(p), "waits_for_slot", stop_waits_for_slot(&facts),
                         "controller_available", number(p->health, "controller_id") >= 0);
        return worker_respond(p->reply, DRIVER_OK,
                              ruling_add_json(body, stop_ruling(&facts, (struct stop_policy){0})));
}

/* --- the driver --- */

static int serve(void *state, const struct driver_request *request, struct worker_reply *ret)
{
        static int (*const operations[N_DRIVER_OPS])(struct redpanda *) = {
                [DRIVER_DRAIN_START] = start_drain,
                [DRIVER_DRAIN_POLL] = poll_drain,
                [DRIVER_DRAIN_UNDO] = undo_drain,
                [DRIVER_OWN_STATUS] = own_status,
                [DRIVER_CLUSTER] = cluster,
                [DRIVER_BROKER] = broker,
                [DRIVER_CHECK] = check,
                [DRIVER_RESTARTED] = restarted,
        };
        struct redpanda *p = state;
        int r;

        if (driver_op_is_demotion(request->op))
                return worker_reject(ret, DRIVER_UNSUPPORTED, "unsupported",
                                     "Redpanda brokers cannot be demoted; use stepdown drain");
        if (!operations[request->op])
                return worker_reject(
                        ret, DRIVER_UNSUPPORTED, "unsupported",
                        "Redpanda keeps no such record; see the sidecar's log or last-stop.json");
        p->request = request;
        p->reply = ret;
        p->ruling = (struct ruling){0};
        p->broker = request->broker;
        r = operations[request->op](p);
        json_decref(TAKE_PTR(p->brokers));
        json_decref(TAKE_PTR(p->health));
        json_decref(TAKE_PTR(p->body));
        return r == REPLIED ? 0 : r;
}

static int identify(void *state, const struct http_identity *who)
{
        return http_client_identify(((struct redpanda *)state)->http, who);
}

static int create(struct loop *loop, const atomic_bool *closing, const struct driver_config *config,
                  void **ret)
{
        cleanup_with(freep) struct redpanda *p = malloc(sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        *p = (struct redpanda){.loop = loop, .closing = closing};
        r = http_client_new(loop, &config->limits, &config->identity, &p->http);
        if (r == 0)
                *ret = TAKE_PTR(p);
        return r;
}

static void destroy(void *state)
{
        (void)http_client_free(((struct redpanda *)state)->http);
        free(state);
}

static const struct worker_driver driver = {
        .ops = {.name = "redpanda", .caps = DRIVER_SURVIVES_RESTART, WORKER_OPS},
        .create = create,
        .destroy = destroy,
        .identify = identify,
        .serve = serve,
};
const struct driver_ops *const redpanda_driver = &driver.ops;
