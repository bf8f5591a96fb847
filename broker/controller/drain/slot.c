/* The drain slot in ZooKeeper (D3): read while loading, changed by one write after another, each a multi with
 * the check of /controller_epoch and the znode's version.
 *
 * During a term this controller is the only one that writes it, so its memory is the truth: a conflict means
 * that somebody edited the znode by hand, or that a reply was lost, and what we have is written again over
 * whatever is there. What counts for a change is that its write was acknowledged: nobody is masked, and
 * nothing moves, before that. */
#include <errno.h>
#include <string.h>

#include "base/slog.h"
#include "controller/drain/drain_history.h"
#include "controller/drain/drain_internal.h"

#define PING_MS   1000
#define SILENT_MS 2000

static void pump(struct controller *c);

static void drop_nothing(void *arg)
{
        (void)arg; /* the operation stands in the list, which slot_forget() empties */
}

/* Of the partitions it hosts. A replica that is being added is none yet, and one on a failed disk or on
 * a broker that has stepped down will not get in sync by waiting. */
static int32_t count_missing(const struct controller *c, const struct ctx_broker *b)
{
        int32_t n = 0;

        for (size_t i = 0; i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);
                const struct ctx_slot *s = &p->slots[b->hosted[i].slot];

                if (!p->has_state || p->unreadable || p->topic->deleting || s->adding || s->removing ||
                    s->dir_offline || b->health.stepped_down)
                        continue;
                n += s->bounced || !ctx_in_isr(p, b->id);
        }
        return n;
}

static int32_t count_leaders_owed(const struct controller *c, const struct ctx_broker *b)
{
        int32_t n = 0;

        /* No leader returns during a drain, and that drain's broker may be waiting for this one. */
        if (c->o.no_leadership_return ||
            !standing_allows(conditions_of_broker(b), USE_REGAINS_LEADERS, IS_SICK) ||
            atomic_load(&c->n_drains) > 0)
                return 0;
        for (size_t i = 0; i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                n += p->has_state && !p->topic->deleting && !p->reassigning && p->replicas[0] == b->id &&
                     p->leader != b->id && ctx_in_isr(p, b->id);
        }
        return n;
}

static struct slot_peer describe_holder(const struct controller *c, const struct ctx_broker *b)
{
        int64_t since_ms = b->sender ? sender_waits_since_ms(b->sender) : 0;

        return (struct slot_peer){.id = b->id,
                                  .epoch = b->epoch,
                                  .first_epoch = b->info.first_epoch,
                                  .missing = count_missing(c, b),
                                  .leaders_owed = count_leaders_owed(c, b),
                                  .silent = (since_ms > 0 && loop_now_ms(c->loop) - since_ms >= SILENT_MS) ||
                                            client_listener_is_silent(c, b),
                                  .stepped_down = b->health.stepped_down};
}

static bool holder_awaits_replicas(const struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers)
                if (b->drain && b->drain->needed > 0)
                        return true;
        return false;
}

bool slot_is_not_needed(const struct controller *c, const struct ctx_broker *b)
{
        /* The holder cannot stop before this broker's restart has cured it. The safety check still applies.
         */
        if (b->stuck && holder_awaits_replicas(c))
                return true;
        for (size_t i = 0; b->health.stepped_down && i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                if (p->n_slots > 1 && !p->topic->deleting && ctx_in_isr(p, b->id))
                        return false;
        }
        return b->health.stepped_down;
}

struct slot_peer *slot_peers(const struct controller *c, bool count, size_t *ret_n)
{
        struct slot_peer *peers = calloc(c->ctx.n_alive + 1, sizeof(*peers));
        size_t cursor = 0, n = 0;
        void *v;

        while (peers && n < c->ctx.n_alive && map_next(c->ctx.brokers, &cursor, NULL, NULL, &v)) {
                const struct ctx_broker *b = v;
                bool wanted = b->alive && count && slot_holder_of(c->drains->slot.cur, b->id);

                if (b->alive)
                        peers[n++] = wanted ? describe_holder(c, b)
                                            : (struct slot_peer){.id = b->id,
                                                                 .epoch = b->epoch,
                                                                 .first_epoch = b->info.first_epoch,
                                                                 .missing = -1};
        }
        *ret_n = n;
        return peers;
}

