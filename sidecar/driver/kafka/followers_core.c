#include "driver/kafka/followers_core.h"

#include <errno.h>
#include <stdlib.h>

#include "base/compare.h"

static int reserve(struct arena *arena, size_t capacity, struct lags *ret)
{
        *ret = (struct lags){.items = arena_alloc(arena, capacity + 1, sizeof(*ret->items))};
        return ret->items ? 0 : -ENOMEM;
}

static void add(struct lags *lags, const struct kafka_view *v, const struct kafka_partition *p,
                int32_t follower)
{
        lags->items[lags->n++] = (struct lag){.topic = p->topic->name,
                                              .partition = p->m->partition_index,
                                              .leader = p->m->leader_id,
                                              .follower = follower,
                                              .index = (int32_t)(p - v->partitions)};
}

static int compare_index(const void *index, const void *lag)
{
        return compare_int32(index, &((const struct lag *)lag)->index);
}

bool followers_include(const struct kafka_view *v, const struct lags *lags, const struct kafka_partition *p)
{
        int32_t index = (int32_t)(p - v->partitions);

        return lags->n > 0 && bsearch(&index, lags->items, lags->n, sizeof(*lags->items), compare_index);
}

int followers_to_elect(const struct kafka_view *v, const struct order_batch *b, struct arena *arena,
                       struct lags *ret)
{
        int r = reserve(arena, (size_t)b->n_elections, ret);

        for (int32_t i = 0; r == 0 && i < b->n_elections; i++)
                add(ret, v, b->elections[i].partition, b->elections[i].successor);
        return r;
}

void followers_defer(const struct kafka_view *v, const struct lags *behind, bool with_orders,
                     struct order_batch *b)
{
        int32_t n_elections = 0, n_orders = 0;

        for (int32_t i = 0; i < b->n_elections; i++)
                if (!followers_include(v, behind, b->elections[i].partition))
                        b->elections[n_elections++] = b->elections[i];
        for (const struct replica_order *o = b->orders; o < b->orders + b->n_orders; o++)
                if (!with_orders ||
                    !followers_include(v, behind, view_partition(v, wire_str(o->topic), o->partition)))
                        b->orders[n_orders++] = *o;
        b->n_elections = n_elections;
        b->n_orders = n_orders;
}

static bool is_compared(const struct kafka_view *v, const struct kafka_partition *p)
{
        const struct kafka_node *leader = view_node(v, p->m->leader_id);

        /* Only a restart gives that leader the gate's new credentials, so waiting for its log ends would keep
         * every broker from getting them. */
        if (!leader || leader->contact == CONTACT_REJECTS_LOGIN)
                return false;
        /* The slot's records are all written with acks=all. */
        return p != view_slot_partition(v);
}

int followers_on(const struct kafka_view *v, int32_t broker, struct arena *arena, struct lags *ret)
{
        int r = reserve(arena, (size_t)view_tally(v, broker).replicas, ret);

        for (const struct kafka_partition *p = v->partitions; r == 0 && p < v->partitions + v->n_partitions;
             p++)
                if (partition_is_on(p, broker) && partition_has_in_sync(p, broker) &&
                    p->m->leader_id != broker && is_compared(v, p))
                        add(ret, v, p, broker);
        return r;
}
