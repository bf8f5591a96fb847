/* Effects become calls and timers, results become events. Calls that cannot even be started are results too:
 * they are fed to the core by the same loop that performs the effects, so nothing recurses. */
#include "drain/drain_run.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "base/text.h"
#include "base/clock.h"
#include "base/slog.h"
#include "base/uuid.h"
#include "drain/forecaster.h"
#include "drain/host_survey.h"
#include "drain/main_process.h"
#include "stop/exit_log.h"

#define ANY_ENDPOINT (-1)
#define REFRESH_MS   1000 /* at least, between two looks for the broker's own listener */
#define SURVEY_MS    1000 /* how long a survey of the host is reused */
#define SURVEY_TRIES 3    /* while nothing else delays the stop */

struct drain_run {
        struct loop_timer *timer;
        const struct sidecar_config *config;
        struct querier *client;
        struct forecaster *forecaster;
        struct stop_machine core;
        struct query *controller_call, *broker_call, *refresh_call;
        int64_t refresh_ms; /* when the cluster was asked last */

        int32_t broker;   /* -1: not known yet */
        int broker_at;    /* endpoint of the broker itself */
        bool broker_mute; /* it is registered without an admin listener */

        bool has_cause;   /* status.message explains the present wait, or what the verdict lacks */
        bool assumed;     /* `broker` is a pod's ordinal that the local broker has not confirmed */
        bool identifying; /* this stop waits for the local broker's ID before it requests anything */
        int64_t started_real_ms, ended_real_ms;
        int64_t before_ms; /* how long it had gone on when this process took it up */
        struct wait_override override;
        struct stop_status status;
        char broker_message[256]; /* why the broker itself does not answer */
        struct activity activity; /* of the main process */

        struct host_survey *survey;
        struct host_report host;
        int64_t surveyed_ms; /* 0: never */
        int failed_surveys;

        query_fn query;
        void *query_userdata;
        const char *query_id; /* as who drains under it; NULL: as somebody else */

        drain_run_fn on_change;
        void *userdata;
};

/* --- what the core asks for --- */

static void on_controller(const struct controller_result *res, void *userdata);
static void on_withdrawn(const struct controller_result *res, void *userdata);
static void on_broker(const struct controller_result *res, void *userdata);
static void on_surveyed(const struct host_report *report, void *userdata);

static uint32_t fresh_random(void)
{
        uint32_t n = 0;

        if (getrandom(&n, sizeof(n), GRND_NONBLOCK) != (ssize_t)sizeof(n))
                n = (uint32_t)clock_mono_us() * UINT32_C(2654435761); /* only spreads retries */
        return n;
}

/* Whether the node that will stop is this host's, whatever ID the configuration gives it. */
static bool concerns_this_host(const struct drain_run *run)
{
        return stop_is_local(&run->core.request) ||
               (stop_may_withdraw(&run->core.request) && run->core.request.host != HOST_STAYS);
}

static int send_request(struct drain_run *run, struct driver_request request, int endpoint, query_fn fn,
                        struct query **ret)
{
        request.broker = run->broker;
        request.local_stop = stop_is_local(&run->core.request);
        if (request.ask && !request.attempt.renew_only && request.op != DRIVER_DRAIN_UNDO) {
                request.host = run->host.stop;
                request.host.scope = run->core.request.host;
        }
        if (endpoint != ANY_ENDPOINT)
                request.endpoint = endpoints_get(&run->client->endpoints, endpoint);
        if (request.op == DRIVER_OWN_STATUS)
                request.local_stop = concerns_this_host(run);
        if (run->identifying && request.op == DRIVER_OWN_STATUS)
                request.broker = -1;
        return query_send(run->client, &request, fn, run, ret);
}

static int query_broker(struct drain_run *run, int endpoint, query_fn fn, struct query **ret)
{
        return send_request(run, (struct driver_request){.op = DRIVER_OWN_STATUS}, endpoint, fn, ret);
}

