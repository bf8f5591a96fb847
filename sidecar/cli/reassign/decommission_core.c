#include "cli/reassign/decommission_core.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* An early choice may take the only broker that a later partition can use. Further passes revise it. */
#define PASSES 8

struct candidate { /* an online broker that stays */
        int32_t id;
        struct wire_str rack;
        int64_t replicas, preferred, chosen_at;
};

struct planner {
        struct arena *arena;
        const struct decommission_input *in;
        struct decommission_plan plan;
        struct candidate *candidates;
        size_t n_candidates;
        int64_t choices;
        size_t n_racks; /* of the candidates */
        int32_t absent; /* an offline broker that has replicas and stays; -1: none */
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

static struct candidate *find_candidate(const struct planner *p, int32_t id)
{
        for (size_t i = 0; i < p->n_candidates; i++)
                if (p->candidates[i].id == id)
                        return &p->candidates[i];
        return NULL;
}

static void count_load(struct planner *p, const struct znode_partition *a, int sign)
{
        for (size_t i = 0; i < a->n_replicas; i++) {
                struct candidate *c = find_candidate(p, a->replicas[i]);

                if (!c)
                        continue;
                c->replicas += sign;
                c->preferred += i == 0 ? sign : 0;
        }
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

static bool is_same_rack(const struct candidate *a, const struct candidate *b)
{
        return a->rack.len > 0 && a->rack.len == b->rack.len &&
               memcmp(a->rack.data, b->rack.data, (size_t)a->rack.len) == 0;
}

static size_t count_racks(const struct planner *p)
{
        size_t n = 0;

        for (size_t i = 0; i < p->n_candidates; i++) {
                bool is_first = p->candidates[i].rack.len > 0;

                for (size_t k = 0; is_first && k < i; k++)
                        is_first = !is_same_rack(&p->candidates[i], &p->candidates[k]);
                n += is_first;
        }
        return n;
}

/* Metadata has no rack for an offline broker, which may be in the one that the partition would lack for good.
 */
static bool awaits_rack(struct planner *p, const struct znode_partition *a)
{
        const bool must_share_rack = p->n_racks > 0 && p->n_racks < a->n_replicas;

        if (p->absent < 0 || !must_share_rack)
                return false;
        if (!p->plan.too_few_brokers)
                (void)snprintf(p->plan.problem, sizeof(p->plan.problem),
                               "partition %.249s-%d would get two replicas in one rack while broker %d is "
                               "offline: start that broker, or add it to the brokers to decommission",
                               a->topic, a->partition, p->absent);
        return true;
}

/* A reassignment completes only when the partition has a leader and all target replicas are in sync. */
static bool can_complete(struct planner *p, const struct znode_partition *a, int32_t leader)
{
        char *problem = p->plan.problem;
        size_t size = p->plan.too_few_brokers ? 0 : sizeof(p->plan.problem);

        if (!cluster_is_live(p->in->metadata, leader)) {
                (void)snprintf(problem, size,
                               "partition %.249s-%d has no leader to copy from: if that persists, start a "
                               "broker that has its data",
                               a->topic, a->partition);
                return false;
        }
        for (size_t i = 0; i < a->n_replicas; i++)
                if (!is_leaving(p, a->replicas[i]) && !find_candidate(p, a->replicas[i])) {
                        (void)snprintf(problem, size,
                                       "partition %.249s-%d needs broker %d, which is offline: start that "
                                       "broker, or add it to the brokers to decommission",
                                       a->topic, a->partition, a->replicas[i]);
                        return false;
                }
        if (a->n_replicas <= p->n_candidates)
                return true;
        /* The brokers would give an internal topic its replicas back. */
        (void)snprintf(problem, size,
                       "topic %.249s has replication factor %zu, but only %zu online broker(s) would remain: "
                       "add a broker, or lower the factor with stepdown reassign%s",
                       a->topic, a->n_replicas, p->n_candidates,
                       strncmp(a->topic, "__", 2) == 0
                               ? ", and first in the brokers' *.replication.factor keys"
                               : "");
        p->plan.too_few_brokers = true;
        return false;
}

static int add_move(struct planner *p, struct znode_partition a)
{
        int32_t *copy = arena_alloc(p->arena, a.n_replicas, sizeof(*copy));

        if (!copy)
                return -ENOMEM;
        p->plan.before.items[p->plan.before.n++] = a;
        a.replicas = memcpy(copy, a.replicas, a.n_replicas * sizeof(*copy));
        p->plan.moves.items[p->plan.moves.n++] = a;
        return 0;
}

static int take_target(struct planner *p, const struct reassign_moving *m, struct znode_partition *a)
{
        a->n_replicas = 0;
        a->replicas = arena_alloc(p->arena, m->n_replicas + 1, sizeof(*a->replicas));
        if (!a->replicas)
                return -ENOMEM;
        for (size_t i = 0; i < m->n_replicas; i++)
                if (!ids_contain(m->removing, (int64_t)m->n_removing, m->replicas[i]))
                        a->replicas[a->n_replicas++] = m->replicas[i];
        return 0;
}

static int visit_partition(struct planner *p, char *topic, const struct metadata_response_partition *now)
{
        const struct reassign_moving *m =
                reassign_moving_find(p->in->moving, p->in->n_moving, topic, now->partition_index);
        struct znode_partition a = {.topic = topic,
                                    .partition = now->partition_index,
                                    .replicas = now->replica_nodes.items,
                                    .n_replicas = (size_t)MAX(now->replica_nodes.n, 0)};
        bool affected = m ? any_leaving(p, m->replicas, m->n_replicas, false)
                          : any_leaving(p, a.replicas, a.n_replicas, false);

        if (m && take_target(p, m, &a) < 0)
                return -ENOMEM;
        count_load(p, &a, 1);
        p->plan.remaining += affected;
        /* A running reassignment is redirected only if an offline leaving broker keeps it from completing. */
        if (any_leaving(p, a.replicas, a.n_replicas, m != NULL)) {
                if (can_complete(p, &a, now->leader_id) && !awaits_rack(p, &a))
                        return add_move(p, a);
                p->plan.blocked++;
        } else if (m) {
                p->plan.unrelated += !any_leaving(p, m->removing, m->n_removing, false);
                (void)can_complete(p, &a, now->leader_id); /* explains a stall */
        }
        return 0;
}

static int visit_topic(struct planner *p, const struct metadata_response_topic *t)
{
        char *name = arena_strndup(p->arena, t->name.data, (size_t)t->name.len);
        int r = 0;

        if (!name)
                return -ENOMEM;
        if (t->partitions.n <= 0) {
                p->plan.remaining++;
                p->plan.blocked++;
                if (!p->plan.problem[0])
                        (void)snprintf(p->plan.problem, sizeof(p->plan.problem),
                                       "the replicas of topic %.249s are not known yet", name);
        }
        for (int32_t i = 0; r == 0 && i < t->partitions.n; i++)
                r = visit_partition(p, name, &t->partitions.items[i]);
        return r;
}

/* --- where they go --- */

static bool shares_rack(const struct planner *p, const struct znode_partition *a, const struct candidate *c)
{
        for (size_t i = 0; c->rack.len > 0 && i < a->n_replicas; i++) {
                const struct candidate *other = find_candidate(p, a->replicas[i]);

                if (other && is_same_rack(other, c))
                        return true;
        }
        return false;
}

/* An unused rack first, then the fewest replicas. Ties go to the broker that was chosen least recently, which
 * spreads each topic and lets a later pass leave a local optimum. */
static int32_t choose_replica(struct planner *p, const struct znode_partition *a)
{
        struct candidate *best = NULL;

        for (size_t i = 0; i < p->n_candidates; i++) {
                struct candidate *c = &p->candidates[i];
                int64_t order;

                if (ids_contain(a->replicas, (int64_t)a->n_replicas, c->id))
                        continue;
                order = best ? shares_rack(p, a, c) - shares_rack(p, a, best) : -1;
                if (order == 0)
                        order = c->replicas - best->replicas;
                if (order == 0)
                        order = c->chosen_at - best->chosen_at;
                if (order < 0 || (order == 0 && c->id < best->id))
                        best = c;
        }
        assert(best); /* can_complete() */
        best->chosen_at = ++p->choices;
        return best->id;
}

static void choose_leader(const struct planner *p, struct znode_partition *a)
{
        for (size_t i = 1; i < a->n_replicas; i++) {
                const struct candidate *first = find_candidate(p, a->replicas[0]),
                                       *c = find_candidate(p, a->replicas[i]);

                assert(first && c);
                if (c->preferred < first->preferred) {
                        a->replicas[0] = c->id;
                        a->replicas[i] = first->id;
                }
        }
}

static void place(struct planner *p, const struct znode_partition *before, struct znode_partition *a)
{
        count_load(p, a, -1);
        memcpy(a->replicas, before->replicas, a->n_replicas * sizeof(*a->replicas));
        for (size_t i = 0; i < a->n_replicas; i++)
                if (is_leaving(p, a->replicas[i]))
                        a->replicas[i] = choose_replica(p, a);
        choose_leader(p, a);
        count_load(p, a, 1);
}

int decommission_plan(struct arena *arena, const struct decommission_input *in, struct decommission_plan *ret)
{
        const struct metadata_response *m = in->metadata;
        struct planner p = {.arena = arena, .in = in, .absent = -1};
        size_t partitions = 0;
        int r = 0;

        for (int32_t i = 0; i < m->topics.n; i++)
                partitions += (size_t)MAX(m->topics.items[i].partitions.n, 0);
        p.candidates = arena_alloc(arena, (size_t)MAX(m->brokers.n, 1), sizeof(*p.candidates));
        p.plan.moves.items = arena_alloc(arena, partitions + 1, sizeof(*p.plan.moves.items));
        p.plan.before.items = arena_alloc(arena, partitions + 1, sizeof(*p.plan.before.items));
        if (!p.candidates || !p.plan.moves.items || !p.plan.before.items)
                return -ENOMEM;
        for (int32_t i = 0; i < m->brokers.n; i++) {
                const struct metadata_response_broker *b = &m->brokers.items[i];

                if (!is_leaving(&p, b->node_id) && !find_candidate(&p, b->node_id))
                        p.candidates[p.n_candidates++] =
                                (struct candidate){.id = b->node_id, .rack = b->rack};
        }
        p.n_racks = count_racks(&p);
        for (int32_t i = 0; p.absent < 0 && i < m->topics.n; i++)
                p.absent = find_absent(&p, &m->topics.items[i]);
        for (int32_t i = 0; r == 0 && i < m->topics.n; i++)
                r = visit_topic(&p, &m->topics.items[i]);
        if (r < 0)
                return r;
        for (int pass = 0; pass < PASSES; pass++)
                for (size_t i = 0; i < p.plan.moves.n; i++)
                        place(&p, &p.plan.before.items[i], &p.plan.moves.items[i]);
        *ret = p.plan;
        return 0;
}
