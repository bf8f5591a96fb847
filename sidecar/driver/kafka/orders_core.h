/* Which replica orders to write for a demotion, and which to restore afterwards. Pure.
 *
 * Kafka has no request that moves a leader to a chosen replica, so the driver reorders the replicas and
 * elects the first. Kafka keeps a new order for good, so each one is saved in the slot's topic before it is
 * changed. */
#pragma once

#include "driver/kafka/slot_record.h"

#define ORDERS_BATCH 1000

struct succession {
        const struct kafka_partition *partition;
        int32_t successor; /* its first replica, once the orders are written */
};

/* The partitions of one request. Each list is sorted by topic, because a request may name a topic only once.
 */
struct order_batch {
        struct replica_order orders[ORDERS_BATCH];
        struct succession elections[ORDERS_BATCH];
        const struct kafka_partition *kept[ORDERS_BATCH]; /* reassigned by another client, so not restored */
        int32_t n_orders, n_elections, n_kept;
};

/* Whether one request can take no more partitions. */
bool order_batch_is_full(const struct kafka_view *v, const struct order_batch *b);
/* For each partition of @v that a drain has reordered, sets its element of @orders to its previous replicas.
 * It sorts the @n saved @changes. */
void orders_find_originals(const struct kafka_view *v, struct replica_order *changes, int32_t n,
                           const int32_t **orders);

/* The next partitions to take from @broker. The new orders live in @arena. -ENOMEM. */
int orders_plan_demotion(const struct kafka_view *v, int32_t broker, struct arena *arena,
                         struct order_batch *b) must_check;
/* The next partitions to restore from the @n saved @changes, which it sorts. Returns how many changes are
 * dealt with once the batch is applied. */
int32_t orders_plan_restore(const struct kafka_view *v, const struct slot_state *slot,
                            struct replica_order *changes, int32_t n, struct order_batch *b);
/* The partitions that prefer @broker and that it could lead, but does not. Returns their number, and plans
 * the next elections unless @b is NULL. */
int32_t orders_plan_return(const struct kafka_view *v, int32_t broker, struct order_batch *b);
/* Removes the orders that the view already shows as restored. */
void orders_drop_restored(const struct kafka_view *v, struct order_batch *b);