static int start_survey(struct drain_run *run)
{
        if (!run->survey)
                run->survey = host_survey_new(run->client, run->config, on_surveyed, run);
        return run->survey ? host_survey_start(run->survey, run->broker) : -ENOMEM;
}

static int start_controller_call(struct drain_run *run, enum drain_call call)
{
        static const enum driver_op ops[] = {[DRAIN_CALL_PUT] = DRIVER_DRAIN_START,
                                             [DRAIN_CALL_GET] = DRIVER_DRAIN_POLL,
                                             [DRAIN_CALL_DELETE] = DRIVER_DRAIN_UNDO,
                                             [DRAIN_CALL_LOOK] = DRIVER_DRAIN_POLL};
        struct driver_request request = {.op = ops[call]};
        const struct stop_request ask = drain_next_request(&run->core, clock_mono_ms(), &request.attempt);

        if (run->identifying)
                return -EAGAIN;
        if (run->broker < 0) {
                (void)snprintf(run->status.message, sizeof(run->status.message),
                               "cannot determine the broker ID: set broker.id; %s", run->broker_message);
                return -EDESTADDRREQ;
        }
        if (run->core.request.host != HOST_STAYS && call != DRAIN_CALL_DELETE &&
            clock_mono_ms() - run->surveyed_ms > SURVEY_MS)
                return start_survey(run);
        if (call == DRAIN_CALL_LOOK)
                request.attempt = (struct stop_attempt){0};
        else
                request.ask = &ask;
        return send_request(run, request, run->core.endpoint,
                            run->core.declined != DRAIN_IDLE ? on_withdrawn : on_controller,
                            &run->controller_call);
}

static void cancel_calls(struct drain_run *run)
{
        run->controller_call = query_cancel(run->controller_call);
        run->broker_call = query_cancel(run->broker_call);
}

/* Perform the effects. Returns true when a call could not be started: *ret_event is then what to feed next.
 */
static bool perform(struct drain_run *run, const struct drain_effects *fx, struct drain_event *ret_event)
{
        bool failed = false;

        if (fx->cancel_calls)
                cancel_calls(run);
        if (fx->call != DRAIN_CALL_NONE && start_controller_call(run, fx->call) < 0) {
                *ret_event = (struct drain_event){.type = DRAIN_EV_REPLY, .endpoint = -1};
                failed = true;
        }
        if (fx->ask_broker) /* a failure leaves no broker_call, which is handled below */
                (void)query_broker(run, run->broker_at, on_broker, &run->broker_call);
        if (fx->wake_ms == DRAIN_NEVER)
                loop_timer_disarm(run->timer);
        else
                loop_timer_arm(run->timer, MAX(fx->wake_ms - clock_mono_ms(), INT64_C(0)), 0);
        if (!failed && run->core.broker_asked && !run->broker_call) {
                *ret_event = (struct drain_event){.type = DRAIN_EV_BROKER_FAILED};
                failed = true;
        }
        return failed;
}

static void note_end(struct drain_run *run, enum drain_phase from)
{
        const struct stop_machine *d = &run->core;
        /* Redpanda has no place for a declaration. */
        bool is_recorded = d->ruling.gap != GAP_NO_SLOT && run->config->broker_kind != BROKER_REDPANDA;

        if (!drain_phase_is_ended(d->state) || from == d->state)
                return;
        run->ended_real_ms = clock_real_ms();
        if (d->state == DRAIN_CLUSTER_STOP && is_recorded && run->override.kind == OVERRIDE_SHUTDOWN)
                run->override.kind = OVERRIDE_RECORDED_SHUTDOWN;
        /* Somebody has undone the drain from another host. */
        if (d->state == DRAIN_LOST || d->state == DRAIN_ABORTED)
                run->override = (struct wait_override){0};
}

