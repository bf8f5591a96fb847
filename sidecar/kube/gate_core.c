/* The eviction gate's rules; see the header. Pure. */
#include "kube/gate_core.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/json_get.h"
#include "base/text.h"
#include "stop/drain_evidence_core.h"
#include "base/parse.h"
#include "driver/check_facts_core.h"

#define BAD_REQUEST       400
#define FORBIDDEN         403
#define TOO_MANY_REQUESTS 429

/* --- the question --- */

static int fail(char error[128], const char *sentence)
{
        (void)snprintf(error, 128, "%s", sentence);
        return -EBADMSG;
}

/* False: it is there, and too long or no text. Missing texts are "". */
static bool take_text(const json_t *o, const char *key, char *out, size_t size)
{
        const json_t *v = json_object_get(o, key);

        out[0] = '\0';
        if (!v || json_is_null(v))
                return true;
        if (!json_is_string(v) || json_string_length(v) >= size ||
            strlen(json_string_value(v)) != json_string_length(v))
                return false;
        memcpy(out, json_string_value(v), json_string_length(v) + 1);
        return true;
}

static const json_t *delete_options(const json_t *request, bool deletion)
{
        return deletion ? json_object_get(request, "options")
                        : json_object_get(json_object_get(request, "object"), "deleteOptions");
}

/* `kubectl drain --dry-run=server` says so in the Eviction alone; the API server takes either for both. */
static bool is_dry_run(const json_t *request)
{
        const json_t *options = delete_options(request, false);

        return json_get_flag(request, "dryRun") || json_array_size(json_object_get(options, "dryRun")) > 0;
}

/* Some clients send the Eviction without a name of its own, and the deletion of a collection names each pod
 * only in oldObject. */
static int take_request(const json_t *o, struct gate_review *ret, char error[128])
{
        const json_t *resource = json_object_get(o, "resource");
        bool deletion =
                json_has_text(o, "operation", "DELETE") && json_has_text(resource, "resource", "pods");
        const json_t *meta =
                json_object_get(json_object_get(o, deletion ? "oldObject" : "object"), "metadata");

        if (!take_text(o, "uid", ret->uid, sizeof(ret->uid)) || ret->uid[0] == '\0')
                return fail(error, "request.uid is missing or too long");
        if (!take_text(o, "namespace", ret->namespace, sizeof(ret->namespace)) ||
            !take_text(o, "name", ret->pod, sizeof(ret->pod)))
                return fail(error, "request.namespace and request.name must be valid Kubernetes names");
        if (ret->pod[0] == '\0' && !take_text(meta, "name", ret->pod, sizeof(ret->pod)))
                return fail(error, "the Eviction's name is not a valid Kubernetes name");
        if (!take_text(json_object_get(delete_options(o, deletion), "preconditions"), "uid", ret->pod_uid,
                       sizeof(ret->pod_uid)))
                return fail(error, "preconditions.uid is not a UID");
        text_copy(ret->user, sizeof(ret->user), "");
        if (json_is_string(json_object_get(json_object_get(o, "userInfo"), "username")))
                text_copy(ret->user, sizeof(ret->user),
                          json_string_value(json_object_get(json_object_get(o, "userInfo"), "username")));
        ret->grace_s = json_get_int(delete_options(o, deletion), "gracePeriodSeconds", -1);
        ret->has_grace = ret->grace_s >= 0;
        ret->pod_grace_s = json_get_int(json_object_get(json_object_get(o, "oldObject"), "spec"),
                                        "terminationGracePeriodSeconds", 0);
        ret->deletion = deletion;
        ret->dry_run = is_dry_run(o);
        ret->eviction = json_has_text(o, "operation", "CREATE") &&
                        json_has_text(o, "subResource", "eviction") &&
                        json_has_text(resource, "resource", "pods");
        if (json_has_text(o, "operation", "UPDATE") && json_has_text(resource, "resource", "statefulsets")) {
                ret->is_scale = json_has_text(o, "subResource", "scale");
                ret->ordinals_before = statefulset_ordinals(json_object_get(o, "oldObject"));
                ret->ordinals_after = statefulset_ordinals(json_object_get(o, "object"));
        }
        return 0;
}

