/* The write that grants the drain slot also lists the broker as due, so the list survives controller
 * failovers and cluster shutdowns. A broker leaves the list once it leads all its preferred partitions. */
#include "controller/drain/leader_return.h"

#include "base/clock.h"
#include "base/slog.h"
#include "controller/drain/drain_history.h"
#include "controller/drain/drain_internal.h"
#include "controller/model/relapse_core.h"
#include "wire/internal_topics.h"

#define BATCH     100
#define STEP_MS   250  /* from one batch to the next, at least */
#define LOOK_MS   500  /* while nothing can be handed back */
#define SETTLE_MS 3000 /* in sync for so long: a rolling upgrade goes on with the next broker first */

METRIC_COUNTER(returned, "stepdown_controller_leaders_returned_total",
               "Partition leaderships returned to brokers after a drain or a failure");
METRIC_COUNTER(failures, "stepdown_controller_broker_failures_total",
               "Brokers that left the cluster without a drain");

void leader_return_metrics_register(void)
{
        metrics_register(&returned);
        metrics_register(&failures);
}

void leader_return_metrics_unregister(void)
{
        metrics_unregister(&returned);
        metrics_unregister(&failures);
}

static void look_in(struct controller *c, int64_t ms)
{
        if (!c->o.no_leadership_return && !loop_timer_armed(c->drains->return_timer))
                loop_timer_arm(c->drains->return_timer, ms, 0);
}

/* Catching up comes first. What nobody leads, or lies on a disk that failed here, holds nothing up. */
static bool in_sync(const struct controller *c, const struct ctx_broker *b)
{
        for (size_t i = 0; i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
                const struct ctx_slot *s = &p->slots[b->hosted[i].slot];

                if (p->has_state && !p->topic->deleting && !p->reassigning && !s->dir_offline &&
                    ctx_partition_online(&c->ctx, p) && !ctx_in_isr(p, b->id))
                        return false;
        }
        return true;
}

static bool settled(const struct controller *c, struct ctx_broker *b, bool hold)
{
        int64_t now_ms = loop_now_ms(c->loop);

        if (hold || !in_sync(c, b) || client_listener_is_silent(c, b))
                b->in_sync_since_ms = 0;
        else if (b->in_sync_since_ms == 0)
                b->in_sync_since_ms = now_ms;
        return b->in_sync_since_ms > 0 &&
               now_ms - b->in_sync_since_ms >= MAX(c->o.slot_settle_ms, (int64_t)SETTLE_MS);
}

/* Is it still to go back? */
static bool owed(const struct ctx_broker *b, const struct ctx_partition *p)
{
        return p->has_state && !p->topic->deleting && p->leader != b->id && p->replicas[0] == b->id;
}

static bool fits(const struct controller *c, const struct ctx_broker *b, const struct ctx_partition *p)
{
        struct election_replica replicas[ZNODE_MAX_REPLICAS];
        const struct election_replica *r;
        struct election_input in;

        if (p->reassigning || p->in_flight || p->prefer || !ctx_partition_online(&c->ctx, p))
                return false;
        ctx_election_input(&c->ctx, p, false, replicas, &in);
        r = election_preferred(&in);
        return r && r->id == b->id;
}

static int32_t count_owed(struct controller *c, struct ctx_broker *b)
{
        int32_t left = 0;

        for (size_t i = 0; i < b->n_hosted; i++) {
                struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
                struct ctx_slot *s = &p->slots[b->hosted[i].slot];

                b->returned += s->taken && p->leader == b->id;
                s->taken = owed(b, p);
                left += s->taken;
        }
        return left;
}

static bool stores_groups(const struct ctx_partition *p)
{
        return strcmp(p->topic->name, OFFSETS_TOPIC) == 0;
}

static bool is_returning_data(const struct controller *c, const struct ctx_broker *b)
{
        for (size_t i = 0; i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                if (owed(b, p) && (p->prefer || p->in_flight) && !stores_groups(p))
                        return true;
        }
        return false;
}

/* Hands back up to @room partitions, either of the groups' topic or of all others. */
static int hand_back(struct controller *c, struct ctx_broker *b, int room, bool groups)
{
        int n = 0;

        for (size_t i = 0; i < b->n_hosted && n < room; i++) {
                struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                if (!owed(b, p) || stores_groups(p) != groups || !fits(c, b, p))
                        continue;
                p->prefer = true;
                writer_mark(c, p, WRITER_NORMAL);
                n++;
        }
        return n;
}

static bool is_stopping(struct znode_slot *s, int32_t broker)
{
        const struct slot_holder *h = slot_holder_of(s, broker);

        return h && h->state != SLOT_RETURNING;
}

struct due_change {
        struct slot_op op;
        int32_t broker;
};

static bool clear_due_apply(struct controller *c, struct slot_op *op, struct znode_slot *next)
{
        int32_t broker = container_of(op, struct due_change, op)->broker;

        (void)c;
        /* A new drain may have been granted while this operation was queued. */
        if (is_stopping(next, broker))
                return false;
        relapse_end_wait(next, broker);
        return znode_slot_remove_due(next, broker);
}

static void due_change_done(struct controller *c, struct slot_op *op, int r)
{
        (void)c;
        (void)r; /* after a failure the list is unchanged, and a later step or tick retries */
        free(container_of(op, struct due_change, op));
}

static bool is_due(const struct znode_slot *s, int32_t broker)
{
        return ids_contain(s->due, (int64_t)s->n_due, broker);
}

