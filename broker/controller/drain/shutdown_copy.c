#include "controller/drain/shutdown_copy.h"

#include "controller/drain/drain_call.h"
#include "wire/error.h"

/* Shorter than the sidecar's request timeout. */
#define HOLD_MS 4000

static struct copy_tally count(const struct controller *c)
{
        struct copy_tally tally = {0};

        map_for_each (struct ctx_broker, b, c->ctx.brokers) {
                int64_t uncopied = 0;
                bool reported = b->sender && sender_uncopied_records(b->sender, &uncopied);

                if (b->leaders_multi > 0)
                        copy_tally_add(&tally, reported, uncopied);
        }
        return tally;
}

static struct drain_call *take_held(struct controller *c)
{
        struct list *held = &c->drains->held;
        struct drain_call *q;

        if (!held->next || list_empty(held))
                return NULL;
        q = list_entry(held->next, struct drain_call, node);
        list_remove(&q->node);
        return q;
}

bool shutdown_copy_store(const struct controller *c, struct znode_slot *next)
{
        return shutdown_is_in_effect(&c->shutdown) && !shutdown_needs_count(&c->shutdown) &&
               slot_advance_shutdown(next, SHUTDOWN_STORED);
}

void shutdown_copy_update(struct controller *c)
{
        struct drain_call *q;

        if (shutdown_follow(&c->shutdown, c->drains->slot.cur->shutdown, loop_now_ms(c->loop))) {
                sender_announce_brokers(c);
                sender_kick_all(c);
        }
        if (shutdown_needs_count(&c->shutdown) && ctl_is_active(c)) {
                shutdown_count(&c->shutdown, count(c));
                if (!shutdown_needs_count(&c->shutdown))
                        slot_settle_soon(c);
        }
        while (!shutdown_holds_stops(&c->shutdown) && (q = take_held(c))) {
                /* The shutdown was called off, so this broker has to transfer its leaders after all. */
                if (!shutdown_is_in_effect(&c->shutdown) && q->ask == ASK_SHUTDOWN)
                        drain_answer_held(c, q);
                else
                        drain_answer_stop(c, q);
        }
}

void shutdown_copy_tick(struct controller *c)
{
        if (!shutdown_needs_count(&c->shutdown))
                return;
        voice_check(c);
        sender_announce_brokers(c); /* the responses carry new counts */
        sender_kick_all(c);
        list_for_each_safe (it, tmp, &c->drains->held) {
                struct drain_call *q = list_entry(it, struct drain_call, node);

                if (q->ask == ASK_SHUTDOWN || loop_now_ms(c->loop) < q->until_ms)
                        continue;
                list_remove(&q->node);
                drain_answer_held(c, q);
        }
}

void shutdown_copy_hold(struct controller *c, struct drain_call *q)
{
        q->until_ms = loop_now_ms(c->loop) + HOLD_MS;
        list_push_back(&c->drains->held, &q->node);
        shutdown_copy_update(c);
}

struct forced_moves shutdown_copy_risk(const struct controller *c, int32_t broker)
{
        struct forced_moves forced = slot_forced_moves(c, broker);
        struct copy_tally tally = c->shutdown.tally;

        copy_tally_add(&tally, true, forced.records_at_risk);
        forced.records_at_risk = copy_tally_at_risk(&tally);
        return forced;
}

void shutdown_copy_forget(struct controller *c)
{
        struct drain_call *q;

        c->shutdown = (struct shutdown){0};
        while ((q = take_held(c)))
                drain_refuse(q, KAFKA_NOT_CONTROLLER);
}