int gate_review_parse(const void *data, size_t len, struct gate_review *ret, char error[128])
{
        cleanup_with(json_decrefp) json_t *o = NULL;
        struct gate_review r = {0};
        int e;

        o = json_loadb(data ? data : "", len, JSON_REJECT_DUPLICATES, NULL);
        if (!o)
                return fail(error, "the body is not JSON");
        if (!json_has_text(o, "kind", "AdmissionReview") ||
            !json_has_text(o, "apiVersion", "admission.k8s.io/v1"))
                return fail(error, "the body is not an AdmissionReview of admission.k8s.io/v1");
        if (!json_is_object(json_object_get(o, "request")))
                return fail(error, "the AdmissionReview has no request");
        e = take_request(json_object_get(o, "request"), &r, error);
        if (e == 0)
                *ret = r;
        return e;
}

int32_t gate_broker(const struct gate_review *r, const char *set)
{
        size_t ns = strcspn(set, "/"), name = set[ns] ? strlen(set + ns + 1) : 0;
        int32_t id;

        if (!r->eviction || name == 0 || strlen(r->namespace) != ns || strncmp(r->namespace, set, ns) != 0 ||
            strncmp(r->pod, set + ns + 1, name) != 0 || r->pod[name] != '-')
                return -1;
        return parse_int32(r->pod + name + 1, 0, INT32_MAX, &id) == 0 ? id : -1;
}

/* --- the verdict --- */

static void let_go(struct gate_verdict *v, const char *warning)
{
        v->allow = true;
        (void)snprintf(v->message, sizeof(v->message), "%s", warning);
}

static void nobody_answers(const struct gate_heard *h, struct gate_verdict *v)
{
        if (h->patience_over)
                let_go(v, "no controller is responding: eviction allowed without a drain; the pod's preStop "
                          "hook will retry the drain");
        else
                (void)snprintf(
                        v->message, sizeof(v->message),
                        "no controller is responding: cannot determine which partitions broker %" PRId32
                        " leads; to stop it anyway, delete its pod",
                        h->broker);
}

static void refused(const struct gate_heard *h, struct gate_verdict *v)
{
        const struct controller_result *r = h->result;
        const struct drain_reply *a = &r->reply;
        bool for_slot = drain_reply_waits_for_slot(a);

        /* A broker that is not registered leads nothing. */
        if (a->kind == RESPONSE_UNKNOWN_NODE) {
                let_go(v, "");
        } else if (r->has_cause) {
                (void)snprintf(v->message, sizeof(v->message), "broker %" PRId32 " cannot stop yet: %.400s",
                               h->broker, r->message);
        } else if (for_slot && !a->slot.held) {
                text_copy(v->message, sizeof(v->message),
                          r->reply.ruling.cause == CAUSE_QUEUED ? stop_cause_text(CAUSE_QUEUED)
                                                                : "the drain slot is not free yet");
        } else if (for_slot && a->slot.broker == h->broker) { /* two have asked at once */
                (void)snprintf(v->message, sizeof(v->message), "the drain of broker %" PRId32 " has started",
                               h->broker);
        } else if (for_slot) {
                (void)snprintf(v->message, sizeof(v->message),
                               "broker %" PRId32
                               " holds the drain slot (%s); brokers are drained one at a time",
                               a->slot.broker, a->slot.state[0] ? a->slot.state : "draining");
        } else if (drain_reply_waits(a)) {
                (void)snprintf(v->message, sizeof(v->message),
                               "without broker %" PRId32 ", %" PRId32
                               " partitions would be unavailable or below min.insync.replicas; waiting for "
                               "other replicas",
                               h->broker, a->blocked_total);
        } else if (response_is_rejection(a->kind) || a->kind == RESPONSE_UNEXPECTED) {
                /* Waiting helps only without valid credentials: a new token reaches the pods at different
                 * times. */
                if (a->kind != RESPONSE_UNAUTHENTICATED)
                        v->code = a->kind == RESPONSE_DENIED ? FORBIDDEN : BAD_REQUEST;
                (void)snprintf(v->message, sizeof(v->message),
                               "the brokers rejected the drain: %.300s; check the sidecar's admin.token.file "
                               "or client.properties",
                               r->message);
        } else {
                (void)snprintf(v->message, sizeof(v->message), "the drain cannot start yet: %.400s",
                               r->message);
        }
}

