/* Chooses the replicas and preferred leaders of partitions, so that the brokers have equal shares. Pure and
 * deterministic. A round over R replicas and B brokers takes O(R * B), and few rounds are needed.
 *
 * The result has these properties, among the partitions that are not fixed:
 *   - Each partition has its wanted number of distinct replicas, all on the given brokers.
 *   - No choice spreads a partition over fewer racks than another choice would.
 *   - The counts of replicas differ by at most one, as far as racks, and the moves that are allowed, permit.
 *     Without racks, no plan achieves that with fewer copies.
 *   - The same holds for the counts of preferred leaders.
 * Planning again from the result changes nothing. */
#pragma once

#include "base/arena.h"
#include "wire/codec.h"

struct balance_broker {
        int32_t id;
        struct wire_str rack; /* empty: it shares none */
        int64_t elsewhere;    /* its replicas outside the given partitions; they break ties */
};

struct balance_partition {
        const int32_t *before, *isr; /* may name brokers that are not given; their replicas are replaced */
        size_t n_before, n_isr;
        int32_t *replicas; /* the result; the caller provides MAX(n_before, n_replicas) items */
        size_t n_replicas; /* wanted; at most the number of brokers */
        /* Partitions move in this order, so a key that interleaves the topics spreads each of them. */
        double position;
        bool is_fixed; /* it only counts, and keeps its replicas */
};

enum balance_scope {
        BALANCE_NEEDED, /* copy only the replicas that are replaced or added */
        BALANCE_ALL,    /* also move replicas to even out the brokers, and to use more racks */
};

struct balance_input {
        const struct balance_broker *brokers; /* sorted by ID */
        size_t n_brokers;
        struct balance_partition *partitions;
        size_t n_partitions;
        enum balance_scope scope;
};

/* Fills in the replicas of every partition. @arena holds scratch data. -ENOMEM. */
int balance_plan(struct arena *arena, const struct balance_input *in) must_check;
/* Whether the result differs from `before`, if only in its order. */
bool balance_is_changed(const struct balance_partition *p);
/* The number of distinct racks that the brokers report. */
size_t balance_count_racks(const struct balance_broker *brokers, size_t n);
