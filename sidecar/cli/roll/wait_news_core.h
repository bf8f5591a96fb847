/* When `stepdown restart` prints why its stop is delayed. Its last line must stay true during a long wait,
 * without a line for every poll. Pure; any thread. */
#pragma once

#include "drain/drain_status.h"

/* What the last line was about. Zero it at first. */
struct wait_news {
        int64_t at_ms; /* the drain's elapsed time */
        bool is_told;
        enum stop_cause cause;
        enum drain_why why;
        enum forecast_phase forecast;
        int32_t holder, position;
        bool has_estimate;
};

/* Whether to print the status @s now. If so, it becomes the last line in @told. */
bool wait_news_is_due(struct wait_news *told, const struct stop_status *s);
