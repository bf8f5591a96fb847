/* Which cold partitions of one response may start a load, and how much each loads.
 *
 * What a partition is loading, or has loaded without sending it, counts toward the response's limit and
 * toward the client's window in that log directory. So a client loads more only after it has been sent the
 * rest. */
#pragma once

#include "replica/fetch_op.h"

#define ALLOWANCE_DIRS 16 /* any further ones share the last entry */

/* Zero it, and set `op`. It costs nothing until a partition is cold. */
struct fetch_allowance {
        const struct fetch_op *op;
        struct dir_allowance {
                struct dir_readers *readers;
                int64_t window, limit, used;
                int64_t wanted; /* by all of the directory's partitions that have records */
        } dirs[ALLOWANCE_DIRS];
        int n_dirs;
        int64_t taken; /* by the partition between take and settle */
};

/* What the next read of @part, which is cold or loaded, may load. Call fetch_allowance_settle() afterwards,
 * unless that is nothing. */
struct load_grant fetch_allowance_take(struct fetch_allowance *a, const struct fetch_part *part);
void fetch_allowance_settle(struct fetch_allowance *a, const struct fetch_part *part,
                            struct load_grant grant);
