/* A stop: the drain of a real client, then the broker's controlled shutdown after
 * broker/server/shutdown.c, and its restart. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "operator.h"
#include "wire/error.h"

#define RETRY_MS    500
#define DEADLINE_MS 12000
#define FORCE_MS    9000
#define LEAVING_MS  5000
#define TURN_MS     20000
#define BACKOFF_MS  5000
#define ATTEMPTS    3

static bool has_died(const struct operation *o)
{
        return !o->subject->runs || o->subject->life != o->life;
}

/* --- the end of the process --- */

static void on_restart(struct event *e)
{
        struct operation *o = container_of(e, struct operation, event);

        if (host_is_lost(o->subject->id)) {
                event_schedule(e, NULL, RETRY_MS, on_restart);
                return;
        }
        o->restarted_ms = time_ms;
        broker_start(o->subject);
        for (struct fault *f = world.faults; o == world.operations && f < world.faults + world.n_faults; f++)
                if (f->follows_restart)
                        fault_schedule(f, f->delay_ms);
        operation_end(o);
}

static void give_verdict(struct operation *o, bool is_protected)
{
        if (o->verdict_ms != NEVER)
                return;
        o->verdict_ms = o->ruled_ms ?: time_ms;
        /* The process itself reports a session that it has lost during its stop. */
        o->is_protected = is_protected && !has_died(o) && o->subject->epoch == o->epoch;
        trace("VERDICT on broker %d: %s", (int)o->subject->id, o->is_protected ? "protected" : "unprotected");
        judge_on_verdict(o);
}

static void on_process_exit(struct event *e)
{
        struct operation *o = container_of(e, struct operation, event);

        if (!has_died(o))
                broker_exit(o->subject);
        o->exited_ms = time_ms;
        event_schedule(e, NULL, o->downtime_ms, on_restart);
}

static void finish_shutdown(struct operation *o, bool is_protected)
{
        give_verdict(o, is_protected);
        event_schedule(&o->event, has_died(o) ? NULL : &o->subject->process, 0, on_process_exit);
}

/* --- controlled shutdown --- */

static void on_shutdown(const struct controller_shutdown_result *res, void *userdata)
{
        struct request_to_controller *q = userdata;

        q->error = res->error;
        q->stop.leaders = (int32_t)res->n;
        q->stop.is_ahead = res->holder;
        q->stop.ruled_ms = time_ms;
        q->stop.is_protected = res->gap == GAP_NONE && res->isr_needed == 0 && res->forced.n == 0 &&
                               res->forced.records_at_risk == 0 && !res->holder;
        call_respond(&q->call);
}

static void ask_shutdown(struct controller *c, struct request_to_controller *q)
{
        const struct operation *o = q->operation;

        controller_controlled_shutdown(
                c,
                &(struct controller_shutdown){.broker_id = o->subject->id,
                                              .broker_epoch = q->epoch,
                                              .wait_ms = 1000,
                                              .follows = true,
                                              .restarting = true,
                                              .leaving = time_ms - o->signalled_ms >= LEAVING_MS},
                on_shutdown, q);
}

static void on_shutdown_result(struct request_to_controller *q);

static void on_attempt(struct event *e)
{
        struct operation *o = container_of(e, struct operation, event);

        if (has_died(o) || o->subject->epoch < 0) {
                finish_shutdown(o, false);
                return;
        }
        o->subject->is_stopping = true;
        operator_ask(&(struct request_to_controller){.ask = ask_shutdown,
                                                     .on_result = on_shutdown_result,
                                                     .operation = o,
                                                     .epoch = o->subject->epoch,
                                                     .timeout_ms = 30000},
                     o->subject->id, 0);
}

/* The controller's count holds only while the broker itself knows of a cluster shutdown. */
static bool has_uncounted_records(const struct broker *b)
{
        for_each_partition (p)
                if (b->replicas[p].m.role == ROLE_LEADER && world.partitions[p].n_replicas > 1 &&
                    !b->cluster_stops)
                        return true;
        return false;
}