/* --- writing --- */

static void publish(struct controller *c)
{
        atomic_store(&c->slot_holders, (int64_t)c->drains->slot.cur->n_holders);
        atomic_store(&c->slot_waiting, (int64_t)c->drains->slot.cur->n_waiting);
}

static struct slot_op *take_first(struct controller *c)
{
        struct slot_op *op = list_entry(c->drains->slot.ops.next, struct slot_op, node);

        list_remove(&op->node);
        return op;
}

/* What ended, and what begins, by the write that has just been acknowledged. */
static void say_changes(const struct znode_slot *was, const struct znode_slot *is)
{
        for (size_t i = 0; i < is->n_ended; i++) {
                const struct slot_ended *e = &is->ended[i];

                if (slot_id_is_over(was, e->broker, e->epoch, e->drain_id) ||
                    (e->how != SLOT_END_EXPIRED && e->how != SLOT_END_REPLACED))
                        continue;
                metric_add(&controller_metric_slot_expired, e->how == SLOT_END_EXPIRED);
                slog_warning("drain-slot-lost", "a broker lost the drain slot before it was back in sync",
                             SL_INT("broker", e->broker), SL_STR("drain_id", e->drain_id),
                             SL_STR("how", slot_end_name(e->how)), SL_STR("note", e->note));
        }
        if (was->n_holders > 0 && is->n_holders == 0)
                slog_notice("drain-slot-free", "the drain slot is free again",
                            SL_INT("broker", was->holders[0].broker),
                            SL_STR("drain_id", was->holders[0].drain_id));
        if (!slot_in_shutdown(was) && slot_in_shutdown(is))
                slog_warning("cluster-stop",
                             "cluster shutdown: no broker waits for the drain slot, and no leadership moves",
                             SL_INT("brokers", is->n_holders));
}

static void adopt(struct controller *c, const struct zk_result *res)
{
        struct slot *s = &c->drains->slot;
        struct znode_slot *was = s->cur;
        struct slot_op *op = take_first(c);

        s->version = s->exists ? res->op_stats[1].version : 0;
        s->exists = true;
        s->cur = s->next;
        s->next = was;
        if (s->demotions_changed)
                s->demotions = s->next_demotions;
        say_changes(was, s->cur);
        publish(c);
        op->done(c, op, 0);
        drain_follow_slot(c);
        drain_serve_parked(c);
        pump(c);
}

/* Is it there, and in which version? Then the same again. */
static void on_looked(struct controller *c, const struct zk_result *res, void *arg)
{
        (void)arg;
        c->drains->slot.writing = false;
        if (res->r == 0 || res->r == -ENOENT) {
                c->drains->slot.exists = res->r == 0;
                c->drains->slot.version = res->stat.version;
                pump(c);
        }
        /* else: the next tick tries */
}

static void on_parent(struct controller *c, const struct zk_result *res, void *arg)
{
        (void)res; /* made, or there already: the look that follows tells */
        if (ctl_zk_get(c, ZNODE_SLOT, on_looked, arg, drop_nothing) < 0)
                c->drains->slot.writing = false;
}

static void create_demotions(struct controller *c, const struct zk_result *res, void *arg)
{
        struct zk_op ops[] = {ctl_epoch_check(c),
                              {.type = ZK_OP_CREATE, .path = ZNODE_DEMOTIONS, .data = "[]"}};

        if (!c->drains->slot.demotions_changed)
                on_parent(c, res, arg);
        else if (ctl_zk_multi(c, ops, ARRAY_SIZE(ops), on_parent, NULL, drop_nothing) < 0)
                c->drains->slot.writing = false;
}

static void look_again(struct controller *c)
{
        struct zk_op ops[] = {ctl_epoch_check(c), {.type = ZK_OP_CREATE, .path = ZNODE_STEPDOWN}};

        if (ctl_zk_multi(c, ops, ARRAY_SIZE(ops), create_demotions, NULL, drop_nothing) < 0)
                c->drains->slot.writing = false;
}

