/* A drain's life: begun when its broker has got the slot, taken up by a later controller (R28), ended by its
 * broker's end, by a newer life of it, or with the slot (D2). */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/slog.h"
#include "controller/drain/drain_call.h"
#include "controller/drain/drain_evidence.h"
#include "controller/drain/drain_history.h"
#include "controller/drain/leader_return.h"
#include "controller/engine/roll_call.h"

void drain_set_texts(struct drain *d, const struct drain_call *q)
{
        if (q->id && q->id[0])
                (void)snprintf(d->id, sizeof(d->id), "%s", q->id);
        if (q->reason && q->reason[0])
                (void)snprintf(d->reason, sizeof(d->reason), "%s", q->reason);
        if (q->requested_by && q->requested_by[0])
                (void)snprintf(d->requested_by, sizeof(d->requested_by), "%s", q->requested_by);
        if (q->terms.deadline_ms > 0)
                d->terms = q->terms;
}

/* Masked from here on: R13, R14. */
static int drain_make(struct controller *c, struct ctx_broker *b, const struct slot_holder *h)
{
        struct drain *d = calloc(1, sizeof(*d));

        if (!d)
                return -ENOMEM;
        list_init(&d->shutdowns);
        d->b = b;
        d->state = DRAIN_DRAINING;
        d->leaders_move = true; /* until a step has looked */
        d->epoch = b->epoch;
        d->since_ms = h->since_ms;
        d->updated_ms = clock_real_ms();
        d->terms = h->terms;
        d->asked_ms = h->asked_ms;
        d->leaders_initial = MAX(h->leaders, b->leaders_multi);
        d->moved = d->leaders_initial - b->leaders_multi;
        memcpy(d->id, h->drain_id, sizeof(d->id));
        memcpy(d->reason, h->reason, sizeof(d->reason));
        memcpy(d->requested_by, h->requested_by, sizeof(d->requested_by));
        b->drain = d;
        atomic_fetch_add(&c->n_drains, 1);
        drain_history_begin(c, d);
        /* Each transfer then waits until its successor has fetched. The verdict has a roll call of its own.
         */
        (void)!roll_call(c, NULL, NULL, NULL);
        voice_ask_all(c, b);
        sender_announce_brokers(c); /* so that consumers stop reading from its followers */
        return 0;
}

int drain_begin(struct controller *c, struct ctx_broker *b, const struct slot_holder *h)
{
        int r = drain_make(c, b, h);

        if (r < 0)
                return r;
        slog_notice("drain-started", "a broker is being drained", SL_INT("broker", b->id),
                    SL_INT("epoch", b->epoch), SL_STR("drain_id", h->drain_id), SL_STR("reason", h->reason),
                    SL_STR("requested_by", h->requested_by), SL_INT("leaders", b->drain->leaders_initial),
                    SL_INT("replicas", b->n_hosted));
        ctl_log_change(c, "Drain %s of broker %d started: leaders:%d replicas:%zu", h->drain_id, (int)b->id,
                       (int)b->drain->leaders_initial, b->n_hosted);
        return 0;
}

static bool holds_slot(const struct controller *c, const struct ctx_broker *b)
{
        return b->alive &&
               slot_drains_process(slot_holder_of(c->drains->slot.cur, b->id), ctx_broker_process(b));
}

void drain_resume(struct controller *c, struct ctx_broker *b)
{
        const struct slot_holder *h = slot_holder_of(c->drains->slot.cur, b->id);

        if (!ctl_is_active(c) || !holds_slot(c, b))
                return;
        b->stopping = slot_in_shutdown(c->drains->slot.cur);
        if (!b->stopping) {
                if (drain_make(c, b, h) < 0) {
                        ctl_resign_soon(c, "out of memory for a drain");
                        return;
                }
                slog_notice("drain-taken-over", "resuming a drain that still holds the slot",
                            SL_INT("broker", b->id), SL_STR("drain_id", h->drain_id),
                            SL_INT("leaders", b->leaders_multi));
                ctl_log_change(c, "Drain %s of broker %d goes on: leaders:%d", h->drain_id, (int)b->id,
                               (int)b->leaders_multi);
        }
        /* A stop that joins this drain later must still learn what the lost session has cost. */
        if (b->info.abandoned_epoch >= h->epoch)
                slot_on_forced(c, b->id, -1);
}

/* R28: what the controller before us had begun goes on before anybody is elected. Its numbers need all
 * partitions, so this comes last of all that is loaded. */
