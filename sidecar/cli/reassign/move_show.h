/* What decommission and rebalance print: the plan, and the progress. Main thread. */
#pragma once

#include <jansson.h>

#include "cli/reassign/decommission_core.h"
#include "cli/reassign/reassign_size.h"

/* One line per partition, on stdout. */
void move_show_plan(const struct decommission_plan *p);
/* Adds the members `partitions` and `copies` to @j, and returns it. */
json_t *move_show_plan_json(json_t *j, const struct decommission_plan *p, const struct reassign_size *size,
                            int64_t rate);

/* A terminal gets one line that is redrawn, and a log gets a line per change. Zero it, and set `fd`. */
struct move_progress {
        int fd;
        int64_t bytes, peak_bytes; /* still to copy; the caller sets `bytes`, and 0 is unknown */
        size_t peak_partitions;
        double best_fraction; /* and since when */
        int64_t best_ms;
        char line[1200];
        int64_t line_ms;
        bool is_open; /* the terminal's line lacks its newline */
};
void move_progress_show(struct move_progress *s, const struct decommission_plan *p, size_t n_moving);
/* Call it before anything else is printed. */
void move_progress_close(struct move_progress *s);