static void on_written(struct controller *c, const struct zk_result *res, void *arg)
{
        struct slot_op *op;

        (void)arg;
        if (res->r == 0) {
                c->drains->slot.writing = false;
                adopt(c, res);
                return;
        }
        if (ctl_multi_failed_at(res) == 0 || res->r == -EOWNERDEAD) {
                metric_add(&controller_metric_fenced, res->r != -EOWNERDEAD);
                ctl_resign_soon(c, "the drain slot was fenced: another controller was elected");
                return;
        }
        if (ctl_outcome_unknown(res->r) || res->r == -ESTALE || res->r == -ENOENT || res->r == -EEXIST) {
                c->drains->slot.unwritten = true;
                look_again(c);
                return;
        }
        c->drains->slot.writing = false;
        slog_error("drain-slot-not-written", "ZooKeeper rejected the drain slot write", SL_ERR(res->r));
        op = take_first(c);
        op->done(c, op, -EIO);
        pump(c);
}

static int submit(struct controller *c)
{
        cleanup_with(buf_donep) struct buf out = {0};
        struct slot *s = &c->drains->slot;
        struct slot_now now = slot_clock(c);
        json_auto_t *list = s->demotions_changed ? demotions_to_json(&s->next_demotions, 0) : NULL;
        cleanup_with(freep) char *demotions = list ? json_dumps(list, JSON_COMPACT) : NULL;
        struct zk_op ops[] = {
                ctl_epoch_check(c),
                {.type = s->exists ? ZK_OP_SET : ZK_OP_CREATE, .path = ZNODE_SLOT, .version = s->version},
                {.type = ZK_OP_SET, .path = ZNODE_DEMOTIONS, .data = demotions, .version = -1}};
        int r;

        buf_init(&out, 0);
        slot_set_ages(s->next, &now);
        r = znode_slot_encode(s->next, &out);
        ops[1].data = r == 0 ? buf_cstr(&out) : NULL;
        if (!ops[1].data || (s->demotions_changed && !demotions))
                return -ENOMEM;
        s->unwritten = false;
        return ctl_zk_multi(c, ops, demotions ? 3 : 2, on_written, NULL, drop_nothing);
}

static void pump(struct controller *c)
{
        struct slot *s = &c->drains->slot;

        while (!s->writing && !list_empty(&s->ops) && ctl_is_active(c) && ctl_lease(c)) {
                struct slot_op *op = list_entry(s->ops.next, struct slot_op, node);

                znode_slot_copy(s->next, s->cur);
                s->demotions_changed = false;
                if (op->apply(c, op, s->next)) {
                        s->writing = submit(c) == 0;
                        if (!s->writing)
                                return; /* no memory: the next tick tries */
                        continue;
                }
                list_remove(&op->node);
                /* Not worth a write, but worth knowing: renewals, and who waits since when. */
                znode_slot_copy(s->cur, s->next);
                op->done(c, op, 0);
        }
}

void slot_submit(struct controller *c, struct slot_op *op)
{
        list_push_back(&c->drains->slot.ops, &op->node);
        pump(c);
}

/* --- what happens by itself --- */

/* Replicas that only await deletion do not count. @b is NULL for a broker that no assignment names. */
static bool hosts_replicas(const struct controller *c, const struct ctx_broker *b)
{
        for (size_t i = 0; b && i < b->n_hosted; i++) {
                const struct ctx_partition *p = ctx_partition(&c->ctx, b->hosted[i].partition);

                if (!p->topic->deleting && !(p->finishing && p->slots[b->hosted[i].slot].removing))
                        return true;
        }
        return false;
}

/* A sick broker's stop may begin beside the holder of the slot. If that broker recovers, each of the two
 * stops can wait for the replicas of the other. */
static bool blocks_first_holder(const struct controller *c, const struct znode_slot *s,
                                const struct ctx_broker *b)
{
        const struct slot_holder *ahead = b && b->drain ? slot_ahead_of(s, b->id) : NULL;
        const struct ctx_broker *first = ahead ? ctx_broker(&c->ctx, ahead->broker) : NULL;

        /* A stop that ends in any case ends the wait too. */
        if (!first || !first->drain || first->released || b->released || b->drain->overruled)
                return false;
        return first->has_waited && b->has_waited && !slot_is_not_needed(c, b);
}

