/* What is asked of drains: start, get, undo, ControlledShutdown. */
#include <errno.h>
#include <string.h>

#include "controller/drain/drain_call.h"
#include "controller/drain/drain_evidence.h"
#include "wire/error.h"

/* --- undo --- */

static bool undo_apply(struct controller *c, struct slot_op *op, struct znode_slot *next)
{
        struct drain_call *q = container_of(op, struct drain_call, slot);
        struct slot_now now = slot_clock(c);

        return slot_undo(next, q->broker_id, "undone on request", &now);
}

/* The write comes first: a later controller must not take up a drain of which somebody heard that it is over.
 */
static void undo_done(struct controller *c, struct slot_op *op, int r)
{
        struct drain_call *q = container_of(op, struct drain_call, slot);

        if (r < 0) {
                drain_refuse(q, r == -ECANCELED ? KAFKA_NOT_CONTROLLER : KAFKA_UNKNOWN_SERVER_ERROR);
                return;
        }
        drain_follow_slot(c);
        if (conditions_of_broker(ctx_broker(&c->ctx, q->broker_id)) & IS_OFFLINE)
                drain_serve(c, q); /* which confirms that before it says so */
        else
                drain_answer(c, q, KAFKA_NONE, false);
}

static void undo(struct controller *c, struct drain_call *q)
{
        if (!ctl_lease(c)) {
                drain_answer(c, q, KAFKA_UNKNOWN_SERVER_ERROR, false);
                return;
        }
        q->slot = (struct slot_op){.apply = undo_apply, .done = undo_done};
        slot_submit(c, &q->slot);
}

static void get(struct controller *c, struct ctx_broker *b, struct drain_call *q)
{
        struct slot_now now = slot_clock(c);

        if (q->id && b->drain && strcmp(q->id, b->drain->id) == 0)
                slot_renew(c->drains->slot.cur, b->id, &now); /* who drains is still there */
        drain_answer(c, q, KAFKA_NONE, false);
}

static void on_refreshed(void *arg);

/* "Not registered" means "nothing to drain" to who asks, so it must not be said from a list that lags. */
static bool look_again(struct controller *c, struct drain_call *q)
{
        if (q->refreshed)
                return false;
        q->refreshed = true;
        return brokers_refresh_then(c, on_refreshed, q, false) == 0;
}

/* The drain outlives its broker's session, so an undo must reach it without one, and in the next one. */
static bool undoes_earlier_session(const struct controller *c, const struct ctx_broker *b,
                                   const struct drain_call *q)
{
        const struct slot_holder *h = slot_holder_of(c->drains->slot.cur, q->broker_id);

        if (q->ask != ASK_UNDO)
                return false;
        if (b && b->alive)
                return q->broker_epoch >= ctx_broker_process(b) && q->broker_epoch < b->epoch;
        return h && h->suspended && (q->broker_epoch == -1 || q->broker_epoch == h->epoch) &&
               !slot_in_shutdown(c->drains->slot.cur);
}

void drain_serve(struct controller *c, struct drain_call *q)
{
        struct ctx_broker *b = ctx_broker(&c->ctx, q->broker_id);
        bool newer = b && b->alive && q->broker_epoch > b->epoch;

        if (undoes_earlier_session(c, b, q)) {
                undo(c, q);
                return;
        }
        if (!b || !b->alive || newer) {
                if (look_again(c, q))
                        return;
                /* An epoch that ZooKeeper does not know yet is not a reason to say "done". */
                drain_answer(c, q, newer ? KAFKA_UNKNOWN_SERVER_ERROR : KAFKA_BROKER_NOT_AVAILABLE, false);
                return;
        }
        if (q->broker_epoch != -1 && q->broker_epoch < b->epoch) {
                drain_answer(c, q, KAFKA_NONE, true); /* D2: it was an earlier life that wanted this */
                return;
        }
        if (drain_evidence_defers(c, b, q))
                return;
        b->undos += q->ask == ASK_UNDO;
        if (q->ask == ASK_GET)
                get(c, b, q);
        else if (q->ask == ASK_UNDO)
                undo(c, q);
        else
                drain_ask_start(c, b, q);
}

