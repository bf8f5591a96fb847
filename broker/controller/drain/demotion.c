/* Requests to demote a broker. The list is written through the slot's queue, so a grant of the slot sees
 * every notice that was acknowledged before it. Elections follow from each broker's rank. */
#include <errno.h>

#include "base/slog.h"
#include "controller/drain/drains.h"
#include "controller/drain/leader_return.h"
#include "controller/model/successor_core.h"
#include "wire/error.h"

struct demotion_call {
        struct ctl_call call;
        struct slot_op slot;
        enum demotion_op op; /* DEMOTION_GET in the slot's queue only records expiries */
        struct broker_demotion demotion;
        int16_t error;
        controller_demotion_fn fn; /* NULL: the controller's own call */
        void *userdata;
};

static void set_rank(struct controller *c, struct ctx_broker *b, enum leader_rank rank)
{
        if (rank == b->rank)
                return;
        b->rank = rank;
        if (rank == RANK_NORMAL) {
                slog_notice("demotion-ended", "a broker may lead again", SL_INT("broker", b->id));
                leader_return_on_back(c, b);
                return;
        }
        slog_notice("broker-demoted", "a broker is demoted; moving its leadership to others",
                    SL_INT("broker", b->id), SL_STR("leaving", rank == RANK_LEAVING ? "yes" : "no"));
        /* A move accepts a response of the last half second, so a broker that has just frozen would pass. */
        voice_ask_all(c, NULL);
}

/* Whether the leadership of @p is about to leave the demoted broker @b. */
static bool will_move(const struct controller *c, const struct ctx_broker *b, const struct ctx_partition *p)
{
        struct election_replica replicas[ZNODE_MAX_REPLICAS];
        struct election_input in;
        struct successor next;

        /* A write that is under way may make @b the leader, or give it a successor. */
        if (p->in_flight)
                return true;
        if (p->leader != b->id || p->topic->deleting)
                return false;
        ctx_election_input(&c->ctx, p, false, replicas, &in);
        next = choose_successor(&in, MOVE_FOR_DEMOTION);
        /* A silent successor either responds again or leaves the ISR. */
        return next.replica || next.unheard;
}

static void respond(struct controller *c, struct demotion_call *q, int16_t error)
{
        const struct ctx_broker *b = error == KAFKA_NONE ? ctx_broker(&c->ctx, q->demotion.broker) : NULL;
        struct demotion_progress progress = {.broker = q->demotion.broker, .leaders = b ? b->leaders : 0};

        for (size_t i = 0; b && !progress.pending && i < b->n_hosted; i++)
                progress.pending = will_move(c, b, ctx_partition(&c->ctx, b->hosted[i].partition));
        if (q->fn)
                q->fn(error, &progress, error == KAFKA_NONE ? &c->drains->slot.demotions : NULL, q->userdata);
        free(q);
}

static bool apply(struct controller *c, struct slot_op *op, struct znode_slot *next)
{
        struct demotion_call *q = container_of(op, struct demotion_call, slot);
        struct slot *s = &c->drains->slot;

        q->demotion.since_ms = slot_clock(c).wall_ms;
        s->next_demotions = s->demotions;
        s->demotions_changed = demotions_expire(&s->next_demotions, q->demotion.since_ms) > 0;
        if (q->op == DEMOTION_UNDO)
                s->demotions_changed |=
                        demotions_remove(&s->next_demotions, q->demotion.broker, q->demotion.leaving);
        if (q->op == DEMOTION_PUT) {
                q->error =
                        demotions_put(&s->next_demotions, &q->demotion) ? KAFKA_NONE : KAFKA_POLICY_VIOLATION;
                s->demotions_changed |= q->error == KAFKA_NONE;
        }
        /* In the same write, so that the next controller returns the leaders if this one cannot. */
        for (int32_t i = 0; i < s->demotions.n; i++)
                if (demotions_rank(&s->next_demotions, s->demotions.items[i].broker, 0) == RANK_NORMAL)
                        znode_slot_add_due(next, s->demotions.items[i].broker);
        return s->demotions_changed;
}