static bool add_due_apply(struct controller *c, struct slot_op *op, struct znode_slot *next)
{
        int32_t broker = container_of(op, struct due_change, op)->broker;

        (void)c;
        if (is_due(next, broker))
                return false;
        znode_slot_add_due(next, broker);
        return true;
}

static bool failure_apply(struct controller *c, struct slot_op *op, struct znode_slot *next)
{
        (void)c;
        relapse_note_failure(next, container_of(op, struct due_change, op)->broker, clock_real_ms());
        return true;
}

static bool change_due(struct controller *c, const struct ctx_broker *b,
                       bool (*apply)(struct controller *c, struct slot_op *op, struct znode_slot *next))
{
        struct due_change *change = malloc(sizeof(*change));

        if (!change)
                return false;
        *change = (struct due_change){.op = {.apply = apply, .done = due_change_done}, .broker = b->id};
        slot_submit(c, &change->op);
        return true;
}

static void done(struct controller *c, struct ctx_broker *b)
{
        if (!change_due(c, b, clear_due_apply))
                return;
        b->in_sync_since_ms = 0;
        if (b->returned > 0) {
                slog_notice("leaders-returned", "returned leadership to a broker after a drain or a failure",
                            SL_INT("broker", b->id), SL_INT("partitions", b->returned));
                ctl_log_change(c, "Broker %d leads %d of its preferred partitions again", (int)b->id,
                               (int)b->returned);
                metric_add(&returned, b->returned);
        }
        b->returned = 0;
        drain_history_returned(c, b);
}

/* Returns when to look again, 0: nobody is owed anything. */
static int64_t step(struct controller *c)
{
        bool hold = atomic_load(&c->n_drains) > 0 || slot_in_shutdown(c->drains->slot.cur) || !ctl_lease(c);
        int room = BATCH;
        int64_t next = 0;

        for (size_t i = 0; i < c->drains->slot.cur->n_due; i++) {
                struct ctx_broker *b = ctx_broker(&c->ctx, c->drains->slot.cur->due[i]);
                int32_t left;
                int n;

                if (!b || !standing_allows(conditions_of_broker(b), USE_REGAINS_LEADERS, IS_SICK))
                        continue;
                next = next ? next : LOOK_MS;
                if (!settled(c, b, hold || b->health.stepped_down || is_stopping(c->drains->slot.cur, b->id)))
                        continue;
                if (c->writer.multis > 0) { /* the last batch, or something more urgent */
                        next = STEP_MS;
                        continue;
                }
                left = count_owed(c, b);
                /* A broker that fails whenever it leads must not keep disturbing its clients. */
                if (left > 0 &&
                    loop_now_ms(c->loop) - b->in_sync_since_ms < relapse_wait_ms(c->drains->slot.cur, b->id))
                        continue;
                n = hand_back(c, b, room, false);
                /* Coordinators return last. A kafkajs consumer that follows its coordinator to a broker that
                 * leads none of its partitions yet does not fetch from that broker for five seconds. */
                if (!is_returning_data(c, b))
                        n = hand_back(c, b, room, true);
                room -= n;
                if (left == 0)
                        done(c, b);
                else if (n > 0)
                        next = STEP_MS;
        }
        return next;
}

static int on_timer(struct loop *l, void *userdata)
{
        struct controller *c = userdata;
        int64_t next = ctl_is_active(c) ? step(c) : 0;

        (void)l;
        if (next > 0)
                loop_timer_arm(c->drains->return_timer, next, 0);
        return 0;
}

int leader_return_init(struct controller *c)
{
        return loop_add_timer(c->loop, on_timer, c, &c->drains->return_timer);
}

void leader_return_tick(struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers) {
                if (!b->health.stepped_down)
                        continue;
                if (!is_due(c->drains->slot.cur, b->id) && list_empty(&c->drains->slot.ops))
                        (void)change_due(c, b, add_due_apply); /* the next tick retries */
                look_in(c, LOOK_MS);
        }
}

static void note_departure(struct controller *c, const struct ctx_broker *b)
{
        bool is_planned =
                b->drain || slot_in_shutdown(c->drains->slot.cur) || is_stopping(c->drains->slot.cur, b->id);

        if (is_planned || b->n_hosted == 0)
                return;
        metric_add(&failures, 1);
        slog_warning("broker-failed",
                     "a broker has left without a drain: it crashed or lost its ZooKeeper session",
                     SL_INT("broker", b->id));
        if (!c->o.no_leadership_return)
                (void)change_due(c, b,
                                 failure_apply); /* without memory, its leadership stays where it moves */
}

void leader_return_on_dead(struct controller *c, struct ctx_broker *b)
{
        bool was_returning = b->in_sync_since_ms > 0 && !is_stopping(c->drains->slot.cur, b->id);

        if (was_returning && count_owed(c, b) == 0)
                done(c, b);
        b->in_sync_since_ms = 0;
        if (ctl_is_active(c))
                note_departure(c, b);
}

void leader_return_on_back(struct controller *c, struct ctx_broker *b)
{
        b->in_sync_since_ms = 0;
        look_in(c, STEP_MS);
}

/* No controller has seen it leave if it is still in the ISR of a partition that has a leader. */
static bool has_left_unseen(const struct controller *c, const struct ctx_broker *b)
{
        for (size_t i = 0; i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                if (p->slots[b->hosted[i].slot].bounced && !p->topic->deleting && p->leader >= 0 &&
                    ctx_in_isr(p, b->id))
                        return true;
        }
        return false;
}

void leader_return_active(struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (has_left_unseen(c, b))
                        note_departure(c, b);
        look_in(c, STEP_MS);
}
