#include "kube/admissions.h"

#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/text.h"
#include "base/list.h"
#include "drain/forecaster.h"
#include "kube/admission_report.h"
#include "kube/layout_watch.h"
#include "kube/slot_watch.h"

#define ANSWER_MS 10000 /* the chart gives the webhook 15 s; a late response would count as a failure */
#define READS_MS  5000  /* of that for Kubernetes, so that Kafka has the rest */

/* The webhook of a sidecar's gate has ten seconds. Its last call may begin when WALK_MS are over. */
#define CALL_MS 2000
#define WALK_MS 4500

#define RETRY_MS    1000 /* as the API server requests when it sheds load */
#define RETRIES_MAX 2
#define FOLLOW_MS   2000
#define STOPPING    "this replica of the gate is stopping"

struct admissions {
        struct loop *loop;
        const struct sidecar_config *config;
        struct api_server *api;
        struct querier *client;
        struct forecaster *forecaster;
        struct slot_watch *watch;
        struct layout_watch *layout;
        struct admission_report *report;
        struct query *cluster_call; /* serves all requests that wait for ADMISSION_READ_CLUSTER */
        struct list requests;
        struct evidence api_silence, kafka_silence; /* for the failure policy */
        struct grants grants;
        struct waits *waits; /* NULL for a sidecar's gate */
        struct loop_timer *follow_timer;
        bool stopping;
};

struct request {
        struct list node;
        struct admissions *set;
        struct http_request *http; /* NULL if the gate follows one of its waits */
        struct admission core;
        enum admission_action action;
        struct loop_timer *deadline, *read_timer;
        int retries;
        struct api_call *api_call;
        struct query *query;
        bool has_forecast; /* the wait may be for a broker that is catching up */
};

static void proceed(struct request *q, enum admission_action action);

/* A reload replaces the configuration's texts, so no request may keep them while it waits. */
static struct admission *core_of(struct request *q)
{
        const struct sidecar_config *c = q->set->config;

        q->core.policy.statefulset = sidecar_is_gate(c) ? NULL : c->gate_statefulset;
        q->core.policy.id_offset = c->broker_id_offset;
        q->core.policy.namespace = c->gate_namespace;
        q->core.policy.probe_pod = c->gate_probe_pod;
        q->core.policy.pod_pattern = c->gate_pod_pattern;
        q->core.policy.layout = layout_watch_get(q->set->layout);
        q->core.policy.rules = (struct id_rules){c->gate_id_label, c->gate_id_names};
        q->core.policy.limits = &c->limits;
        q->core.policy.now_ms = clock_mono_ms();
        q->core.policy.wall_ms = clock_real_ms();
        return &q->core;
}

static void respond(struct request *q)
{
        struct admission *a = core_of(q);
        bool waits = a->outcome == ADMISSION_WAITS || (a->outcome == ADMISSION_WARNED && a->policy.follows);
        struct gate_verdict verdict;

        if (waits && (q->has_forecast || !a->policy.statefulset))
                a->forecast = forecaster_ask(q->set->forecaster, FORECAST_FOR_STOP, a->node);
        admission_remember(a);
        if (q->set->waits && !loop_timer_armed(q->set->follow_timer))
                loop_timer_arm(q->set->follow_timer, FOLLOW_MS, 0);
        admission_report(q->set->report, a);
        admission_verdict(a, &verdict);
        if (q->http)
                http_reply_json(q->http, MHD_HTTP_OK, gate_answer(&a->review, &verdict));
        (void)api_call_cancel(q->api_call);
        (void)query_cancel(q->query);
        (void)loop_timer_remove(q->deadline);
        (void)loop_timer_remove(q->read_timer);
        admission_done(&q->core);
        list_remove(&q->node);
        free(q);
}

/* Returns whether the failure policy ends the wait for a server that has not @responded. */
static bool note(struct admissions *s, struct evidence *silence, bool responded)
{
        int64_t now_ms = clock_mono_ms();

        evidence_note(silence, !responded, now_ms);
        return evidence_has_lasted(silence, s->config->limits.budgets.no_controller_ms, now_ms) &&
               s->config->gate_failure_policy == GATE_FAILURE_IGNORE;
}

