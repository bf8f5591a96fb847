#include "cli/reassign/decommission_core.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cli/reassign/balance_core.h"

/* Multiples of the golden ratio give each topic another offset among the positions of the partitions. */
#define GOLDEN_RATIO 0.6180339887

struct planner {
        struct arena *arena;
        const struct decommission_input *in;
        struct decommission_plan plan;
        struct balance_broker *candidates; /* the online brokers that stay, sorted */
        size_t n_candidates;
        struct balance_partition *partitions; /* those in scope */
        struct znode_partition *assigned;     /* the same, as they are now */
        size_t n_partitions;
        size_t n_racks;  /* of the candidates */
        bool is_resumed; /* a running move takes a replica off a leaving broker */
        int32_t absent;  /* an offline broker that has replicas and stays; -1: none */
};

static bool is_leaving(const struct planner *p, int32_t id)
{
        return ids_contain(p->in->leaving, p->in->n_leaving, id);
}

static bool any_leaving(const struct planner *p, const int32_t *ids, size_t n, bool offline_only)
{
        for (size_t i = 0; i < n; i++)
                if (is_leaving(p, ids[i]) && !(offline_only && cluster_is_live(p->in->metadata, ids[i])))
                        return true;
        return false;
}

static int by_id(const void *a, const void *b)
{
        int32_t x = ((const struct balance_broker *)a)->id, y = ((const struct balance_broker *)b)->id;

        return (x > y) - (x < y);
}

static struct balance_broker *find_candidate(const struct planner *p, int32_t id)
{
        return bsearch(&(struct balance_broker){.id = id}, p->candidates, p->n_candidates,
                       sizeof(*p->candidates), by_id);
}

static bool is_in_scope(const struct planner *p, const struct metadata_response_topic *t)
{
        return !p->in->topic || wire_str_equal(t->name, p->in->topic);
}

/* Too few brokers is the only problem that waiting cannot solve, so it is the one to report. */
static void explain(struct planner *p, const char *fmt, ...) printf_like(2, 3);
static void explain(struct planner *p, const char *fmt, ...)
{
        va_list ap;

        if (p->plan.too_few_brokers)
                return;
        va_start(ap, fmt);
        (void)vsnprintf(p->plan.problem, sizeof(p->plan.problem), fmt, ap);
        va_end(ap);
}

static const char *way_out(const struct planner *p)
{
        return decommission_is_rebalance(p->in)
                       ? "start that broker, or decommission it"
                       : "start that broker, or add it to the brokers to decommission";
}

/* --- which partitions move --- */

static int32_t find_absent(const struct planner *p, const struct metadata_response_topic *t)
{
        for (int32_t i = 0; i < t->partitions.n; i++)
                for (int32_t k = 0; k < t->partitions.items[i].replica_nodes.n; k++) {
                        int32_t id = t->partitions.items[i].replica_nodes.items[k];

                        if (!is_leaving(p, id) && !find_candidate(p, id))
                                return id;
                }
        return -1;
}

/* Metadata has no rack for an offline broker, which may be in the one that the partition would lack for good.
 */
static bool awaits_rack(struct planner *p, const struct znode_partition *a, size_t factor)
{
        const bool must_share_rack = p->n_racks > 0 && p->n_racks < factor;

        if (p->absent < 0 || !must_share_rack)
                return false;
        explain(p, "partition %s-%d would get two replicas in one rack while broker %d is offline: %s",
                a->topic, a->partition, p->absent, way_out(p));
        return true;
}

static void explain_too_few(struct planner *p, const char *topic, size_t factor)
{
        /* The brokers would give an internal topic its replicas back. */
        const char *first = strncmp(topic, "__", 2) == 0
                                    ? ", first in the brokers' *.replication.factor keys, and then"
                                    : "";

        if (decommission_is_rebalance(p->in))
                explain(p, "replication factor %zu needs as many brokers, but only %zu are online", factor,
                        p->n_candidates);
        else if (p->n_candidates == 0)
                explain(p, "no online broker would remain for topic %s: add a broker", topic);
        else
                explain(p,
                        "topic %s has replication factor %zu, but only %zu online broker(s) would remain: "
                        "add a "
                        "broker, or lower the factor%s with stepdown rebalance --topic %s "
                        "--replication-factor %zu --execute",
                        topic, factor, p->n_candidates, first, topic, p->n_candidates);
        p->plan.too_few_brokers = true;
}

