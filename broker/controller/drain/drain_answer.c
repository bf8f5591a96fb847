/* Answers to requests about drains: each request gets exactly one, and is gone then. */
#include <errno.h>
#include <string.h>

#include "controller/drain/drain_call.h"
#include "controller/drain/stop_check.h"
#include "wire/error.h"

#define RISKS_LISTED 100

void drain_call_free(struct drain_call *q)
{
        free(q->id);
        free(q->reason);
        free(q->requested_by);
        free(q);
}

static void reply(struct drain_call *q, const struct controller_shutdown_result *res)
{
        q->shutdown_fn(res, q->userdata);
        drain_call_free(q);
}

void drain_refuse(struct drain_call *q, int16_t error)
{
        if (q->ask == ASK_SHUTDOWN) {
                reply(q, &(struct controller_shutdown_result){.error = error});
                return;
        }
        q->fn(error, NULL, q->userdata);
        drain_call_free(q);
}

void drain_answer_held(struct controller *c, struct drain_call *q)
{
        const struct znode_slot *s = c->drains->slot.cur;

        metric_add(&controller_metric_slot_refusals, 1);
        if (q->ask != ASK_SHUTDOWN)
                drain_answer(c, q, KAFKA_OPERATION_NOT_ATTEMPTED, false);
        else
                reply(q,
                      &(struct controller_shutdown_result){.error = KAFKA_OPERATION_NOT_ATTEMPTED,
                                                           .holder = s->n_holders ? &s->holders[0] : NULL});
}

/* A grant does not settle it: another replica can fail while the broker drains. */
static struct ruling rule_and_record(struct controller *c, const struct ctx_broker *b,
                                     const struct host_stop *host, const struct stop_check *sum,
                                     int32_t isr_needed)
{
        struct stop_facts facts = stop_check_facts(c, b, host, c->drains->slot.cur, sum, false, NULL);
        /* The drain keeps the broker in an ISR until its neighbour is back, which a reboot cannot wait for.
         */
        bool stays_needed = host->scope == HOST_GOES_DOWN && host->n_neighbours > 0 && sum->doomed > 0;
        struct ruling ruling;

        /* This broker may be the leader or the follower of records that are still being copied. */
        if (b->stopping && shutdown_holds_stops(&c->shutdown))
                return (struct ruling){RULING_WAIT, CAUSE_SHUTDOWN_SPREADS, GAP_NONE};
        if (isr_needed > 0 && !stays_needed && sum->spare_behind == 0 &&
            facts.cure[CAUSE_REPLICAS] == STOP_WAIT_NOTHING)
                facts.cure[CAUSE_REPLICAS] = STOP_WAIT_CATCH_UP;
        ruling = stop_ruling(&facts, (struct stop_policy){.forced = b->drain && b->drain->overruled});
        if (!b->drain)
                return ruling;
        /* The ControlledShutdown that follows knows nothing of the host, and must not erase its gap. */
        if (host->scope == HOST_GOES_DOWN)
                b->drain->host_gap = ruling.gap;
        drain_history_ruled(c, b->drain, b->drain->host_gap ?: ruling.gap);
        return ruling;
}

/* Polls skip this pass over all partitions while the controller is busy moving leaders. */
static bool needs_ruling(const struct drain_call *q, const struct drain_status *status)
{
        if (q->ask == ASK_START)
                return true;
        return status->state == DRAIN_DRAINING ? status->leaders_remaining == 0 : status->state != DRAIN_NONE;
}

