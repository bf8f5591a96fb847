#include "drain/wait_progress.h"

#include <string.h>

/* The stages of a restart that the holder of the slot has yet to pass. */
static int stages_left(const char *holder_state)
{
        if (strcmp(holder_state, "draining") == 0)
                return 3;
        return strcmp(holder_state, "returning") == 0 ? 1 : 2;
}

struct progress wait_progress_of(const struct controller_result *res, const struct forecast *f)
{
        struct progress p = {
                .left = {[PROGRESS_POSITION] = res->queue.position, [PROGRESS_UNSAFE] = res->blocked_total}};

        if (res->slot->held) {
                p.turn = res->slot->since_ms + res->slot->broker + 1;
                p.left[PROGRESS_STAGES] = stages_left(res->slot->state);
        }
        forecast_add_progress(f, &p);
        return p;
}
