/* Runs a decommission or a rebalance: polls the cluster, starts the planned reassignments and cleans up after
 * them. Nothing is stored outside the cluster, so the process may be killed at any point. Blocks; main
 * thread. */
#pragma once

#include "cli/reassign/decommission_core.h"
#include "cli/reassign/reassign_size.h"

struct decommission {
        struct cluster *c;
        int64_t rate; /* throttle in bytes per second; 0: none */
        /* The caller sets the goal. The rest, and the plan, are valid until the next poll. */
        struct decommission_input in;
        struct decommission_plan plan;
        size_t started;       /* reassignments that this process started */
        char bootstrap[4096]; /* learned from the cluster: the given list may name only a leaving broker */
};

/* Makes the first plan and measures it. Returns an exit status, which is not CLI_OK for a plan that lacks
 * brokers or disk space. *ret is valid until decommission_run(). */
int decommission_prepare(struct decommission *d, struct reassign_size *ret) must_check;
/* Returns an exit status, which is not CLI_OK if a partition of that plan cannot begin or end its move. */
int decommission_require_progress(const struct decommission *d) must_check;
/* Whether a leaving broker was registered at the last poll. */
bool decommission_is_online(const struct decommission *d);
/* Returns CLI_OK once nothing is left to move, the throttle is removed and, with @until_offline,
 * no leaving broker is registered. Any other exit status comes with a line on stderr. */
int decommission_run(struct decommission *d, bool until_offline) must_check;
/* One line of progress: on stdout, or on stderr with --json. */
void decommission_print(const struct decommission *d, const char *fmt, ...) printf_like(2, 3);