static void on_refreshed(void *arg)
{
        struct drain_call *q = arg;
        struct controller *c = q->call.c;

        if (!ctl_is_active(c))
                drain_refuse(q, KAFKA_NOT_CONTROLLER);
        else if (!zk_lease_valid(c->zk))
                drain_refuse(q, KAFKA_UNKNOWN_SERVER_ERROR); /* nobody knows */
        else
                drain_serve(c, q);
}

static void run(struct controller *c, struct ctl_call *call, bool active)
{
        struct drain_call *q = container_of(call, struct drain_call, call);

        if (active)
                drain_serve(c, q);
        else
                drain_refuse(q, KAFKA_NOT_CONTROLLER);
}

/* --- doors --- */

static struct drain_call *call_new(enum ask ask, int32_t broker_id, int64_t broker_epoch, void *userdata)
{
        struct drain_call *q = calloc(1, sizeof(*q));

        if (!q)
                return NULL;
        q->ask = ask;
        q->broker_id = broker_id;
        q->broker_epoch = broker_epoch;
        q->userdata = userdata;
        return q;
}

void controller_drain_start(struct controller *c, const struct drain_request *r, controller_drain_fn fn,
                            void *userdata)
{
        struct drain_call *q = call_new(ASK_START, r->broker_id, r->broker_epoch, userdata);

        if (!q) {
                fn(KAFKA_UNKNOWN_SERVER_ERROR, NULL, userdata);
                return;
        }
        q->fn = fn;
        q->terms = r->terms;
        q->abandoned = r->abandoned;
        q->replace = r->replace;

        q->host = r->host;
        q->cluster_stop = r->cluster_stop;
        if (!r->reason || !r->reason[0])
                q->terms.force = FORCE_NONE;
        q->id = strdup(r->drain_id ? r->drain_id : "");
        q->reason = strdup(r->reason ? r->reason : "");
        q->requested_by = strdup(r->requested_by ? r->requested_by : "");
        if (!q->id || !q->reason || !q->requested_by) {
                drain_refuse(q, KAFKA_UNKNOWN_SERVER_ERROR);
                return;
        }
        ctl_post(c, &q->call, run);
}

static void ask_simple(struct controller *c, enum ask ask, int32_t broker_id, int64_t broker_epoch,
                       const char *drain_id, const struct host_stop *host, controller_drain_fn fn,
                       void *userdata)
{
        struct drain_call *q = call_new(ask, broker_id, broker_epoch, userdata);

        if (q && drain_id && drain_id[0]) {
                q->id = strdup(drain_id);
                if (!q->id) {
                        free(q);
                        q = NULL;
                }
        }
        if (!q) {
                fn(KAFKA_UNKNOWN_SERVER_ERROR, NULL, userdata);
                return;
        }
        q->fn = fn;
        q->host = *host;
        ctl_post(c, &q->call, run);
}

void controller_drain_get(struct controller *c, int32_t broker_id, const char *drain_id,
                          const struct host_stop *host, controller_drain_fn fn, void *userdata)
{
        ask_simple(c, ASK_GET, broker_id, -1, drain_id, host, fn, userdata);
}

void controller_drain_undo(struct controller *c, int32_t broker_id, int64_t broker_epoch,
                           controller_drain_fn fn, void *userdata)
{
        ask_simple(c, ASK_UNDO, broker_id, broker_epoch, NULL, &(struct host_stop){0}, fn, userdata);
}

void controller_controlled_shutdown(struct controller *c, const struct controller_shutdown *r,
                                    controller_shutdown_fn fn, void *userdata)
{
        struct drain_call *q = call_new(ASK_SHUTDOWN, r->broker_id, r->broker_epoch, userdata);

        if (!q) {
                fn(&(struct controller_shutdown_result){.error = KAFKA_UNKNOWN_SERVER_ERROR}, userdata);
                return;
        }
        q->shutdown_fn = fn;
        q->wait_ms = r->wait_ms;
        q->follows = r->follows;
        q->leaving = r->leaving;
        q->terms.intent = r->restarting ? STOP_INTENT_RESTART : STOP_INTENT_STOP;
        q->requested_by = strdup("controlled-shutdown");
        if (!q->requested_by) {
                drain_refuse(q, KAFKA_UNKNOWN_SERVER_ERROR);
                return;
        }
        ctl_post(c, &q->call, run);
}