/* A reassignment completes only when the partition has a leader and all target replicas are in sync. */
static bool can_complete(struct planner *p, const struct znode_partition *a, int32_t leader, size_t factor)
{
        size_t droppable = a->n_replicas - MIN(factor, a->n_replicas);

        if (!cluster_is_live(p->in->metadata, leader)) {
                explain(p,
                        "partition %s-%d has no leader to copy from: if that persists, start a broker that "
                        "has its data",
                        a->topic, a->partition);
                return false;
        }
        for (size_t i = 0; i < a->n_replicas; i++)
                if (!is_leaving(p, a->replicas[i]) && !find_candidate(p, a->replicas[i]) &&
                    droppable-- == 0) {
                        explain(p, "partition %s-%d needs broker %d, which is offline: %s", a->topic,
                                a->partition, a->replicas[i], way_out(p));
                        return false;
                }
        if (factor > p->n_candidates)
                explain_too_few(p, a->topic, factor);
        return factor <= p->n_candidates;
}

/* The next two return whether the plan may change the partition, and count it if it is blocked. */
static bool admit_to_decommission(struct planner *p, const struct znode_partition *a,
                                  const struct reassign_moving *m, int32_t leader)
{
        p->plan.remaining += m ? any_leaving(p, m->replicas, m->n_replicas, false)
                               : any_leaving(p, a->replicas, a->n_replicas, false);
        /* Metadata lists the old and the new replicas for a moment after a move, which is no lack of brokers.
         */
        if (!m && p->is_resumed && a->n_replicas > p->n_candidates)
                return false;
        /* A running move to a leaving broker is redirected: that broker may be why it does not complete. If
         * it is online, that happens only once, or two commands would undo each other's moves for ever. */
        if (any_leaving(p, a->replicas, a->n_replicas, m && p->in->has_started)) {
                if (can_complete(p, a, leader, a->n_replicas) && !awaits_rack(p, a, a->n_replicas))
                        return true;
                p->plan.blocked++;
        } else if (m) {
                p->plan.unrelated += !any_leaving(p, m->removing, m->n_removing, false);
                p->plan.stalled += !can_complete(p, a, leader, a->n_replicas);
        }
        return false;
}

static bool admit_to_rebalance(struct planner *p, const struct znode_partition *a,
                               const struct reassign_moving *m, int32_t leader)
{
        size_t factor = (size_t)p->in->factor ?: a->n_replicas;

        p->plan.lowers_factor |= factor < a->n_replicas;
        /* It may be this command's own, from before an interruption. A move to another factor is redirected,
         * which is also the way out if one of its brokers is gone for good. */
        if (m && factor == a->n_replicas) {
                p->plan.remaining++;
                p->plan.stalled += !can_complete(p, a, leader, factor);
                return false;
        }
        /* It already has the factor that was asked for, and an offline broker does not make that a failure.
         */
        if (p->in->factor > 0 && factor == a->n_replicas && p->absent >= 0)
                return false;
        if (can_complete(p, a, leader, factor) && (factor <= a->n_replicas || !awaits_rack(p, a, factor)))
                return true;
        p->plan.remaining++;
        p->plan.blocked++;
        return false;
}

static int visit_partition(struct planner *p, char *topic, const struct metadata_response_partition *now,
                           double position)
{
        const struct reassign_moving *m =
                reassign_moving_find(p->in->moving, p->in->n_moving, topic, now->partition_index);
        struct znode_partition *a = &p->assigned[p->n_partitions];
        struct balance_partition *b = &p->partitions[p->n_partitions++];

        *a = (struct znode_partition){.topic = topic,
                                      .partition = now->partition_index,
                                      .replicas = now->replica_nodes.items,
                                      .n_replicas = (size_t)MAX(now->replica_nodes.n, 0)};
        if (m) {
                a->replicas = arena_alloc(p->arena, m->n_replicas + 1, sizeof(*a->replicas));
                if (!a->replicas)
                        return -ENOMEM;
                a->n_replicas = reassign_moving_side(m, MOVING_TARGET, a->replicas);
        }
        *b = (struct balance_partition){.before = a->replicas,
                                        .n_before = a->n_replicas,
                                        .isr = now->isr_nodes.items,
                                        .n_isr = (size_t)MAX(now->isr_nodes.n, 0),
                                        .position = position};
        for (size_t i = 0; m && i < a->n_replicas; i++)
                if (!ids_contain(b->isr, (int64_t)b->n_isr, a->replicas[i]))
                        p->plan.awaited = a->replicas[i];
        b->is_fixed = a->n_replicas == 0 ||
                      !(decommission_is_rebalance(p->in) ? admit_to_rebalance(p, a, m, now->leader_id)
                                                         : admit_to_decommission(p, a, m, now->leader_id));
        b->n_replicas = b->is_fixed || p->in->factor == 0 ? a->n_replicas : (size_t)p->in->factor;
        b->replicas = arena_alloc(p->arena, MAX(b->n_before, b->n_replicas) + 1, sizeof(*b->replicas));
        p->plan.misled += a->n_replicas > 0 && a->replicas[0] != now->leader_id &&
                          ids_contain(b->isr, (int64_t)b->n_isr, a->replicas[0]);
        return b->replicas ? 0 : -ENOMEM;
}