static void feed(struct drain_run *run, const struct drain_event *event)
{
        struct drain_event ev = *event;
        const struct evidence before = run->core.watch.evidence;
        enum drain_phase from = run->core.state;
        struct drain_effects fx;
        bool again;

        do {
                ev.random = fresh_random();
                drain_handle(&run->core, &ev, clock_mono_ms(), &fx);

                note_end(run, fx.from);
                again = perform(run, &fx, &ev);
        } while (again);
        if (event->type != DRAIN_EV_START)
                exit_log_change(run->broker, &before, &run->core.watch.evidence);
        if (run->on_change)
                run->on_change(run, from, run->userdata);
}

/* --- what comes back --- */

/* Sends the request that the core has in flight, if it was held back. */
static void resume_call(struct drain_run *run)
{
        if (run->core.call != DRAIN_CALL_NONE && !run->controller_call &&
            start_controller_call(run, run->core.call) < 0)
                feed(run, &(struct drain_event){.type = DRAIN_EV_REPLY, .endpoint = -1});
}

static void on_surveyed(const struct host_report *report, void *userdata)
{
        struct drain_run *run = userdata;

        run->host = *report;
        run->surveyed_ms = clock_mono_ms();
        /* The cluster rules on stops but does not list its nodes, so more attempts would fail too. */
        if (report->stop.ensemble == ENSEMBLE_PENDING && run->failed_surveys >= SURVEY_TRIES)
                run->host.stop.ensemble = ENSEMBLE_UNKNOWN;
        resume_call(run);
}

static void set_message(struct drain_run *run, const char *message)
{
        text_copy(run->status.message, sizeof(run->status.message), message);
}

/* Where a redirect led is asked first from now on. */
static int learn_endpoint(struct drain_run *run, const char *base)
{
        int at = endpoints_add(&run->client->endpoints, base);

        drain_set_endpoints(&run->core, run->client->endpoints.n);
        return at;
}

static void note_host_ruling(struct drain_run *run, struct ruling ruling, struct drain_event *ev)
{
        bool concerns_host = run->core.request.host == HOST_GOES_DOWN || ruling.decision == RULING_WAIT;
        struct reason text;

        ev->lost_ensemble =
                run->core.request.host == HOST_GOES_DOWN && run->host.stop.ensemble == ENSEMBLE_STOPPED;
        run->failed_surveys += ruling.cause == CAUSE_HOST_UNKNOWN;
        ev->with_neighbours = run->core.request.host == HOST_GOES_DOWN && run->host.stop.n_neighbours > 0;
        if ((concerns_host && host_report_explain(&run->host, run->broker, ruling.cause, &text)) ||
            (!run->status.message[0] && host_report_warn(&run->host, &run->core.request, ruling, &text))) {
                set_message(run, text.text);
                run->has_cause = true;
        }
}

/* The status keeps the reason why the drain has declined. */
static void on_withdrawn(const struct controller_result *res, void *userdata)
{
        feed(userdata, &(struct drain_event){.type = DRAIN_EV_REPLY,
                                             .endpoint = -1,
                                             .reply = drain_reply_of(res->reply.kind)});
}

static void on_controller(const struct controller_result *res, void *userdata)
{
        struct drain_event ev = {.type = DRAIN_EV_REPLY, .endpoint = -1, .reply = res->reply};
        struct drain_run *run = userdata;

        set_message(run, res->message);
        run->has_cause = res->has_cause;
        note_host_ruling(run, res->reply.ruling, &ev);
        drain_status_note_reply(&run->status, &res->reply, res->details, run->core.params.single);
        if (res->reply.kind == RESPONSE_OK)
                ev.endpoint = learn_endpoint(run, res->base);
        if (drain_reply_waits(&res->reply)) {
                ev.ahead = drain_reply_progress(&res->reply);
                forecast_add_progress(&run->status.forecast, &ev.ahead);
        }
        feed(run, &ev);
}

/* Nobody listens there, or another broker. Who drains from elsewhere may have named any of them first; and
 * what is configured may be reached where the cluster's name for it is not. So the two take turns. */
