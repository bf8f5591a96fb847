#include "fake_kafka.h"

#include "driver/kafka/reply_core.h"

#include <assert.h>
#include <string.h>

#include "driver/kafka/stall_core.h"

#define HISTORY  4 /* drains; a short history keeps the copies cheap */
#define ATTEMPTS 10

static char topic_names[FAKE_PARTITIONS][3]; /* the partition's index, in two letters */

static struct arena log_memory; /* what records refer to */

/* --- the cluster --- */

static int32_t index_of(const char *topic)
{
        return (topic[0] - 'a') * 26 + topic[1] - 'a';
}

void fake_init(struct fake_kafka *k, enum fake_layout layout)
{
        int32_t brokers = layout == FAKE_ZOOKEEPER ? 4 : layout == FAKE_SIX ? 6 : 3;

        arena_done(&log_memory);
        k->slot.demoted.changed_ms = k->slot.demoted.n_originals = k->slot.demoted.brokers.n = 0;
        k->layout = layout;
        k->election_error = STEP_NOT_DONE;
        k->n_nodes = layout == FAKE_SEPARATE ? 6 : brokers;
        k->now = (struct fake_state){.n_partitions = 3};
        for (int32_t id = 1; id <= k->n_nodes; id++)
                k->now.nodes[id] = (struct fake_node){.broker = id <= brokers,
                                                      .voter = layout == FAKE_COMBINED || id > brokers ||
                                                               (layout == FAKE_SIX && (id == 1 || id >= 5)),
                                                      .up = true,
                                                      .listed = true,
                                                      .min_isr = 2};
        for (int32_t i = 0; i < k->now.n_partitions; i++) {
                struct fake_partition *p = &k->now.partitions[i];

                p->n_replicas = p->n_isr = 3;
                for (int32_t r = 0; r < p->n_replicas; r++)
                        p->order[r] = p->isr[r] = (i + r) % brokers + 1;
                p->leader = p->order[0];
        }
        for (int32_t i = 0; i < FAKE_PARTITIONS; i++) {
                topic_names[i][0] = (char)('a' + i / 26);
                topic_names[i][1] = (char)('a' + i % 26);
        }
        k->now_ms = 1000;
        k->controller_skew_ms = k->slot_end = k->n_saved = 0;
        k->slot_unusable = k->slot_replicated = k->settings_unknown = k->quorum_without_times = false;
        k->slot_listed = k->may_reassign = false;
        k->slot.n_drains = k->slot.n_nodes = k->slot.orders_done = k->slot.voters = 0;
        k->slot.cluster_stop_ms = 0;
        k->slot.has_orders = false;
}

bool fake_has_controller(const struct fake_kafka *k, const struct fake_state *s)
{
        int32_t voters = 0, up = 0;

        if (k->layout == FAKE_ZOOKEEPER)
                return !s->zookeeper_down;
        for (int32_t id = 1; id <= k->n_nodes; id++) {
                voters += s->nodes[id].voter;
                up += s->nodes[id].voter && s->nodes[id].up;
        }
        return up > voters / 2;
}

static bool slot_is_readable(const struct fake_kafka *k)
{
        int32_t leader = k->now.partitions->leader;

        return !k->slot_replicated || (leader > 0 && k->now.nodes[leader].up);
}

bool fake_slot_is_writable(const struct fake_kafka *k)
{
        return slot_is_readable(k) && (!k->slot_replicated || k->now.partitions->n_isr >= 2);
}

bool fake_is_in_sync(const struct fake_kafka *k, int32_t node)
{
        fake_for_each_partition (p, &k->now)
                if (fake_hosts(p, node) && p->leader > 0 && !fake_in_isr(p, node))
                        return false;
        return k->now.nodes[node].up && k->now.nodes[node].listed;
}

int32_t fake_leaders(const struct fake_kafka *k, int32_t node)
{
        int32_t n = 0;

        for (int32_t i = 0; i < k->now.n_partitions; i++)
                n += k->now.partitions[i].leader == node && k->now.partitions[i].n_replicas > 1;
        return n;
}

