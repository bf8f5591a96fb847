/* PUT, GET and DELETE /v1/brokers/{id}/drain (D1): the controller's drain as JSON. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/drain_body.h"
#include "admin/http.h"
#include "base/clock.h"
#include "base/parse.h"
#include "controller/controller.h"
#include "stop/return_core.h"
#include "controller/model/stop_check_json.h"
#include "wire/error.h"

#define BLOCKED_LISTED 100
#define NAMES_BYTES    65536 /* of affected topics; sidecars reject a response above 512 KiB */

static json_t *blocked_json(const struct drain_blocked *b)
{
        json_t *o = json_pack("{s:s, s:i, s:s, s:s, s:b, s:b, s:i}", "topic", b->topic, "partition",
                              (int)b->partition, "reason", drain_reason_name(b->reason), "explanation",
                              drain_reason_help(b->reason), "leads", (int)b->leads, "never_safe",
                              (int)b->never_safe, "min_isr", (int)b->min_isr);

        if (!o)
                return NULL;
        (void)json_object_set_new(o, "isr", json_of_ids(b->isr, b->n_isr));
        (void)json_object_set_new(o, "replicas", json_of_ids(b->replicas, b->n_replicas));
        if (b->detail)
                (void)json_object_set_new(o, "detail", json_string(b->detail));
        return o;
}

static json_t *blocked_list(const struct drain_blocked *b, size_t n)
{
        json_t *a = json_array();

        for (size_t i = 0; i < n && i < BLOCKED_LISTED; i++)
                (void)json_array_append_new(a, blocked_json(&b[i]));
        return a;
}

static json_t *reasons_json(const struct drain_status *s)
{
        json_t *o = json_object();

        for (int i = 0; i < N_DRAIN_REASONS; i++)
                if (s->by_reason[i] > 0)
                        (void)json_object_set_new(o, drain_reason_name((enum drain_reason)i),
                                                  json_integer(s->by_reason[i]));
        return o;
}

static json_t *holder_json(const struct slot_holder *h)
{
        const struct return_progress back = {(enum return_wait)h->waits_for, h->settle_left_ms,
                                             h->leaders_owed};

        return return_add_json(json_pack("{s:i, s:I, s:s, s:s, s:I, s:I, s:s, s:s, s:s, s:s}", "broker",
                                         (int)h->broker, "epoch", (json_int_t)h->epoch, "drain_id",
                                         h->drain_id, "state", slot_state_name(h->state), "since_ms",
                                         (json_int_t)h->since_ms, "expires_ms", (json_int_t)h->expires_ms,
                                         "reason", h->reason, "requested_by", h->requested_by, "intent",
                                         stop_intent_name(h->terms.intent), "host", h->host),
                               &back);
}

void admin_set_slot(json_t *o, const struct slot_view *slot)
{
        json_t *holders = json_array();

        for (size_t i = 0; i < slot->state->n_holders; i++)
                (void)json_array_append_new(holders, holder_json(&slot->state->holders[i]));
        (void)json_object_set_new(o, "slot_holders", holders);
        (void)json_object_set_new(o, "demotions", demotions_to_json(slot->demotions, 0));
        (void)json_object_set_new(o, "cluster_shutdown", json_boolean(slot->state->shutdown != SHUTDOWN_OFF));
        (void)json_object_set_new(o, "queue", queue_to_json(&slot->queue));
}

static void set_affected_topics(json_t *o, const struct drain_status *s)
{
        json_t *unavailable, *unwritable;
        size_t bytes = 0, listed = 0;

        if (!s->affected)
                return;
        unavailable = json_array();
        unwritable = json_array();
        for (size_t i = 0; i < s->n_affected && bytes < NAMES_BYTES; i++) {
                const struct stopped_topic *t = &s->affected[i];

                bytes += strlen(t->name) + 2;
                listed += json_array_append_new(t->unavailable ? unavailable : unwritable,
                                                json_string(t->name)) == 0;
        }
        (void)json_object_set_new(o, "affected_topics",
                                  json_pack("{s:o, s:o, s:I}", "unavailable", unavailable, "unwritable",
                                            unwritable, "omitted", (json_int_t)(s->n_affected - listed)));
}