static void look_elsewhere(struct drain_run *run)
{
        int at = endpoints_of_broker(&run->client->endpoints, run->broker);

        if (at >= 0)
                run->broker_at = run->broker_at != at || run->client->endpoints.broker[0] >= 0 ? at : 0;
        else if (run->broker >= 0 && !run->broker_mute && clock_mono_ms() - run->refresh_ms >= REFRESH_MS)
                drain_run_refresh(run); /* there may have been no controller to ask before */
}

static void note_wrong_broker(struct drain_run *run, const struct broker_answer *a)
{
        (void)snprintf(run->broker_message, sizeof(run->broker_message), "%s is broker %d, not %d",
                       endpoints_get(&run->client->endpoints, run->broker_at), a->broker, run->broker);
        endpoints_set_broker(&run->client->endpoints, run->broker_at, a->broker);
        look_elsewhere(run);
}

/* Apache Kafka has no admin listener (K3), and need not be asked twice: the controller says "drained" only
 * after the broker itself has acknowledged the LeaderAndIsr that took away its last leadership. That is its
 * own view of zero (L1); anything less than "drained" is none. */
static bool acknowledged_zero(const struct drain_run *run)
{
        return run->broker_mute && run->core.controller_state == CONTROLLER_DRAINED &&
               run->core.remaining == 0;
}

/* The configuration is of another host when the broker that it names is none of our processes, or when ours
 * says that it is another one. */
static bool is_wrong_host(const struct drain_run *run, const struct broker_answer *a)
{
        enum main_process whose = main_process_is(run->core.request.main_pid, a->pid, a->started_real_ms);

        /* Exact where both are known. Process IDs and ages can coincide on identical hosts. */
        if (run->core.request.main_pid > 0 && run->core.request.invocation_id[0] && a->invocation_id[0])
                whose = strcmp(run->core.request.invocation_id, a->invocation_id) == 0 ? MAIN_PROCESS_OWN
                                                                                       : MAIN_PROCESS_OTHER;
        if (concerns_this_host(run) && a->on_this_host)
                whose = MAIN_PROCESS_OWN;
        return whose == (a->broker == run->broker ? MAIN_PROCESS_OTHER : MAIN_PROCESS_OWN);
}

/* The broker that SIGTERM will reach is the local one, so its ID overrides the pod's ordinal. Without a
 * response, as from a controller or a broker that hangs, the ordinal is all that is known. */
static void identify(struct drain_run *run, const struct broker_answer *local)
{
        run->identifying = false;
        if (!local)
                return;
        if (local->broker != run->broker)
                slog_warning("broker-id-corrected",
                             "the pod's ordinal is not the local broker's ID; set broker.id.offset",
                             SL_INT("assumed", run->broker), SL_INT("broker", local->broker));
        drain_run_set_broker(run, local->broker);
}

static struct node_probe probe_of(struct drain_run *run, const struct controller_result *res)
{
        /* The endpoint is then another broker's. */
        if (run->broker_mute)
                return (struct node_probe){0};
        /* The main process of a Kafka unit may be a script, so that driver finds the node's process itself.
         */
        if (run->config->broker_kind == BROKER_KAFKA)
                return res->probe ? *res->probe : (struct node_probe){0};
        return main_process_probe(run->core.request.main_pid, res->contact, &run->activity);
}