static bool can_lead(const struct fake_kafka *k, const struct fake_partition *p, int32_t node)
{
        return k->now.nodes[node].listed && fake_in_isr(p, node);
}

static void elect_missing_leaders(struct fake_kafka *k)
{
        fake_for_each_partition (p, &k->now) {
                if (p->leader > 0 && !can_lead(k, p, p->leader))
                        p->leader = -1;
                for (int32_t r = 0; r < p->n_replicas && p->leader < 0; r++)
                        if (can_lead(k, p, p->order[r]))
                                p->leader = p->order[r];
        }
}

void fake_fence(struct fake_kafka *k, int32_t node)
{
        k->now.nodes[node].listed = false;
        fake_for_each_partition (p, &k->now)
                if (p->n_isr > 1)
                        fake_leave_isr(p, node);
        elect_missing_leaders(k);
}

void fake_start(struct fake_kafka *k, int32_t node)
{
        fake_fence(k, node);
        k->now.nodes[node].up = k->now.nodes[node].listed = true;
        k->now.nodes[node].starts++;
        elect_missing_leaders(k);
}

void fake_catch_up(struct fake_kafka *k, int32_t node, int32_t partition)
{
        struct fake_partition *p = &k->now.partitions[partition];

        if (!fake_hosts(p, node) || fake_in_isr(p, node))
                return;
        if (k->now.nodes[node].up && p->leader > 0 && k->now.nodes[p->leader].up)
                p->isr[p->n_isr++] = node;
}

/* --- the slot --- */

static void copy_slot(struct slot_state *to, const struct slot_state *from)
{
        to->n_drains = MIN(from->n_drains, HISTORY);
        while (to->n_drains < from->n_drains && slot_drain_is_open(&from->drains[to->n_drains]))
                to->n_drains++;
        memcpy(&to->demoted, &from->demoted,
               offsetof(struct demoted_state, brokers.items) +
                       (size_t)from->demoted.brokers.n * sizeof(struct broker_demotion));
        to->n_nodes = from->n_nodes;
        memcpy(to->drains, from->drains, (size_t)to->n_drains * sizeof(*to->drains));
        memcpy(to->nodes, from->nodes, (size_t)to->n_nodes * sizeof(*to->nodes));
        to->cluster_stop_ms = from->cluster_stop_ms;
        to->voters = from->voters;
        to->has_orders = from->has_orders;
        to->orders_broker = from->orders_broker;
        to->orders_done = from->orders_done;
        to->orders_from = from->orders_from;
}

static void *keep(const void *data, int32_t n, size_t size)
{
        void *copy = arena_alloc(&log_memory, (size_t)n, size);

        assert(copy);
        return memcpy(copy, data, (size_t)n * size);
}

static void keep_originals(struct demoted_state *d)
{
        struct original_order *list =
                d->n_originals > 0 ? keep(d->originals, d->n_originals, sizeof(*list)) : NULL;

        for (int32_t i = 0; list && i < d->n_originals; i++)
                list[i].replicas = keep(list[i].replicas, list[i].n, sizeof(int32_t));
        d->originals = list;
}

void fake_record_of(const struct fake_client *c, enum step_action action, struct fake_record *ret)
{
        copy_slot(&ret->state, &c->slot);
        keep_originals(&ret->state.demoted);
        ret->at = c->step.slot_end;
        ret->not_before_ms = c->step.not_before_ms;
        ret->n_orders = action == STEP_WRITE_ORDERS ? c->batch.n_orders : 0;
        for (int32_t i = 0; i < ret->n_orders; i++) {
                size_t size = (size_t)c->batch.orders[i].n * sizeof(int32_t);

                ret->orders[i].partition = index_of(c->batch.orders[i].topic);
                memcpy(ret->orders[i].before, c->batch.orders[i].before, size);
                memcpy(ret->orders[i].after, c->batch.orders[i].after, size);
        }
}