static void still_draining(const struct gate_heard *h, struct gate_verdict *v)
{
        const struct drain_reply *a = &h->result->reply;
        const struct drain_details *d = h->result->details;
        int n;

        if (a->ruling.gap == GAP_RECORDS_AT_RISK && a->ruling.decision == RULING_WAIT &&
            h->result->has_cause) {
                (void)snprintf(v->message, sizeof(v->message), "broker %" PRId32 " cannot stop yet: %.400s",
                               h->broker, h->result->message);
                return;
        }
        if (a->remaining == 0) {
                (void)snprintf(v->message, sizeof(v->message),
                               "broker %" PRId32 " leads no partitions and is leaving the ISRs", h->broker);
                return;
        }
        n = snprintf(v->message, sizeof(v->message), "%" PRId32 " leader partition%s remain%s", a->remaining,
                     a->remaining == 1 ? "" : "s", a->remaining == 1 ? "s" : "");
        if (d->n_blocked > 0 && strcmp(d->blocked[0].reason, "queued") != 0)
                (void)snprintf(v->message + n, sizeof(v->message) - (size_t)n, "; [%s,%" PRId32 "] %s",
                               d->blocked[0].topic, d->blocked[0].partition, d->blocked[0].reason);
}

enum stop_gap gate_gap(struct ruling ruling, const struct drain_reply *a)
{
        bool is_shutdown = a && a->state == CONTROLLER_CLUSTER_STOP;
        /* A gate never queries the broker's own count. */
        struct stop_evidence e =
                drain_evidence(is_shutdown ? DRAIN_CLUSTER_STOP : DRAIN_CLEARED, DRAIN_WHY_NONE, ruling,
                               &(struct stop_proof){0}, DRAIN_UNKNOWN);

        if (a) {
                e.forced_moves = a->forced.count;
                e.records_at_risk = a->forced.records_at_risk;
        }
        return stop_outcome_of(&e).gap;
}

static void allow_granted(const struct controller_result *r, struct gate_verdict *v)
{
        v->allow = true;
        v->gap = gate_gap(r->reply.ruling, &r->reply);
        if (v->gap != GAP_NONE)
                (void)snprintf(v->message, sizeof(v->message), GATE_UNPROTECTED "%.400s",
                               r->has_cause && v->gap == r->reply.ruling.gap ? r->message
                                                                             : stop_gap_text(v->gap));
}

/* A drain that has finished proves nothing about now: another replica may have failed since. */
static void obey_ruling(const struct gate_heard *h, struct gate_verdict *v)
{
        const struct controller_result *r = h->result;
        const char *why = r->has_cause ? r->message : stop_gap_text(r->reply.ruling.gap);

        if (r->reply.ruling.decision == RULING_GO)
                allow_granted(r, v);
        else
                (void)snprintf(v->message, sizeof(v->message), "broker %" PRId32 " cannot stop yet: %.400s",
                               h->broker, why ?: stop_gap_text(GAP_UNCHECKED));
}

enum gate_next gate_next(const struct drain_reply *r)
{
        if (r->kind != RESPONSE_OK)
                return GATE_ANSWER;
        switch (r->state) {
        case CONTROLLER_DRAINING:
        case CONTROLLER_DRAINED:
        case CONTROLLER_CLEARED:
        case CONTROLLER_INCOMPLETE:
                return r->drain_id[0] ? GATE_RENEW : GATE_START;
        case CONTROLLER_CLUSTER_STOP:
                return GATE_ANSWER;
        default:
                return GATE_START;
        }
}

bool gate_hears_no_controller(const struct drain_reply *r)
{
        return r->kind == RESPONSE_NONE || r->kind == RESPONSE_UNAVAILABLE ||
               (r->kind != RESPONSE_OK && r->zookeeper_down);
}

void gate_decide(const struct gate_heard *h, struct gate_verdict *ret)
{
        const struct controller_result *r = h->result;

        *ret = (struct gate_verdict){.code = TOO_MANY_REQUESTS};
        if (!r || gate_hears_no_controller(&r->reply))
                nobody_answers(h, ret);
        else if (r->reply.kind != RESPONSE_OK)
                refused(h, ret);
        else if (r->reply.zookeeper_down) /* its counts are from memory */
                nobody_answers(h, ret);
        else if (r->reply.state == CONTROLLER_CLUSTER_STOP)
                allow_granted(r, ret);
        else if (r->reply.state == CONTROLLER_CLEARED ||
                 (r->reply.state == CONTROLLER_DRAINED && r->reply.remaining == 0))
                obey_ruling(h, ret);
        else
                still_draining(h, ret);
}