static void on_broker(const struct controller_result *res, void *userdata)
{
        struct drain_event ev = {.type = DRAIN_EV_BROKER_FAILED};
        struct drain_run *run = userdata;
        const struct broker_answer *a = res->broker;

        if (run->identifying)
                identify(run, a);
        if (a && run->broker < 0)
                run->broker = a->broker;
        if (a && is_wrong_host(run, a)) {
                ev.type = DRAIN_EV_WRONG_HOST;
        } else if (a && a->broker == run->broker) {
                run->broker_message[0] = '\0';
                ev.type = DRAIN_EV_BROKER_ANSWER;
                ev.broker.epoch = a->epoch;
                /* A broker that has never registered has nothing to drain, and may never be able to. Nor
                 * may the proof name it: a resumed drain would take it for the process of its own epoch. */
                ev.broker.process_ms = a->epoch == DRAIN_UNKNOWN && strcmp(a->state, "starting") == 0
                                               ? 0
                                               : a->started_real_ms;
                ev.broker.leaders = a->leaders;
                ev.broker.single = a->leaders_rf1;
                ev.broker.zookeeper_down = a->zookeeper_down;
                ev.proof.source = PROOF_SIGHTING;
                ev.proof.seen = (struct proof_sighting){.process_ms = ev.broker.process_ms,
                                                        .epoch = a->epoch,
                                                        .count = a->abandoned_records,
                                                        .leads = a->leaders != 0};
        } else if (acknowledged_zero(run)) {
                run->broker_message[0] = '\0';
                ev.type = DRAIN_EV_BROKER_ANSWER;
                ev.broker.epoch = run->core.epoch;
        } else if (a) {
                note_wrong_broker(run, a);
        } else {
                ev.probe = probe_of(run, res);
                if (concerns_this_host(run) ||
                    endpoints_of_broker(&run->client->endpoints, run->broker) == run->broker_at)
                        ev.proof.source = run->config->broker_kind == BROKER_STEPDOWN &&
                                                          ev.probe.contact == CONTACT_HANGS
                                                  ? PROOF_HANG
                                                  : PROOF_SILENCE;
                text_copy(run->broker_message, sizeof(run->broker_message), res->message);
                look_elsewhere(run);
        }
        feed(run, &ev);
}

static int on_timer(struct loop *l, void *userdata)
{
        (void)l;
        feed(userdata, &(struct drain_event){.type = DRAIN_EV_TICK});
        return 0;
}

/* --- endpoints of the cluster --- */

/* There may be more brokers than endpoints are kept: the one that is drained comes first. */
static void learn_members(struct drain_run *run, const struct cluster_doc *a, bool own)
{
        for (size_t i = 0; i < a->brokers.n; i++) {
                const struct doc_member *m = &a->brokers.items[i];

                if ((m->id == run->broker) != own || !m->admin)
                        continue;
                run->broker_mute = run->broker_mute || (m->admin[0] == '\0' && own);
                if (m->admin[0] != '\0')
                        endpoints_set_broker(&run->client->endpoints,
                                             endpoints_add(&run->client->endpoints, m->admin), m->id);
        }
}

static void on_cluster(const struct controller_result *res, void *userdata)
{
        struct drain_run *run = userdata;
        int controller;

        if (!res->doc)
                return;
        run->broker_mute = false;
        learn_members(run, &res->doc->cluster, true);
        learn_members(run, &res->doc->cluster, false);
        drain_set_endpoints(&run->core, run->client->endpoints.n);
        /* Not by way of this host's own broker, which may hang by the time it is to be drained. */
        controller = endpoints_of_broker(&run->client->endpoints, res->doc->cluster.common.controller);
        if (controller >= 0 && !drain_phase_is_active(run->core.state))
                drain_prefer_endpoint(&run->core, controller);
}

void drain_run_refresh(struct drain_run *run)
{
        if (run->refresh_call || !driver_has(run->config->broker_kind, DRIVER_LISTS_ENDPOINTS))
                return;
        run->refresh_ms = clock_mono_ms();
        /* After a failure the configured endpoints remain. */
        (void)send_request(run, (struct driver_request){.op = DRIVER_CLUSTER}, ANY_ENDPOINT, on_cluster,
                           &run->refresh_call);
}

/* --- one question without a drain --- */

static int ask_query(struct drain_run *run);

static void on_query(const struct controller_result *res, void *userdata)
{
        struct drain_run *run = userdata;
        query_fn fn = TAKE_PTR(run->query);

        fn(res, run->query_userdata);
}

static void fail_query(struct drain_run *run, const char *message)
{
        on_query(&(struct controller_result){.error = -EHOSTUNREACH, .message = message}, run);
}