void drain_answer(struct controller *c, struct drain_call *q, int16_t error, bool stale)
{
        cleanup_with(arena_donep) struct arena a = {0};
        const struct ctx_broker *b = ctx_broker(&c->ctx, q->broker_id);
        struct drain_status status;
        struct stop_check risks;

        if (stale)
                metric_add(&controller_metric_stale[STALE_BROKER_EPOCH], 1);
        if (q->ask == ASK_SHUTDOWN) {
                drain_refuse(q, stale ? KAFKA_STALE_BROKER_EPOCH : error);
                return;
        }
        arena_init(&a, 0);
        drain_status_fill(c, q->broker_id, stale, &a, &status);
        status.unsafe = error == KAFKA_OPERATION_NOT_ATTEMPTED && q->verdict == SLOT_UNSAFE;
        if (b && b->alive && needs_ruling(q, &status) &&
            stop_check_broker(c, b, &q->host, q->ask == ASK_START ? RISKS_LISTED : 0, &a, &risks) == 0) {
                status.risks = q->ask == ASK_START ? &risks : NULL;
                status.ruling = rule_and_record(c, b, &q->host, &risks, status.isr_needed);
                status.behind = risks.spare_behind > 0 ? &risks.behind : NULL;
                stop_check_note_waits(c, b->id, &risks);
                status.queue = slot_report_queue(c, c->drains->slot.cur, b->id);
        }
        /* Polls skip this pass over all partitions while the controller is busy moving them. */
        if (b && b->alive && !stale &&
            (q->ask == ASK_START || (status.state != DRAIN_NONE && status.state != DRAIN_DRAINING)))
                status.affected = stop_check_topics(c, b, &a, &status.n_affected);
        status.ended =
                stale && q->id && slot_id_is_over(c->drains->slot.cur, q->broker_id, q->broker_epoch, q->id);
        q->fn(error, &status, q->userdata);
        drain_call_free(q);
}

/* R25: what is still led now, after the moves. Partitions of topics that are being deleted do not count. */
static void answer_shutdown(struct controller *c, const struct ctx_broker *b, struct drain_call *q)
{
        cleanup_with(freep) struct controller_partition *remaining =
                calloc((size_t)MAX(b->leaders_multi, 0) + 1, sizeof(*remaining));
        struct controller_shutdown_result res = {.remaining = remaining,
                                                 .holder = slot_ahead_of(c->drains->slot.cur, b->id),
                                                 .isr_needed = b->drain->needed,
                                                 .forced = slot_forced_moves(c, b->id)};
        struct stop_check sum;

        if (!remaining) {
                drain_refuse(q, KAFKA_UNKNOWN_SERVER_ERROR);
                return;
        }
        for (size_t i = 0; i < b->n_hosted && res.n < (size_t)b->leaders_multi; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                if (p->leader == b->id && p->n_slots > 1 && !p->topic->deleting)
                        remaining[res.n++] = (struct controller_partition){.topic = p->topic->name,
                                                                           .partition = p->number};
        }
        if (stop_check_broker(c, b, &q->host, 0, NULL, &sum) == 0) {
                /* The stop also prolongs an outage that its replica was about to end. */
                res.isr_needed = MAX(res.isr_needed, MAX(sum.awaited, sum.prolongs));
                res.gap = rule_and_record(c, b, &q->host, &sum, res.isr_needed).gap;
                res.gap = b->drain->host_gap ?: res.gap;
        }
        reply(q, &res);
}

/* D4: as long as it is needed, and somebody may still get in sync instead. Who is stopped by a signal has
 * little time; its leaderships are with others by now. */
static bool is_worth_waiting(const struct controller *c, const struct drain *d)
{
        return d->needed > 0 && loop_now_ms(c->loop) - d->asked_ms < c->o.shutdown_gate_ms;
}

void drain_answer_shutdowns(struct controller *c, struct drain *d, bool ended)
{
        bool due = ended && !is_worth_waiting(c, d);

        list_for_each_safe (it, tmp, &d->shutdowns) {
                struct drain_call *q = list_entry(it, struct drain_call, node);

                if (!due && loop_now_ms(c->loop) < q->until_ms)
                        continue;
                list_remove(&q->node);
                answer_shutdown(c, d->b, q);
        }
}

void drain_refuse_shutdowns(struct drain *d)
{
        list_for_each_safe (it, tmp, &d->shutdowns) {
                struct drain_call *q = list_entry(it, struct drain_call, node);

                list_remove(&q->node);
                drain_refuse(q, KAFKA_NOT_CONTROLLER);
        }
}

/* D8. Partitions are still led; that is no reason to stay, for nobody is left to hand them over to. */
void drain_answer_stop(struct controller *c, struct drain_call *q)
{
        if (q->ask == ASK_SHUTDOWN)
                reply(q, &(struct controller_shutdown_result){.error = KAFKA_NONE,
                                                              .forced = shutdown_copy_risk(c, q->broker_id)});
        else
                drain_answer(c, q, KAFKA_NONE, false);
}
