/* Whether anything ahead of a waiting stop makes progress. Pure.
 *
 * Progress is a new holder of the drain slot, or a measure that falls below its lowest value during that
 * holder's turn. A broker that restarts in a loop, or a backlog that rises and falls, therefore makes none.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum progress_measure {
        PROGRESS_POSITION, /* in the queue */
        PROGRESS_STAGES,   /* that the holder has yet to pass: draining, down, returning */
        PROGRESS_UNSAFE,   /* partitions that make the stop unsafe */
        /* Of the broker that the stop waits for. */
        PROGRESS_LEADERS,
        PROGRESS_BACKLOG,
        PROGRESS_SETTLING,
        N_PROGRESS_MEASURES
};

/* One observation, or the best ones so far. 0 stands for what was not observed. */
struct progress {
        int64_t turn;    /* identifies the holder's grant */
        int32_t awaited; /* the ID of the broker that the stop waits for, plus 1 */
        int64_t left[N_PROGRESS_MEASURES];
};

/* Adds @seen to @best, which starts zeroed. Returns whether it shows progress. */
bool progress_note(struct progress *best, const struct progress *seen);