static void on_query_broker(const struct controller_result *res, void *userdata)
{
        struct drain_run *run = userdata;

        if (res->broker)
                run->broker = res->broker->broker;
        if (!res->broker || ask_query(run) < 0)
                fail_query(run, res->message);
}

static int ask_query(struct drain_run *run)
{
        const struct stop_request ask = stop_request_of_drain(run->query_id ?: "");
        const struct driver_request poll = {
                .op = DRIVER_DRAIN_POLL, .ask = run->query_id ? &ask : NULL, .attempt.renew_only = true};

        if (run->broker < 0)
                return query_broker(run, 0, on_query_broker, &run->controller_call);
        return send_request(run, poll, ANY_ENDPOINT, on_query, &run->controller_call);
}

/* What is asked for now matters more; the question was about the state before. */
static void drop_query(struct drain_run *run)
{
        if (!run->query)
                return;
        run->controller_call = query_cancel(run->controller_call);
        fail_query(run, "superseded by a drain request");
}

int drain_run_query(struct drain_run *run, const char *renew, query_fn fn, void *userdata)
{
        int r;

        if (run->query || drain_phase_is_active(run->core.state))
                return -EBUSY;
        run->query = fn;
        run->query_userdata = userdata;
        run->query_id = renew;
        r = ask_query(run);
        if (r < 0)
                run->query = NULL;
        return r;
}

int drain_run_send(struct drain_run *run, enum driver_op op, query_fn fn, void *userdata, struct query **ret)
{
        const struct driver_request request = {.op = op,
                                               .endpoint = endpoints_get(&run->client->endpoints, 0),
                                               .broker = run->broker,
                                               .local_stop = stop_is_local(&run->core.request)};

        return query_send(run->client, &request, fn, userdata, ret);
}

/* --- verbs --- */

static int name_drain(struct stop_request *request)
{
        struct uuid id;
        int r = request->drain_id[0] ? 0 : uuid_random(&id);

        if (r == 0 && !request->drain_id[0])
                uuid_format(&id, request->drain_id);
        return r;
}

/* Adds what this process knows to a caller's request. */
static struct stop_request complete_request(struct drain_run *run, const struct stop_request *given)
{
        bool service_waits = stop_is_local(&run->core.request) && drain_phase_is_active(run->core.state);
        /* Redpanda has no record, so there a declaration concerns only this node. */
        bool repeats_shutdown =
                run->config->broker_kind == BROKER_REDPANDA && drain_run_override(run) == OVERRIDE_SHUTDOWN;
        struct stop_request r = *given;

        if (!driver_has(run->config->broker_kind, DRIVER_JUDGES_HOSTS))
                r.host = HOST_STAYS;
        /* A pod that is deleted may come back with another volume. */
        r.keeps_disk = r.terms.intent == STOP_INTENT_RESTART && !getenv("KUBERNETES_SERVICE_HOST");
        wait_override_apply(&run->override, &r, service_waits, clock_mono_ms());
        r.cluster_stop |= repeats_shutdown;
        return r;
}

static void join(struct drain_run *run, const struct stop_request *next)
{
        const struct stop_settings settings = sidecar_config_settings(run->config);
        enum host_scope host = run->core.request.host;

        drain_join(&run->core, &settings, next, clock_mono_ms());
        run->status.before_stop |= next->before_stop;
        /* The response in flight could clear the stop of this node alone. */
        if (run->core.request.host != host) {
                run->controller_call = query_cancel(run->controller_call);
                resume_call(run);
        }
}