/* --- Kubernetes --- */

static void take_object(struct request *q, const struct api_reply *reply)
{
        struct admission *a = core_of(q);
        bool give_up = q->action == ADMISSION_READ_POD && note(q->set, &q->set->api_silence, reply->object);

        loop_timer_disarm(q->read_timer);
        if (q->action == ADMISSION_READ_OWNER)
                proceed(q, admission_on_owner(a, reply->object, reply->status == MHD_HTTP_NOT_FOUND));
        else if (q->action == ADMISSION_READ_BUDGETS)
                proceed(q, admission_on_budgets(a, reply->object));
        else if (q->action == ADMISSION_READ_GATE)
                proceed(q, admission_on_gate(a, reply->object));
        else if (q->action == ADMISSION_READ_PEERS)
                proceed(q, admission_on_peers(a, reply->object));
        else if (reply->object)
                proceed(q, admission_on_pods(a, reply->object));
        else
                proceed(q, admission_on_failure(a, reply->why.text, give_up));
}

static int64_t reads_left_ms(const struct request *q)
{
        return q->core.policy.began_ms + READS_MS - clock_mono_ms();
}

static void on_object(const struct api_reply *reply, void *userdata)
{
        struct request *q = userdata;
        bool may_pass =
                reply->status == 0 || reply->status == MHD_HTTP_TOO_MANY_REQUESTS || reply->status >= 500;

        if (may_pass && reads_left_ms(q) > RETRY_MS && q->retries++ < RETRIES_MAX)
                loop_timer_arm(q->read_timer, RETRY_MS, 0);
        else
                take_object(q, reply);
}

/* A read has taken too long, or is due again. */
static int on_read_timer(struct loop *l, void *userdata)
{
        struct request *q = userdata;

        (void)l;
        if (!q->api_call) {
                proceed(q, q->action);
                return 0;
        }
        q->api_call = api_call_cancel(q->api_call);
        take_object(q, &(struct api_reply){.why = {"the API server has not responded within 5 s"}});
        return 0;
}

static int read_object(struct request *q)
{
        const char *namespace = q->set->config->gate_namespace;
        char path[640];

        loop_timer_arm(q->read_timer, MAX(reads_left_ms(q), (int64_t)RETRY_MS), 0);
        if (q->action == ADMISSION_READ_POD)
                return api_server_list_pods(q->set->api, q->core.review.pod, NULL, on_object, q,
                                            &q->api_call);
        if (q->action == ADMISSION_READ_GATE)
                return api_server_select_pods(q->set->api, ADMISSION_GATE_SELECTOR, q->core.review.pod, NULL,
                                              on_object, q, &q->api_call);
        if (q->action == ADMISSION_READ_PEERS)
                return api_server_list_pods(q->set->api, NULL, json_string_value(q->core.next_page),
                                            on_object, q, &q->api_call);
        if (q->action == ADMISSION_READ_OWNER)
                (void)snprintf(path, sizeof(path), "/apis/apps/v1/namespaces/%s/statefulsets/%s", namespace,
                               q->core.pod.statefulset);
        else
                (void)snprintf(path, sizeof(path), "/apis/policy/v1/namespaces/%s/poddisruptionbudgets",
                               namespace);
        return api_server_call(q->set->api, "GET", path, NULL, on_object, q, &q->api_call);
}

static void on_turn(const struct api_reply *reply, void *userdata)
{
        struct request *q = userdata;

        proceed(q, admission_on_turn(core_of(q), reply->status == MHD_HTTP_CONFLICT,
                                     reply->object ? NULL : reply->why.text));
}

