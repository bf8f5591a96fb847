#include "driver/kafka/orders_core.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define ZOOKEEPER_BATCH 100 /* its controller takes about 40 ms per partition */

bool order_batch_is_full(const struct kafka_view *v, const struct order_batch *b)
{
        int32_t limit = v->kraft ? ORDERS_BATCH : ZOOKEEPER_BATCH;

        return b->n_orders == limit || b->n_elections == limit || b->n_kept == limit;
}

int orders_plan_demotion(const struct kafka_view *v, int32_t broker, struct arena *arena,
                         struct order_batch *b)
{
        int32_t order[ZNODE_MAX_REPLICAS];

        b->n_orders = b->n_elections = b->n_kept = 0;
        for (int32_t i = 0; i < v->n_partitions && !order_batch_is_full(v, b); i++) {
                const struct kafka_partition *p = &v->partitions[i];
                enum demotion step = view_plan_demotion(v, p, broker, order);
                int32_t n = p->m->n_replicas, *after;

                if ((step == DEMOTION_ELECT || step == DEMOTION_REORDER) && p->m->leader_id == broker)
                        b->elections[b->n_elections++] =
                                (struct succession){p, step == DEMOTION_ELECT ? p->m->replicas[0] : order[0]};
                if (step != DEMOTION_REORDER)
                        continue;
                after = arena_alloc(arena, (size_t)n, sizeof(*after));
                if (!after)
                        return -ENOMEM;
                b->orders[b->n_orders++] =
                        (struct replica_order){.topic = p->topic->name,
                                               .topic_id = p->topic->id,
                                               .partition = p->m->partition_index,
                                               .n = n,
                                               .before = p->m->replicas,
                                               .after = memcpy(after, order, (size_t)n * sizeof(*after))};
        }
        return 0;
}

static int compare_partitions(const struct replica_order *a, const struct replica_order *b)
{
        int order = strcmp(a->topic, b->topic);

        return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static int newest_first(const void *x, const void *y)
{
        const struct replica_order *a = x, *b = y;
        int order = compare_partitions(a, b);

        return order != 0 ? order : b->sequence - a->sequence;
}

/* Follows the @n changes of one partition back from its present order. An order that already looks restored
 * is written anyway, because Metadata may lag behind the controller. NULL: another client has changed it. */
static const struct replica_order *find_original(const struct kafka_partition *p,
                                                 const struct replica_order *changes, int32_t n)
{
        const int32_t *order = p->m->replicas;
        const struct replica_order *found = NULL;

        for (int32_t i = 0; i < n && !p->reassignment; i++) {
                const struct replica_order *c = &changes[i];
                size_t size = (size_t)c->n * sizeof(*order);

                if (c->n == p->m->n_replicas && uuid_equal(&c->topic_id, &p->topic->id) &&
                    (memcmp(order, c->after, size) == 0 || memcmp(order, c->before, size) == 0)) {
                        found = c;
                        order = c->before;
                }
        }
        return found;
}

/* The index after the last change of the partition of @changes[@at]. */
static int32_t end_of_partition(const struct replica_order *changes, int32_t n, int32_t at)
{
        int32_t end = at + 1;

        while (end < n && compare_partitions(&changes[at], &changes[end]) == 0)
                end++;
        return end;
}

void orders_find_originals(const struct kafka_view *v, struct replica_order *changes, int32_t n,
                           const int32_t **orders)
{
        if (n > 0)
                qsort(changes, (size_t)n, sizeof(*changes), newest_first);
        for (int32_t at = 0, end; at < n; at = end) {
                const struct kafka_partition *p =
                        view_partition(v, wire_str(changes[at].topic), changes[at].partition);
                const struct replica_order *original;

                end = end_of_partition(changes, n, at);
                original = p ? find_original(p, &changes[at], end - at) : NULL;
                if (original)
                        orders[p - v->partitions] = original->before;
        }
}

int32_t orders_plan_restore(const struct kafka_view *v, const struct slot_state *slot,
                            struct replica_order *changes, int32_t n, struct order_batch *b)
{
        int32_t at = MIN(slot->orders_done, n), broker = slot->orders_broker, end;

        b->n_orders = b->n_elections = b->n_kept = 0;
        if (n > 0)
                qsort(changes, (size_t)n, sizeof(*changes), newest_first);
        for (; at < n && !order_batch_is_full(v, b); at = end) {
                const struct kafka_partition *p =
                        view_partition(v, wire_str(changes[at].topic), changes[at].partition);
                const struct replica_order *original;

                end = end_of_partition(changes, n, at);
                original = p ? find_original(p, &changes[at], end - at) : NULL;
                if (p && !original)
                        b->kept[b->n_kept++] = p;
                if (!original)
                        continue;
                b->orders[b->n_orders++] = *original;
                if (original->before[0] == broker && partition_has_in_sync(p, broker))
                        b->elections[b->n_elections++] = (struct succession){p, broker};
        }
        return at;
}

int32_t orders_plan_return(const struct kafka_view *v, int32_t broker, struct order_batch *b)
{
        int32_t owed = 0;

        if (b)
                b->n_orders = b->n_elections = b->n_kept = 0;
        for (const struct kafka_partition *p = v->partitions; p < v->partitions + v->n_partitions; p++) {
                if (!partition_has_in_sync(p, broker) || p->m->n_replicas == 0 ||
                    p->m->replicas[0] != broker || p->m->leader_id == broker)
                        continue;
                owed++;
                if (b && !order_batch_is_full(v, b))
                        b->elections[b->n_elections++] = (struct succession){p, broker};
        }
        return owed;
}

void orders_drop_restored(const struct kafka_view *v, struct order_batch *b)
{
        int32_t kept = 0;

        for (int32_t i = 0; i < b->n_orders; i++) {
                const struct replica_order *o = &b->orders[i];
                const int32_t *order = view_partition(v, wire_str(o->topic), o->partition)->m->replicas;

                if (memcmp(order, o->before, (size_t)o->n * sizeof(*order)) != 0)
                        b->orders[kept++] = *o;
        }
        b->n_orders = kept;
}
