/* Which sets of ZooKeeper's voters form a quorum if its configuration has `group.` lines: those with more
 * than half of the weight in more than half of the groups. Pure. */
#pragma once

#include <stdint.h>

#include "base/util.h"

#define QUORUM_VOTERS_MAX 16

/* A set of voters has one bit for each index. */
struct quorum {
        struct quorum_voter {
                int64_t id, group, weight; /* group -1: none */
        } voters[QUORUM_VOTERS_MAX];
        int n;
};

/* Applies a line "group.1=1:2:3" or "weight.1=2" to the voters. False for any other line. */
bool quorum_apply_line(struct quorum *q, const char *line);
/* Whether every voter is in a group. */
bool quorum_is_complete(const struct quorum *q);
/* Whether every choice of @count voters from @set forms a quorum. */
bool quorum_holds_with_any(const struct quorum *q, unsigned set, int count);
