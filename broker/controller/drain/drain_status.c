/* What is told of a drain (D5): its numbers, and each partition that holds it up with a reason. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "controller/drain/drain_internal.h"

static int compare_blocked(const void *a, const void *b)
{
        const struct drain_blocked *x = a, *y = b;
        int r;

        if (x->leads != y->leads)
                return x->leads ? -1 : 1;
        r = strcmp(x->topic, y->topic);
        return r ? r : (x->partition > y->partition) - (x->partition < y->partition);
}

static struct drain_blocked describe(const struct ctx_partition *p, const struct drain_verdict *v)
{
        return (struct drain_blocked){.topic = p->topic->name,
                                      .partition = p->number,
                                      .reason = v->reason,
                                      .leads = v->leads || v->single,
                                      .never_safe = v->never_safe,
                                      .min_isr = ctx_min_isr(p),
                                      .isr = p->isr,
                                      .n_isr = p->n_isr,
                                      .replicas = p->replicas,
                                      .n_replicas = p->n_slots,
                                      .detail = drain_reason_help(v->reason)};
}

struct lists {
        struct drain_blocked *led, *followed, *single;
        size_t n_led, n_followed, n_single;
};

static void list(struct drain_blocked *items, size_t *n, const struct ctx_partition *p,
                 const struct drain_verdict *v)
{
        if (*n < DRAIN_MAX_LISTED)
                items[(*n)++] = describe(p, v);
}

static void collect(struct controller *c, const struct ctx_broker *b, struct lists *lists,
                    struct drain_status *ret)
{
        for (size_t i = 0; i < b->n_hosted; i++) {
                struct election_replica replicas[ZNODE_MAX_REPLICAS];
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
                struct drain_partition view;
                struct drain_verdict v;

                if (p->leader != b->id && !ctx_in_isr(p, b->id) && drain_isr_suffices(p))
                        continue;
                drain_view(c, b, i, ret->zookeeper_available, replicas, &view);
                drain_partition_judge(&view, &v);
                if (!v.leads && !v.in_isr && !v.single && !v.needed)
                        continue;
                if (p->reassigning && v.leads && v.stuck && v.reason != DRAIN_REASON_ZK_UNAVAILABLE)
                        v.reason = DRAIN_REASON_REASSIGNMENT;
                ret->leaders_remaining += v.leads;
                ret->isr_remaining += v.in_isr;
                ret->isr_needed += v.needed;
                ret->single_replica += v.single;
                ret->by_reason[v.reason]++;
                if (v.single)
                        list(lists->single, &lists->n_single, p, &v);
                else if (v.leads)
                        list(lists->led, &lists->n_led, p, &v);
                else
                        list(lists->followed, &lists->n_followed, p, &v);
        }
}

/* Followed partitions fill what the led ones have left of the list. */
static void hand_over(struct lists *lists, struct drain_status *ret)
{
        for (size_t i = 0; i < lists->n_followed && lists->n_led < DRAIN_MAX_LISTED; i++)
                lists->led[lists->n_led++] = lists->followed[i];
        qsort(lists->led, lists->n_led, sizeof(*lists->led), compare_blocked);
        qsort(lists->single, lists->n_single, sizeof(*lists->single), compare_blocked);
        ret->blocked = lists->led;
        ret->n_blocked = lists->n_led;
        ret->single = lists->single;
        ret->n_single = lists->n_single;
}

static void fill_drain(struct controller *c, const struct ctx_broker *b, struct arena *a,
                       struct drain_status *ret)
{
        const struct drain *d = b->drain;
        struct lists lists = {0};

