/* The beginning of a drain: the slot is asked for, granted or waited for (D3, D4, D8). */
#include <errno.h>
#include <string.h>

#include "controller/drain/drain_call.h"
#include "controller/drain/stop_check.h"
#include "wire/error.h"

#define SHUTDOWN_WAIT_MS                                                                                     \
        20000 /* below the 30 s after which a broker gives up on its request (KAFKA-5137)                    \
               */

/* Every drain has an id before it asks for the slot. */
static int make_id(struct drain_call *q)
{
        struct uuid id;
        char *text;
        int r;

        if (q->id && q->id[0])
                return 0;
        text = malloc(UUID_TEXT_SIZE);
        r = text ? uuid_random(&id) : -ENOMEM;
        if (r < 0) {
                free(text);
                return r;
        }
        uuid_format(&id, text);
        free(q->id);
        q->id = text;
        return 0;
}

static void wait_for_pass(struct controller *c, struct drain *d, struct drain_call *q)
{
        /* A drain that was complete has used none of the time for which an exit waits. */
        if (d->state == DRAIN_DRAINED && !d->b->released)
                d->asked_ms = loop_now_ms(c->loop);
        d->roll_call = 0;
        d->b->mute = !q->follows;
        d->b->released = true;
        q->until_ms = loop_now_ms(c->loop) + SHUTDOWN_WAIT_MS;
        list_push_back(&d->shutdowns, &q->node);
        drain_run(c);
}

/* The broker drains, by this request or an earlier one. */
static void go_on(struct controller *c, struct ctx_broker *b, struct drain_call *q)
{
        b->drain->overruled |= q->terms.force == FORCE_BY_OPERATOR;
        /* The slot counts only for its holders, so it has missed what the stop lost in the queue. */
        if (q->abandoned != 0 && slot_forced_moves(c, b->id).n == 0)
                slot_on_forced(c, b->id, q->abandoned);
        if (q->ask == ASK_SHUTDOWN) {
                wait_for_pass(c, b->drain, q);
                return;
        }
        drain_run(c);
        drain_answer(c, q, KAFKA_NONE, false);
}

static void park(struct controller *c, struct drain_call *q)
{
        int64_t now_ms = loop_now_ms(c->loop);

        if (q->until_ms == 0)
                q->until_ms =
                        now_ms + (q->wait_ms > 0 ? MIN(q->wait_ms, SHUTDOWN_WAIT_MS) : SHUTDOWN_WAIT_MS);
        if (now_ms >= q->until_ms)
                drain_answer_held(c, q);
        else
                list_push_back(&c->drains->slot.parked, &q->node);
}

/* Down without having been stopped by us: it is expected back, so this is no stop of the whole cluster. */
static bool some_missing(struct controller *c, struct znode_slot *s)
{
        size_t cursor = 0;
        void *v;

        while (map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                const struct ctx_broker *b = v;

                if (!b->alive && b->n_hosted > 0 && !slot_holder_of(s, b->id))
                        return true;
        }
        return false;
}

/* A broker of ours that is stopped by a signal hands over at once and stays in the ISRs that need it; one
 * that would not go on following waits for a while. */
static bool is_forced(struct controller *c, const struct drain_call *q, const struct slot_now *now)
{
        const struct slot_waiter *w = slot_waiter_of(c->drains->slot.cur, q->broker_id);

        return q->terms.force != FORCE_NONE || q->follows ||
               (q->ask == ASK_SHUTDOWN && w && now->mono_ms - w->asked_ms > c->o.shutdown_gate_ms);
}