static void on_written(struct controller *c, struct slot_op *op, int r)
{
        struct demotion_call *q = container_of(op, struct demotion_call, slot);

        if (r < 0) {
                respond(c, q, r == -ECANCELED ? KAFKA_NOT_CONTROLLER : KAFKA_UNKNOWN_SERVER_ERROR);
                return;
        }
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                set_rank(c, b, demotions_rank(&c->drains->slot.demotions, b->id, 0));
        health_revisit(c);
        respond(c, q, q->error);
}

static void run(struct controller *c, struct ctl_call *call, bool active)
{
        struct demotion_call *q = container_of(call, struct demotion_call, call);

        if (!active)
                respond(c, q, KAFKA_NOT_CONTROLLER);
        else if (!ctl_lease(c)) /* another controller may have changed the list */
                respond(c, q, KAFKA_UNKNOWN_SERVER_ERROR);
        else if (!ctx_broker(&c->ctx, q->demotion.broker))
                respond(c, q, KAFKA_BROKER_NOT_AVAILABLE);
        else if (q->op == DEMOTION_GET)
                respond(c, q, KAFKA_NONE);
        else
                slot_submit(c, &q->slot);
}

static struct demotion_call *call_new(enum demotion_op op, const struct broker_demotion *d)
{
        struct demotion_call *q = malloc(sizeof(*q));

        if (q)
                *q = (struct demotion_call){
                        .slot = {.apply = apply, .done = on_written}, .op = op, .demotion = *d};
        return q;
}

void controller_demotion(struct controller *c, enum demotion_op op, const struct broker_demotion *d,
                         controller_demotion_fn fn, void *userdata)
{
        struct demotion_call *q = call_new(op, d);

        if (!q) {
                fn(KAFKA_UNKNOWN_SERVER_ERROR, NULL, NULL, userdata);
                return;
        }
        q->fn = fn;
        q->userdata = userdata;
        ctl_post(c, &q->call, run);
}

void demotion_tick(struct controller *c)
{
        struct slot *s = &c->drains->slot;

        for (int32_t i = 0; i < s->demotions.n && list_empty(&s->ops); i++) {
                const struct broker_demotion *d = &s->demotions.items[i];
                struct demotion_call *q =
                        demotion_is_over(d, slot_clock(c).wall_ms) ? call_new(DEMOTION_GET, d) : NULL;

                if (q) /* without memory, the next tick retries */
                        slot_submit(c, &q->slot);
        }
}

static void on_read(struct controller *c, const struct zk_result *res, void *arg)
{
        json_auto_t *json = res->r == 0 && res->data ? json_loadb(res->data, res->data_len, 0, NULL) : NULL;
        struct demotions *list = &c->drains->slot.demotions;
        cleanup_with(freep) ctl_drop_fn *loaded = arg;

        if (ctl_outcome_unknown(res->r)) {
                demotion_load(c, *loaded);
                return;
        }
        /* A cluster without a controller would be worse than one without its demotions. */
        if (demotions_from_json(json, list) < 0 && res->r != -ENOENT)
                slog_error("demotions-malformed",
                           "cannot read the demotions in ZooKeeper; demote the brokers again",
                           SL_ERR(res->r < 0 ? res->r : -EBADMSG));
        for (int32_t i = 0; i < list->n; i++) {
                struct ctx_broker *b = ctx_broker_make(&c->ctx, list->items[i].broker);

                if (!b) {
                        ctl_resign_soon(c, "out of memory while reading the demotions");
                        return;
                }
                b->rank = demotions_rank(list, b->id, 0);
        }
        (*loaded)(c);
}

void demotion_load(struct controller *c, ctl_drop_fn loaded)
{
        ctl_drop_fn *arg = malloc(sizeof(*arg));

        if (arg)
                *arg = loaded;
        if (!arg || ctl_zk_get(c, ZNODE_DEMOTIONS, on_read, arg, free) < 0) {
                free(arg);
                ctl_resign_soon(c, "out of memory while reading the demotions");
        }
}