bool gate_single_forbids(const struct check_doc *c, enum single_replica_policy single,
                         struct gate_verdict *ret)
{
        struct stop_facts all = check_facts(c), f = {0};

        f.cure[CAUSE_SINGLE_REPLICA] = all.cure[CAUSE_SINGLE_REPLICA];
        f.cure[CAUSE_CLUSTER_SHUTDOWN] = all.cure[CAUSE_CLUSTER_SHUTDOWN];
        if (stop_ruling(&f, (struct stop_policy){.single = single}).decision == RULING_GO)
                return false;
        *ret = (struct gate_verdict){.code = TOO_MANY_REQUESTS};
        (void)snprintf(ret->message, sizeof(ret->message),
                       "%" PRId32 " partitions have their only replica on broker %" PRId32
                       "; add replicas, or change single.replica.policy",
                       c->risks[STOP_SINGLE_REPLICA].partitions, c->broker);
        return true;
}

void gate_decide_dry(const struct gate_heard *h, struct gate_verdict *ret)
{
        const struct check_doc *c = h->result && h->result->doc ? &h->result->doc->check : NULL;
        struct reason why, text = {""};
        struct stop_facts facts;
        struct ruling ruling;

        if (!c) {
                gate_decide(h, ret);
                ret->allow = true;
                return;
        }
        facts = check_facts(c);
        ruling = stop_ruling(&facts, (struct stop_policy){.single = h->single});
        check_explain(c, ruling.cause, &why);
        if (ruling.decision != RULING_GO)
                reason_format(&text, "the eviction would %s: %.500s",
                              ruling.decision == RULING_WAIT ? "wait" : "be rejected", why.text);
        else if (gate_gap(ruling, NULL) != GAP_NONE)
                reason_format(&text, GATE_UNPROTECTED "%.500s",
                              why.text[0] ? why.text : stop_gap_text(gate_gap(ruling, NULL)));
        else if (ruling.cause == CAUSE_NONE && strcmp(c->drain_state, "drained") != 0 &&
                 strcmp(c->drain_state, "cleared") != 0)
                reason_format(&text, "the eviction would wait until broker %" PRId32 " leads no partitions",
                              h->broker);
        *ret = (struct gate_verdict){.allow = true};
        text_copy(ret->message, sizeof(ret->message), text.text);
}

void gate_add_forecast(struct gate_verdict *v, struct forecast f)
{
        char text[FORECAST_TEXT_SIZE];
        size_t len = strlen(v->message);

        forecast_text(&f, text);
        if (text[0])
                (void)snprintf(v->message + len, sizeof(v->message) - len, "; %s", text);
}

/* The API server turns details.retryAfterSeconds into Retry-After. A client then repeats the request by
 * itself, ten times, without showing anybody why. */
static json_t *status_of(const struct gate_verdict *v)
{
        json_t *details =
                v->retry_after_s > 0 ? json_pack("{s:i}", "retryAfterSeconds", v->retry_after_s) : NULL;

        return json_pack("{s:s, s:i, s:s, s:s, s:o*}", "status", "Failure", "code", v->code, "reason",
                         v->code == TOO_MANY_REQUESTS ? "TooManyRequests" : "Forbidden", "message",
                         v->message, "details", details);
}

json_t *gate_answer(const struct gate_review *r, const struct gate_verdict *v)
{
        json_t *response = json_pack("{s:s, s:b}", "uid", r->uid, "allowed", (int)v->allow);
        int e = 0;

        if (response && !v->allow)
                e = json_object_set_new(response, "status", status_of(v));
        else if (response && v->message[0] != '\0')
                e = json_object_set_new(response, "warnings", json_pack("[s]", v->message));
        if (!response || e < 0) {
                json_decref(response);
                return NULL;
        }
        return json_pack("{s:s, s:s, s:o}", "apiVersion", "admission.k8s.io/v1", "kind", "AdmissionReview",
                         "response", response);
}