static bool ask_apply(struct controller *c, struct slot_op *op, struct znode_slot *next)
{
        struct drain_call *q = container_of(op, struct drain_call, slot);
        struct slot_now now = slot_clock(c);
        const struct ctx_broker *b = ctx_broker(&c->ctx, q->broker_id);
        size_t n, waiting;
        struct slot_peer *peers = slot_peers(c, slot_needs_missing(next), &n);
        const struct slot_holder *holder;
        const struct znode_endpoint *endpoint;
        struct stop_check sum;
        bool changed, replace = q->replace && q->reason && q->reason[0];
        struct slot_ask a = {.broker = q->broker_id,
                             .epoch = b && b->alive ? b->epoch : -1,
                             .named_epoch = q->broker_epoch,
                             .drain_id = q->id,
                             .reason = q->reason,
                             .requested_by = q->requested_by,
                             .terms = q->terms,
                             .host = q->host,
                             .leaders = b ? b->leaders_multi : 0,
                             .replace = q->replace && (replace || slot_holder_of(next, q->broker_id)),
                             .cluster_stop = q->cluster_stop,
                             .forced = is_forced(c, q, &now),
                             /* By default, `stepdown shutdown-broker` does not retry. */
                             .skips_queue = q->ask == ASK_SHUTDOWN,
                             .beside = q->leaving || (b && slot_is_not_needed(c, b)),
                             .some_missing = some_missing(c, next)};

        q->asked_epoch = a.epoch;
        q->verdict = SLOT_FULL;
        if (!peers || !b || a.epoch < 0 || stop_check_broker(c, b, &q->host, 0, NULL, &sum) < 0) {
                free(peers);
                return false;
        }
        endpoint = znode_broker_endpoint(&b->info, c->listener);
        a.address = endpoint ? endpoint->host : NULL;
        a.sharing = stop_check_sharing(c, b, &sum);
        a.facts = stop_facts_of_partitions(&sum);
        changed = slot_follow_brokers(c, next, peers, n, &now);
        changed |= slot_raise_intent(next, q->broker_id, q->terms.intent);
        waiting = next->n_waiting;
        q->verdict = slot_take(next, &a, peers, n, &now, &holder);
        free(peers);
        return changed || q->verdict == SLOT_GRANTED || next->n_waiting != waiting;
}

static void granted(struct controller *c, struct ctx_broker *b, struct drain_call *q);

static void ask_done(struct controller *c, struct slot_op *op, int r)
{
        struct drain_call *q = container_of(op, struct drain_call, slot);
        struct ctx_broker *b = ctx_broker(&c->ctx, q->broker_id);

        if (r == -ECANCELED || !ctl_is_active(c))
                drain_refuse(q, KAFKA_NOT_CONTROLLER);
        else if (r < 0 || (q->verdict == SLOT_FULL && q->asked_epoch >= 0))
                drain_refuse(q, KAFKA_UNKNOWN_SERVER_ERROR);
        else if (!b || !b->alive || b->epoch != q->asked_epoch)
                drain_serve(c, q); /* it went meanwhile, or is another by now */
        else if (q->verdict == SLOT_OVER)
                drain_answer(c, q, KAFKA_NONE, true);
        else if (q->verdict == SLOT_GRANTED)
                granted(c, b, q);
        else if (q->ask == ASK_SHUTDOWN)
                park(c, q);
        else
                drain_answer_held(c, q); /* or D4 holds it up */
}

static void granted(struct controller *c, struct ctx_broker *b, struct drain_call *q)
{
        const struct slot_holder *h = slot_holder_of(c->drains->slot.cur, b->id);

        if (h && slot_in_shutdown(c->drains->slot.cur)) {
                drain_follow_slot(c);
                shutdown_copy_hold(c, q);
                return;
        }
        if (b->drain && strcmp(b->drain->id, q->id) != 0) {
                drain_history_end(c, b->drain, DRAIN_ENDED_REPLACED);
                drain_set_texts(b->drain, q); /* taken over: what is moved stays moved */
                drain_history_begin(c, b->drain);
        } else if (b->drain) {
                drain_set_texts(b->drain, q);
        } else if (!h || drain_begin(c, b, h) < 0) {
                drain_refuse(q, KAFKA_UNKNOWN_SERVER_ERROR); /* the lease ends it */
                return;
        }
        go_on(c, b, q);
}

static void ask_for_slot(struct controller *c, struct drain_call *q)
{
        if (make_id(q) < 0) {
                drain_refuse(q, KAFKA_UNKNOWN_SERVER_ERROR);
                return;
        }
        if (!ctl_lease(c)) { /* nothing can be granted now; who asks hears why */
                drain_answer(c, q, KAFKA_UNKNOWN_SERVER_ERROR, false);
                return;
        }
        q->slot = (struct slot_op){.apply = ask_apply, .done = ask_done};
        slot_submit(c, &q->slot);
}