static void begin(struct drain_run *run, const struct stop_request *request, bool in_shutdown)
{
        const struct stop_settings settings = sidecar_config_settings(run->config);

        run->status = (struct stop_status){.controller = -1, .before_stop = request->before_stop};
        run->has_cause = false;
        (void)activity_has_paused(&run->activity, request->main_pid); /* the first reading */
        run->survey = host_survey_free(run->survey);
        run->host = (struct host_report){0};
        run->surveyed_ms = run->failed_surveys = 0;
        run->identifying = stop_is_local(request) && run->assumed;
        run->ended_real_ms = 0;
        run->started_real_ms = request->started_real_ms > 0 ? request->started_real_ms : clock_real_ms();
        run->before_ms =
                request->started_real_ms > 0 ? MAX(clock_real_ms() - run->started_real_ms, INT64_C(0)) : 0;
        drain_prepare(&run->core, &settings, request, run->before_ms);
        drain_run_refresh(run);
        feed(run, &(struct drain_event){.type = DRAIN_EV_START, .in_shutdown = in_shutdown});
}

int drain_run_start(struct drain_run *run, const struct stop_request *request)
{
        enum override_kind override = drain_run_override(run);
        bool in_shutdown = override == OVERRIDE_SHUTDOWN || override == OVERRIDE_RECORDED_SHUTDOWN;
        struct stop_request completed;
        int r;

        drop_query(run);
        if (run->core.state == DRAIN_UNDOING) {
                drain_hurry_undo(&run->core, clock_mono_ms());
                feed(run, &(struct drain_event){.type = DRAIN_EV_TICK});
                return -EBUSY; /* its DELETE is on its way: what was asked for last must not overtake it */
        }
        completed = complete_request(run, request);
        if (drain_phase_is_active(run->core.state)) {
                join(run, &completed);
                return 0;
        }
        r = name_drain(&completed);
        if (r == 0)
                begin(run, &completed, in_shutdown);
        return r;
}

const struct stop_request *drain_run_request(const struct drain_run *run)
{
        return &run->core.request;
}

static void undo(struct drain_run *run, enum drain_event_type type)
{
        drop_query(run);
        if (run->started_real_ms == 0)
                run->started_real_ms = clock_real_ms();
        if (!drain_phase_is_active(run->core.state))
                run->before_ms = 0;
        /* Only a service whose hook is still waiting stops after an undo. */
        run->status.before_stop &=
                stop_is_local(&run->core.request) && drain_phase_is_active(run->core.state);
        run->override = (struct wait_override){0};
        run->ended_real_ms = 0;
        feed(run, &(struct drain_event){.type = type});
}

void drain_run_undo(struct drain_run *run)
{
        undo(run, DRAIN_EV_UNDO);
}

void drain_run_undo_own(struct drain_run *run, const char *requested_by)
{
        assert(requested_by[0]);
        text_copy(run->core.request.requested_by, sizeof(run->core.request.requested_by), requested_by);
        undo(run, DRAIN_EV_UNDO_OWN);
}

void drain_run_withdraw(struct drain_run *run)
{
        feed(run, &(struct drain_event){.type = DRAIN_EV_WITHDRAW});
}

enum override_kind drain_run_override(const struct drain_run *run)
{
        return wait_override_now(&run->override, clock_mono_ms());
}

void drain_run_lost(struct drain_run *run)
{
        feed(run, &(struct drain_event){.type = DRAIN_EV_LOST});
}

void drain_run_broker_gone(struct drain_run *run)
{
        run->override = (struct wait_override){0};
        feed(run, &(struct drain_event){.type = DRAIN_EV_BROKER_GONE});
}

int drain_run_identify(struct drain_run *run, const struct http_identity *who)
{
        return querier_identify(run->client, who);
}

void drain_run_set_broker(struct drain_run *run, int32_t broker)
{
        run->broker = broker;
        run->assumed = false;
}

/* --- the snapshot --- */