bool fake_append(struct fake_kafka *k, const struct fake_record *r)
{
        int64_t offset = k->slot_end++, append_ms = FAKE_EPOCH_MS + ++k->now_ms;

        if (!slot_record_counts(r->at, r->not_before_ms, offset, append_ms))
                return false;
        copy_slot(&k->slot, &r->state);
        slot_resolve_times(&k->slot, append_ms);
        for (int32_t i = 0; i < r->n_orders; i++) {
                assert(k->n_saved < FAKE_ORDERS);
                k->saved[k->n_saved] = r->orders[i];
                k->saved[k->n_saved++].offset = offset;
        }
        return true;
}

void fake_acknowledge(const struct fake_kafka *k, struct fake_client *c, bool valid)
{
        c->step.now_ms = k->now_ms;
        step_learn_time(&c->step, FAKE_EPOCH_MS + k->now_ms);
        if (!valid)
                return;
        slot_resolve_times(&c->slot, FAKE_EPOCH_MS + k->now_ms);
        c->step.slot_end++;
}

/* --- clients --- */

void fake_client_init(struct fake_client *c, int32_t node)
{
        c->node = node;
        c->skew_ms = 0;
        c->blind_to = 0;
        c->memory = (struct step_client){.lease_ms = FAKE_LEASE_MS,
                                         .budgets = {.silent_ms = 30000, .no_controller_ms = 60000}};
        c->memory.host[0] = (char)('a' + (node - 1) % 3);
}

bool fake_reaches(const struct fake_kafka *k, const struct fake_client *c, int32_t node)
{
        return k->now.nodes[node].up && !k->now.nodes[node].rejects_logins &&
               !fake_has_bit(c->blind_to, node);
}

bool fake_finds_controller(const struct fake_kafka *k, const struct fake_client *c)
{
        int32_t first = 1;

        while (first < k->n_nodes && !k->now.nodes[first].up)
                first++;
        return fake_has_controller(k, &k->now) &&
               (k->layout != FAKE_ZOOKEEPER || !fake_has_bit(c->blind_to, first));
}

void fake_begin(const struct fake_kafka *k, struct fake_client *c)
{
        arena_done(&c->arena);
        c->view.n_nodes = c->view.n_topics = c->view.n_partitions = c->slot.n_drains = c->slot.n_nodes = 0;
        c->view.controller_available = false;
        c->view.controller_ms = 0;
        c->slot.demoted.brokers.n = c->slot.demoted.n_originals = 0;
        c->request.attempt = c->request.ask ? c->attempt : (struct stop_attempt){0};
        c->step = (struct step){.request = &c->request,
                                .client = &c->memory,
                                .broker = c->request.broker,
                                .own_node = c->node,
                                .new_id = "new",
                                .began_ms = k->now_ms,
                                .slot = &c->slot,
                                .view = &c->view,
                                .check = &c->check,
                                .batch = &c->batch,
                                .arena = &c->arena};
}

enum step_action fake_next(const struct fake_kafka *k, struct fake_client *c)
{
        int action;

        c->step.now_ms = k->now_ms;
        c->step.wall_ms = FAKE_EPOCH_MS + k->now_ms + c->skew_ms;
        action = step_next(&c->step);
        assert(action >= 0);
        return (enum step_action)action;
}