static json_t *add_ruling(json_t *o, const struct drain_status *s)
{
        (void)json_object_set_new(o, "queue", queue_to_json(&s->queue));
        if (s->behind && s->ruling.cause == CAUSE_SPARE_BEHIND && s->ruling.decision == RULING_WAIT)
                (void)json_object_set_new(o, "cause", stop_check_behind_text(s->behind));
        return ruling_add_json(o, s->ruling);
}

static json_t *status_json(const struct drain_status *s)
{
        json_t *o = json_pack("{s:i, s:I, s:s, s:s, s:i, s:i, s:i, s:i, s:i, s:I, s:I, s:I, s:b, s:b}",
                              "broker", (int)s->broker_id, "epoch", (json_int_t)s->broker_epoch, "drain_id",
                              s->drain_id, "state", s->stale ? "stale" : drain_state_name(s->state),
                              "leaders_initial", (int)s->leaders_initial, "moved", (int)s->leaders_moved,
                              "leaders_remaining", (int)s->leaders_remaining, "isr_remaining",
                              (int)s->isr_remaining, "rf1_led", (int)s->single_replica, "since_ms",
                              (json_int_t)s->since_ms, "deadline_ms", (json_int_t)s->deadline_ms,
                              "updated_ms", (json_int_t)s->updated_ms, "deadline_passed",
                              (int)s->deadline_passed, "zookeeper_available", (int)s->zookeeper_available);

        if (!o)
                return NULL;
        if (s->first_epoch > 0)
                (void)json_object_set_new(o, "first_epoch", json_integer(s->first_epoch));
        (void)json_object_set_new(o, "isr_needed", json_integer(s->isr_needed));
        (void)json_object_set_new(o, "forced_moves", json_integer(s->forced.n));
        (void)json_object_set_new(o, "records_at_risk",
                                  s->forced.records_at_risk < 0 ? json_null()
                                                                : json_integer(s->forced.records_at_risk));
        if (s->state == DRAIN_CLUSTER_STOP)
                (void)json_object_set_new(o, "records_copied", json_boolean(s->forced.records_at_risk == 0));
        (void)json_object_set_new(o, "reason", json_string(s->reason));
        (void)json_object_set_new(o, "requested_by", json_string(s->requested_by));
        (void)json_object_set_new(o, "controller", json_integer(s->controller_id));
        (void)json_object_set_new(o, "controller_epoch", json_integer(s->controller_epoch));
        (void)json_object_set_new(o, "blocked_total", json_integer((json_int_t)s->leaders_remaining));
        (void)json_object_set_new(o, "blocked", blocked_list(s->blocked, s->n_blocked));
        (void)json_object_set_new(o, "by_reason", reasons_json(s));
        (void)json_object_set_new(o, "rf1", blocked_list(s->single, s->n_single));
        (void)json_object_set_new(o, "slot", s->holder ? holder_json(s->holder) : json_null());
        if (s->risks)
                (void)json_object_set_new(o, "risks", stop_check_summary_json(s->risks));
        set_affected_topics(o, s);
        if (s->ended)
                (void)json_object_set_new(o, "error", json_string("drain_ended"));
        if (!s->zookeeper_available)
                (void)json_object_set_new(o, "error", json_string("zookeeper_unavailable"));
        return add_ruling(o, s);
}

/* D3: machine-readable, and in a form with which HTTP clients that know nothing of us come back later. */
static void reply_held(struct http_request *r, const struct drain_status *s)
{
        char message[SLOT_HOLDER_TEXT_SIZE + 64], holder[SLOT_HOLDER_TEXT_SIZE];
        json_t *o;

        if (s->holder)
                slot_holder_text(s->holder, holder);
        (void)snprintf(message, sizeof(message), "one broker is drained at a time; %s%s",
                       s->holder ? "the slot is held by " : "",
                       s->holder ? holder : stop_cause_text(CAUSE_QUEUED));
        o = json_pack("{s:s, s:s, s:i, s:s, s:I, s:i, s:o}", "error", "slot_held", "message", message,
                      "broker", (int)s->broker_id, "state", drain_state_name(DRAIN_WAITING), "since_ms",
                      (json_int_t)s->since_ms, "leaders_remaining", (int)s->leaders_remaining, "holder",
                      s->holder ? holder_json(s->holder) : json_null());
        set_affected_topics(o, s);
        http_reply_json(r, MHD_HTTP_TOO_MANY_REQUESTS, add_ruling(o, s));
}

