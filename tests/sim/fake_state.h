/* The nodes and partitions of a simulated cluster. Node IDs start at 1.
 *
 * A program that needs a larger cluster defines both capacities for all of its files. */
#pragma once

#include "controller/model/election_core.h"

#ifndef FAKE_NODES
#define FAKE_NODES      6
#define FAKE_PARTITIONS 3
#endif
#define FAKE_REPLICAS 5

struct fake_node {
        bool broker, voter;
        bool up, listed;
        bool unreachable, rejects_logins;
        char rack; /* 0: none */
        int32_t min_isr, starts;
        int32_t lacks;        /* records of each partition that it follows, even in the ISR; or LAG_UNKNOWN */
        int64_t caught_up_ms; /* of a voter that is not listed; 0: before the last election */
};

struct fake_partition {
        int32_t order[FAKE_REPLICAS], isr[FAKE_REPLICAS];
        int32_t n_replicas, n_isr, leader;
        int32_t min_isr;        /* 0: the default of its leader */
        uint8_t lost, eligible; /* a bit per node, in clusters of up to seven */
        bool unclean;
};

/* What an observer could see at one instant. */
struct fake_state {
        struct fake_node nodes[FAKE_NODES + 1];
        struct fake_partition partitions[FAKE_PARTITIONS];
        int32_t n_partitions;
        bool zookeeper_down;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is the name of a new variable. */
#define fake_for_each_partition(p, s)                                                                        \
        for (__auto_type p = &(s)->partitions[0]; (p) < (s)->partitions + (s)->n_partitions; (p)++)
/* NOLINTEND(bugprone-macro-parentheses) */

static inline bool fake_hosts(const struct fake_partition *p, int32_t node)
{
        return ids_contain(p->order, p->n_replicas, node);
}

static inline bool fake_has_bit(uint8_t nodes, int32_t node)
{
        return node < 8 && (nodes >> node & 1);
}

static inline bool fake_in_isr(const struct fake_partition *p, int32_t node)
{
        return ids_contain(p->isr, p->n_isr, node);
}

static inline void fake_leave_isr(struct fake_partition *p, int32_t node)
{
        for (int32_t i = 0; i < p->n_isr; i++)
                if (p->isr[i] == node)
                        p->isr[i] = p->isr[--p->n_isr];
}
