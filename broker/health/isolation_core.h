/* Decides what broken links between brokers mean for one of them. Pure.
 *
 * A link is broken if either end reports the other as unreachable, and both have written about it. That does
 * not show which end is at fault, so a broker is isolated only if it has working links to less than half of
 * the brokers, itself included. Every broker computes this from the same reports, and applies the result only
 * to itself. */
#pragma once

#include "zk/znode_health.h"

enum isolation {
        ISOLATION_NONE,     /* its links work, except those to isolated brokers */
        ISOLATION_BYPASSED, /* it has a broken link, and another broker that could be the controller has none
                             */
        ISOLATION_SPLIT,    /* it has a broken link, and so has every such broker */
        ISOLATION_SHARED,   /* it is isolated, but so are most others, and no move would help */
        ISOLATION_BLAMED,   /* it is isolated, and the cluster works without it */
};

/* The enum isolation of @self, or -ENOMEM. @members are all registered brokers. */
int isolation_judge(const struct health_member *members, size_t n, int32_t self) must_check;