/* D4: nothing has begun. The same status and header as for the slot: it is a matter of waiting. */
static void reply_unsafe(struct http_request *r, const struct drain_status *s)
{
        char message[256];
        json_t *o;

        (void)snprintf(message, sizeof(message),
                       "stopping broker %d now takes %d partitions offline or below min.insync.replicas; "
                       "retry when more replicas are in sync",
                       (int)s->broker_id, s->risks ? (int)stop_check_count_waits(s->risks) : 0);
        if (s->ruling.cause == CAUSE_ZOOKEEPER_QUORUM || s->ruling.cause == CAUSE_HOST_UNKNOWN)
                (void)snprintf(message, sizeof(message), "stopping the host of broker %d is not safe yet",
                               (int)s->broker_id);
        if (s->ruling.cause == CAUSE_SETTINGS_UNKNOWN)
                (void)snprintf(message, sizeof(message),
                               "%s: the log of broker %d names the settings to repair",
                               stop_cause_text(s->ruling.cause), (int)s->controller_id);
        o = json_pack("{s:s, s:s, s:i, s:s, s:I}", "error", "unsafe", "message", message, "broker",
                      (int)s->broker_id, "state", "waiting_for_in_sync", "since_ms", (json_int_t)s->since_ms);
        if (o)
                (void)json_object_set_new(o, "leaders_remaining", json_integer(s->leaders_remaining));
        if (o && s->risks)
                (void)json_object_set_new(o, "risks", stop_check_summary_json(s->risks));
        if (o && s->worst_other.health)
                (void)json_object_set_new(o, "cause",
                                          json_sprintf("broker %d is unhealthy (%s): %s",
                                                       (int)s->worst_other.id,
                                                       health_state_name(s->worst_other.health->state),
                                                       s->worst_other.health->cause));
        else if (o && s->leaving >= 0)
                (void)json_object_set_new(o, "cause", json_sprintf(LEAVING_CAUSE, s->leaving, s->leaving));
        set_affected_topics(o, s);
        http_reply_json(r, MHD_HTTP_TOO_MANY_REQUESTS, add_ruling(o, s));
}

static void on_drain(int16_t error, const struct drain_status *s, void *userdata)
{
        struct http_request *r = userdata;

        if (error == KAFKA_NOT_CONTROLLER || !s)
                admin_reply_to_controller(r);
        else if (error == KAFKA_BROKER_NOT_AVAILABLE)
                http_reply_error(r, MHD_HTTP_NOT_FOUND, "unknown_broker",
                                 "no broker with that ID is registered: there is nothing to drain");
        else if (error == KAFKA_INVALID_REQUEST)
                http_reply_json(r, MHD_HTTP_CONFLICT, status_json(s));
        else if (error == KAFKA_OPERATION_NOT_ATTEMPTED)
                (s->unsafe ? reply_unsafe : reply_held)(r, s);
        else if (error != KAFKA_NONE && !s->zookeeper_available)
                http_reply_error(
                        r, MHD_HTTP_SERVICE_UNAVAILABLE, "zookeeper_unavailable",
                        "cannot grant the drain slot: the controller has no confirmed ZooKeeper session");
        else if (error != KAFKA_NONE)
                http_reply_error(r, MHD_HTTP_SERVICE_UNAVAILABLE, "controller_error",
                                 kafka_error_name(error));
        else
                http_reply_json(r, s->stale ? MHD_HTTP_GONE : MHD_HTTP_OK, status_json(s));
}

bool admin_take_host(struct http_request *r, struct host_stop *ret)
{
        if (host_stop_parse(http_query(r, "host"), http_query(r, "zookeeper"), http_query(r, "neighbours"),
                            ret) == 0)
                return true;
        http_reply_error(r, MHD_HTTP_BAD_REQUEST, "bad_request",
                         "host or zookeeper has an unknown value, or neighbours is not a list of at most 15 "
                         "broker IDs");
        return false;
}