static int claim_turn(struct request *q)
{
        const struct admission *a = core_of(q);
        char name[GATE_NAME_MAX];
        const struct pod_event event = {
                .name = name,
                .component = "stepdown-gate",
                .namespace = a->review.namespace,
                .pod = a->pod.name,
                .uid = a->pod.uid,
                .reason = "TurnTaken",
                .type = "Normal",
                .message = "the drain slot is unavailable, so this Event keeps other stops apart"};

        (void)snprintf(name, sizeof(name), "turn-%" PRId64 ".%.200s", a->turn,
                       a->policy.probe_pod[0] ? a->policy.probe_pod : "stepdown");
        return api_server_post_event(q->set->api, &event, on_turn, q, &q->api_call);
}

/* --- Kafka --- */

static void on_reply(const struct controller_result *r, void *userdata)
{
        struct request *q = userdata;
        bool give_up = note(q->set, &q->set->kafka_silence, !admission_is_silence(core_of(q), r));

        if (q->action == ADMISSION_DRAIN && q->set->watch)
                slot_watch_wake(q->set->watch);
        if (q->action == ADMISSION_DRAIN && r->reply.kind == RESPONSE_OK)
                grants_note(&q->set->grants, r->reply.drain_id, clock_mono_ms());
        q->has_forecast = drain_reply_waits(&r->reply);
        proceed(q, admission_on_reply(core_of(q), q->action, r, give_up));
}

static void on_cluster(const struct controller_result *reply, void *userdata)
{
        struct admissions *s = userdata;

        s->grants.drain_ms = s->config->stop_mode == STOP_MODE_DRAIN ? s->config->slot_lease_ms : 0;
        for (size_t i = 0; reply->doc && i < reply->doc->cluster.common.holders.n; i++)
                grants_note(&s->grants, reply->doc->cluster.common.holders.items[i].id ?: "",
                            clock_mono_ms());
        list_for_each_safe (it, tmp, &s->requests) {
                struct request *q = list_entry(it, struct request, node);

                if (q->action == ADMISSION_READ_CLUSTER)
                        on_reply(reply, q);
        }
        layout_watch_note(s->layout, reply);
}

static int ask_cluster(struct request *q, enum driver_op op)
{
        const struct sidecar_config *c = q->set->config;
        const struct admission *a = core_of(q);
        char reason[DRAIN_TEXT_MAX];
        struct stop_attempt attempt;
        struct stop_request ask = admission_request(a, c->gate_lease_ms, &attempt);
        const struct driver_request request = {.op = op,
                                               .broker = a->node,
                                               .host = a->host,
                                               .attempt = attempt,
                                               .ask = op == DRIVER_CHECK && !a->policy.follows ? NULL : &ask};
        const struct query_policy policy = {
                .rejection_is_final = true,
                .last_start_ms = a->policy.statefulset ? q->core.policy.began_ms + WALK_MS : 0};

        if (q->action == ADMISSION_RENEW)
                text_copy(ask.drain_id, sizeof(ask.drain_id), a->previous);
        else if (a->pod_json)
                pod_drain_id(&a->pod, a->review.uid, ask.drain_id);
        (void)snprintf(reason, sizeof(reason), "%s of pod %.200s", gate_review_operation(&a->review),
                       a->review.pod);
        stop_request_describe(&ask, reason, a->review.user[0] ? a->review.user : "eviction gate");
        return query_walk(q->set->client, &request, policy, on_reply, q, &q->query);
}

/* --- requests --- */

static int start_action(struct request *q)
{
        struct admissions *s = q->set;
        struct querier *d = s->client;
        const struct driver_request cluster = {.op = DRIVER_CLUSTER, .broker = -1};
        const struct stop_request unused = stop_request_of_drain(q->core.previous);
        const struct driver_request revoke = {
                .op = DRIVER_DRAIN_UNDO, .broker = q->core.revoked, .ask = &unused, .of_drain = true};

        switch (q->action) {
        case ADMISSION_READ_CLUSTER:
                return s->cluster_call ? 0 : query_send(d, &cluster, on_cluster, s, &s->cluster_call);
        case ADMISSION_CLAIM_TURN:
                return claim_turn(q);
        case ADMISSION_CHECK:
                return ask_cluster(q, DRIVER_CHECK);
        case ADMISSION_LOOK:
        case ADMISSION_RENEW:
                return ask_cluster(q, DRIVER_DRAIN_POLL);
        case ADMISSION_REVOKE:
                return query_send(d, &revoke, on_reply, q, &q->query);
        case ADMISSION_END_PREVIOUS:
                return slot_report_exit(d, q->core.node, q->core.previous, on_reply, q, &q->query);
        case ADMISSION_DRAIN:
                return ask_cluster(q, DRIVER_DRAIN_START);
        default:
                return read_object(q);
        }
}