        ret->state = d->state;
        ret->is_operators = d->is_operators;
        (void)snprintf(ret->drain_id, sizeof(ret->drain_id), "%s", d->id);
        (void)snprintf(ret->reason, sizeof(ret->reason), "%s", d->reason);
        (void)snprintf(ret->requested_by, sizeof(ret->requested_by), "%s", d->requested_by);
        ret->since_ms = d->since_ms;
        ret->deadline_ms = d->terms.deadline_ms;
        ret->updated_ms = d->updated_ms;
        ret->deadline_passed = d->terms.deadline_ms > 0 && clock_real_ms() > d->terms.deadline_ms;
        ret->leaders_initial = d->leaders_initial;
        ret->leaders_moved = d->moved;
        ret->forced = slot_forced_moves(c, b->id);
        lists.led = arena_alloc(a, DRAIN_MAX_LISTED, sizeof(*lists.led));
        lists.followed = arena_alloc(a, DRAIN_MAX_LISTED, sizeof(*lists.followed));
        lists.single = arena_alloc(a, DRAIN_MAX_LISTED, sizeof(*lists.single));
        if (!lists.led || !lists.followed || !lists.single) {
                /* counts without lists; never fewer than there are (I16) */
                ret->leaders_remaining = b->leaders_multi;
                ret->single_replica = b->leaders - b->leaders_multi;
                return;
        }
        collect(c, b, &lists, ret);
        hand_over(&lists, ret);
        /* What was true at the last step need not be any more: a state is never better than its numbers. */
        if (ret->state == DRAIN_DRAINED &&
            (ret->leaders_remaining > 0 || ret->isr_remaining > 0 || ret->isr_needed > 0))
                ret->state = DRAIN_DRAINING;
}

/* Of a broker that stops with all others, or that waits for its turn. */
static void fill_without_drain(struct controller *c, const struct ctx_broker *b, struct drain_status *ret)
{
        const struct slot_holder *own = slot_holder_of(c->drains->slot.cur, b->id);
        const struct slot_waiter *w = slot_waiter_of(c->drains->slot.cur, b->id);

        if (b->stopping && own) {
                ret->holder = own;
                ret->forced = shutdown_copy_risk(c, b->id);
                ret->since_ms = own->since_ms;
                (void)snprintf(ret->drain_id, sizeof(ret->drain_id), "%s", own->drain_id);
                (void)snprintf(ret->reason, sizeof(ret->reason), "%s", own->reason);
                (void)snprintf(ret->requested_by, sizeof(ret->requested_by), "%s", own->requested_by);
        } else if (w) {
                ret->since_ms = w->since_ms;
        }
}

static struct unhealthy_broker worst_other(const struct controller *c, int32_t broker_id)
{
        struct unhealthy_broker worst = {0};

        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (b->id != broker_id &&
                    b->health.state > (worst.health ? worst.health->state : HEALTH_DISK_SLOW))
                        worst = (struct unhealthy_broker){b->id, &b->health};
        return worst;
}

static int32_t find_leaving(const struct controller *c, const struct ctx_broker *self)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (b->rank == RANK_LEAVING && b->alive && self && self->rank != RANK_LEAVING)
                        return b->id;
        return -1;
}

void drain_status_fill(struct controller *c, int32_t broker_id, bool stale, struct arena *a,
                       struct drain_status *ret)
{
        const struct ctx_broker *b = ctx_broker(&c->ctx, broker_id);

        *ret = (struct drain_status){.state = DRAIN_NONE,
                                     .stale = stale,
                                     .zookeeper_available = zk_lease_valid(c->zk),
                                     .broker_id = broker_id,
                                     .worst_other = worst_other(c, broker_id),
                                     .leaving = find_leaving(c, b),
                                     .broker_epoch = b && b->alive ? b->epoch : -1,
                                     .first_epoch = b && b->alive ? b->info.first_epoch : 0,
                                     .controller_id = c->o.broker_id,
                                     .controller_epoch = c->epoch};
        ret->holder = slot_shown_to(c->drains->slot.cur, broker_id);
        if (!b)
                return;
        if (b->drain) {
                fill_drain(c, b, a, ret);
                return;
        }
        ret->state = drain_state_shown(c, b);
        ret->leaders_remaining = b->leaders_multi;
        ret->single_replica = b->leaders - b->leaders_multi;
        fill_without_drain(c, b, ret);
}

enum drain_state drain_state_shown(const struct controller *c, const struct ctx_broker *b)
{
        if (b->drain)
                return b->drain->state;
        if (b->stopping)
                return shutdown_holds_stops(&c->shutdown) ? DRAIN_WAITING : DRAIN_CLUSTER_STOP;
        return b->alive && slot_waiter_of(c->drains->slot.cur, b->id) ? DRAIN_WAITING : DRAIN_NONE;
}
