#include "controller/drain/drain_evidence.h"

#include "controller/engine/roll_call.h"
#include "wire/error.h"

/* --- roll calls --- */

static bool needs_roll_call(const struct controller *c, const struct ctx_broker *b,
                            const struct drain_call *q)
{
        const struct znode_slot *s = c->drains->slot.cur;
        bool has_handed_over = b->drain && b->leaders_multi == 0;
        bool is_queued = !b->drain && s->n_holders > 0 && slot_waiter_of(s, b->id) &&
                         !slot_holder_of(c->drains->slot.cur, b->id);

        /* A shutdown of the cluster relies on no spare. */
        if (q->cluster_stop || slot_in_shutdown(s))
                return false;
        /* The evidence must come from the leaders that remain. */
        if (q->had_roll_call)
                return q->led_at_roll_call && has_handed_over;
        /* A long queue would poll all leaders constantly. Each stop's verdict still gets its roll call. */
        if (q->ask == ASK_START)
                return !is_queued;
        /* After SIGTERM the leaders move first, and only the exit waits. */
        return q->ask == ASK_GET && has_handed_over;
}

static void on_dropped(void *arg)
{
        drain_refuse(arg, KAFKA_NOT_CONTROLLER);
}

static void on_called(struct controller *c, void *arg)
{
        struct drain_call *q = arg;

        /* An undo has overtaken the request, whose sender may be gone. One that is not will retry. */
        if (q->ask == ASK_START && q->undos != ctx_broker(&c->ctx, q->broker_id)->undos)
                drain_answer(c, q, KAFKA_REQUEST_TIMED_OUT, false);
        else
                drain_serve(c, q);
}

bool drain_evidence_defers(struct controller *c, const struct ctx_broker *b, struct drain_call *q)
{
        if (!needs_roll_call(c, b, q))
                return false;
        q->had_roll_call = true;
        q->led_at_roll_call = b->leaders_multi > 0;
        q->undos = b->undos;
        if (roll_call(c, on_called, on_dropped, q) < 0)
                drain_refuse(q, KAFKA_UNKNOWN_SERVER_ERROR);
        return true;
}

bool drain_evidence_permits_exit(struct controller *c, struct drain *d)
{
        if (d->state == DRAIN_DRAINING || list_empty(&d->shutdowns))
                d->roll_call = 0;
        else if (d->roll_call <= 0)
                d->roll_call = roll_call(c, NULL, NULL, NULL);
        return d->roll_call > 0 && !roll_call_is_open(c, d->roll_call);
}

/* --- waits --- */

static void set_waited(struct controller *c, struct ctx_broker *b, bool has_waited)
{
        b->has_waited = has_waited;
        for (size_t i = 0; i < b->n_hosted; i++)
                ctx_partition(&c->ctx, b->hosted[i].partition)->slots[b->hosted[i].slot].has_waited =
                        has_waited;
}

void drain_evidence_resume(struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (slot_waiter_of(c->drains->slot.cur, b->id))
                        set_waited(c, b, true);
}

void drain_evidence_tick(struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (b->has_waited && !b->drain && loop_now_ms(c->loop) - b->waited_ms > SLOT_PATIENCE_MS &&
                    !slot_waiter_of(c->drains->slot.cur, b->id))
                        set_waited(c, b, false);
}
