/* First each partition gets its number of replicas, and its racks. Then one search evens out the replicas,
 * and afterwards the preferred leaders: it shifts one unit from the broker with the most to a broker with at
 * least two fewer, through other brokers if no partition allows that directly. Every shift lowers the sum of
 * the squared counts, so the search ends. */
#include "cli/reassign/balance_core.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

enum unit { REPLICAS, LEADERS, N_UNITS };

/* The partitions in `held` before these cannot shift to a broker: without a change of their leader, or at
 * all. */
struct cursor {
        size_t follower, any;
};

struct node {
        const struct balance_broker *broker;
        size_t rack; /* the index of the first broker in it */
        int64_t count[N_UNITS], chosen_at;
        struct balance_partition **held; /* not fixed, as of the round's start */
        size_t n_held;
        struct cursor *cursors; /* by destination */
        bool is_stuck;          /* for this round */
        /* The search's path to it: `via` shifts from `parent` to this broker. */
        struct node *parent;
        struct balance_partition *via;
};

struct balancer {
        const struct balance_input *in;
        struct node *nodes, **queue;
        size_t n_nodes;
        struct balance_partition **movable, **held;
        size_t n_movable;
        int64_t choices;
        enum unit unit;
        bool is_free; /* allow only shifts that copy nothing more, or that reassign no further partition */
};

static int by_id(const void *key, const void *item)
{
        int32_t a = *(const int32_t *)key, b = ((const struct node *)item)->broker->id;

        return (a > b) - (a < b);
}

static struct node *find(const struct balancer *b, int32_t id)
{
        return bsearch(&id, b->nodes, b->n_nodes, sizeof(*b->nodes), by_id);
}

static bool has(const int32_t *ids, size_t n, const struct node *node)
{
        return ids_contain(ids, (int64_t)n, node->broker->id);
}

static void count(struct balancer *b, const int32_t *ids, size_t n, int sign)
{
        for (size_t i = 0; i < n; i++) {
                struct node *node = find(b, ids[i]);

                if (!node)
                        continue;
                node->count[REPLICAS] += sign;
                node->count[LEADERS] += i == 0 ? sign : 0;
        }
}

/* --- racks --- */

static size_t rack_of(const struct balance_broker *brokers, size_t at)
{
        const struct wire_str rack = brokers[at].rack;

        for (size_t i = 0; rack.len > 0 && i < at; i++)
                if (brokers[i].rack.len == rack.len &&
                    memcmp(brokers[i].rack.data, rack.data, (size_t)rack.len) == 0)
                        return i;
        return at;
}

size_t balance_count_racks(const struct balance_broker *brokers, size_t n)
{
        size_t racks = 0;

        for (size_t i = 0; i < n; i++)
                racks += brokers[i].rack.len > 0 && rack_of(brokers, i) == i;
        return racks;
}

/* How many of @ids, apart from @except, are in the rack of @node. */
static int64_t sharing(const struct balancer *b, const int32_t *ids, size_t n, const struct node *node,
                       const struct node *except)
{
        int64_t shared = 0;

        for (size_t i = 0; node->broker->rack.len > 0 && i < n; i++) {
                const struct node *other = find(b, ids[i]);

                shared += other && other != except && other->rack == node->rack;
        }
        return shared;
}

/* --- the number of replicas --- */

/* Negative if @x should rather receive a replica than @y. */
static int64_t compare_load(const struct node *x, const struct node *y, enum unit unit)
{
        return (x->count[unit] - y->count[unit]) ?: x->broker->elsewhere - y->broker->elsewhere;
}

/* The least used rack first, then the fewest replicas. Ties go to the broker that was chosen least recently,
 * which spreads each topic. NULL: every broker has a replica. */
static struct node *choose_new(struct balancer *b, const int32_t *ids, size_t n, const struct node *replaced)
{
        struct node *best = NULL;
        int64_t least = 0;

