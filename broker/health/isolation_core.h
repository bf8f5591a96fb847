/* Decides which brokers are to blame for broken links between brokers. Pure.
 *
 * A link is broken if either end reports the other as unreachable. Brokers are set aside, the one with the
 * most broken links first, until the rest can all reach each other. Every broker computes this from the same
 * reports, and applies the result only to itself. */
#pragma once

#include "zk/znode_health.h"

enum isolation {
        ISOLATION_NONE,   /* its links work, or other brokers are to blame */
        ISOLATION_SHARED, /* its links are broken, but so are most others, and no move would help */
        ISOLATION_BLAMED, /* the cluster works without it */
};

/* The enum isolation of @self, or -ENOMEM. @members are all registered brokers. */
int isolation_judge(const struct health_member *members, size_t n, int32_t self) must_check;

static inline bool health_peers_contain(const struct health_peers *p, int32_t id)
{
        return ids_contain(p->ids, p->n, id);
}

/* A full list stays as it is: its broker already has the most broken links. */
static inline void health_peers_add(struct health_peers *p, int32_t id)
{
        if (p->n < HEALTH_PEERS_MAX)
                p->ids[p->n++] = id;
}
