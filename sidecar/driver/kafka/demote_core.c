/* Keeps demoted brokers last in every replica order, where neither a failover nor Kafka's rebalance elects
 * them.
 *
 * A partition's original order is saved before it is first changed. From then on, the order that it should
 * have follows from the original and the brokers' ranks, except that a new first replica needs an election.
 * So demotions can begin and end in any sequence, and any client repairs what another has left half done. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "driver/kafka/step_internal.h"

#define RANK_DRAINED (RANK_LEAVING + 1)

/* A demotion counts until its end is recorded, so that all clients aim at the same orders. */
static int rank_of(const struct step *s, int32_t broker)
{
        const struct slot_drain *h = step_active_drain(s, broker);

        if ((h && h->demote) || (s->slot->has_orders && s->slot->orders_broker == broker))
                return RANK_DRAINED;
        return (int)demotions_rank(&s->slot->demoted.brokers, broker, 0);
}

static bool any_is_demoted(const struct step *s, const int32_t *brokers, int32_t n)
{
        for (int32_t i = 0; i < n; i++)
                if (demotions_rank(&s->slot->demoted.brokers, brokers[i], 0) != RANK_NORMAL)
                        return true;
        return false;
}

static bool has_order(const struct kafka_partition *p, const int32_t *order)
{
        return memcmp(p->m->replicas, order, (size_t)p->m->n_replicas * sizeof(*order)) == 0;
}

/* NULL if it is deleted or has other replicas now: writing an order must never move a replica. */
static const struct kafka_partition *partition_of(const struct step *s, const struct original_order *o)
{
        const struct kafka_partition *p = view_partition(s->view, wire_str(o->topic), o->partition);

        if (!p || !uuid_equal(&p->topic->id, &o->topic_id) || p->m->n_replicas != o->n)
                return NULL;
        for (int32_t i = 0; i < o->n; i++)
                if (!ids_contain(o->replicas, o->n, p->m->replicas[i]))
                        return NULL;
        return p;
}

static void put_first(int32_t *order, int32_t n, int32_t replica)
{
        for (int32_t i = n - 1; i > 0; i--)
                if (order[i] == replica) {
                        order[i] = order[i - 1];
                        order[i - 1] = replica;
                }
}

/* Its drain is over, and it keeps the last place only until it has caught up on every partition. */
static bool only_awaits_its_orders(const struct step *s, int32_t broker)
{
        return s->slot->has_orders && s->slot->orders_broker == broker && !slot_held_by(s->slot, broker) &&
               !any_is_demoted(s, &broker, 1);
}

/* The replica to elect, given the @order by rank; or -1. */
static int32_t choose_successor(const struct step *s, const struct kafka_partition *p,
                                const int32_t *original, const int32_t *order)
{
        int32_t n = p->m->n_replicas, leader = p->m->leader_id, best = -1;
        int64_t least = 0;

        /* A broker gets its leaders back with its place, unless its restart is still going on. */
        if (!any_is_demoted(s, &leader, 1)) {
                bool regains_place = order[0] == original[0] &&
                                     (p->m->replicas[0] != order[0] || !any_is_demoted(s, original, n));
                bool is_free = rank_of(s, order[0]) == RANK_NORMAL && !slot_held_by(s->slot, order[0]);

                return regains_place && is_free && view_can_lead(s->view, p, order[0], leader) ? order[0]
                                                                                               : -1;
        }
        for (int32_t i = 0; i < n; i++) {
                bool is_preferred =
                        rank_of(s, order[i]) < rank_of(s, leader) || only_awaits_its_orders(s, order[i]);
                int64_t lacks = followers_lack(s->view, &s->behind, p, order[i]);

                if (!is_preferred || !view_can_lead(s->view, p, order[i], leader) ||
                    step_active_drain(s, order[i]))
                        continue;
                if (best < 0 || lacks < least) {
                        best = order[i];
                        least = lacks;
                }
        }
        return best;
}

/* Kafka's rebalance elects the first replica as soon as it is in the ISR, however far behind it is. So
 * without an election, only the leader may take that place. */
static int32_t choose_first(const struct step *s, const struct kafka_partition *p, const int32_t *original,
                            const int32_t *order)
{
        int32_t first = p->m->replicas[0], leader = p->m->leader_id;
        /* An interrupted client has written the order, or the successor has failed since. */
        bool lacks_election = any_is_demoted(s, &leader, 1) && first != original[0];

        if (!partition_is_on(p, leader))
                return first;
        return leader == order[0] || rank_of(s, leader) < rank_of(s, first) || lacks_election ? leader
                                                                                              : first;
}