const struct stop_status *drain_run_status(struct drain_run *run)
{
        const struct stop_machine *d = &run->core;
        int64_t now_ms = clock_mono_ms();
        struct stop_status *s = &run->status;

        memcpy(s->drain_id, run->core.request.drain_id, sizeof(s->drain_id));
        memcpy(s->reason, run->core.request.reason, sizeof(s->reason));
        memcpy(s->requested_by, run->core.request.requested_by, sizeof(s->requested_by));
        s->intent = d->request.terms.intent;
        s->broker = run->broker;
        s->state = d->state;
        s->why = d->why;
        s->epoch = d->epoch;
        s->remaining = d->remaining;
        s->initial = d->initial;
        s->leaders = d->leaders;
        s->moved = d->moved;
        s->rf1_led = d->rf1_led;
        s->blocked_total = d->blocked;
        s->failures = d->failures;
        s->rate_milli = drain_rate_milli(d, now_ms);
        s->stalled = drain_is_stalled(d, now_ms);
        s->may_extend = drain_may_extend(d, now_ms);
        s->started_real_ms = run->started_real_ms;
        s->ended_real_ms = run->ended_real_ms;
        s->elapsed_ms = 0; /* by the clock that nobody sets */
        if (d->state != DRAIN_IDLE)
                s->elapsed_ms = run->before_ms + (drain_phase_is_ended(d->state) ? d->ended_ms : now_ms) -
                                d->started_ms;
        s->deadline_in_ms = drain_phase_is_active(d->state) ? d->deadline_ms - now_ms : 0;
        s->local_stop = stop_is_local(&run->core.request);
        s->ruling = d->ruling;
        s->terms = d->request.terms;
        s->terms.at_limit = stop_limit_of(&d->request);
        s->is_held = drain_is_blocked(d) && (d->state != DRAIN_REQUESTING || d->failures > 0);
        s->blocked_ms = s->is_held ? now_ms - d->progress_ms : 0;
        if (d->state == DRAIN_ABORTED && stop_outlasts_undo(&d->request))
                s->before_stop = false;
        if (stop_may_withdraw(&d->request) && drain_phase_is_ended(d->state) &&
            drain_phase_exit_status(d->state) != 0)
                s->before_stop = false;
        s->proof = d->proof;
        drain_status_count_risk(s);
        s->config_path = run->config->path;
        s->forecast = drain_phase_is_waiting(d->state) && !d->far_back
                              ? forecaster_ask(run->forecaster, FORECAST_FOR_STOP, run->broker)
                              : (struct forecast){.phase = FORECAST_NONE};
        drain_status_explain(s, d, run->has_cause, run->broker_message);
        drain_status_add_exit(s, d, run->broker_message, now_ms);
        return s;
}

const char *drain_run_broker_base(const struct drain_run *run)
{
        return endpoints_get(&run->client->endpoints, run->broker_at);
}

/* --- life --- */

int drain_run_new(struct loop *loop, const struct sidecar_config *config, drain_run_fn on_change,
                  void *userdata, struct drain_run **ret)
{
        cleanup_with(drain_run_freep) struct drain_run *run = calloc(1, sizeof(*run));
        const struct stop_settings settings = sidecar_config_settings(config);
        const struct stop_request idle = stop_plan(BY_OPERATOR, &(struct stop_options){0}, &config->limits);
        const struct drain_params params = stop_plan_params(&config->limits, &settings.pace, &idle);
        const struct driver_config driver = sidecar_config_driver(config);
        int r;

        if (!run)
                return -ENOMEM;
        run->config = config;
        run->on_change = on_change;
        run->userdata = userdata;
        run->broker = config->broker_id;
        run->assumed = config->id_from_name && config->broker_kind == BROKER_KAFKA;
        run->status.controller = -1;
        r = querier_new(loop, &driver, &run->client);
        if (r < 0)
                return r;

        stop_machine_init(&run->core, &params, run->client->endpoints.n);
        r = loop_add_timer(loop, on_timer, run, &run->timer);
        if (r == 0)
                r = forecaster_new(loop, config, NULL, NULL, &run->forecaster);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(run);
        return 0;
}

struct drain_run *drain_run_free(struct drain_run *run)
{
        if (!run)
                return NULL;
        (void)host_survey_free(run->survey);
        (void)querier_free(run->client);
        (void)forecaster_free(run->forecaster);
        (void)loop_timer_remove(run->timer);
        free(run);
        return NULL;
}