static void on_shutdown_result(struct request_to_controller *q)
{
        struct operation *o = q->operation;
        bool is_done = q->error == KAFKA_NONE && q->stop.leaders == 0;
        bool is_free = q->error == KAFKA_NOT_CONTROLLER || q->error == KAFKA_UNKNOWN_SERVER_ERROR ||
                       q->error == KAFKA_OPERATION_NOT_ATTEMPTED ||
                       (q->error == KAFKA_NONE && q->stop.is_ahead);

        o->ruled_ms = is_done ? q->stop.ruled_ms : 0;
        if (is_free && time_ms - o->signalled_ms < TURN_MS)
                event_schedule(&o->event, &o->subject->process, RETRY_MS, on_attempt);
        else if (is_done || is_free || ++o->attempts == ATTEMPTS)
                finish_shutdown(o, is_done && q->stop.is_protected && !has_uncounted_records(o->subject));
        else
                event_schedule(&o->event, &o->subject->process, BACKOFF_MS, on_attempt);
}

static void send_sigterm(struct operation *o)
{
        trace("SIGTERM to broker %d", (int)o->subject->id);
        o->signalled_ms = time_ms;
        event_schedule(&o->event, &o->subject->process, 0, on_attempt);
}

/* --- the admin API and its driver --- */

static enum controller_drain_state state_of(const struct drain_status *s)
{
        enum controller_drain_state state = CONTROLLER_NONE;

        while (strcmp(controller_state_name(state), drain_state_name(s->state)) != 0)
                state++;
        return state;
}

/* As on_drain() in broker/admin/drain.c. */
static enum response_kind kind_of(int16_t error, const struct drain_status *s)
{
        if (!s || error == KAFKA_NOT_CONTROLLER)
                return RESPONSE_UNAVAILABLE;
        if (error == KAFKA_BROKER_NOT_AVAILABLE)
                return RESPONSE_UNKNOWN_NODE;
        if (error == KAFKA_OPERATION_NOT_ATTEMPTED)
                return RESPONSE_WAIT;
        if (error != KAFKA_NONE && error != KAFKA_INVALID_REQUEST)
                return RESPONSE_UNAVAILABLE;
        if (s->stale)
                return s->ended ? RESPONSE_UNDONE : RESPONSE_STALE;
        return RESPONSE_OK;
}

static struct drain_reply reply_of(int16_t error, const struct drain_status *s)
{
        struct drain_reply r = drain_reply_of(kind_of(error, s));

        if (r.kind != RESPONSE_OK && r.kind != RESPONSE_WAIT) {
                r.zookeeper_down = s && error != KAFKA_NOT_CONTROLLER && !s->zookeeper_available;
                return r;
        }
        r.remaining = (int32_t)s->leaders_remaining;
        r.queue = s->queue;
        r.ruling = r.kind == RESPONSE_WAIT ? ruling_of_refusal(s->ruling, !s->unsafe) : s->ruling;
        if (r.kind == RESPONSE_WAIT)
                return r;
        r.zookeeper_down = !s->zookeeper_available;
        r.state = state_of(s);
        (void)snprintf(r.drain_id, sizeof(r.drain_id), "%s", s->drain_id);
        r.epoch = s->broker_epoch;
        r.generation = s->controller_epoch;
        r.moved = (int32_t)s->leaders_moved;
        r.rf1_led = (int32_t)s->single_replica;
        r.isr_needed = (int32_t)s->isr_needed;
        r.forced = (struct forced_report){true, s->forced.n, s->forced.records_at_risk};
        drain_reply_derive_ruling(&r, false);
        return r;
}

static void on_status(int16_t error, const struct drain_status *s, void *userdata)
{
        struct request_to_controller *q = userdata;
        struct drain_reply *reply = scratch(sizeof(*reply));

        *reply = reply_of(error, s);
        q->error = KAFKA_NONE;
        q->drain.reply = reply;
        if (s && error == KAFKA_NONE)
                judge_on_drain_status(q->operation, s);
        call_respond(&q->call);
}

static struct drain_reply result_of(const struct request_to_controller *q)
{
        return q->error == KAFKA_NONE ? *q->drain.reply : drain_reply_of(RESPONSE_NONE);
}

static void ask_start(struct controller *c, struct request_to_controller *q)
{
        const struct stop_request *ask = q->drain.ask;
        struct drain_request request = {.broker_id = q->operation->subject->id,
                                        .broker_epoch = ask->epoch,
                                        .drain_id = ask->drain_id,
                                        .reason = "a schedule",
                                        .terms = ask->terms,
                                        .replace = ask->replace,
                                        .cluster_stop = ask->cluster_stop,
                                        .abandoned = ask->proof.abandoned};

        request.terms.deadline_ms = clock_real_ms() + MAX(ask->terms.deadline_ms, INT64_C(1));
        controller_drain_start(c, &request, on_status, q);
}