static void view_partitions(const struct fake_kafka *k, struct fake_client *c)
{
        for (int32_t i = 0; i < k->now.n_partitions; i++) {
                const struct fake_partition *p = &k->now.partitions[i];
                struct snapshot_partition *m = (void *)c->packed[i];

                *m = (struct snapshot_partition){.leader_id = p->leader,
                                                 .n_replicas = (uint8_t)p->n_replicas};
                for (int32_t r = 0; r < p->n_replicas; r++) {
                        m->replicas[r] = p->order[r];
                        c->view.nodes[p->order[r] - 1].replicas++;
                        if (fake_in_isr(p, p->order[r]))
                                m->replicas[m->n_replicas + m->n_isr++] = p->order[r];
                        else if (p->leader > 0 && !fake_has_bit(p->lost, p->order[r]))
                                c->view.nodes[p->order[r] - 1].in_sync = false;
                }
                for (int32_t r = 0; p->lost && r < p->n_replicas; r++)
                        if (fake_has_bit(p->lost, p->order[r]))
                                m->replicas[m->n_replicas + m->n_isr + m->n_offline++] = p->order[r];
                c->topics[i] = (struct kafka_topic){.name = topic_names[i],
                                                    .min_isr = 1,
                                                    .partitions = &c->partitions[i],
                                                    .n_partitions = 1};
                c->partitions[i] = (struct kafka_partition){.topic = &c->topics[i], .m = m};
        }
        c->view.topics = c->topics;
        c->view.partitions = c->partitions;
        c->view.n_topics = c->view.n_partitions = k->now.n_partitions;
}

static enum contact contact_with(const struct fake_kafka *k, const struct fake_client *c, int32_t node)
{
        if (fake_reaches(k, c, node))
                return CONTACT_RESPONDS;
        if (fake_has_bit(c->blind_to, node))
                return CONTACT_NO_REPLY;
        return k->now.nodes[node].unreachable ? CONTACT_NO_ROUTE : CONTACT_RESET;
}

static void view(const struct fake_kafka *k, struct fake_client *c)
{
        struct kafka_view *v = &c->view;
        bool quorum;

        v->kraft = k->layout != FAKE_ZOOKEEPER;
        v->controller_available = fake_finds_controller(k, c);
        quorum = v->kraft && v->controller_available;
        v->controller_ms =
                quorum && !k->quorum_without_times ? FAKE_EPOCH_MS + k->now_ms + k->controller_skew_ms : 0;
        v->n_nodes = k->n_nodes;
        v->slot_topic = k->slot_listed ? topic_names[0] : NULL;
        for (int32_t id = 1; id <= k->n_nodes; id++) {
                const struct fake_node *f = &k->now.nodes[id];
                struct kafka_node *n = &v->nodes[id - 1];

                n->id = id;
                n->rack[0] = f->rack;
                n->registered = f->broker && f->listed;
                n->contact = n->registered ? contact_with(k, c, id) : CONTACT_UNKNOWN;
                n->voter = quorum && f->voter;
                n->caught_up = n->voter && f->listed;
                n->caught_up_ms = n->caught_up ? v->controller_ms : f->caught_up_ms;
                n->in_sync = v->controller_available && f->up && f->listed;
                n->replicas = n->min_isr = 0;
        }
        view_partitions(k, c);
}

static bool may_elect_others(const struct fake_kafka *k, const struct fake_client *c)
{
        fake_for_each_partition (p, &k->now)
                if (p->eligible &&
                    stall_is_only_copy(&c->view, &c->partitions[p - k->now.partitions], c->step.broker))
                        return true;
        return false;
}

static void assess(const struct fake_kafka *k, struct fake_client *c)
{
        for (int32_t i = 0; i < k->now.n_partitions; i++) {
                c->topics[i].elects_cleanly = !k->now.partitions[i].unclean;
                c->topics[i].inherits = k->now.partitions[i].min_isr == 0;
                c->topics[i].min_isr = k->now.partitions[i].min_isr ?: k->now.nodes[c->step.broker].min_isr;
        }
        for (int32_t id = 1; id <= k->n_nodes; id++)
                c->view.nodes[id - 1].min_isr =
                        node_responds(&c->view.nodes[id - 1]) ? k->now.nodes[id].min_isr : 0;
        if (!k->now.nodes[c->step.broker].up)
                c->view.nodes[c->step.broker - 1].contact = CONTACT_UNKNOWN;
        c->step.may_elect_others = c->request.attempt.is_stalled && may_elect_others(k, c);
        c->step.own.leaders =
                node_responds(&c->view.nodes[c->step.broker - 1]) ? fake_leaders(k, c->step.broker) : 0;
}