static void proceed(struct request *q, enum admission_action action)
{
        int r;

        if (q->set->stopping && action >= ADMISSION_READ_CLUSTER)
                action = admission_defer(core_of(q), STOPPING);
        q->action = action;
        r = action == ADMISSION_ANSWER ? 0 : start_action(q);
        if (r < 0 && action != ADMISSION_READ_POD)
                q->action = admission_defer(core_of(q), "the gate cannot send a request");
        else if (r < 0)
                q->action = admission_on_failure(core_of(q), api_server_error(q->set->api),
                                                 note(q->set, &q->set->api_silence, false));
        if (q->action == ADMISSION_ANSWER)
                respond(q);
}

static int on_deadline(struct loop *l, void *userdata)
{
        struct request *q = userdata;
        struct evidence *silence = &q->set->kafka_silence;
        bool has_failed = silence->kind != 0;

        (void)l;
        if (q->action < ADMISSION_READ_CLUSTER)
                proceed(q, admission_defer(core_of(q), "the API server has not responded within 10 s"));
        else
                proceed(q, admission_on_timeout(core_of(q), has_failed,
                                                has_failed && note(q->set, silence, false)));
        return 0;
}

static struct request *request_new(struct admissions *s, const struct gate_review *review)
{
        struct request *q = calloc(1, sizeof(*q));

        if (!q || loop_add_timer(s->loop, on_deadline, q, &q->deadline) < 0 ||
            loop_add_timer(s->loop, on_read_timer, q, &q->read_timer) < 0) {
                (void)loop_timer_remove(q ? q->deadline : NULL);
                free(q);
                return NULL;
        }
        q->set = s;
        q->core.review = *review;
        q->core.policy =
                (struct admission_policy){.grants = &s->grants,
                                          .waits = s->waits,
                                          .began_ms = clock_mono_ms(),
                                          .warn_only = s->config->gate_mode == GATE_MODE_WARN,
                                          .max_holders = s->config->slot_max_unavailable,
                                          .single = (enum single_replica_policy)s->config->single_policy};
        list_push_back(&s->requests, &q->node);
        return q;
}

void admissions_serve(struct admissions *s, struct http_request *r, const struct gate_review *review)
{
        struct request *q = request_new(s, review);

        if (!q) {
                http_reply_json(r, MHD_HTTP_OK,
                                gate_answer(review, &(struct gate_verdict){.code = DRIVER_WAIT,
                                                                           .message = "out of memory"}));
                return;
        }
        q->http = r;
        if (sidecar_is_gate(s->config))
                loop_timer_arm(q->deadline, ANSWER_MS, 0);
        http_wait_begin(r);
        proceed(q, admission_begin(core_of(q)));
}

static bool is_followed(const struct admissions *s, const struct pod_wait *wait)
{
        list_for_each (it, &s->requests) {
                const struct request *q = list_entry(it, struct request, node);

                if (!q->http && strcmp(q->core.review.pod_uid, wait->review.pod_uid) == 0)
                        return true;
        }
        return false;
}