static void ask_status(struct controller *c, struct request_to_controller *q)
{
        controller_drain_get(c, q->operation->subject->id, q->drain.ask->drain_id, &(struct host_stop){0},
                             on_status, q);
}

static void ask_undo(struct controller *c, struct request_to_controller *q)
{
        controller_drain_undo(c, q->operation->subject->id, -1, on_status, q);
}

static const struct stop_request *keep(const struct stop_request *ask)
{
        return memcpy(scratch(sizeof(*ask)), ask, sizeof(*ask));
}

/* --- the hook --- */

/* The defaults. */
static const struct wait_limits limits = {.deadline_ms = 1500000,
                                          .stop_timeout_ms = 1800000,
                                          .budgets = {.no_controller_ms = 60000, .silent_ms = 30000},
                                          .deadline_policy = DEADLINE_BLOCK};

/* The judge knows which of these could have kept its broker running, whatever the plan says of them. */
static enum stop_caller caller_of(const struct operation *o)
{
        static const enum stop_caller careful[] = {BY_ROLL, BY_ROLL_JOB, BY_EVICTION, BY_TURN};
        static const enum stop_caller timed[] = {BY_REBOOT, BY_POWEROFF, BY_POD_HOOK, BY_PRESTOP};
        size_t i = (size_t)o->began_ms % ARRAY_SIZE(careful);

        return o->kind == OPERATION_DRAIN        ? careful[i]
               : o->kind == OPERATION_TIMED_STOP ? timed[i]
                                                 : BY_SERVICE;
}

static void on_undo_result(struct request_to_controller *q)
{
        if (result_of(q).kind == RESPONSE_OK)
                operation_end(q->operation);
        else
                operator_ask(q, 0, RETRY_MS);
}

static void release(struct operation *o, bool is_protected)
{
        event_cancel(&o->force);
        /* In a shutdown, the controlled shutdown reports the records at risk. */
        if (o->kind != OPERATION_SHUTDOWN)
                give_verdict(o, is_protected);
        if (o->kind == OPERATION_DRAIN)
                operator_ask(&(struct request_to_controller){.ask = ask_undo,
                                                             .on_result = on_undo_result,
                                                             .operation = o},
                             0, o->downtime_ms);
        else if (has_died(o))
                finish_shutdown(o, false);
        else
                send_sigterm(o);
}

/* The controller rejects the ID of a drain that is over. */
static void renew_drain_id(struct operation *o)
{
        (void)snprintf(o->drain_id, sizeof(o->drain_id), "drain-%d", (int)draw(1000000));
}

static void request_drain(struct operation *o)
{
        const struct stop_options given = {.deadline_ms = caller_of(o) == BY_SERVICE ? 0 : DEADLINE_MS,
                                           .intent = STOP_INTENT_RESTART,
                                           .force = o->is_forced ? FORCE_BY_OPERATOR : FORCE_NONE};
        struct stop_request r = stop_plan(caller_of(o), &given, &limits);

        r.replace = o->is_forced;
        r.cluster_stop = o->kind == OPERATION_SHUTDOWN;
        memcpy(r.drain_id, o->drain_id, sizeof(o->drain_id));
        hook_request(o->hook, &r);
}

static void on_force(struct event *e)
{
        struct operation *o = container_of(e, struct operation, force);

        o->is_forced = true;
        /* Between two drains, the next one brings it. */
        if (!event_is_scheduled(&o->event))
                request_drain(o);
}

static void on_next_drain(struct event *e)
{
        struct operation *o = container_of(e, struct operation, event);

        renew_drain_id(o);
        if (has_died(o))
                release(o, false);
        else
                request_drain(o);
}

static void on_drain_done(bool has_succeeded, bool is_protected, void *userdata)
{
        struct operation *o = userdata;
        /* A careful caller tries again, and so does a hook that blocks. */
        bool repeats = o->kind != OPERATION_TIMED_STOP && !o->is_forced && !has_died(o);

        if (!has_succeeded && repeats)
                event_schedule(&o->event, NULL, RETRY_MS, on_next_drain);
        else
                release(o, is_protected);
}