static int visit_topic(struct planner *p, const struct metadata_response_topic *t)
{
        char *name = arena_strndup(p->arena, t->name.data, (size_t)t->name.len);
        double offset = (double)(t - p->in->metadata->topics.items) * GOLDEN_RATIO;
        int r = 0;

        if (!name)
                return -ENOMEM;
        if (t->partitions.n <= 0) {
                p->plan.remaining++;
                p->plan.blocked++;
                if (!p->plan.problem[0])
                        explain(p, "the replicas of topic %s are not known yet", name);
        }
        offset -= (double)(int64_t)offset;
        for (int32_t i = 0; r == 0 && i < t->partitions.n; i++)
                r = visit_partition(p, name, &t->partitions.items[i], (i + offset) / t->partitions.n);
        return r;
}

static void count_elsewhere(struct planner *p, const struct metadata_response_topic *t)
{
        for (int32_t i = 0; i < t->partitions.n; i++)
                for (int32_t k = 0; k < t->partitions.items[i].replica_nodes.n; k++) {
                        struct balance_broker *c =
                                find_candidate(p, t->partitions.items[i].replica_nodes.items[k]);

                        if (c)
                                c->elsewhere++;
                }
}

/* The plan's own moves wait for it, because throttle rates are per broker. */
static void visit_unrelated(struct planner *p, const struct reassign_moving *m)
{
        p->plan.unrelated++;
        for (size_t i = 0; p->plan.remaining > 0 && i < m->n_adding; i++)
                if (!find_candidate(p, m->adding[i])) {
                        p->plan.stalled++;
                        explain(p,
                                "the move of partition %s-%d comes first, and needs broker %d, which is "
                                "offline: %s",
                                m->topic, m->partition, m->adding[i], way_out(p));
                        return;
                }
}

/* --- where they go --- */

static void count_share(struct planner *p, const struct znode_partition *a, bool is_after)
{
        for (size_t i = 0; i < a->n_replicas; i++) {
                const struct balance_broker *c = find_candidate(p, a->replicas[i]);
                struct broker_share *s = c ? &p->plan.shares[c - p->candidates] : NULL;

                if (!s)
                        continue;
                (is_after ? &s->after : &s->before)->replicas++;
                (is_after ? &s->after : &s->before)->leaders += i == 0;
        }
}

static bool shortens_running_move(const struct planner *p, const struct znode_partition *to)
{
        const struct reassign_moving *m =
                reassign_moving_find(p->in->moving, p->in->n_moving, to->topic, to->partition);
        bool drops_new = false;

        for (size_t i = 0; m && i < to->n_replicas; i++)
                if (!ids_contain(m->replicas, (int64_t)m->n_replicas, to->replicas[i]))
                        return false;
        for (size_t i = 0; m && i < m->n_adding; i++)
                drops_new |= !ids_contain(to->replicas, (int64_t)to->n_replicas, m->adding[i]);
        return drops_new;
}

