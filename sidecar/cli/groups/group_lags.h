/* The lag of consumer groups. Errors as in group_client.h. */
#pragma once

#include "cli/groups/group_client.h"

static inline int64_t lag_between(int64_t committed, int64_t log_end)
{
        return committed < 0 || log_end < 0 ? OFFSET_UNKNOWN : MAX(log_end - committed, INT64_C(0));
}

struct group_lag {
        struct wire_str group;
        int32_t coordinator;
        int64_t lag; /* OFFSET_UNKNOWN also for a group without offsets, or if any part is unknown */
};

/* Sets each `lag` of @groups, which are sorted by name, with a few requests for all. -ENOMEM. */
int group_lags_find(struct cluster *c, const struct metadata_response *m, struct group_lag *groups, size_t n)
        must_check;