static void on_drain_result(struct request_to_controller *q)
{
        const struct drain_reply reply = result_of(q);

        if (has_died(q->operation))
                hook_broker_gone(q->operation->hook);
        else
                hook_reply(q->operation->hook, q->drain.ticket, &reply);
}

static void send_request(enum hook_call call, const struct stop_request *ask, uint32_t ticket, void *userdata)
{
        static void (*const asks[])(struct controller *, struct request_to_controller *) = {
                [HOOK_START] = ask_start, [HOOK_POLL] = ask_status, [HOOK_UNDO] = ask_undo};
        struct operation *o = userdata;

        operator_ask(&(struct request_to_controller){.ask = asks[call],
                                                     .on_result = on_drain_result,
                                                     .operation = o,
                                                     .timeout_ms = 5000,
                                                     .drain = {.ask = keep(ask), .ticket = ticket}},
                     o->subject->id, 0);
}

static struct own_view query_broker(void *userdata)
{
        const struct operation *o = userdata;
        const struct broker *b = o->subject;
        struct own_view v = {.contact = CONTACT_RESPONDS, .epoch = b->epoch, .process_ms = b->life + 1};

        if (has_died(o) || b->process.is_frozen)
                return (struct own_view){.contact = has_died(o) ? CONTACT_REFUSED : CONTACT_HANGS};
        for_each_partition (p)
                if (b->replicas[p].m.role == ROLE_LEADER)
                        (*(world.partitions[p].n_replicas > 1 ? &v.leaders : &v.single))++;
        return v;
}

static void begin_hook(struct operation *o)
{
        static const struct hook_ops ops = {send_request, query_broker, on_drain_done};

        o->hook = hook_new(&ops, &limits, o);
        if (o->kind == OPERATION_FORCED_STOP)
                event_schedule(&o->force, NULL, FORCE_MS, on_force);
        request_drain(o);
}

void stop_begin(struct operation *o)
{
        o->life = o->subject->life;
        o->epoch = o->subject->epoch;
        for_each_partition (p) {
                o->was_in_isr[p] =
                        ids_contain(judge_placement(p)->isr, judge_placement(p)->n_isr, o->subject->id);
                o->first_leader[p] = judge_placement(p)->leader;
        }
        renew_drain_id(o);
        if (!o->subject->runs)
                operation_end(o);
        else if (o->kind == OPERATION_SIGTERM)
                send_sigterm(o);
        else
                begin_hook(o);
}

/* --- a cluster shutdown that is abandoned halfway --- */

static void on_declaration_result(struct request_to_controller *q)
{
        const struct operation *first = world.operations;
        struct operation *o = q->operation;
        const struct drain_reply reply = result_of(q);
        bool has_joined = reply.kind == RESPONSE_OK && reply.state == CONTROLLER_CLUSTER_STOP;
        bool is_over = reply.kind == RESPONSE_STALE || reply.kind == RESPONSE_UNDONE ||
                       (reply.kind == RESPONSE_OK && reply.state == CONTROLLER_NONE);

        if (o->verdict_ms == NEVER) {
                o->verdict_ms = has_joined ? time_ms : NEVER;
                o->is_late = has_died(first);
        }
        if (o->verdict_ms != NEVER && is_over) {
                operation_end(o);
                return;
        }
        /* The start of a broker ends only a shutdown that was declared before it. The operator ends any
         * other. */
        if (first->ended_ms != NEVER && (first->exited_ms == NEVER || o->is_late)) {
                q->ask = ask_undo;
                q->on_result = on_undo_result;
        } else if (o->verdict_ms != NEVER) {
                q->ask = ask_status;
        }
        operator_ask(q, 0, RETRY_MS);
}

void declaration_begin(struct operation *o)
{
        struct stop_request ask =
                stop_plan(BY_OPERATOR, &(struct stop_options){.intent = STOP_INTENT_RESTART}, &limits);

        renew_drain_id(o);
        memcpy(ask.drain_id, o->drain_id, sizeof(o->drain_id));
        ask.cluster_stop = true;
        operator_ask(&(struct request_to_controller){.ask = ask_start,
                                                     .on_result = on_declaration_result,
                                                     .operation = o,
                                                     .timeout_ms = 5000,
                                                     .drain.ask = keep(&ask)},
                     0, 0);
}
