/* Decides when a log directory is full, and how much space its reserve file holds. Pure.
 *
 * Deleting records needs space: for checkpoints, and for the empty segment that replaces the last one. With a
 * unit that depends on the volume's size, a directory is full when less than one unit is free. Appends then
 * stop and the reserve is released, which also works if another program has taken the last byte. The
 * directory recovers when four units are free, so that the released reserve alone does not end the state. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct volume {
        int64_t size_bytes, free_bytes; /* size 0: the file system reports no figures */
        bool out_of_inodes;
};

struct reserve_plan {
        bool full;
        int64_t trial_bytes; /* the directory is also full unless the file can grow to this size; 0: no trial
                              */
        int64_t keep_bytes;  /* size of the file afterwards, if the directory is not full */
};

/* @exhausted: the file system has rejected an append since the last plan. */
struct reserve_plan reserve_plan(const struct volume *v, bool was_full, bool exhausted);