        for (struct node *c = b->nodes; c < b->nodes + b->n_nodes; c++) {
                int64_t shared = has(ids, n, c) ? -1 : sharing(b, ids, n, c, replaced);

                if (shared >= 0 && (!best || ((shared - least) ?: compare_load(c, best, REPLICAS) ?: c->chosen_at - best->chosen_at) < 0)) {
                        best = c;
                        least = shared;
                }
        }
        if (best)
                best->chosen_at = ++b->choices;
        return best;
}

/* The index of the replica to give up: one on a broker that is not given; or else one that is out of sync,
 * because the others have the records; or else one in the most used rack, on the fullest broker. */
static size_t choose_dropped(const struct balancer *b, const struct balance_partition *p, size_t n)
{
        const struct node *worst = NULL;
        size_t at = 0;

        for (size_t i = 0; i < n; i++) {
                const struct node *c = find(b, p->replicas[i]);
                int64_t order;

                if (!c)
                        return i;
                order = worst ? has(p->isr, p->n_isr, worst) - has(p->isr, p->n_isr, c) : 1;
                if (order == 0)
                        order = sharing(b, p->replicas, n, c, c) - sharing(b, p->replicas, n, worst, worst);
                if ((order ?: compare_load(c, worst, REPLICAS)) >= 0) {
                        worst = c;
                        at = i;
                }
        }
        return at;
}

static void resize(struct balancer *b, struct balance_partition *p)
{
        size_t n = p->n_before;

        assert(p->n_replicas > 0 && p->n_replicas <= b->n_nodes);
        for (; n > p->n_replicas; n--) {
                size_t at = choose_dropped(b, p, n);

                memmove(p->replicas + at, p->replicas + at + 1, (n - at - 1) * sizeof(*p->replicas));
        }
        for (size_t i = 0; i < p->n_replicas; i++)
                if (i >= n || !find(b, p->replicas[i])) {
                        const struct node *c = choose_new(b, p->replicas, MAX(n, i), NULL);

                        assert(c);
                        p->replicas[i] = c->broker->id;
                }
}

/* Moves the replica that shares its rack the most, if a rack has fewer. Returns whether it did. */
static bool spread(struct balancer *b, struct balance_partition *p)
{
        const struct node *from = NULL, *to;
        int64_t most = 0;
        size_t at = 0;

        for (size_t i = 0; i < p->n_replicas; i++) {
                const struct node *c = find(b, p->replicas[i]);
                int64_t shared = sharing(b, p->replicas, p->n_replicas, c, c);

                if (shared > most || (from && shared == most && compare_load(c, from, REPLICAS) >= 0)) {
                        from = c;
                        most = shared;
                        at = i;
                }
        }
        to = from ? choose_new(b, p->replicas, p->n_replicas, from) : NULL;
        /* A broker that reports no rack may be in any, so it is no proven gain. */
        if (!to || to->broker->rack.len <= 0 || sharing(b, p->replicas, p->n_replicas, to, from) >= most)
                return false;
        p->replicas[at] = to->broker->id;
        return true;
}

/* --- shifts --- */

bool balance_is_changed(const struct balance_partition *p)
{
        return !p->is_fixed && (p->n_replicas != p->n_before ||
                                memcmp(p->replicas, p->before, p->n_before * sizeof(*p->before)) != 0);
}

static bool can_shift(const struct balancer *b, const struct balance_partition *p, const struct node *from,
                      const struct node *to)
{
        const size_t n = p->n_replicas;

        if (b->unit == LEADERS)
                return p->replicas[0] == from->broker->id && has(p->replicas, n, to) &&
                       (!b->is_free || balance_is_changed(p));
        if (!has(p->replicas, n, from) || has(p->replicas, n, to))
                return false;
        /* A replica that has the records is given up for nothing only if another one has them too. */
        if (b->is_free && has(p->before, p->n_before, from) &&
            !(has(p->before, p->n_before, to) && has(p->isr, p->n_isr, to)))
                return false;
        return sharing(b, p->replicas, n, to, from) <= sharing(b, p->replicas, n, from, from);
}