static void confirm(const struct fake_kafka *k, struct fake_client *c)
{
        for (int32_t id = 1; id <= k->n_nodes; id++) {
                if (!k->now.nodes[id].up && node_responds(&c->view.nodes[id - 1]))
                        c->view.nodes[id - 1].contact = CONTACT_UNKNOWN;
                c->view.nodes[id - 1].caught_up &= k->now.nodes[id].up || id == c->step.broker;
        }
}

/* Stands in for lag_measure(). */
static void measure(const struct fake_kafka *k, struct lags *lags)
{
        size_t kept = 0;

        for (struct lag *l = lags->items; l < lags->items + lags->n; l++) {
                int32_t lacks = l->follower == LAG_OUTSIDER || l->follower == l->leader
                                        ? 0
                                        : k->now.nodes[l->follower].lacks;

                l->leader_end = l->later_end = lacks;
                l->follower_end = 0;
                if (!lag_is_caught_up(l))
                        lags->items[kept++] = *l;
        }
        lags->n = kept;
}

static enum step_outcome apply(struct fake_kafka *k, struct fake_client *c, bool restore, bool elect)
{
        struct order_batch *b = &c->batch;
        struct lags behind;

        if (!fake_has_controller(k, &k->now) || followers_to_elect(&c->view, b, &c->arena, &behind) < 0)
                return STEP_FAILED;
        if (!k->successors_trail)
                measure(k, &behind);
        if (!restore)
                followers_defer(&c->view, &behind, b);
        for (const struct replica_order *o = b->orders; o < b->orders + b->n_orders; o++)
                memcpy(k->now.partitions[index_of(o->topic)].order, restore ? o->before : o->after,
                       (size_t)o->n * sizeof(int32_t));
        for (int32_t i = 0; elect && i < b->n_elections; i++) {
                struct fake_partition *p =
                        &k->now.partitions[index_of(b->elections[i].partition->topic->name)];

                if (can_lead(k, p, p->order[0]) &&
                    !followers_find(&c->view, &behind, b->elections[i].partition))
                        p->leader = p->order[0];
        }
        return STEP_OK;
}

static enum step_outcome check_restore(const struct fake_kafka *k, struct fake_client *c)
{
        struct lags behind;

        if (followers_to_restore(&c->view, &c->batch, &c->arena, &behind) < 0)
                return STEP_FAILED;
        measure(k, &behind);
        return behind.n == 0 ? STEP_OK : STEP_FAILED;
}

static void read_orders(const struct fake_kafka *k, struct fake_client *c)
{
        struct step *s = &c->step;

        s->saved = c->saved;
        s->n_saved = 0;
        for (const struct fake_order *o = k->saved; o < k->saved + k->n_saved; o++) {
                if (o->offset < c->slot.orders_from || o->offset >= s->slot_end)
                        continue;
                s->saved[s->n_saved] = (struct replica_order){.topic = topic_names[o->partition],
                                                              .n = k->now.partitions[o->partition].n_replicas,
                                                              .sequence = s->n_saved,
                                                              .before = o->before,
                                                              .after = o->after};
                s->n_saved++;
        }
}

/* The new replicas are behind. */
static enum step_outcome move_slot(struct fake_kafka *k, const struct step *s)
{
        struct fake_partition *p = k->now.partitions;

        if (!k->may_reassign)
                return STEP_DENIED;
        p->n_replicas = s->n_slot_replicas;
        memcpy(p->order, s->slot_replicas, (size_t)p->n_replicas * sizeof(*p->order));
        return STEP_OK;
}