/* Whether @q, as a client of the drain in progress, changes what the holder's deadline may cost. */
static bool changes_limit(struct controller *c, const struct drain_call *q)
{
        const struct slot_holder *h = slot_holder_of(c->drains->slot.cur, q->broker_id);

        return h && q->id && strcmp(q->id, h->drain_id) == 0 && slot_limit_differs(h, &q->terms);
}

static bool terms_apply(struct controller *c, struct slot_op *op, struct znode_slot *next)
{
        const struct drain_call *q = container_of(op, struct drain_call, slot);

        return slot_raise_intent(next, q->broker_id, q->terms.intent) |
               (changes_limit(c, q) && slot_set_limit(next, q->broker_id, &q->terms));
}

static void terms_done(struct controller *c, struct slot_op *op, int r)
{
        struct drain_call *q = container_of(op, struct drain_call, slot);

        if (r < 0)
                drain_refuse(q, r == -ECANCELED ? KAFKA_NOT_CONTROLLER : KAFKA_UNKNOWN_SERVER_ERROR);
        else
                drain_serve(c, q);
}

void drain_ask_start(struct controller *c, struct ctx_broker *b, struct drain_call *q)
{
        const struct slot_holder *h = slot_holder_of(c->drains->slot.cur, b->id);
        struct drain *d = b->drain;
        struct slot_now now = slot_clock(c);
        bool other;

        /* It joins: also what has begun while it waited for the slot with an id of its own. */
        if (d && q->ask == ASK_SHUTDOWN) {
                free(q->id);
                q->id = NULL;
        }
        /* The same command adds its process ID if it only takes a turn, and may then withdraw. */
        if (d && q->requested_by && strcmp(q->requested_by, "stepdown drain") == 0)
                d->is_operators = true;
        other = d && q->id && q->id[0] && strcmp(q->id, d->id) != 0;
        if (q->id && q->id[0] && slot_id_is_over(c->drains->slot.cur, q->broker_id, q->broker_epoch, q->id)) {
                drain_answer(c, q, KAFKA_NONE, true); /* a late duplicate */
        } else if (d && h && h->state == SLOT_DRAINING &&
                   (h->terms.intent < q->terms.intent || changes_limit(c, q)) && ctl_lease(c)) {
                /* Joining a drain normally writes nothing, but the next controller needs the new terms. */
                q->slot = (struct slot_op){.apply = terms_apply, .done = terms_done};
                slot_submit(c, &q->slot);
        } else if (other && !q->replace) {
                d->overruled |= q->terms.force == FORCE_BY_OPERATOR;
                drain_answer(c, q, KAFKA_INVALID_REQUEST, false);
        } else if (d && !other && !q->cluster_stop) {
                drain_set_texts(d, q); /* the same drain again */
                slot_renew(c->drains->slot.cur, b->id, &now);
                go_on(c, b, q);
        } else {
                ask_for_slot(c, q);
        }
}

void drain_serve_parked(struct controller *c)
{
        struct slot_now now = slot_clock(c);
        struct list again;

        list_init(&again);
        list_splice_back(&again, &c->drains->slot.parked);
        while (!list_empty(&again)) {
                struct drain_call *q = list_entry(again.next, struct drain_call, node);
                const struct znode_slot *s = c->drains->slot.cur;

                list_remove(&q->node);
                slot_touch_waiter(c->drains->slot.cur, q->broker_id, &now);
                if (s->n_holders == 0 || slot_in_shutdown(s) ||
                    slot_holder_of(c->drains->slot.cur, q->broker_id) || now.mono_ms >= q->until_ms)
                        drain_serve(c, q);
                else
                        list_push_back(&c->drains->slot.parked, &q->node);
        }
}

void drain_refuse_parked(struct controller *c)
{
        while (c->drains->slot.parked.next && !list_empty(&c->drains->slot.parked)) {
                struct drain_call *q = list_entry(c->drains->slot.parked.next, struct drain_call, node);

                list_remove(&q->node);
                drain_refuse(q, KAFKA_NOT_CONTROLLER);
        }
}