/* Exchanges the two brokers in the list, so a second call with them swapped reverts it. */
static void shift(struct balancer *b, struct balance_partition *p, const struct node *from,
                  const struct node *to)
{
        count(b, p->replicas, p->n_replicas, -1);
        for (int32_t *id = p->replicas; id < p->replicas + p->n_replicas; id++)
                if (*id == from->broker->id || *id == to->broker->id)
                        *id = *id == from->broker->id ? to->broker->id : from->broker->id;
        count(b, p->replicas, p->n_replicas, 1);
}

/* A follower's replica first, because clients notice a change of leaders. */
static struct balance_partition *find_shift(struct balancer *b, struct node *from, const struct node *to)
{
        struct cursor *at = &from->cursors[to - b->nodes];

        for (; b->unit == REPLICAS && at->follower < from->n_held; at->follower++) {
                struct balance_partition *p = from->held[at->follower];

                if (p->replicas[0] != from->broker->id && can_shift(b, p, from, to))
                        return p;
        }
        while (at->any < from->n_held && !can_shift(b, from->held[at->any], from, to))
                at->any++;
        return at->any < from->n_held ? from->held[at->any] : NULL;
}

/* The emptiest broker that @from can shift to, and that has at least two fewer than @source. */
static struct node *find_receiver(struct balancer *b, const struct node *source, struct node *from)
{
        struct node *best = NULL;

        for (struct node *c = b->nodes; c < b->nodes + b->n_nodes; c++)
                if (!c->parent && c->count[b->unit] <= source->count[b->unit] - 2 &&
                    (!best || compare_load(c, best, b->unit) < 0) && find_shift(b, from, c))
                        best = c;
        if (best) {
                best->parent = from;
                best->via = find_shift(b, from, best);
        }
        return best;
}

/* Breadth first, because each step of the path is a move. Returns the path's end, or NULL. */
static struct node *find_path(struct balancer *b, struct node *source)
{
        size_t n = 0;

        for (struct node *c = b->nodes; c < b->nodes + b->n_nodes; c++)
                c->parent = NULL;
        b->queue[n++] = source->parent = source;
        for (size_t i = 0; i < n; i++) {
                struct node *from = b->queue[i], *end = find_receiver(b, source, from);

                if (end)
                        return end;
                /* A broker that is stuck had at least as many, and reaches no receiver. */
                for (struct node *c = b->nodes; c < b->nodes + b->n_nodes; c++)
                        if (!c->parent && !c->is_stuck && (c->via = find_shift(b, from, c))) {
                                c->parent = from;
                                b->queue[n++] = c;
                        }
        }
        return NULL;
}

/* Two steps in one partition can break a rack rule that each obeys alone. Then nothing changes. */
static bool follow_path(struct balancer *b, struct node *end)
{
        struct node *at = end;

        for (; at->parent != at && can_shift(b, at->via, at->parent, at); at = at->parent)
                shift(b, at->via, at->parent, at);
        if (at->parent == at)
                return true;
        for (; end != at; end = end->parent)
                shift(b, end->via, end, end->parent);
        return false;
}

static void begin_round(struct balancer *b)
{
        struct balance_partition **next = b->held;

        for (struct node *c = b->nodes; c < b->nodes + b->n_nodes; c++) {
                c->held = next;
                next += c->count[REPLICAS];
                c->n_held = 0;
                c->is_stuck = false;
                memset(c->cursors, 0, b->n_nodes * sizeof(*c->cursors));
        }
        for (size_t i = 0; i < b->n_movable; i++)
                for (size_t k = 0; k < b->movable[i]->n_replicas; k++) {
                        struct node *c = find(b, b->movable[i]->replicas[k]);

                        c->held[c->n_held++] = b->movable[i];
                }
}