static int place(struct planner *p)
{
        const bool evens_out = decommission_is_rebalance(p->in) && p->in->factor == 0;
        const struct balance_input in = {p->candidates, p->n_candidates, p->partitions, p->n_partitions,
                                         evens_out ? BALANCE_ALL : BALANCE_NEEDED};
        int r;

        /* Without a broker or a topic the counts are wrong, and the next rebalance would move replicas back.
         */
        for (size_t i = 0; evens_out && p->plan.blocked > 0 && i < p->n_partitions; i++)
                p->partitions[i].is_fixed = true;
        r = balance_plan(p->arena, &in);
        for (size_t i = 0; r == 0 && i < p->n_partitions; i++) {
                struct znode_partition before = p->assigned[i], after = before;

                after.replicas = p->partitions[i].replicas;
                after.n_replicas = p->partitions[i].n_replicas;
                count_share(p, &before, false);
                count_share(p, &after, true);
                if (!balance_is_changed(&p->partitions[i]))
                        continue;
                p->plan.before.items[p->plan.before.n++] = before;
                p->plan.moves.items[p->plan.moves.n++] = after;
                if (shortens_running_move(p, &after))
                        p->plan.shortened.items[p->plan.shortened.n++] = after;
                p->plan.remaining += decommission_is_rebalance(p->in);
        }
        return r;
}

static int set_up(struct planner *p)
{
        const struct metadata_response *m = p->in->metadata;
        size_t brokers = (size_t)MAX(m->brokers.n, 1), partitions = 1;

        for (int32_t i = 0; i < m->topics.n; i++)
                partitions += (size_t)MAX(m->topics.items[i].partitions.n, 0);
        p->candidates = arena_alloc(p->arena, brokers, sizeof(*p->candidates));
        p->plan.shares = arena_alloc(p->arena, brokers, sizeof(*p->plan.shares));
        p->partitions = arena_alloc(p->arena, partitions, sizeof(*p->partitions));
        p->assigned = arena_alloc(p->arena, partitions, sizeof(*p->assigned));
        p->plan.moves.items = arena_alloc(p->arena, partitions, sizeof(*p->plan.moves.items));
        p->plan.before.items = arena_alloc(p->arena, partitions, sizeof(*p->plan.before.items));
        p->plan.shortened.items =
                arena_alloc(p->arena, p->in->n_moving + 1, sizeof(*p->plan.shortened.items));
        if (!p->candidates || !p->plan.shortened.items || !p->plan.shares || !p->partitions || !p->assigned ||
            !p->plan.moves.items || !p->plan.before.items)
                return -ENOMEM;
        for (int32_t i = 0; i < m->brokers.n; i++) {
                const struct metadata_response_broker *b = &m->brokers.items[i];

                if (is_leaving(p, b->node_id) || find_candidate(p, b->node_id))
                        continue;
                p->candidates[p->n_candidates++] = (struct balance_broker){.id = b->node_id, .rack = b->rack};
                qsort(p->candidates, p->n_candidates, sizeof(*p->candidates), by_id);
        }
        for (const struct balance_broker *c = p->candidates; c < p->candidates + p->n_candidates; c++)
                p->plan.shares[p->plan.n_shares++] = (struct broker_share){.id = c->id, .rack = c->rack};
        for (size_t i = 0; i < p->in->n_moving; i++)
                p->is_resumed |=
                        any_leaving(p, p->in->moving[i].removing, p->in->moving[i].n_removing, false);
        p->n_racks = balance_count_racks(p->candidates, p->n_candidates);
        for (int32_t i = 0; p->absent < 0 && i < m->topics.n; i++)
                p->absent = find_absent(p, &m->topics.items[i]);
        return 0;
}

int decommission_plan(struct arena *arena, const struct decommission_input *in, struct decommission_plan *ret)
{
        const struct metadata_response *m = in->metadata;
        struct planner p = {.arena = arena, .in = in, .absent = -1, .plan.awaited = -1};
        int r = set_up(&p);

        assert(decommission_is_rebalance(in) || !in->topic);
        assert(in->factor == 0 || (in->factor > 0 && in->topic));
        for (int32_t i = 0; r == 0 && i < m->topics.n; i++)
                if (is_in_scope(&p, &m->topics.items[i]))
                        r = visit_topic(&p, &m->topics.items[i]);
                else
                        count_elsewhere(&p, &m->topics.items[i]);
        if (r == 0)
                r = place(&p);
        for (size_t i = 0; in->topic && i < in->n_moving; i++)
                if (strcmp(in->moving[i].topic, in->topic) != 0)
                        visit_unrelated(&p, &in->moving[i]);
        if (r == 0)
                *ret = p.plan;
        return r;
}