void drain_resume_all(struct controller *c)
{
        shutdown_copy_update(c); /* the first UpdateMetadata must not call a shutdown off */
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                drain_resume(c, b);
        drain_evidence_resume(c);
}

/* Forget the drain. Partitions are looked at again, because a draining broker is no candidate and this one
 * may be the one that somebody waits for. */
void drain_end(struct controller *c, struct ctx_broker *b, bool rejoin, enum drain_verdict_kind how)
{
        struct drain *d = b->drain;

        d->needed = 0; /* whoever waits for that waits no longer */
        drain_answer_shutdowns(c, d, true);
        drain_history_end(c, d, how);
        b->drain = NULL;
        b->mute = b->released = false;
        for (size_t i = 0; i < b->n_hosted; i++) {
                struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
                struct ctx_slot *s = &p->slots[b->hosted[i].slot];

                if (rejoin && s->stop_sent)
                        drain_follow_again(c, b, i);
                else if (s->stop_sent)
                        sender_cancel_stop(c, b->sender, p);
                s->stop_sent = s->stopped = s->stopping = p->warned = false;
                writer_mark(c, p, WRITER_NORMAL);
        }
        free(d);
        if (rejoin) {
                leader_return_on_back(c, b);
                sender_announce_brokers(c);
        }
        drain_publish_gauges(c);
        drain_schedule(c);
}

void drain_clear(struct controller *c, struct ctx_broker *b, const char *why)
{
        if (!b->drain)
                return;
        slog_notice("drain-cleared", "a drain has ended", SL_INT("broker", b->id),
                    SL_STR("drain_id", b->drain->id), SL_STR("reason", why),
                    SL_INT("moved", b->drain->moved));
        drain_end(c, b, false, DRAIN_ENDED_NOT);
}

static enum drain_verdict_kind how_it_ended(const struct znode_slot *s, const struct drain *d)
{
        static const enum drain_verdict_kind kinds[N_SLOT_ENDS] = {
                [SLOT_END_RETURNED] = DRAIN_ENDED_NOT,
                [SLOT_END_UNDONE] = DRAIN_ENDED_UNDONE,
                [SLOT_END_EXPIRED] = DRAIN_ENDED_EXPIRED,
                [SLOT_END_REPLACED] = DRAIN_ENDED_REPLACED,
        };

        for (size_t i = s->n_ended; i > 0; i--)
                if (s->ended[i - 1].broker == d->b->id && strcmp(s->ended[i - 1].drain_id, d->id) == 0)
                        return kinds[s->ended[i - 1].how];
        return DRAIN_ENDED_UNDONE;
}

/* The stop of the whole cluster is off, for this broker at least. What a drain before it had stopped follows
 * again. */
static void follow_after_all(struct controller *c, struct ctx_broker *b)
{
        for (size_t i = 0; i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                if (p->has_state && !p->topic->deleting && !ctx_in_isr(p, b->id))
                        drain_follow_again(c, b, i);
        }
}

/* It does not hold the slot any more (undone, taken over, or its lease ran out), or the whole cluster stops.
 */
void drain_follow_slot(struct controller *c)
{
        struct znode_slot *slot = c->drains->slot.cur;
        size_t cursor = 0;
        void *v;

        while (map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                struct ctx_broker *b = v;
                bool holds = holds_slot(c, b);
                bool was_stopping = b->stopping;

                b->stopping = holds && slot_in_shutdown(slot);
                if (was_stopping && !b->stopping && b->alive) {
                        follow_after_all(c, b);
                        if (holds)
                                drain_resume(c, b);
                        else
                                leader_return_on_back(c, b);
                }
                if (!b->drain || (holds && !slot_in_shutdown(slot)))
                        continue;
                slog_notice("drain-undone", "drain undone; the broker may lead and rejoin the ISRs",
                            SL_INT("broker", b->id), SL_STR("drain_id", b->drain->id),
                            SL_STR("why", b->stopping ? "the cluster is shutting down"
                                                      : "the broker does not hold the drain slot"));
                ctl_log_change(c, "Drain %s of broker %d is undone", b->drain->id, (int)b->id);
                drain_end(c, b, !b->stopping, b->stopping ? DRAIN_ENDED_NOT : how_it_ended(slot, b->drain));
        }
        shutdown_copy_update(c);
}

void drain_forget(struct controller *c)
{
        size_t cursor = 0;
        void *v;

        if (!c->ctx.brokers)
                return;
        while (map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                struct ctx_broker *b = v;

                if (!b->drain)
                        continue;
                drain_refuse_shutdowns(b->drain);
                free(TAKE_PTR(b->drain));
        }
}
