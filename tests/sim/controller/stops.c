/* A stop: a fake hook that requests and polls a drain, then the broker's controlled shutdown after
 * broker/server/shutdown.c, and its restart. */
#include <stdio.h>

#include "base/clock.h"
#include "operator.h"
#include "stop/plan_core.h"
#include "wire/error.h"

#define POLL_MS     100
#define RETRY_MS    500
#define DEADLINE_MS 12000
#define FORCE_MS    9000
#define LEAVING_MS  5000
#define TURN_MS     20000
#define BACKOFF_MS  5000
#define ATTEMPTS    3

static void ask_start(struct controller *c, struct request_to_controller *q);
static void on_hook_result(struct request_to_controller *q);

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

/* --- the hook --- */

static void on_status(int16_t error, const struct drain_status *s, void *userdata)
{
        struct request_to_controller *q = userdata;

        q->error = error;
        if (s && error == KAFKA_NONE) {
                q->stop.state = s->stale ? DRAIN_NONE : s->state;
                q->stop.may_go = s->state == DRAIN_CLUSTER_STOP ||
                                 (s->ruling.decision == RULING_GO && s->leaders_remaining == 0 &&
                                  (s->state == DRAIN_DRAINED ||
                                   (s->state == DRAIN_INCOMPLETE && q->operation->is_forced)));
                q->stop.is_protected =
                        s->ruling.gap == GAP_NONE && s->forced.n == 0 && s->state == DRAIN_DRAINED;
                judge_on_drain_status(q->operation, s);
        }
        call_respond(&q->call);
}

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

static struct stop_terms terms_of(const struct operation *o)
{
        const struct stop_options given = {.deadline_ms = DEADLINE_MS,
                                           .intent = STOP_INTENT_RESTART,
                                           .force = o->is_forced ? FORCE_BY_OPERATOR : FORCE_NONE};
        const struct wait_limits limits = {.stop_timeout_ms = DEADLINE_MS, .deadline_policy = DEADLINE_BLOCK};
        struct stop_terms t = stop_plan(caller_of(o), &given, &limits).terms;

        /* The deadline of a service keeps moving ahead. */
        t.deadline_ms =
                t.at_limit == LIMIT_NONE ? 0 : clock_real_ms() - time_ms + o->began_ms + t.deadline_ms;
        return t;
}

static void ask_start(struct controller *c, struct request_to_controller *q)
{
        const struct operation *o = q->operation;

        /* A real hook names its broker's epoch, so a late request cannot drain the next process. */
        if (o->kind != OPERATION_DECLARE && has_died(o)) {
                on_status(KAFKA_STALE_BROKER_EPOCH, NULL, q);
                return;
        }
        controller_drain_start(c,
                               &(struct drain_request){.broker_id = o->subject->id,
                                                       .broker_epoch = -1,
                                                       .drain_id = o->drain_id,
                                                       .reason = "a schedule",
                                                       .terms = terms_of(o),
                                                       .cluster_stop = o->kind == OPERATION_SHUTDOWN ||
                                                                       o->kind == OPERATION_DECLARE,

                                                       .replace = o->is_forced},
                               on_status, q);
}

static void ask_status(struct controller *c, struct request_to_controller *q)
{
        controller_drain_get(c, q->operation->subject->id, q->operation->drain_id, &(struct host_stop){0},
                             on_status, q);
}

static void ask_undo(struct controller *c, struct request_to_controller *q)
{
        controller_drain_undo(c, q->operation->subject->id, -1, on_status, q);
}

static void on_undo_result(struct request_to_controller *q)
{
        if (q->error == KAFKA_NONE)
                operation_end(q->operation);
        else
                operator_ask(q, 0, RETRY_MS);
}

static void release(struct operation *o, bool is_protected)
{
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

static void on_hook_result(struct request_to_controller *q)
{
        struct operation *o = q->operation;
        int64_t waited_ms = time_ms - o->began_ms;
        bool forces = o->kind == OPERATION_FORCED_STOP && !o->is_forced && waited_ms >= FORCE_MS;
        bool drains = q->error == KAFKA_NONE && q->stop.state != DRAIN_NONE && q->stop.state != DRAIN_WAITING;

        if ((drains && q->stop.may_go) || has_died(o) ||
            (o->kind == OPERATION_TIMED_STOP && waited_ms >= DEADLINE_MS)) {
                release(o, drains && q->stop.may_go && q->stop.is_protected);
                return;
        }
        if (q->error == KAFKA_NONE && !drains && q->ask == ask_start)
                renew_drain_id(o);
        o->is_forced |= forces;
        q->ask = drains && !forces ? ask_status : ask_start;
        operator_ask(q, o->subject->id, drains && waited_ms < 2000 ? POLL_MS : RETRY_MS);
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
                operator_ask(&(struct request_to_controller){.ask = ask_start,
                                                             .on_result = on_hook_result,
                                                             .operation = o,
                                                             .timeout_ms = 5000},
                             o->subject->id, 0);
}

/* --- a cluster shutdown that is abandoned halfway --- */

static void on_declaration_result(struct request_to_controller *q)
{
        const struct operation *first = world.operations;
        struct operation *o = q->operation;
        bool has_joined = q->error == KAFKA_NONE && q->stop.state == DRAIN_CLUSTER_STOP;

        if (o->verdict_ms == NEVER) {
                o->verdict_ms = has_joined ? time_ms : NEVER;
                o->is_late = has_died(first);
        }
        if (o->verdict_ms != NEVER && q->error == KAFKA_NONE && q->stop.state == DRAIN_NONE) {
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
        renew_drain_id(o);
        operator_ask(&(struct request_to_controller){.ask = ask_start,
                                                     .on_result = on_declaration_result,
                                                     .operation = o,
                                                     .timeout_ms = 5000},
                     0, 0);
}