/* Writes the order that @p should have. Returns whether its first replica should be elected. */
static bool plan_partition(const struct step *s, const struct kafka_partition *p, const int32_t *original,
                           int32_t *order)
{
        int32_t n = p->m->n_replicas, at = 0, successor;

        for (int rank = RANK_NORMAL; rank <= RANK_DRAINED; rank++)
                for (int32_t i = 0; i < n; i++)
                        if (rank_of(s, original[i]) == rank)
                                order[at++] = original[i];
        assert(at == n && n > 0);
        successor = choose_successor(s, p, original, order);
        put_first(order, n, successor >= 0 ? successor : choose_first(s, p, original, order));
        return successor >= 0;
}

/* --- the original orders --- */

struct originals {
        struct original_order *items;
        int32_t n;
        size_t bytes;
};

static void keep(struct originals *list, const struct original_order *o)
{
        list->bytes += original_order_bytes(o, list->n > 0 ? &list->items[list->n - 1] : NULL);
        list->items[list->n++] = *o;
}

/* A drain may have saved a demoted order as the one to restore, so the original outlasts that drain. */
static bool is_needed(const struct step *s, const struct original_order *o)
{
        const struct kafka_partition *now = view_partition(s->view, wire_str(o->topic), o->partition);
        const struct kafka_partition *p = partition_of(s, o);

        /* A reassignment has replaced it. One that is still running may be cancelled. */
        if (now && !p && !now->reassignment)
                return false;
        return any_is_demoted(s, o->replicas, o->n) || s->slot->has_orders || slot_holder(s->slot) ||
               (p && !has_order(p, o->replicas)) ||
               step_cluster_time(s) < s->slot->demoted.changed_ms + STEP_LINGER_MS;
}

/* Keeps the saved orders that are still needed, and notes them by the index of their partition. */
static void keep_needed(struct step *s, struct originals *list, const int32_t **saved)
{
        const struct demoted_state *d = &s->slot->demoted;

        for (int32_t i = 0; i < d->n_originals; i++) {
                const struct kafka_partition *p = partition_of(s, &d->originals[i]);

                if (is_needed(s, &d->originals[i])) {
                        keep(list, &d->originals[i]);
                        if (p)
                                saved[p - s->view->partitions] = d->originals[i].replicas;
                } else if (p) {
                        s->not_before_ms = d->changed_ms + STEP_LINGER_MS;
                }
        }
}

/* Adds @p to the batch if it needs a change, and to @list unless @is_saved. -ENOMEM. */
static int add_partition(struct step *s, const struct kafka_partition *p, const int32_t *original,
                         bool is_saved, struct originals *list)
{
        const struct original_order o = {p->topic->name, p->topic->id, p->m->partition_index,
                                         p->m->n_replicas, original};
        int32_t order[ZNODE_MAX_REPLICAS] = {0}, *after;
        bool elect = plan_partition(s, p, original, order);
        struct order_batch *b = s->batch;

        if (!has_order(p, order)) {
                if (!is_saved && list->bytes >= ORIGINALS_BYTES) {
                        s->originals_full = true;
                        return 0;
                }
                after = arena_alloc(s->arena, (size_t)o.n, sizeof(*after));
                if (!after)
                        return -ENOMEM;
                if (!is_saved)
                        keep(list, &o);
                b->orders[b->n_orders++] =
                        (struct replica_order){.topic = o.topic,
                                               .partition = o.partition,
                                               .n = o.n,
                                               .after = memcpy(after, order, (size_t)o.n * sizeof(*after))};
        }
        if (elect)
                b->elections[b->n_elections++] = (struct succession){p, order[0]};
        return 0;
}

/* Fills the batch. Returns 1 if the saved orders have changed, 0 if not, or -ENOMEM. */
static int plan(struct step *s)
{
        const struct kafka_view *v = s->view;
        struct demoted_state *d = &s->slot->demoted;
        struct originals list = {
                .items = arena_alloc(s->arena,
                                     (size_t)d->n_originals + (size_t)MIN(v->n_partitions, ORDERS_BATCH) + 1,
                                     sizeof(*list.items))};
        const int32_t **saved = arena_alloc(s->arena, (size_t)v->n_partitions + 1, sizeof(*saved));
        const int32_t **undrained = arena_alloc(s->arena, (size_t)v->n_partitions + 1, sizeof(*undrained));
        int32_t kept, before = d->n_originals;

        if (!list.items || !saved || !undrained)
                return -ENOMEM;
        keep_needed(s, &list, saved);
        kept = list.n;
        orders_find_originals(v, s->saved, s->n_saved, undrained);
        s->batch->n_orders = s->batch->n_elections = s->batch->n_kept = 0;
        for (int32_t i = 0; i < v->n_partitions && !order_batch_is_full(v, s->batch); i++) {
                const struct kafka_partition *p = &v->partitions[i];
                const int32_t *replicas = p->m->replicas;

                /* The order says which replicas are observers. */
                if (partition_count_observers(p) > 0)
                        continue;
                /* A reordering would alter another client's reassignment. */
                if (p->reassignment || (!saved[i] && !any_is_demoted(s, replicas, p->m->n_replicas)))
                        continue;
                if (add_partition(s, p, saved[i] ?: undrained[i] ?: replicas, saved[i], &list) < 0)
                        return -ENOMEM;
        }
        d->originals = list.items;
        d->n_originals = list.n;
        return kept != before || list.n != kept;
}