bool slot_follow_brokers(const struct controller *c, struct znode_slot *s, const struct slot_peer *peers,
                         size_t n_peers, const struct slot_now *now)
{
        bool changed = slot_settle(s, peers, n_peers, now);

        for (size_t i = s->n_holders; i-- > 0;) {
                const struct ctx_broker *b = ctx_broker(&c->ctx, s->holders[i].broker);

                if (!hosts_replicas(c, b)) {
                        changed |= slot_release_empty(s, s->holders[i].broker, now);
                } else if (s->holders[i].state == SLOT_DRAINING && blocks_first_holder(c, s, b)) {
                        slot_requeue(s, b->id, now);
                        changed = true;
                }
        }
        return changed;
}

struct queue_report slot_report_queue(const struct controller *c, struct znode_slot *s, int32_t broker)
{
        const struct slot_now now = slot_clock(c);
        size_t n_peers, n_past;
        cleanup_with(freep) struct slot_peer *peers = slot_peers(c, false, &n_peers);
        const struct znode_drain *past = drain_history_items(c, &n_past);
        struct queue_facts facts;

        if (!peers)
                return (struct queue_report){0};
        facts = slot_queue(s, broker, peers, n_peers, &now);
        for (size_t i = n_past; i-- > 0;) {
                const struct ctx_broker *b = ctx_broker(&c->ctx, past[i].broker);

                if (b && b->epoch > past[i].epoch && strcmp(past[i].verdict, "drained") == 0)
                        queue_add_turn(&facts, past[i].started_ms, past[i].returned_ms);
        }
        return queue_forecast(facts);
}

int slot_describe(const struct controller *c, int32_t broker, struct arena *a, struct slot_view *ret)
{
        struct znode_slot *s = arena_alloc(a, 1, sizeof(*s));
        struct demotions *demotions = arena_alloc(a, 1, sizeof(*demotions));
        const struct slot_now now = slot_clock(c);
        size_t n = 0;

        if (!s || !demotions)
                return -ENOMEM;
        znode_slot_copy(s, c->drains->slot.cur);
        *demotions = c->drains->slot.demotions;
        for (size_t i = 0; i < s->n_holders; i++) {
                struct slot_holder h = s->holders[i];
                const struct ctx_broker *b = ctx_broker(&c->ctx, h.broker);
                bool back = b && b->alive && (h.state == SLOT_RETURNING || b->epoch > h.epoch) &&
                            !slot_drains_process(&h, ctx_broker_process(b));
                const struct slot_peer peer = back ? describe_holder(c, b) : (struct slot_peer){0};

                if (!back || !slot_follow_return(&h, &peer, &now))
                        s->holders[n++] = h;
        }
        s->n_holders = n;
        *ret = (struct slot_view){
                .state = s, .demotions = demotions, .queue = slot_report_queue(c, s, broker)};
        return 0;
}

static bool settle_apply(struct controller *c, struct slot_op *op, struct znode_slot *next)
{
        struct slot_now now = slot_clock(c);
        struct slot_peer *peers;
        bool changed;
        size_t n;

        (void)op;
        peers = slot_peers(c, slot_needs_missing(next), &n);
        changed = peers && slot_follow_brokers(c, next, peers, n, &now);
        free(peers);
        changed |= shutdown_copy_store(c, next);
        return changed || c->drains->slot.unwritten;
}

static void settle_done(struct controller *c, struct slot_op *op, int r)
{
        (void)op;
        (void)r; /* looked at again with the next tick */
        c->drains->slot.settling = false;
}

void slot_settle_soon(struct controller *c)
{
        if (c->drains->slot.settling ||
            (c->drains->slot.cur->n_holders == 0 && c->drains->slot.cur->n_waiting == 0))
                return;
        c->drains->slot.settling = true;
        slot_submit(c, &c->drains->slot.settle);
}

void slot_on_forced(struct controller *c, int32_t old_leader, int64_t missing)
{
        struct slot *s = &c->drains->slot;

        if (!slot_holder_of(s->cur, old_leader))
                return;
        /* The drain's next status must have it, so it does not wait for the write. */
        slot_count_forced(s->cur, old_leader, missing);
        if (s->writing)
                slot_count_forced(s->next, old_leader, missing);
        s->unwritten = true;
        slot_settle_soon(c);
}