/* These judgements have no deadline, because a query takes longer than a webhook may while brokers hang. */
static int on_follow_timer(struct loop *l, void *userdata)
{
        struct admissions *s = userdata;
        int64_t now_ms = clock_mono_ms();

        (void)l;
        waits_expire(s->waits, now_ms);
        /* A judgement that ends immediately may remove its wait, which moves the last one. */
        for (size_t i = s->waits->n; i > 0 && !s->stopping; i--) {
                struct pod_wait *wait = &s->waits->items[i - 1];
                bool is_due = now_ms - wait->judged_ms >= WAITS_REVIEW_MS && !is_followed(s, wait);
                struct request *q = is_due ? request_new(s, &wait->review) : NULL;

                if (!q)
                        continue;
                wait->judged_ms = now_ms;
                q->core.policy.follows = true;
                proceed(q, admission_begin(core_of(q)));
        }
        admission_report_waits(s->waits, now_ms);
        if (s->waits->n > 0)
                loop_timer_arm(s->follow_timer, FOLLOW_MS, 0);
        return 0;
}

static void defer_from(struct admissions *s, enum admission_action first)
{
        list_for_each_safe (it, tmp, &s->requests) {
                struct request *q = list_entry(it, struct request, node);

                if (q->action >= first)
                        proceed(q, admission_defer(core_of(q), STOPPING));
        }
}

void admissions_stop(struct admissions *s)
{
        s->stopping = true;
        defer_from(s, ADMISSION_READ_CLUSTER);
}

static void on_contact(bool responded, void *userdata)
{
        struct admissions *s = userdata;

        (void)note(s, &s->kafka_silence, responded);
}

int admissions_identify(struct admissions *s, const struct http_identity *who)
{
        return querier_identify(s->client, who);
}

static void shorten_calls(struct driver_config *driver)
{
        bool several = driver->kind != BROKER_KAFKA && strpbrk(driver->endpoints, ", ");

        driver->limits.total_ms = MIN(driver->limits.total_ms, (int64_t)CALL_MS);
        driver->limits.connect_ms = MIN(driver->limits.connect_ms, (int64_t)CALL_MS / 2);
        /* With one endpoint there is no retry to leave time for. */
        driver->call_timeout_ms = several ? CALL_MS : 2 * CALL_MS;
}

static int open_stand_alone(struct admissions *s, char **ret_error)
{
        int r = api_server_new(s->loop, s->config, &s->api, ret_error);

        if (r == 0)
                r = admission_report_new(s->api, &s->report);
        if (r == 0) {
                s->waits = calloc(1, sizeof(*s->waits));
                r = s->waits ? loop_add_timer(s->loop, on_follow_timer, s, &s->follow_timer) : -ENOMEM;
        }
        if (r == 0)
                r = layout_watch_new(s->loop, s->client, &s->layout);
        return r ?: slot_watch_new(s->loop, s->config, s->client, s->api, on_contact, s, &s->watch);
}

int admissions_new(struct loop *loop, const struct sidecar_config *config, struct admissions **ret,
                   char **ret_error)
{
        cleanup_with(admissions_freep) struct admissions *s = calloc(1, sizeof(*s));
        struct driver_config driver = sidecar_config_driver(config);
        int r;

        if (!s)
                return -ENOMEM;
        s->loop = loop;
        s->config = config;
        list_init(&s->requests);
        if (!sidecar_is_gate(config))
                shorten_calls(&driver);
        r = querier_new(loop, &driver, &s->client);
        if (r == 0)
                r = forecaster_new(loop, config, NULL, NULL, &s->forecaster);
        if (r == 0 && sidecar_is_gate(config))
                r = open_stand_alone(s, ret_error);
        if (r == 0)
                *ret = TAKE_PTR(s);
        return r;
}

struct admissions *admissions_free(struct admissions *s)
{
        if (!s)
                return NULL;
        defer_from(s, ADMISSION_READ_POD);
        (void)forecaster_free(s->forecaster);
        (void)slot_watch_free(s->watch);
        (void)layout_watch_free(s->layout);
        (void)querier_free(s->client);
        (void)api_server_free(s->api);
        (void)loop_timer_remove(s->follow_timer);
        free(s->waits);
        free(s->report);
        free(s);
        return NULL;
}