/* --- steps --- */

static int write_demotions(struct step *s)
{
        s->slot->demoted.changed_ms = SLOT_NOW;
        return STEP_WRITE_DEMOTIONS;
}

static enum step_action evidence_for_plan(const struct step *s)
{
        return s->slot->has_orders ? STEP_READ_ORDERS : STEP_REASSIGNMENTS;
}

int step_follow_demotions(struct step *s)
{
        int r;

        /* After a restoration or an election the view is outdated. */
        if (s->access != SLOT_READ || !step_has_demotions(s) || !s->view->controller_available ||
            (s->did[STEP_RESTORE] && !s->restore_failed) || s->did[STEP_WRITE_RESTORED] ||
            s->did[STEP_ELECT] || s->did[STEP_APPLY_DEMOTIONS])
                return GO_ON;
        if (!s->did[STEP_WRITE_DEMOTIONS] && !s->did[STEP_WRITE_ORIGINALS]) {
                s->not_before_ms = demotions_expire(&s->slot->demoted.brokers, step_cluster_time(s));
                /* The last record that has the demotions will be trimmed. */
                if (s->not_before_ms > 0 || s->slot->demoted.missing)
                        return write_demotions(s);
        }
        r = step_require(s, evidence_for_plan(s));
        if (r != GO_ON)
                return r;
        r = s->did[STEP_WRITE_ORIGINALS] ? 0 : plan(s);
        if (r != 0)
                return r < 0 ? r : STEP_WRITE_ORIGINALS;
        return s->batch->n_orders > 0 || s->batch->n_elections > 0 ? STEP_APPLY_DEMOTIONS : GO_ON;
}

static int put(struct step *s)
{
        const struct stop_request *ask = s->request->ask;
        struct broker_demotion d = {.broker = s->broker,
                                    .leaving = s->request->leaving,
                                    .since_ms = SLOT_NOW,
                                    .duration_ms = ask->terms.lease_ms};
        /* A notice protects the other brokers' stops even if no leader may be moved. */
        int r = d.leaving ? GO_ON : step_require(s, STEP_MAY_ALTER);

        if (r != GO_ON)
                return r;
        if (s->access == SLOT_ABSENT)
                return s->did[STEP_CREATE] ? STEP_RETRY : STEP_CREATE;
        text_copy(d.reason, sizeof(d.reason), ask->reason);
        text_copy(d.requested_by, sizeof(d.requested_by), ask->requested_by);
        return demotions_put(&s->slot->demoted.brokers, &d) ? STEP_WRITE_DEMOTIONS
                                                            : step_end(s, REPLY_DEMOTIONS_FULL);
}

static int record_request(struct step *s)
{
        const struct driver_request *q = s->request;

        if (q->op == DRIVER_DEMOTE_POLL || s->did[STEP_WRITE_DEMOTIONS])
                return GO_ON;
        /* The demotion of a broker that has been removed can still be undone. */
        if (q->op == DRIVER_DEMOTE_UNDO && demotions_remove(&s->slot->demoted.brokers, s->broker, q->leaving))
                return write_demotions(s);
        if (!view_node(s->view, s->broker))
                return step_end(s, REPLY_UNKNOWN_NODE);
        return q->op == DRIVER_DEMOTE ? put(s) : GO_ON;
}

int step_demote(struct step *s)
{
        int r = step_load(s);

        if (r != GO_ON)
                return r;
        if (!step_knows_slot(s))
                return step_end(s, REPLY_NO_SLOT);
        if (!s->view->controller_available)
                return step_end(s, REPLY_NO_CONTROLLER);
        r = record_request(s);
        /* A forced election drops what the successor lacks, so the plan prefers the longest log. */
        if (r == GO_ON && s->request->forces_moves && any_is_demoted(s, &s->broker, 1))
                r = step_require(s, STEP_COMPARE);
        if (r == GO_ON)
                r = step_follow_demotions(s);
        if (r == GO_ON && s->did[STEP_APPLY_DEMOTIONS])
                r = step_require(s, STEP_APPLY_DEMOTIONS);
        if (r != GO_ON)
                return r;
        if (s->originals_full && !s->did[STEP_APPLY_DEMOTIONS] && s->request->op != DRIVER_DEMOTE_UNDO)
                return step_end(s, REPLY_ORIGINALS_FULL);
        return step_reply(
                s, (struct step_reply){.kind = REPLY_DEMOTION, .pending = s->did[STEP_APPLY_DEMOTIONS]});
}