bool slot_is_stored(const struct controller *c)
{
        return !c->drains->slot.unwritten && !c->drains->slot.writing;
}

struct forced_moves slot_forced_moves(const struct controller *c, int32_t broker)
{
        const struct slot_holder *h = slot_holder_of(c->drains->slot.cur, broker);

        return h ? (struct forced_moves){(int32_t)h->forced_moves, h->records_at_risk}
                 : (struct forced_moves){0};
}

/* A broker that is in sync gets no other requests, so its silence would go unnoticed. */
static void ping_settling(struct controller *c)
{
        map_for_each (struct ctx_broker, b, c->ctx.brokers) {
                const struct slot_holder *h = slot_holder_of(c->drains->slot.cur, b->id);
                /* The stop of a stuck broker must wait again as soon as it copies again. */
                bool is_watched = b->stuck || (h && h->waits_for == RETURN_SETTLING);

                if (is_watched && b->sender && sender_idle(b->sender) &&
                    loop_now_ms(c->loop) - b->asked_ms >= PING_MS) {
                        b->asked_ms = loop_now_ms(c->loop);
                        sender_ping(b->sender);
                }
        }
}

void slot_tick(struct controller *c)
{
        ping_settling(c);
        client_listener_tick(c);
        pump(c);
        slot_settle_soon(c);
        drain_serve_parked(c);
}

/* --- life --- */

struct slot_loading {
        ctl_drop_fn loaded;
        void *arg;
};

/* A slot that cannot be read is nobody's: it is said, and written over with the next change (KAFKA-990). */
static void on_read(struct controller *c, const struct zk_result *res, void *arg)
{
        struct slot_loading *l = arg;
        struct slot *s = &c->drains->slot;
        struct slot_now now = slot_clock(c);
        int r;

        if (ctl_outcome_unknown(res->r)) {
                slot_load(c, l->loaded, l->arg);
                free(l);
                return;
        }
        s->exists = res->r == 0;
        s->version = res->stat.version;
        if (s->exists) {
                r = znode_slot_decode(res->data ? res->data : "", res->data_len, s->cur);
                if (r < 0)
                        slog_error("drain-slot-malformed",
                                   "cannot read the drain slot in ZooKeeper; treating it as free", SL_ERR(r));
                /* A stored slot may have none. A broker epoch is a transaction ID too. */
                s->cur->shutdown_epoch = s->cur->shutdown_epoch ?: res->stat.mzxid;
                slot_adopt(s->cur, MAX(c->elected_zk_ms - res->stat.mtime_ms, INT64_C(0)), &now);
        }
        publish(c);
        l->loaded(l->arg);
        free(l);
}

void slot_load(struct controller *c, ctl_drop_fn loaded, void *arg)
{
        struct slot_loading *l = malloc(sizeof(*l));

        if (l) {
                *l = (struct slot_loading){.loaded = loaded, .arg = arg};
                if (ctl_zk_get(c, ZNODE_SLOT, on_read, l, free) == 0)
                        return;
                free(l);
        }
        ctl_resign_soon(c, "out of memory while reading the drain slot");
}

int slot_init(struct controller *c)
{
        struct slot *s = &c->drains->slot;

        list_init(&s->ops);
        list_init(&s->parked);
        list_init(&c->drains->held);
        s->settle = (struct slot_op){.apply = settle_apply, .done = settle_done};
        s->cur = znode_slot_new();
        s->next = znode_slot_new();
        return s->cur && s->next ? 0 : -ENOMEM;
}

void slot_forget(struct controller *c)
{
        struct slot *s = &c->drains->slot;

        s->writing = false;
        while (s->ops.next && !list_empty(&s->ops)) {
                struct slot_op *op = take_first(c);

                op->done(c, op, -ECANCELED);
        }
        drain_refuse_parked(c);
        client_listener_forget(c);
        if (s->cur)
                znode_slot_clear(s->cur);
        s->exists = false;
        s->demotions.n = 0;
        s->version = 0;
        atomic_store(&c->slot_holders, 0);
        atomic_store(&c->slot_waiting, 0);
}

void slot_free(struct controller *c)
{
        free(c->drains->slot.cur);
        free(c->drains->slot.next);
}