/* The released request spreads the terms over its query and its body. */
static void read_terms(struct http_request *r, const struct drain_body *b, struct stop_terms *t)
{
        bool withdraws = http_query(r, "may_decline") != NULL && b->deadline_ms > STOP_WITHDRAWAL_MS;
        int64_t left_ms = b->deadline_ms - (withdraws ? STOP_WITHDRAWAL_MS : 0);

        t->at_limit = withdraws ? LIMIT_WITHDRAWS : LIMIT_STOPS;
        t->deadline_ms = left_ms > 0 ? clock_real_ms() + left_ms : 0;
        t->lease_ms = b->lease_ms;
        if (b->force)
                t->force = http_query(r, "overrule") ? FORCE_BY_OPERATOR : FORCE_BY_DEADLINE;
}

void admin_put_drain(struct http_request *r)
{
        struct drain_request q = {.broker_id = r->id};
        char error[DRAIN_BODY_ERROR_SIZE];
        struct drain_body b;
        const char *code;

        if (drain_body_parse(r->body.data, r->body.len, &b, &code, error) < 0) {
                http_reply_error(r, MHD_HTTP_BAD_REQUEST, code, error);
                return;
        }
        if (stop_intent_parse(http_query(r, "intent"), &q.terms.intent) < 0) {
                http_reply_error(r, MHD_HTTP_BAD_REQUEST, "bad_request",
                                 "intent must be stop, restart or undecided");
                return;
        }
        if (parse_int64(http_query(r, "abandoned_records") ?: "0", -1, INT64_MAX / 2, &q.abandoned) < 0) {
                http_reply_error(r, MHD_HTTP_BAD_REQUEST, "bad_request",
                                 "abandoned_records must be a count, or -1 if it is unknown");
                return;
        }
        if (!admin_take_host(r, &q.host))
                return;
        q.broker_epoch = b.epoch;
        q.drain_id = b.drain_id;
        q.reason = b.reason;
        q.requested_by = b.requested_by;

        q.replace = b.replace;
        q.cluster_stop = b.cluster_shutdown;
        read_terms(r, &b, &q.terms);
        http_wait_begin(r);
        controller_drain_start(admin_of(r)->env.controller, &q, on_drain, r); /* copies the strings */
}

void admin_get_drain(struct http_request *r)
{
        struct host_stop host;

        if (!admin_take_host(r, &host))
                return;
        http_wait_begin(r);
        controller_drain_get(admin_of(r)->env.controller, r->id, http_query(r, "drain_id"), &host, on_drain,
                             r);
}

struct own_undo {
        struct http_request *request;
        char requested_by[];
};

/* A client that gives up must not undo a drain that it has only joined, or that an operator has joined. */
static void undo_if_own(int16_t error, const struct drain_status *s, void *userdata)
{
        cleanup_with(freep) struct own_undo *u = userdata;
        struct http_request *r = u->request;
        const struct slot_holder *h = s && s->holder && s->holder->broker == r->id ? s->holder : NULL;

        if (!s || (h && (strcmp(h->requested_by, u->requested_by) != 0 || s->is_operators)))
                on_drain(error, s, r);
        else
                controller_drain_undo(admin_of(r)->env.controller, r->id, -1, on_drain, r);
}

static void delete_own_drain(struct http_request *r, const char *requested_by)
{
        size_t size = strlen(requested_by) + 1;
        struct own_undo *u = malloc(sizeof(*u) + size);

        if (!u) {
                http_reply_json(r, MHD_HTTP_INTERNAL_SERVER_ERROR, NULL);
                return;
        }
        u->request = r;
        memcpy(u->requested_by, requested_by, size);
        http_wait_begin(r);
        controller_drain_get(admin_of(r)->env.controller, r->id, NULL, &(struct host_stop){0}, undo_if_own,
                             u);
}

void admin_delete_drain(struct http_request *r)
{
        const char *requested_by = http_query(r, "requested_by");

        if (requested_by) {
                delete_own_drain(r, requested_by);
                return;
        }
        http_wait_begin(r);
        controller_drain_undo(admin_of(r)->env.controller, r->id, -1, on_drain, r);
}