enum step_outcome fake_perform(struct fake_kafka *k, struct fake_client *c, enum step_action action)
{
        switch (action) {
        case STEP_READ:
        case STEP_REREAD:
                if (!slot_is_readable(k) ||
                    (c->blind_to && !fake_reaches(k, c, MAX(k->now.partitions->leader, 0)))) {
                        c->step.access = SLOT_UNAVAILABLE;
                        c->slot.cluster_stop_ms = 0;
                        c->slot.has_orders = false;
                        return STEP_OK;
                }
                copy_slot(&c->slot, &k->slot);
                c->step.access = SLOT_READ;
                c->step.slot_end = k->slot_end;
                c->step.slot_lacks_replica =
                        k->slot_listed && k->now.partitions->n_isr < k->now.partitions->n_replicas;
                return STEP_OK;
        case STEP_VIEW:
                view(k, c);
                return STEP_OK;
        case STEP_VERIFY:
                return k->slot_unusable ? STEP_DENIED : STEP_OK;
        case STEP_REPAIR:
                return move_slot(k, &c->step);
        case STEP_ASSESS:
                if (k->settings_unknown)
                        return STEP_FAILED;
                assess(k, c);
                return STEP_OK;
        case STEP_CONFIRM:
                confirm(k, c);
                return STEP_OK;
        case STEP_COMPARE:
                if (followers_of_stop(&c->view, c->step.broker, c->request.forces_moves, &c->arena,
                                      &c->step.behind) < 0)
                        return STEP_FAILED;
                measure(k, &c->step.behind);
                c->step.logs_rest = true;
                return STEP_OK;
        case STEP_MAY_RESTORE:
                return check_restore(k, c);
        case STEP_PROBE:
                c->step.led = fake_leaders(k, c->step.broker);
                c->step.successors_serve = true;
                return STEP_OK;
        case STEP_READ_ORDERS:
                read_orders(k, c);
                return STEP_OK;
        case STEP_ELECT:
        case STEP_APPLY_DEMOTIONS:
                return k->election_error ?: apply(k, c, false, true);
        case STEP_APPLY_DRAIN:
        case STEP_REVERT:
        case STEP_RESTORE:
        case STEP_RESTORE_REST:
                return apply(k, c, action != STEP_APPLY_DRAIN, action != STEP_REVERT);
        default:
                assert(!step_is_write(action));
                return STEP_OK;
        }
}

struct step_reply fake_serve(struct fake_kafka *k, struct fake_client *c)
{
        static struct fake_record record;
        int attempts = 1;

        fake_begin(k, c);
        for (enum step_action action; (action = fake_next(k, c)) != STEP_REPLY;) {
                bool again = action == STEP_RETRY;

                if (step_is_write(action) && !fake_slot_is_writable(k)) {
                        step_done(&c->step, action, STEP_FAILED);
                        continue;
                }
                if (step_is_write(action) && !k->slot_unusable) {
                        fake_record_of(c, action, &record);
                        again = !fake_append(k, &record);
                        fake_acknowledge(k, c, !again);
                }
                if (again) {
                        attempts++;
                        assert(attempts <= ATTEMPTS);
                        fake_begin(k, c);
                } else if (step_is_write(action)) {
                        step_done(&c->step, action, k->slot_unusable ? STEP_DENIED : STEP_OK);
                } else {
                        step_done(&c->step, action, fake_perform(k, c, action));
                }
        }
        return c->step.reply;
}

/* --- what a stop hook sees --- */

struct drain_event fake_event_of(const struct step *s)
{
        struct drain_event ev = {.type = DRAIN_EV_REPLY, .reply = step_drain_reply(s)};
        const struct slot_drain *h;

        if (ev.reply.kind == RESPONSE_OK)
                drain_reply_derive_ruling(&ev.reply, false);
        if (!drain_reply_waits(&ev.reply))
                return ev;
        ev.ahead = drain_reply_progress(&ev.reply);
        h = step_shown_holder(s, s->broker);
        if (h) {
                const struct return_progress back = step_return_of(s, h);

                ev.ahead.awaited = h->broker + 1;
                ev.ahead.left[PROGRESS_SETTLING] = back.settle_left_ms;
                ev.ahead.left[PROGRESS_LEADERS] = back.leaders_owed;
        }
        return ev;
}