/* The fullest broker that is not stuck, unless no broker has two fewer. */
static struct node *find_source(const struct balancer *b)
{
        struct node *source = NULL;
        int64_t least = INT64_MAX;

        for (struct node *c = b->nodes; c < b->nodes + b->n_nodes; c++) {
                least = MIN(least, c->count[b->unit]);
                if (!c->is_stuck && (!source || compare_load(c, source, b->unit) > 0))
                        source = c;
        }
        return source && source->count[b->unit] - least >= 2 ? source : NULL;
}

/* A cursor never returns to a partition that a later shift has made usable, but the next round does. */
static void even_out(struct balancer *b, enum unit unit, bool is_free)
{
        b->unit = unit;
        b->is_free = is_free;
        for (bool shifted = true; shifted;) {
                shifted = false;
                begin_round(b);
                for (struct node *source; (source = find_source(b));) {
                        struct node *end = find_path(b, source);

                        source->is_stuck = !end || !follow_path(b, end);
                        shifted |= !source->is_stuck;
                }
        }
}

/* --- the plan --- */

static int by_position(const void *a, const void *b)
{
        const struct balance_partition *x = *(struct balance_partition *const *)a,
                                       *y = *(struct balance_partition *const *)b;

        return ((x->position > y->position) - (x->position < y->position)) ?: (x > y) - (x < y);
}

static int set_up(struct balancer *b, struct arena *arena)
{
        const struct balance_input *in = b->in;
        size_t replicas = 0;
        struct cursor *cursors = arena_alloc(arena, in->n_brokers * in->n_brokers + 1, sizeof(*cursors));

        for (size_t i = 0; i < in->n_partitions; i++)
                replicas += in->partitions[i].n_replicas;
        b->nodes = arena_alloc(arena, in->n_brokers + 1, sizeof(*b->nodes));
        b->queue = arena_alloc(arena, in->n_brokers + 1, sizeof(struct node *));
        b->movable = arena_alloc(arena, in->n_partitions + 1, sizeof(struct balance_partition *));
        b->held = arena_alloc(arena, replicas + 1, sizeof(struct balance_partition *));
        if (!cursors || !b->nodes || !b->queue || !b->movable || !b->held)
                return -ENOMEM;
        for (size_t i = 0; i < in->n_brokers; i++) {
                assert(i == 0 || in->brokers[i - 1].id < in->brokers[i].id);
                b->nodes[b->n_nodes++] = (struct node){.broker = &in->brokers[i],
                                                       .rack = rack_of(in->brokers, i),
                                                       .cursors = cursors + i * in->n_brokers};
        }
        for (struct balance_partition *p = in->partitions; p < in->partitions + in->n_partitions; p++) {
                assert(!p->is_fixed || p->n_replicas == p->n_before);
                if (p->n_before > 0)
                        memcpy(p->replicas, p->before, p->n_before * sizeof(*p->before));
                count(b, p->before, p->n_before, 1);
                if (!p->is_fixed)
                        b->movable[b->n_movable++] = p;
        }
        return 0;
}

int balance_plan(struct arena *arena, const struct balance_input *in)
{
        struct balancer b = {.in = in};
        int r = set_up(&b, arena);

        if (r < 0)
                return r;
        for (size_t i = 0; i < b.n_movable; i++) {
                struct balance_partition *p = b.movable[i];

                count(&b, p->before, p->n_before, -1);
                resize(&b, p);
                while (in->scope == BALANCE_ALL && spread(&b, p))
                        ;
                count(&b, p->replicas, p->n_replicas, 1);
        }
        qsort(b.movable, b.n_movable, sizeof(struct balance_partition *), by_position);
        even_out(&b, REPLICAS, true);
        if (in->scope == BALANCE_ALL)
                even_out(&b, REPLICAS, false);
        even_out(&b, LEADERS, true);
        even_out(&b, LEADERS, false);
        return 0;
}
